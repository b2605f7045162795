// database(): the client of a node, which independent callers share.

import { invalid } from '../../../core/base/check-options.ts';
import { KontikiError, TRANSIENT_CODES } from '../../../core/base/errors.ts';
import type { TransactionOptions } from '../../node/transactions/request.ts';
import { type Writer, writerOf } from '../../node/transactions/writer.ts';
import { NO_RESULT, type Query, type Result } from '../engine/query.ts';
import { boundaryError, type SqlDraft } from '../machine/drafts.ts';
import type { OpenDatabase } from '../machine/open-database.ts';
import { resultCodeOf, SQLITE_CONSTRAINT } from '../native.ts';
import { excerptOf } from '../sql/excerpt.ts';
import { keywordsIn } from '../sql/tokens.ts';
import { originOf } from './call-origin.ts';
import {
  Client,
  type ClientSettings,
  executeIn,
  TransactionClient,
  type UpcomingReads,
} from './client.ts';
import { type Enclosing, enclosing } from './enclosing.ts';
import { type Migrator, migratorOf } from './migrator.ts';
import { Level } from './nesting.ts';
import { BEGIN, read } from './read.ts';
import { ReadTransaction } from './read-transaction.ts';
import { REPORT_TIMEOUT_MS, type ReportLimits, withinLimits } from './report-limits.ts';
import { runningTask } from './running-task.ts';
import { nodeOf, type Scope, type SqlClient, type SqlNode, type SqlSource } from './sql-client.ts';
import { outermostRequest, requestScopeOf } from './with-request.ts';

const RETRY_MS = 50;
const PROCESS_ATTEMPTS = 5;

/** Returns the database of a node whose `machine` is sqliteDatabase(). Reads are linearizable, and a single write is a transaction. */
export function database(source: SqlSource): SqlClient {
  const node = (source as { devCluster?: SqlNode })?.devCluster ?? (source as SqlNode);
  if (writerOf(nodeOf(node)) === null)
    throw invalid(
      'this node has no database for transactions. Create it with machine: sqliteDatabase().',
    );
  return new NodeClient(node);
}

/** Returns the client for a driver's source, which may also be a transaction or reports(). */
export function clientOf(source: SqlSource | SqlClient): Client {
  return (
    typeof (source as Client)?.execute === 'function' ? source : database(source as SqlNode)
  ) as Client;
}

let taskOfLastWrite: object | null = null;

class NodeClient extends Client {
  readonly #source: SqlNode;

  constructor(source: SqlNode, settings?: ClientSettings) {
    super(settings);
    this.#source = source;
  }

  override get source(): SqlNode {
    return this.#source;
  }

