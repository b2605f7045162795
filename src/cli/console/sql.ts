// `kontiki sql`: reads the SQLite database of a service, through its console, or changes it.

import { buildCommand } from '@stricli/core';
import { parametersIn } from '../../library/sqlite/sql/tokens.ts';
import type { SqlCell, SqlRows } from '../../shared/console/api.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { argument, flag } from '../terminal/flags.ts';
import { reporting, usageError } from '../terminal/report.ts';
import { clientAliases } from '../terminal/session.ts';
import { formatTable, printable } from '../terminal/table.ts';
import { runAdminCommand } from './admin.ts';
import { adminFlags, ConsoleConnection, type ConsoleFlags, withSqlToken } from './connection.ts';
import { writeSql } from './sql-write.ts';

type SqlFlags = ConsoleFlags & { readonly write: boolean };

function sql(this: CliContext, flags: SqlFlags, statement: string): Promise<void> {
  const [parameter] = parametersIn(statement);
  if (parameter !== undefined)
    return reporting(this, () =>
      Promise.reject(
        usageError(
          `The parameter ${printable(parameter)} has no value, so the statement has not run.`,
          ['write the value into the statement; a shell expands no variable within single quotes'],
        ),
      ),
    );
  if (!flags.write) return runAdminCommand(this, flags, 'sql', { sql: statement }, printRows);
  return reporting(this, async () => {
    const connection = new ConsoleConnection(this, withSqlToken(this, flags), ExitCode.UNAVAILABLE);
    const answer = await writeSql(connection, statement);
    if (answer.columns.length > 0 || connection.format === 'json') printRows(connection, answer);
    else connection.print(`Rows changed: ${answer.changes}\n`);
    return ExitCode.OK;
  });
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

export const sqlCommand = buildCommand<SqlFlags, [string], CliContext>({
  func: sql,
  parameters: {
    positional: {
      kind: 'tuple',
      parameters: [argument(String, 'STATEMENT', 'One statement')],
    },
    flags: { write: flag('Allow changes; needs KONTIKI_SQL_TOKEN'), ...adminFlags },
    aliases: clientAliases,
  },
  docs: {
    brief: 'Read or change the SQLite database of a service',
    fullDescription:
      'A read is linearizable, ends after a minute, and returns at most 1,000 rows. The console needs the option `admin`.\nWith --write, --url is the address of a libsqlHandler() of the service, which logs the statement.',
  },
});
