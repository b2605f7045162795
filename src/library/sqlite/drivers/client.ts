// The calls that all clients of a sqliteDatabase() share, and the client of a transaction.

import type { CallOptions } from '../../../core/base/call.ts';
import { invalid } from '../../../core/base/check-options.ts';
import type { Clock } from '../../../core/base/clock.ts';
import type { TransactionOptions } from '../../node/transactions/request.ts';
import type { SqlParameters } from '../database.ts';
import { hasKeysOff, type Query, queryOf, type Result } from '../engine/query.ts';
import type { SqlDraft } from '../machine/drafts.ts';
import { statementsOf, withoutBoundaries } from '../sql/statements.ts';
import { checkedDriverOptions, type SqlDriverOptions } from './driver-options.ts';
import { openScopeOf } from './enclosing.ts';
import { type Migrator, migrationOf } from './migrator.ts';
import { Level } from './nesting.ts';
import type { ReadTransaction } from './read-transaction.ts';
import {
  nodeOf,
  type RunResult,
  type Scope,
  type SqlClient,
  type SqlNode,
  warnOn,
} from './sql-client.ts';
import { reactionsTo } from './unawaited.ts';

export interface ClientSettings extends SqlDriverOptions {
  /** If these options are set, reads bypass the request scope and the queue of results. */
  readonly readOptions?: CallOptions;
  /** The migrator of withMigrationLock() whose callback has got this client as its argument. */
  readonly migrator?: Migrator;
  /** Aborts the writes and transactions of a session, unless they are already proposed. */
  readonly signal?: AbortSignal;
  /** True if the caller is on a socket. A read that may take long then runs in a child process. */
  readonly isRemote?: boolean;
  /** True if the code of a transaction runs outside its callback, so that its writes on other clients can't be refused. */
  readonly mayWriteBeside?: boolean;
  /** Returns the reads of the transaction that a remote caller is beginning, as far as they are known. */
  readonly upcomingReads?: () => UpcomingReads | null;
}

export interface UpcomingReads {
  readonly queries: readonly Query[];
  /** Whether the request also ends the transaction. */
  readonly isWhole: boolean;
}

export abstract class Client implements SqlClient {
  readonly settings: ClientSettings;

  constructor(settings: ClientSettings = {}) {
    this.settings = settings;
  }

  abstract execute(query: Query): Promise<Result>;

  abstract transaction<T>(
    callback: (transaction: TransactionClient) => T | PromiseLike<T>,
    options?: TransactionOptions,
  ): Promise<T>;

  /** Begins a transaction for a driver that has no callback. The rest of the calling function counts as its callback. */
  transactionHere(
    callback: (transaction: TransactionClient) => Promise<void>,
    options?: TransactionOptions,
  ): Promise<void> {
    return this.transaction(callback, options);
  }

  /**
   * Runs a callback that only reads on a snapshot. It takes the write lock instead if the node has no snapshot to give, or if
   * it must follow a write that was called with it, as in Promise.all().
   */
  readTransaction(
    callback: (transaction: TransactionClient | ReadTransaction) => Promise<void>,
    options: TransactionOptions,
    _isDeferred?: boolean,
  ): Promise<void> {
    return this.transaction(callback, options);
  }

  /** The node or cluster, if independent callers share this client as they share database(node). Otherwise null. */
  get source(): SqlNode | null {
    return null;
  }

  /** Whether the callback of an open transaction is calling this client in place of the transaction's own. */
  get isInCallback(): boolean {
    return this.source !== null && openScopeOf(this.source) !== null;
  }

  /** The migrator, if the caller is in the callback of a withMigrationLock(). Otherwise null. */
  get migrator(): Migrator | null {
    return null;
  }

  /** Whether this is the argument of withMigrationLock()'s callback. No other client can turn its foreign keys on. */
  get holdsMigrationLock(): boolean {
    return this.settings.migrator !== undefined;
  }

  /** Whether this is the client of a transaction that has begun with foreign keys off. */
  get hasKeysOff(): boolean {
    return false;
  }

  /**
   * If this client is a transaction of a migration, returns a client whose reads do not wait for nested transactions.
   * Otherwise null.
   */
  unnested(): Client | null {
    return null;
  }

  /** Writes to the node's log. Has no effect on the client of a transaction. */
  warn(text: string): void {
    if (this.source !== null) warnOn(this.source, text);
  }

  /** Returns the client for the reads of a caller that holds the write lock. They do not wait behind other results. */
  unqueued(): Client {
    return this.with({ readOptions: {} });
  }

  /** Returns a client with these settings. A client without a `source` returns itself. */
  with(_settings: ClientSettings): Client {
    return this;
  }

  /** Checks the user's options, and returns a client whose sessions follow them. */
  withOptions(given: SqlDriverOptions): Client {
    const options = checkedDriverOptions(given);
    const [name] = Object.keys(options);
    if (name === undefined) return this;
    const advice = name === 'holdMs' ? ' Pass it to the outermost transaction().' : '';
    if (this.source === null)
      throw invalid(`${name} needs a node or a cluster as the source.${advice}`);
    return this.with(options);
  }