  override get migrator(): Migrator | null {
    if (this.settings.isRemote || this.isInCallback) return null;
    return this.settings.migrator ?? migratorOf(this.#source);
  }

  override with(settings: ClientSettings): Client {
    return new NodeClient(this.#source, { ...this.settings, ...settings });
  }

  execute(query: Query): Promise<Result> {
    if (query.kind !== 'read') return this.#write(query);
    if (this.settings.isRemote) return this.#remoteRead(query);
    const rebuild = this.#unfinishedRebuild;
    return rebuild === null ? this.#read(query) : executeIn(rebuild, query);
  }

  /** The write lock of the caller's migration, while only that shows the caller's earlier transactions. */
  get #unfinishedRebuild(): Scope | null {
    const hold = this.migrator?.hold;
    return hold?.state.isUnfinished ? hold.keptLock : null;
  }

  async #remoteRead(query: Query): Promise<Result> {
    const result = await this.#inProcess(query, (database, ended) =>
      database.remoteRead(query, ended),
    );
    return result ?? this.#read(query);
  }

  get #processLimits(): ReportLimits {
    const { holdMs = 0, signal } = this.settings;
    return { clock: this.clock!, timeoutMs: Math.max(REPORT_TIMEOUT_MS, holdMs), signal };
  }

  #inProcess<T>(
    query: Pick<Query, 'sql'>,
    run: (database: OpenDatabase, ended: AbortSignal) => Promise<T>,
  ): Promise<T> {
    return withinLimits(query.sql, this.#processLimits, ended => {
      const attempt = () =>
        read(this.#source, query, ({ database }) => {
          const running = run(database, ended);
          // The read may fail while its result waits in the queue, which must not be an unhandled rejection.
          running.catch(() => {});
          return running;
        });
      // A child process also stops when another node's copy replaces the database, so the read gets a second attempt.
      return attempt().catch(error =>
        error.code === 'STOPPED' ? attempt() : Promise.reject(error),
      );
    });
  }

  #read(query: Query): Promise<Result> {
    return read(
      this.#source,
      query,
      machine => machine.database.query(query),
      this.settings.readOptions,
    );
  }

  async #write(query: Query): Promise<Result> {
    const { kind } = query;
    if ((kind === 'keysOn' || kind === 'keysOff') && this.migrator !== null) {
      this.migrator.hasKeysOff = kind === 'keysOff';
      return NO_RESULT;
    }
    if (kind === 'ignored' || kind === 'keysOn' || kind === 'endDeferral' || kind === 'legacyOff')
      return NO_RESULT;
    if (kind === 'boundary' || kind === 'savepoint') throw boundaryError();
    if (kind === 'keysOff' || kind === 'deferKeys' || kind === 'legacyOn')
      throw invalid(
        'this PRAGMA lasts for one transaction. Run it in the same transaction() or exec() as the statements that need it.',
      );
    const outcome = await this.#withWriter(
      () => excerptOf(query.sql),
      (writer, endWait) =>
        writer.runStatements(scope => {
          endWait();
          return executeIn(scope, query).catch(error => keptError(query, error));
        }, this.settings.signal),
    );
    if (!('changes' in outcome)) throw outcome;
    return outcome;
  }

  protected override executeAll(queries: readonly Query[]): Promise<void> {
    return this.#withWriter(
      () => excerptOf(queries[0]?.sql ?? ''),
      (writer, endWait) =>
        writer.runStatements(async scope => {
          endWait();
          for (const query of queries) await executeIn(scope, query);
        }),
    );
  }

  async transaction<T>(
    callback: (transaction: TransactionClient) => T | PromiseLike<T>,
    options?: TransactionOptions,
  ): Promise<T> {
    if (typeof callback !== 'function') throw invalid('transaction() needs a callback.');
    const run = (scope: Scope) =>
      enclosing.run({ cluster: this.#cluster, scope }, () =>
        new TransactionClient(scope, new Level()).call(callback),
      );
    const origin = originOf();
    return this.#withWriter(
      () => `a transaction ${origin() ?? 'of another call'}`,
      (writer, endWait) =>
        writer.run(
          scope => {
            endWait();
            return run(scope);
          },
          options,
          origin,
        ),
      this.settings.mayWriteBeside,
    );
  }

  override transactionHere(
    callback: (transaction: TransactionClient) => Promise<void>,
    options?: TransactionOptions,
  ): Promise<void> {
    const here: Enclosing = { cluster: this.#cluster, scope: null };
    const ended = this.transaction(transaction => {
      here.scope = transaction.scope;
      return callback(transaction);
    }, options);
    if (!enclosing.getStore()?.scope?.isOpen) enclosing.enterWith(here);
    return ended;
  }

  override async readTransaction(
    callback: (transaction: TransactionClient | ReadTransaction) => Promise<void>,
    options: TransactionOptions,
    isDeferred = false,
  ): Promise<void> {
    if (this.isInCallback || taskOfLastWrite === runningTask() || this.#unfinishedRebuild !== null)
      return this.transaction(callback, options);
    const upcoming = this.settings.upcomingReads?.() ?? null;
    let transaction = await this.#beginRead(upcoming, isDeferred);
    for (let attempt = 2; transaction === 'schema changed'; attempt++)
      transaction = await this.#beginRead(
        attempt <= PROCESS_ATTEMPTS ? upcoming : null,
        isDeferred,
      );
    return transaction?.run(callback, options) ?? this.transaction(callback, options);
  }

  /** Opens the snapshots. A child process takes its snapshot before this process does, so a migration may come between the two. */
  async #beginRead(
    upcoming: UpcomingReads | null,
    isDeferred: boolean,
  ): Promise<ReadTransaction | 'schema changed' | null> {
    const { source, clock } = this;
    const process =
      upcoming &&
      (await this.#inProcess(BEGIN, (database, ended) =>
        database.openProcessSnapshot(upcoming.queries, upcoming.isWhole, ended),
      ));
    const begun = await read(source, BEGIN, ({ database }) => {
      // A snapshot in memory is a costly copy. Only a deferred transaction would behave differently without one.
      if (database.storage.isInMemory && !isDeferred) return null;
      const local = database.reads.openSnapshot(process !== null);
      if (local === null) return null;
      if (process !== null && process.schema !== local.schema) {
        local.release();
        return 'schema changed' as const;
      }
      const remote = process && { snapshot: process, limits: this.#processLimits };
      const { results } = writerOf(nodeOf(source))!;
      return new ReadTransaction(database, { local, remote }, clock!, results);
    }).catch(error => {
      process?.release();
      throw error;
    });
    if (!(begun instanceof ReadTransaction)) process?.release();
    return begun;
  }

  override async started(): Promise<void> {
    for (;;) {
      const node = nodeOf(this.#source);
      try {
        await node.ready;
        return await node.read(() => {});
      } catch (error) {
        if (!(error instanceof KontikiError && TRANSIENT_CODES.has(error.code))) throw error;
        await new Promise<void>(resolve => node.inspector.clock.after(RETRY_MS, resolve));
      }
    }
  }

  readonly #cluster = (): number => nodeOf(this.#source).cluster;

  /** Runs a write on the node's writer or migrator. Error messages list it under `nameOf()` until it calls `endWait` or fails. */
  #withWriter<T>(
    nameOf: () => string,
    run: (
      writer: Pick<Writer<SqlDraft>, 'run' | 'runStatements'>,
      endWait: () => void,
    ) => Promise<T>,
    mayWriteBeside = false,
  ): Promise<T> {
    if (this.isInCallback) throw inCallbackError();
    const node = nodeOf(this.#source);
    const writer = writerOf<SqlDraft>(node)!;
    taskOfLastWrite = runningTask();
    const { migrator } = this;
    const { isRemote = false } = this.settings;
    // The transaction of a remote caller spans several requests.
    const request = isRemote ? undefined : outermostRequest();
    const write = {
      nameOf,
      request,
      isRemote,
      mayWriteBeside: mayWriteBeside && migrator === null,
    };
    return (requestScopeOf(node) ?? writer.results).write(() =>
      writer.waitingWrites.track(write, endWait => run(migrator ?? writer, endWait)),
    );
  }
}

export function inCallbackError(): Error {
  return invalid(
    "this write would wait for the transaction whose callback makes it. Use the callback's argument instead of the outer database, or write after the transaction.",
  );
}

/** Returns the error of a constraint under OR FAIL, whose earlier rows are kept. Throws any other error, which rolls back. */
function keptError({ sql }: Query, error: Error): Error {
  if (resultCodeOf(error) === SQLITE_CONSTRAINT && /\bOR\s+FAIL\b/i.test(keywordsIn(sql)))
    return error;
  throw error;
}
