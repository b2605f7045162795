// The operator's commands for a service, through its console: `kontiki member` with --url, `backup now` and `repair`.

import { buildCommand } from '@stricli/core';
import type { AdminCalls, MemberRow } from '../../shared/console/api.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { usageError } from '../terminal/report.ts';
import { clientAliases } from '../terminal/session.ts';
import { printable } from '../terminal/table.ts';
import {
  adminFlags,
  type ConsoleConnection,
  type ConsoleFlags,
  runConsoleCommand,
} from './connection.ts';
import { type Columns, printListing } from './listing.ts';

type MemberLine = Pick<MemberRow, 'id' | 'name' | 'address' | 'role' | 'isReachable'>;

const MEMBER_COLUMNS: Columns<MemberLine> = {
  schema: 'kontiki.console-members/1',
  titles: ['ID', 'NAME', 'ADDRESS', 'ROLE', 'STATE'],
  ifEmpty: 'The node has not joined a cluster.',
  cellsOf: ({ id, name, address, role, isReachable }) => [
    id,
    name,
    address || null,
    isReachable ? role : null,
    isReachable ? 'ok' : 'no answer',
  ],
};

export function listMembers(context: CliContext, flags: ConsoleFlags): Promise<void> {
  return runConsoleCommand(context, flags, async connection => {
    const { members, state } = await connection.read('cluster');
    const rows = members.map(({ id, name, address, role, isReachable }) => {
      return { id, name, address, role, isReachable };
    });
    const listing = { rows, total: rows.length, isStale: state === 'unavailable', now: Date.now() };
    printListing(connection, listing, MEMBER_COLUMNS);
    return ExitCode.OK;
  });
}

export function removeMember(
  context: CliContext,
  flags: ConsoleFlags & { readonly force: boolean },
  member: string,
): Promise<void> {
  return runAdminCommand(
    context,
    flags,
    'member-remove',
    { member, force: flags.force },
    (connection, answer) =>
      printDone(
        connection,
        { schema: 'kontiki.console-members/1', ...answer },
        `${answer.name} is removed, and its node stops`,
      ),
  );
}

export function moveApplication(
  context: CliContext,
  flags: ConsoleFlags,
  member: string,
): Promise<void> {
  return runConsoleCommand(context, flags, async (connection, { hasApplication }) => {
    if (!hasApplication)
      throw usageError(
        'With --url, this command moves the application of kontiki run, and this console has none.',
        ['for a server, use --endpoints; in a service, call node.transferLeadership()'],
      );
    const answer = await connection.admin('transfer-leader', { member });
    const text = `the application serves on ${answer.name} ${answer.hasMoved ? 'now' : 'already'}`;
    printDone(connection, { schema: 'kontiki.transfer-leader/1', ...answer }, text);
    return ExitCode.OK;
  });
}

export function keepMembers(
  context: CliContext,
  flags: ConsoleFlags,
  kept: readonly string[],
): Promise<void> {
  return runAdminCommand(
    context,
    flags,
    'scale-down',
    { keep: kept.join() },
    (connection, { removed }) => {
      const text =
        removed.length === 0 ? 'no member had to be removed' : `removed ${removed.join(', ')}`;
      printDone(connection, { schema: 'kontiki.scale-down/1', kept, removed }, text);
    },
  );
}

function backUp(this: CliContext, flags: ConsoleFlags): Promise<void> {
  return runAdminCommand(this, flags, 'backup', {}, (connection, answer) => {
    const text = `saved the backup of ${new Date(answer.createdAt).toISOString()}, at index ${answer.index}`;
    printDone(connection, { schema: 'kontiki.backup-now/1', ...answer }, text);
  });
}

function repair(this: CliContext, flags: ConsoleFlags & { readonly keep: string }): Promise<void> {
  return runAdminCommand(this, flags, 'repair', { keep: flags.keep }, (connection, kept) =>
    printDone(
      connection,
      { schema: 'kontiki.repair/1', kept },
      `all connected members have the state of ${kept.name}`,
    ),
  );
}

export function runAdminCommand<Name extends keyof AdminCalls>(
  context: CliContext,
  flags: ConsoleFlags,
  name: Name,
  args: AdminCalls[Name]['args'],
  print: (connection: ConsoleConnection, answer: AdminCalls[Name]['answer']) => void,
): Promise<void> {
  return runConsoleCommand(context, flags, async (connection, { kind }) => {
    if (kind === 'server')
      throw usageError('This is the console of a server, and the command is for a service.', [
        'for a server, use kontiki member and kontiki snapshot save with --endpoints',
      ]);
    print(connection, await connection.admin(name, args));
    return ExitCode.OK;
  });
}

export function printDone(connection: ConsoleConnection, json: object, text: string): void {
  if (connection.format === 'json') connection.printJson(json);
  else if (connection.format === 'plain') connection.print('OK\n');
  else connection.print(`${connection.style.green('OK')}  ${printable(text)}\n`);
}

export const backupNowCommand = buildCommand<ConsoleFlags, [], CliContext>({
  func: backUp,
  parameters: { flags: adminFlags, aliases: clientAliases },
  docs: {
    brief: 'Make a service save an extra backup, through its web console',
    fullDescription:
      'The node saves a backup in the store of its option `backups`, and deletes no other. The console needs the\noption `admin`.',
  },
});

export const repairCommand = buildCommand<ConsoleFlags & { readonly keep: string }, [], CliContext>(
  {
    func: repair,
    parameters: {
      flags: {
        keep: {
          kind: 'parsed',
          parse: String,
          placeholder: 'NAME',
          brief: 'The member whose state is right',
        },
        ...adminFlags,
      },
      aliases: clientAliases,
    },
    docs: {
      brief: 'Give all nodes of a service the state of one, through its web console',
      fullDescription:
        'Ends the problem STATE_DIFFERS. Every other node saves its own state in its data directory, and fetches that of\nthe kept member. The console needs the option `admin`.',
    },
  },
);