  /** The node's clock, or null for a client without a `source`. */
  get clock(): Clock | null {
    return this.source && nodeOf(this.source).inspector.clock;
  }

  /** Resolves when the node has joined its cluster and has its state. Its log and health() say what it waits for. */
  async started(): Promise<void> {}

  /** Returns the promise that the user gets for a call. If nobody awaits the call and it fails, its transaction fails too. */
  watch<T>(call: Promise<T>): Promise<T> {
    return call;
  }

  get<R>(sql: string, ...parameters: SqlParameters): Promise<R | undefined> {
    return this.watch(this.#query(({ rows }) => rows?.[0] as R, sql, parameters, 'objects', true));
  }

  all<R>(sql: string, ...parameters: SqlParameters): Promise<R[]> {
    return this.watch(this.#query(rowsOf<R>, sql, parameters, 'objects'));
  }

  values<R>(sql: string, ...parameters: SqlParameters): Promise<R[]> {
    return this.watch(this.#query(rowsOf<R>, sql, parameters, 'arrays'));
  }

  run(sql: string, ...parameters: SqlParameters): Promise<RunResult> {
    return this.watch(this.#query(countsOf, sql, parameters, 'none'));
  }

  exec(script: string): Promise<void> {
    return this.watch(this.#exec(script));
  }

  /** Runs the statements in one transaction. */
  protected executeAll(queries: readonly Query[]): Promise<void> {
    return this.transaction(async transaction => {
      for (const query of queries) await transaction.execute(query);
    });
  }

  async #query<T>(pick: (result: Result) => T, ...query: Parameters<typeof queryOf>): Promise<T> {
    return pick(await this.execute(queryOf(...query)));
  }

  async #exec(script: string): Promise<void> {
    const statements = statementsOf(script);
    const queries = withoutBoundaries(statements).map(sql => queryOf(sql, [], 'none'));
    await (statements.length === 1 ? this.execute(queries[0]!) : this.executeAll(queries));
  }
}

function rowsOf<R>({ rows }: Result): R[] {
  return (rows ?? []) as R[];
}

function countsOf({ changes, lastInsertRowid }: Result): RunResult {
  return { changes, lastInsertRowid };
}

export function executeIn(scope: Scope, query: Query): Promise<Result> {
  const run = (draft: SqlDraft) => draft.execute(query);
  return query.kind === 'keysOff' || hasKeysOff(query) ? scope.useAlone(run) : scope.use(run);
}

export class TransactionClient extends Client {
  readonly scope: Scope;
  readonly #level: Level;
  #lastCall: Promise<unknown> | undefined;

  constructor(scope: Scope, level: Level) {
    super();
    this.scope = scope;
    this.#level = level;
  }

  /**
   * Runs the callback, and then waits for the calls that it has not awaited and for those that follow them directly. Otherwise
   * a forEach(async ...) would have only some of its writes committed.
   */
  async call<T>(callback: (transaction: TransactionClient) => T | PromiseLike<T>): Promise<T> {
    const result = await callback(this);
    let last: Promise<unknown> | undefined;
    do {
      last = this.#lastCall;
      await this.#level.inTurn(() => reactionsTo(last));
    } while (last !== this.#lastCall);
    await this.#level.calls.check();
    return this.#level.inTurn(async () => result);
  }

  override get hasKeysOff(): boolean {
    return migrationOf(this.scope)?.hasKeysOff ?? false;
  }

  override unnested(): Client | null {
    return migrationOf(this.scope) && new TransactionClient(this.scope, new Level());
  }

  override watch<T>(call: Promise<T>): Promise<T> {
    return this.#level.watch(call);
  }

  execute(query: Query): Promise<Result> {
    const call = this.#level.inTurn(() => executeIn(this.scope, query));
    this.#lastCall = call;
    return call;
  }

  transaction<T>(
    callback: (transaction: TransactionClient) => T | PromiseLike<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    const call = this.#nest(callback, options);
    this.#lastCall = call;
    return this.watch(call);
  }

  async #nest<T>(
    callback: (transaction: TransactionClient) => T | PromiseLike<T>,
    options: TransactionOptions,
  ): Promise<T> {
    if (options.key !== undefined && options.key !== null)
      throw invalid('only the outermost transaction can have a key.');
    return this.#level.nest(level =>
      new TransactionClient(this.scope, level).#inSavepoint(callback),
    );
  }

  async #inSavepoint<T>(
    callback: (transaction: TransactionClient) => T | PromiseLike<T>,
  ): Promise<T> {
    const name = `"nested transaction ${this.#level.depth}"`;
    const run = (verb: string) => executeIn(this.scope, queryOf(`${verb} ${name}`, [], 'none'));
    await run('SAVEPOINT');
    try {
      const result = await this.call(callback);
      await this.#level.inTurn(() => run('RELEASE'));
      return result;
    } catch (error) {
      await this.#level.fail();
      // The user's own RELEASE may have ended the savepoint. Its writes can't be undone then, so the whole transaction fails.
      await run('ROLLBACK TO')
        .then(() => run('RELEASE'))
        .catch(cause => this.scope.use(draft => draft.fail(cause)))
        .catch(() => {});
      throw error;
    }
  }
}
