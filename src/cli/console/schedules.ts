// `kontiki schedules`: lists and manages the cron jobs of an embedded cluster, through its console.

import { buildCommand, buildRouteMap } from '@stricli/core';
import { shellWord } from '../../core/base/shell-word.ts';
import type { RunRow, ScheduleRow } from '../../shared/console/api.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { option } from '../terminal/flags.ts';
import { CliError } from '../terminal/report.ts';
import { clientAliases } from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';
import {
  type ConsoleConnection,
  type ConsoleFlags,
  consoleFlags,
  runConsoleCommand,
} from './connection.ts';
import { type Columns, printListing } from './listing.ts';

interface CancelFlags extends ConsoleFlags {
  readonly run?: string;
}

const SCHEDULES: Columns<ScheduleRow> = {
  schema: 'kontiki.schedules/1',
  titles: ['NAME', 'CRON', 'ZONE', 'STATE', 'NEXT', 'LAST RUN', 'OUTCOME', 'PROBLEM'],
  ifEmpty: 'There are no schedules.',
  cellsOf(row, times) {
    const [last] = row.history;
    return [
      row.name,
      row.cron,
      row.timeZone,
      stateOf(row),
      times.at(row.isPaused ? null : (row.retryAt ?? row.nextAt)),
      times.at(last === undefined ? null : (last.startedAt ?? last.dueAt)),
      last?.outcome ?? null,
      row.problem?.name ?? null,
    ];
  },
};

const RUNS: Columns<RunRow> = {
  schema: 'kontiki.schedule-history/1',
  titles: ['RUN', 'ATTEMPT', 'STARTED', 'TOOK', 'OUTCOME', 'HOST', 'ERROR'],
  ifEmpty: 'No run has ended yet.',
  cellsOf: (run, times) => [
    run.key,
    String(run.attempt),
    times.at(run.startedAt),
    times.duration(run.durationMs),
    run.outcome,
    run.host,
    run.error,
  ],
};

function stateOf({ running, isPaused, retryAt, waiting }: ScheduleRow): string {
  if (running !== null) return 'running';
  if (isPaused) return 'paused';
  if (retryAt !== null) return 'retrying';
  return waiting > 0 ? 'waiting' : 'idle';
}

function withSchedules(
  context: CliContext,
  flags: ConsoleFlags,
  command: (connection: ConsoleConnection) => Promise<void>,
): Promise<void> {
  return runConsoleCommand(context, flags, async (connection, { reads }) => {
    if (!reads.includes('schedules')) {
      const next = 'give --url the console of a service that embeds Kontiki';
      const headline = "A server's console has no schedules.";
      throw new CliError({ headline, details: [['next', [next]]], exitCode: ExitCode.FAILED });
    }
    await command(connection);
    return ExitCode.OK;
  });
}

function list(this: CliContext, flags: ConsoleFlags): Promise<void> {
  return withSchedules(this, flags, async connection =>
    printListing(connection, await connection.read('schedules'), SCHEDULES),
  );
}

function history(this: CliContext, flags: ConsoleFlags, name: string): Promise<void> {
  return withSchedules(this, flags, async connection => {
    const listing = await connection.read('schedules', { name });
    const rows = listing.rows.find(row => row.name === name)?.history;
    if (rows !== undefined)
      return printListing(connection, { ...listing, rows, total: rows.length }, RUNS);
    throw new CliError({
      headline: `There is no schedule ${printable(name)}.`,
      details: [['next', [`kontiki schedules list --url ${shellWord(connection.url)}`]]],
      exitCode: ExitCode.NOT_FOUND,
    });
  });
}

/** Plain output is the key of the run, if the action concerns one. */
function printChange(
  connection: ConsoleConnection,
  change: { action: string; name: string; key: string | null },
  sentence: string,
): void {
  if (connection.format === 'json')
    connection.printJson({ schema: 'kontiki.schedule-change/1', ...change });
  else if (connection.format === 'table') connection.print(`${printable(sentence)}\n`);
  else if (change.key !== null) connection.print(`${printable(change.key)}\n`);
}

function run(this: CliContext, flags: ConsoleFlags, name: string): Promise<void> {
  return withSchedules(this, flags, async connection => {
    const { key } = await connection.act('run', { name });
    printChange(connection, { action: 'run', name, key }, `The run ${key} is queued.`);
  });
}

function pause(this: CliContext, flags: ConsoleFlags, name: string): Promise<void> {
  return withSchedules(this, flags, async connection => {
    await connection.act('pause', { name });
    const sentence = `${name} is paused. A run in progress continues.`;
    printChange(connection, { action: 'pause', name, key: null }, sentence);
  });
}

function resume(this: CliContext, flags: ConsoleFlags, name: string): Promise<void> {
  return withSchedules(this, flags, async connection => {
    await connection.act('resume', { name });
    printChange(connection, { action: 'resume', name, key: null }, `${name} is resumed.`);
  });
}

function cancel(this: CliContext, flags: CancelFlags, name: string): Promise<void> {
  return withSchedules(this, flags, async connection => {
    const { key } = await connection.act('cancel', {
      name,
      ...(flags.run !== undefined && { key: flags.run }),
    });
    const sentence = key === null ? 'No such run is in progress.' : `The run ${key} is cancelled.`;
    printChange(connection, { action: 'cancel', name, key }, sentence);
  });
}

const shared = { flags: consoleFlags, aliases: clientAliases } as const;
const positional = {
  kind: 'tuple',
  parameters: [{ parse: String, brief: 'Name of the schedule', placeholder: 'name' }],
} as const;

function named(func: typeof run, brief: string) {
  return buildCommand<ConsoleFlags, [string], CliContext>({
    func,
    parameters: { ...shared, positional },
    docs: { brief },
  });
}

export const scheduleRoutes = buildRouteMap({
  routes: {
    list: buildCommand<ConsoleFlags, [], CliContext>({
      func: list,
      parameters: shared,
      docs: { brief: 'List the schedules with their next and last runs' },
    }),
    history: named(history, 'Show the last ten attempts of a schedule'),
    run: named(run, 'Queue a run now'),
    pause: named(pause, 'Skip the due times of a schedule'),
    resume: named(resume, 'End a pause'),
    cancel: buildCommand<CancelFlags, [string], CliContext>({
      func: cancel,
      parameters: {
        flags: { ...consoleFlags, run: option(String, 'KEY', 'Cancel only the run with this key') },
        aliases: clientAliases,
        positional,
      },
      docs: { brief: 'Cancel the run in progress' },
    }),
  },
  docs: { brief: 'Manage the cron jobs of a service, through its web console' },
});
