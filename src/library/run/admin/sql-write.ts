// Answers `kontiki sql --write`, which sends one statement in libSQL's protocol. No other part of that protocol is served.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { messageOf } from '../../../core/base/errors.ts';
import type { SqlCell } from '../../../shared/console/api.ts';
import { ApiError } from '../../../shared/console/source.ts';
import { logged } from '../../frameworks/console/admin.ts';
import { requestOf } from '../../frameworks/console/http.ts';
import { excerptOf } from '../../sqlite/sql/excerpt.ts';
import { kindOf, statementsOf } from '../../sqlite/sql/statements.ts';
import type { AdminParts } from './admin-port.ts';
import { runOnFile } from './file-sql.ts';

export const WRITE_PATH = '/v2/pipeline';
const BODY_BYTES_MAX = 8 * 1024 * 1024;

export async function serveWrite(
  { node, launcher, file }: AdminParts,
  request: IncomingMessage,
  response: ServerResponse,
  authorize: () => void,
): Promise<void> {
  let result: object;
  try {
    authorize();
    const sql = statementIn(
      await requestOf(request, () => undefined as never).body(BODY_BYTES_MAX),
    );
    const command = `sql --write ${JSON.stringify(excerptOf(sql))}`;
    const write = () => runOnFile(launcher, file.path, sql, 'write');
    const { columns, rows, changes } = await logged(node, command, write, false);
    const cols = columns.map(name => ({ name }));
    const values = rows.map(row => row.map(libsqlValueOf));
    result = { response: { result: { cols, rows: values, affected_row_count: changes } } };
  } catch (error) {
    const code = error instanceof ApiError ? error.code : 'BAD_REQUEST';
    const outcome = code === 'OUTCOME_UNKNOWN' ? 'unknown' : 'not-applied';
    result = { error: { code, message: messageOf(error), outcome } };
  }
  response.writeHead(200, { 'Content-Type': 'application/json' });
  response.end(JSON.stringify({ results: [result] }));
}

function statementIn(body: string): string {
  const [execute, ...others] = JSON.parse(body).requests;
  const [statement, second] = statementsOf(String(execute.stmt.sql));
  const hasMore =
    second !== undefined || others.some(({ type }: { type: string }) => type !== 'close');
  if (statement !== undefined && !hasMore && !['boundary', 'savepoint'].includes(kindOf(statement)))
    return statement;
  throw new ApiError(
    'BAD_REQUEST',
    'Give one statement, which is its own transaction. None has run.',
  );
}

function libsqlValueOf(cell: SqlCell): object {
  if (cell === null) return { type: 'null' };
  if (typeof cell !== 'object')
    return { type: typeof cell === 'string' ? 'text' : 'float', value: cell };
  if ('integer' in cell) return { type: 'integer', value: cell.integer };
  return { type: 'blob', base64: Buffer.from(cell.hex, 'hex').toString('base64') };
}
