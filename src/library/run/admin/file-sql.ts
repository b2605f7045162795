// `kontiki sql` on the application's file. The statement runs in a child process (rule 7), and its answer passes the gate.

import { spawn } from 'node:child_process';
import { messageOf } from '../../../core/base/errors.ts';
import type { SqlRows } from '../../../shared/console/api.ts';
import { ApiError } from '../../../shared/console/source.ts';
import { ANSWER_CHARS_MAX, ROWS_MAX, sqlRowsOf } from '../../frameworks/console/sql.ts';
import type { SqlValue } from '../../sqlite/database.ts';
import { exact } from '../../sqlite/engine/query.ts';
import type { Launcher } from '../launcher/launcher.ts';

const LIMIT_MS = { read: 60_000, write: 600_000 };

/** A string, so that bundlers need no second entry point. A write runs to its end, also if its rows are cut off. */
const PROGRAM = `
// VACUUM INTO makes a copy of the database.
process.umask(0o077);
process.once('message', ({ path, sql, readOnly }) => {
  let answer;
  try {
    const db = new (require('node:sqlite').DatabaseSync)(path, { readOnly, timeout: 5000 });
    const statement = db.prepare(sql);
    statement.setReadBigInts(true);
    statement.setReturnArrays(true);
    const columns = statement.columns().map(({ name }) => name);
    const rows = [];
    let [size, isCutOff] = [0, false];
    for (const row of statement.iterate()) {
      for (const cell of row) size += 1 + (cell?.length ?? 0);
      isCutOff ||= rows.length === ${ROWS_MAX} || size > ${ANSWER_CHARS_MAX};
      if (!isCutOff) rows.push(row);
      else if (readOnly) break;
    }
    answer = { columns, rows, isCutOff, changes: db.prepare('SELECT changes() AS n').get().n };
    db.close();
  } catch ({ message }) {
    answer = { failure: message };
  }
  process.send(answer, () => process.exit());
});`;

interface Answer {
  readonly failure?: string;
  readonly columns: string[];
  readonly rows: SqlValue[][];
  readonly isCutOff: boolean;
  readonly changes: number;
}

export async function runOnFile(
  launcher: Launcher,
  path: string,
  sql: string,
  kind: 'read' | 'write',
): Promise<SqlRows & { readonly changes: number }> {
  const { route } = launcher;
  if (route?.gate === undefined) {
    const { active, waitsFor } = launcher.status;
    const where =
      active === null
        ? waitsFor
        : `Give --url the admin port of the active node, whose peer address is ${active}.`;
    throw new ApiError('UNAVAILABLE', `The application does not serve on this node. ${where}`);
  }
  const ticket = route.gate.arrive(true);
  const child = spawn(process.execPath, ['--no-warnings', '--input-type=commonjs', '-e', PROGRAM], {
    ...{ env: {}, stdio: ['ignore', 'ignore', 'ignore', 'ipc'], serialization: 'advanced' },
    ...{ timeout: LIMIT_MS[kind], killSignal: 'SIGKILL' },
  });
  const request = { isEndless: false, cut: () => void child.kill('SIGKILL') };
  route.requests.all.add(request);
  let answer: Answer;
  try {
    answer = await new Promise<Answer>((resolve, reject) => {
      const ended = () => reject(new Error('it took too long, or the application has stopped'));
      child.on('message', resolve).on('error', reject).on('close', ended);
      child.send({ path, sql, readOnly: kind === 'read' });
    });
    await route.gate.pass(ticket);
  } catch (error) {
    const code = kind === 'read' ? 'UNAVAILABLE' : 'OUTCOME_UNKNOWN';
    throw new ApiError(code, `The statement has no result: ${messageOf(error)}.`);
  } finally {
    route.requests.delete(request);
  }
  if (answer.failure !== undefined) throw new ApiError('BAD_REQUEST', answer.failure);
  const { columns, rows, isCutOff, changes } = answer;
  const values = rows.map(row => row.map(exact));
  return { ...sqlRowsOf(columns, values, isCutOff), changes };
}
