// `kontiki sql` on the application's file. The statement runs in a child process (rule `read-only-wal`), and its answer passes the gate.

import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { SqlRows } from '../../../shared/console/api.ts';
import { ApiError } from '../../../shared/console/source.ts';
import { ANSWER_CHARS_MAX, ROWS_MAX, sqlRowsOf } from '../../frameworks/console/sql.ts';
import type { SqlValue } from '../../sqlite/database.ts';
import type { Query, Result } from '../../sqlite/engine/query.ts';
import { kindOf } from '../../sqlite/sql/statements.ts';
import { ReportProcesses } from '../../sqlite/storage/report-processes.ts';
import type { Launcher } from '../launcher/launcher.ts';

const LIMIT_MS = { read: 60_000, write: 600_000 };
const BUSY_MS = 5000;

export async function runOnFile(
  launcher: Launcher,
  path: string | undefined,
  sql: string,
  kind: 'read' | 'write',
): Promise<SqlRows & { readonly changes: number }> {
  if (path === undefined)
    throw new ApiError('BAD_REQUEST', 'The statement needs a database. Name it with --file.');
  const { route } = launcher;
  if (route?.gate === undefined) {
    const { active, waitsFor } = launcher.report;
    const where =
      active === null
        ? waitsFor
        : `Give --url the admin port of the active node, whose peer address is ${active}.`;
    throw new ApiError('UNAVAILABLE', `The application does not serve on this node. ${where}`);
  }
  const ticket = route.gate.arrive(true);
  // One more row shows that the result is cut off.
  const access = { writes: kind === 'write', busyMs: BUSY_MS, rowsMax: ROWS_MAX + 1, env: {} };
  const child = new ReportProcesses(path, access);
  const budget = { bytes: ANSWER_CHARS_MAX, cellBytes: 1, cutsOff: true };
  const query: Query = { sql, parameters: [], kind: kindOf(sql), shape: 'arrays', budget };
  const request = { isEndless: false, cut: () => void child.stop() };
  const timer = setTimeout(request.cut, LIMIT_MS[kind]);
  route.requests.all.add(request);
  let answer: Result | Error;
  try {
    answer = await child.run(query, new AbortController().signal).catch((error: Error) => {
      // An error of SQLite tells of the data, and so passes the gate too.
      if (!(error instanceof KontikiError)) return error;
      throw new Error('it took too long, or the application has stopped');
    });
    await child.stop();
    await route.gate.pass(ticket);
  } catch (error) {
    const code = kind === 'read' ? 'UNAVAILABLE' : 'OUTCOME_UNKNOWN';
    throw new ApiError(code, `The statement has no result: ${messageOf(error)}.`);
  } finally {
    clearTimeout(timer);
    route.requests.delete(request);
  }
  if (answer instanceof Error) throw new ApiError('BAD_REQUEST', answer.message);
  const columns = answer.columns!.map(({ name }) => name);
  return {
    ...sqlRowsOf(columns, answer.rows as SqlValue[][], budget.bytes < 0),
    changes: answer.changes,
  };
}
