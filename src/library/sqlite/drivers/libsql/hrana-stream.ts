// A stream of Hrana: runs requests on a session, and returns their results as JSON values.

import { KontikiError } from '../../../../core/base/errors.ts';
import { type Budget, CELL_BYTES, type Column, type Query, queryOf } from '../../engine/query.ts';
import { kindOf } from '../../sql/statements.ts';
import { parametersIn, verbOf } from '../../sql/tokens.ts';
import type { Client, UpcomingReads } from '../client.ts';
import { LibsqlError, libsqlErrorOf } from '../session/errors.ts';
import { Session } from '../session/session.ts';
import { parameterNamesOf, parametersFor } from '../session/sql-text.ts';
import type { Statement, Step, StepOutcome, StreamRequest, Text } from './hrana-requests.ts';
import { Rows } from './hrana-results.ts';
import { BEGIN_READ_ONLY, upcomingReads } from './read-batch.ts';

const RESULT_BYTES_MAX = 32 * 1024 * 1024;
const STORED_TEXTS_MAX = 200;
const STORED_CHARS_MAX = 4 * 1024 * 1024;
const MESSAGE_CHARS_MAX = 1000;

const STATE = /^(-?\d{1,19}):(\d{1,15}):([01])([01])$/;

interface StatementJson {
  readonly cols: object[];
  readonly rows: Rows;
  readonly affected_row_count: number;
  readonly last_insert_rowid: string | null;
}

interface BatchJson {
  readonly step_results: (StatementJson | null)[];
  readonly step_errors: (object | null)[];
}

export class Stream {
  isClosed = false;
  readonly #session: Session;
  readonly #isVersion3: boolean;
  readonly #isRemote: boolean;
  readonly #texts = new Map<number, string>();
  readonly #aborted = new AbortController();
  #budget = budgetOf(0);
  /** Set while the first statement of a batch begins a transaction that only reads. */
  #upcoming: UpcomingReads | null = null;

