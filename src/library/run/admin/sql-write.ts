// Answers `kontiki sql --write`, which sends one statement in libSQL's protocol. No other part of that protocol is served.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { messageOf } from '../../../core/base/errors.ts';
import type { SqlCell } from '../../../shared/console/api.ts';
import { ApiError } from '../../../shared/console/source.ts';
import { logged } from '../../frameworks/console/admin.ts';
import { requestOf } from '../../frameworks/console/http.ts';
import type { SqlValue } from '../../sqlite/database.ts';
import { pipelineOf, requestsOf } from '../../sqlite/drivers/libsql/hrana-requests.ts';
import { pipelineJson, Rows } from '../../sqlite/drivers/libsql/hrana-results.ts';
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
    const write = () => runOnFile(launcher, file.database, sql, 'write');
    const { columns, rows, changes } = await logged(node, command, write, false);
    const cols = columns.map(name => ({ name }));
    const values = new Rows(rows.map(row => row.map(sqlValueOf)));
    result = { response: { result: { cols, rows: values, affected_row_count: changes } } };
  } catch (error) {
    const code = error instanceof ApiError ? error.code : 'BAD_REQUEST';
    const outcome = code === 'OUTCOME_UNKNOWN' ? 'unknown' : 'not-applied';
    result = { error: { code, message: messageOf(error), outcome } };
  }
  response.writeHead(200, { 'Content-Type': 'application/json' });
  response.end(Buffer.concat(pipelineJson({ results: [result] })));
}

function statementIn(body: string): string {
  const [first, ...others] = requestsOf(pipelineOf(body, false).requests);
  const text = first?.type === 'execute' && first.statement.text;
  const [statement, second] = typeof text === 'string' ? statementsOf(text) : [];
  const hasMore = second !== undefined || others.some(({ type }) => type !== 'close');
  if (statement !== undefined && !hasMore && !['boundary', 'savepoint'].includes(kindOf(statement)))
    return statement;
  throw new ApiError(
    'BAD_REQUEST',
    'Give one statement, which is its own transaction. None has run.',
  );
}

function sqlValueOf(cell: SqlCell): SqlValue {
  if (cell === null || typeof cell !== 'object') return cell;
  return 'integer' in cell ? BigInt(cell.integer) : Buffer.from(cell.hex, 'hex');
}
