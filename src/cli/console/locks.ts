// `kontiki locks`: lists the locks and elections that a console shows.

import { buildCommand } from '@stricli/core';
import type { LockRow } from '../../shared/console/api.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { clientAliases } from '../terminal/session.ts';
import { type ConsoleFlags, consoleFlags, runConsoleCommand } from './connection.ts';
import { type Columns, printListing } from './listing.ts';

const COLUMNS: Columns<LockRow> = {
  schema: 'kontiki.locks/1',
  titles: ['NAME', 'KIND', 'HOLDER', 'TOKEN', 'AGE', 'WAITING', 'NEXT'],
  ifEmpty: 'No lock is held.',
  cellsOf: ({ name, kind, holder, waiting, waiters }, times) => [
    name,
    kind,
    holder.owner,
    String(holder.token),
    times.duration(holder.ageMs),
    String(waiting),
    waiters[0]?.owner ?? null,
  ],
};

function locks(this: CliContext, flags: ConsoleFlags): Promise<void> {
  return runConsoleCommand(this, flags, async connection => {
    printListing(connection, await connection.read('locks'), COLUMNS);
    return ExitCode.OK;
  });
}

export const locksCommand = buildCommand<ConsoleFlags, [], CliContext>({
  func: locks,
  parameters: { flags: consoleFlags, aliases: clientAliases },
  docs: { brief: 'List locks and elections, through the web console of a service or server' },
});
