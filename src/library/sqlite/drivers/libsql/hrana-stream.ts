// A stream of Hrana: runs requests on a session, and returns their results as JSON values.

import { KontikiError } from '../../../../core/base/errors.ts';
import type { SqlValue } from '../../database.ts';
import { queryOf } from '../../engine/query.ts';
import type { Client } from '../client.ts';
import { LibsqlError, libsqlErrorOf } from './errors.ts';
import type { Statement, Step, StepOutcome, StreamRequest, Text } from './hrana-requests.ts';
import { Session } from './session.ts';
import { parametersFor } from './sql-text.ts';

const RESULT_BYTES_MAX = 32 * 1024 * 1024;
const STORED_TEXTS_MAX = 200;
const STORED_CHARS_MAX = 4 * 1024 * 1024;
const MESSAGE_CHARS_MAX = 1000;

export class Stream {
  isClosed = false;
  readonly #session: Session;
  readonly #texts = new Map<number, string>();
  readonly #aborted = new AbortController();
  #budget = { bytes: 0 };

  constructor(client: Client) {
    this.#session = new Session(client.with({ signal: this.#aborted.signal }), {
      isPipelined: true,
    });
  }

  /** Runs all requests, also after an error. */
  async run(requests: readonly StreamRequest[]): Promise<object[]> {
    this.#budget = { bytes: RESULT_BYTES_MAX };
    const results: object[] = [];
    for (const request of requests) {
      try {
        const result = await this.#respond(request);
        results.push({ type: 'ok', response: { type: request.type, result } });
      } catch (error) {
        results.push({ type: 'error', error: errorJson(error) });
      }
    }
    return results;
  }

  /** Closes the stream, and ends its work that is not yet proposed. */
  abort(): void {
    this.#aborted.abort();
    void this.close();
  }

  /** Never rejects. */
  close(): Promise<void> {
    this.isClosed = true;
    return this.#session.close().catch(() => {});
  }

  async #respond(request: StreamRequest): Promise<unknown> {
    if (this.isClosed) throw new LibsqlError('STREAM_CLOSED', 'the stream is closed.');
    switch (request.type) {
      case 'execute':
        return this.#execute(request.statement);
      case 'batch':
        return this.#batch(request.steps);
      case 'sequence':
        return this.#session.runScript(this.#sqlOf(request.text));
      case 'store_sql':
        return this.#store(request.id, request.sql);
      case 'close_sql':
        return void this.#texts.delete(request.id);
      case 'close':
        return this.close();
      case 'describe':
        throw new LibsqlError('BAD_REQUEST', 'describe is not supported. Execute the statement.');
    }
  }

  async #execute({ text, values, named, wantsRows }: Statement): Promise<object> {
    const sql = this.#sqlOf(text);
    const query = queryOf(
      sql,
      parametersFor(sql, values, named, true),
      wantsRows ? 'arrays' : 'none',
    );
    const answer = await this.#session.execute({ ...query, budget: this.#budget });
    return {
      cols: answer.columns.map(({ name, type }) => ({ name, decltype: type })),
      rows: answer.rows.map(row => row.map(valueJson)),
      affected_row_count: answer.changes,
      last_insert_rowid: answer.rowId?.toString() ?? null,
    };
  }

  #batch(steps: readonly Step[]): Promise<object> {
    const { bytes } = this.#budget;
    return this.#session.withRetry(() => {
      this.#budget = { bytes };
      return this.#runSteps(steps);
    });
  }

  async #runSteps(steps: readonly Step[]): Promise<object> {
    const outcomes = steps.map((): StepOutcome => 'skipped');
    const results = steps.map((): object | null => null);
    const errors = [...results];
    for (const [at, { condition, statement }] of steps.entries()) {
      if (!condition(outcomes)) continue;
      try {
        results[at] = await this.#execute(statement);
        outcomes[at] = 'ok';
      } catch (error) {
        errors[at] = errorJson(error);
        outcomes[at] = 'error';
      }
    }
    return { step_results: results, step_errors: errors };
  }

  #store(id: number, sql: string): void {
    const texts = this.#texts;
    if (texts.has(id)) throw new LibsqlError('BAD_REQUEST', `sql_id ${id} is in use.`);
    const chars = [...texts.values()].reduce((sum, text) => sum + text.length, sql.length);
    if (texts.size >= STORED_TEXTS_MAX || chars > STORED_CHARS_MAX)
      throw new LibsqlError(
        'TOO_LARGE',
        `a stream can store ${STORED_TEXTS_MAX} texts, of ${STORED_CHARS_MAX} characters together.`,
      );
    texts.set(id, sql);
  }

  #sqlOf(text: Text): string {
    const sql = typeof text === 'string' ? text : this.#texts.get(text);
    if (sql === undefined) throw new LibsqlError('BAD_REQUEST', `no text has the sql_id ${text}.`);
    return sql;
  }
}

/** The stock client keeps only the code and the message, so the message has the outcome too. */
function errorJson(caught: unknown): object {
  const error = libsqlErrorOf(caught);
  const [{ code }, message] = [error, error.text.slice(0, MESSAGE_CHARS_MAX)];
  if (!(error instanceof KontikiError)) return { code, message };
  return { code, message: `${message} (outcome: ${error.outcome})`, outcome: error.outcome };
}

function valueJson(value: SqlValue): object {
  if (value === null) return { type: 'null' };
  if (typeof value === 'string') return { type: 'text', value };
  if (typeof value === 'bigint') return { type: 'integer', value: String(value) };
  // libSQL's Go client reads a padded value as NULL.
  if (typeof value !== 'number')
    return { type: 'blob', base64: Buffer.from(value).toString('base64').replaceAll('=', '') };
  if (Number.isFinite(value)) return { type: 'float', value };
  // JSON has no infinity, but parsers round to it.
  const { rawJSON } = JSON as unknown as { rawJSON(text: string): object };
  return { type: 'float', value: rawJSON(`${Math.sign(value)}e999`) };
}
