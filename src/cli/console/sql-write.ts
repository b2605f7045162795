// `kontiki sql --write`: sends one statement to a service's libsqlHandler().

import type { SqlCell, SqlRows } from '../../shared/console/api.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError } from '../terminal/report.ts';
import { printable } from '../terminal/table.ts';
import { type ConsoleConnection, codeOf, reasonOf } from './connection.ts';

const TIMEOUT_MS = 600_000;
const CHECK_HANDLER =
  "--write needs a node's admin port or a libsqlHandler() in --url, and its token in KONTIKI_SQL_TOKEN (docs/guide/web-app.md)";
const CHECK_ROWS = 'the statement may have taken effect: read the rows before you repeat it';

interface Failure {
  readonly code?: string;
  readonly message?: string;
  readonly outcome?: string;
}

interface Value {
  readonly type: string;
  readonly value?: string | number;
  readonly base64?: string;
}

interface Reply extends Failure {
  readonly results?: {
    readonly error?: Failure;
    readonly response?: {
      result: { cols: { name: string }[]; rows: Value[][]; affected_row_count: number };
    };
  }[];
}

export async function writeSql(
  connection: ConsoleConnection,
  sql: string,
): Promise<SqlRows & { changes: number }> {
  const request = JSON.stringify({
    requests: [{ type: 'execute', stmt: { sql } }, { type: 'close' }],
  });
  const { status, body } = await connection
    .send('v2/pipeline', request, TIMEOUT_MS)
    .catch(error => {
      if (error instanceof CliError) throw error;
      const headline = `The service does not answer: ${printable(reasonOf(error))}.`;
      throw codeOf(error) === 'ECONNREFUSED'
        ? connection.failure(headline, ExitCode.UNAVAILABLE, CHECK_HANDLER)
        : connection.failure(headline, ExitCode.OUTCOME_UNKNOWN, CHECK_ROWS);
    });
  const reply = (body ?? {}) as Reply;
  const { response, error } = reply.results?.[0] ?? {};
  if (response?.result) {
    const { cols, rows, affected_row_count: changes } = response.result;
    return {
      columns: cols.map(({ name }) => name),
      rows: rows.map(row => row.map(cellOf)),
      isCutOff: false,
      changes,
    };
  }
  const { code, message, outcome } = error ?? reply;
  if (code === 'SQL_MANY_STATEMENTS')
    throw connection.failure(
      'Give one statement at a time. None has run.',
      ExitCode.FAILED,
      undefined,
    );
  const isFromHandler = error !== undefined || outcome !== undefined;
  const headline = isFromHandler
    ? printable(`${code}: ${message}`)
    : `The answer, with status ${status}, is not from libsqlHandler().`;
  if (isFromHandler ? outcome === 'unknown' : status === 200 || status >= 500)
    throw connection.failure(headline, ExitCode.OUTCOME_UNKNOWN, CHECK_ROWS);
  throw connection.failure(headline, ExitCode.FAILED, error ? undefined : CHECK_HANDLER);
}

function cellOf({ type, value, base64 }: Value): SqlCell {
  if (base64 !== undefined) return { hex: Buffer.from(base64, 'base64').toString('hex') };
  if (type === 'integer')
    return Number.isSafeInteger(Number(value)) ? Number(value) : { integer: String(value) };
  return type === 'float' && !Number.isFinite(value) ? String(value) : (value ?? null);
}