  constructor(client: Client, isVersion3: boolean) {
    this.#isVersion3 = isVersion3;
    this.#isRemote = client.settings.isRemote === true;
    this.#session = new Session(
      client.with({ signal: this.#aborted.signal, upcomingReads: () => this.#upcoming }),
      {
        isPipelined: true,
      },
    );
  }

  /** The state from which restore() can continue this stream. Null with a transaction, stored texts or legacy_alter_table. */
  get state(): string | null {
    const { isInTransaction, counters, hasKeysOff, allowsRollback } = this.#session;
    if (isInTransaction || this.#texts.size > 0 || this.#session.hasLegacyAlter) return null;
    return `${counters.rowId}:${counters.changes}:${Number(hasKeysOff)}${Number(allowsRollback)}`;
  }

  /** Continues from a `state`. Returns false if the text is not a valid state. */
  restore(state: string): boolean {
    const [, rowId, changes, hasKeysOff, allowsRollback] = STATE.exec(state) ?? [];
    if (rowId === undefined) return false;
    this.#session.counters = { rowId: BigInt(rowId), changes: Number(changes) };
    this.#session.hasKeysOff = hasKeysOff === '1';
    this.#session.allowsRollback = allowsRollback === '1';
    return true;
  }

  /** Returns the entries of a cursor. The batch runs to its end first, so a slow reader holds no lock. */
  async cursor(steps: readonly Step[]): Promise<object[]> {
    this.#budget = budgetOf(RESULT_BYTES_MAX);
    const { step_results: results, step_errors: errors } = await this.#batch(steps);
    return results.flatMap((result, step): object[] => {
      if (result === null)
        return errors[step] ? [{ type: 'step_error', step, error: errors[step] }] : [];
      const { cols, rows, ...counts } = result;
      return [{ type: 'step_begin', step, cols }, rows, { type: 'step_end', ...counts }];
    });
  }

  /** Runs all requests, also after an error. */
  async run(requests: readonly StreamRequest[]): Promise<object[]> {
    this.#budget = budgetOf(RESULT_BYTES_MAX);
    const results: object[] = [];
    for (const [at, request] of requests.entries()) {
      try {
        const isUnaware =
          request.type === 'close' &&
          requests[at - 1]?.type === 'get_autocommit' &&
          this.#session.holdsWriteLock;
        const result = await this.#respond(request);
        if (isUnaware) throw closedTransactionError();
        const field = request.type === 'get_autocommit' ? 'is_autocommit' : 'result';
        results.push({ type: 'ok', response: { type: request.type, [field]: result } });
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
        return this.#describe(this.#sqlOf(request.text));
      case 'get_autocommit':
        return !this.#session.isInTransaction;
    }
  }

  /** Describes a statement. Only queries and changes have columns; any other statement is checked when it runs. */
  async #describe(sql: string): Promise<object> {
    const query = queryOf(sql, [], 'none');
    const answer =
      query.kind === 'read' || query.kind === 'change'
        ? await this.#session.execute({ ...query, kind: 'read', isDescription: true })
        : null;
    return {
      params: answer === null ? [] : parameterNamesOf(query.sql).map(name => ({ name })),
      cols: answer?.columns.map(columnJson) ?? [],
      is_explain: verbOf(sql) === 'EXPLAIN',
      is_readonly: query.kind !== 'change' && query.kind !== 'write',
    };
  }

  #queryOf({ text, values, named, wantsRows }: Statement): Query {
    const sql = this.#sqlOf(text);
    if (this.#isVersion3 && values.length + named.size === 0 && parametersIn(sql).length > 0)
      throw new LibsqlError(
        'ARGS_INVALID',
        "the statement has parameters, but no arguments. libSQL's native client sends only those that are given by position.",
      );
    return queryOf(
      sql,
      parametersFor(sql, values, named, kindOf(sql) !== 'read'),
      wantsRows ? 'arrays' : 'none',
    );
  }

  async #execute(statement: Statement): Promise<StatementJson> {
    const query = this.#queryOf(statement);
    const answer = await this.#session.execute({ ...query, budget: this.#budget });
    return {
      cols: answer.columns.map(columnJson),
      rows: new Rows(answer.rows),
      affected_row_count: answer.changes,
      last_insert_rowid: answer.rowId?.toString() ?? null,
    };
  }

  #batch(steps: readonly Step[]): Promise<BatchJson> {
    const { bytes } = this.#budget;
    return this.#session.withRetry(() => {
      this.#budget = budgetOf(bytes);
      return this.#runSteps(steps);
    });
  }

  async #runSteps(steps: readonly Step[]): Promise<BatchJson> {
    const outcomes = steps.map((): StepOutcome => 'skipped');
    const results = steps.map((): StatementJson | null => null);
    const errors: (object | null)[] = [...results];
    for (const [at, { condition, statement }] of steps.entries()) {
      if (!condition(outcomes, !this.#session.isInTransaction)) continue;
      try {
        results[at] = await (at === 0 ? this.#executeFirst(steps) : this.#execute(statement));
        outcomes[at] = 'ok';
      } catch (error) {
        errors[at] = errorJson(error);
        outcomes[at] = 'error';
      }
    }
    return { step_results: results, step_errors: errors };
  }

  async #executeFirst([first, ...later]: readonly Step[]): Promise<StatementJson> {
    const { statement } = first!;
    if (!this.#isRemote || this.#session.isInTransaction) return this.#execute(statement);
    this.#upcoming = upcomingReads(this.#queryOf(statement), this.#validQueries(later));
    if (this.#upcoming === null) return this.#execute(statement);
    try {
      return await this.#execute({ ...statement, text: BEGIN_READ_ONLY });
    } finally {
      this.#upcoming = null;
    }
  }

  *#validQueries(steps: readonly Step[]): Iterable<Query> {
    for (const { statement } of steps) {
      try {
        yield this.#queryOf(statement);
      } catch {
        // An invalid step is ignored here, because it reports its error when it runs.
      }
    }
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

/** libSQL's native client closes its stream after a statement that it has prepared before BEGIN, and would commit the next ones alone. */
function closedTransactionError(): Error {
  return new LibsqlError(
    'TRANSACTION_CLOSED',
    'the client has closed its stream within a transaction, which is rolled back. Prepare its statements after BEGIN.',
  );
}

/** The stock client keeps only the code and the message, so the message has the outcome too. */
function errorJson(caught: unknown): object {
  const error = libsqlErrorOf(caught);
  const { code } = error;
  const message = error.text.slice(0, MESSAGE_CHARS_MAX);
  if (!(error instanceof KontikiError)) return { code, message };
  return { code, message: `${message} (outcome: ${error.outcome})`, outcome: error.outcome };
}

function budgetOf(bytes: number): Budget {
  return { bytes, cellBytes: CELL_BYTES };
}

function columnJson({ name, type }: Column): object {
  return { name, decltype: type };
}
