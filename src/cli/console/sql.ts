// `kontiki sql`: reads the SQLite database of a service, through its console.

import { buildCommand } from '@stricli/core';
import type { SqlCell, SqlRows } from '../../shared/console/api.ts';
import type { CliContext } from '../terminal/context.ts';
import { argument } from '../terminal/flags.ts';
import { clientAliases } from '../terminal/session.ts';
import { formatTable, printable } from '../terminal/table.ts';
import { runAdminCommand } from './admin.ts';
import { type ConsoleConnection, type ConsoleFlags, consoleFlags } from './connection.ts';

function sql(this: CliContext, flags: ConsoleFlags, statement: string): Promise<void> {
  return runAdminCommand(this, flags, 'sql', { sql: statement }, printRows);
}

function printRows(connection: ConsoleConnection, answer: SqlRows): void {
  const { columns, rows, isCutOff } = answer;
  if (connection.format === 'json')
    return connection.printJson({ schema: 'kontiki.sql/1', ...answer });
  if (isCutOff)
    connection.warn(
      `Only the first ${rows.length} rows are shown. Select fewer rows or shorter values.`,
    );
  const lines = rows.map(row => row.map(textOf));
  if (connection.format === 'plain')
    connection.print(lines.map(cells => `${cells.join('\t')}\n`).join(''));
  else
    connection.print(rows.length === 0 ? 'No rows.\n' : formatTable(columns.map(printable), lines));
}

function textOf(cell: SqlCell): string {
  if (cell === null) return 'NULL';
  if (typeof cell !== 'object') return printable(String(cell));
  return printable('hex' in cell ? `x'${cell.hex}'` : cell.integer);
}

export const sqlCommand = buildCommand<ConsoleFlags, [string], CliContext>({
  func: sql,
  parameters: {
    positional: {
      kind: 'tuple',
      parameters: [argument(String, 'STATEMENT', 'One statement that only reads')],
    },
    flags: consoleFlags,
    aliases: clientAliases,
  },
  docs: {
    brief: 'Read the SQLite database of a service, through its web console',
    fullDescription:
      'The read is linearizable, ends after a minute, and returns at most 1,000 rows. The console needs the option `admin`.',
  },
});
