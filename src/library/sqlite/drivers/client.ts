// The application's calls on a sqliteDatabase(): statements, transactions and reports.

import { AsyncLocalStorage } from 'node:async_hooks';
import { type CallOptions, checkSignal } from '../../../core/base/call.ts';
import { checkNames, checkNumber, invalid } from '../../../core/base/check-options.ts';
import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError, TRANSIENT_CODES } from '../../../core/base/errors.ts';
import type { DevCluster } from '../../node/dev-cluster.ts';
import type { AnyStateMachine } from '../../node/machine/state-machine.ts';
import type { KontikiNode } from '../../node/node.ts';
import type { TransactionScope } from '../../node/transactions/open-transaction.ts';
import {
  checkTransactionOptions,
  type TransactionOptions,
} from '../../node/transactions/request.ts';
import { type Writer, writerOf } from '../../node/transactions/writer.ts';
import type { Database, Row, SqlParameters, SqlValue } from '../database.ts';
import { NO_RESULT, type Query, queryOf, type Result } from '../engine/query.ts';
import type { BaseMachine } from '../machine/base-machine.ts';
import { boundaryError, type SqlDraft } from '../machine/drafts.ts';
import type { SqliteDatabase } from '../machine/sqlite-database.ts';
import { resultCodeOf, SQLITE_CONSTRAINT } from '../native.ts';
import { excerptOf } from '../sql/excerpt.ts';
import { statementsOf, withoutBoundaries } from '../sql/statements.ts';
import { keywordsIn } from '../sql/tokens.ts';
import { originOf } from './call-origin.ts';
import { Level } from './nesting.ts';
import { ReadTransaction } from './read-transaction.ts';
import { REPORT_TIMEOUT_MS, withinLimits } from './report-limits.ts';
import { runningTask } from './running-task.ts';
import { reactionsTo } from './unawaited.ts';
import { requestScopeOf } from './with-request.ts';

/** A node, or a devCluster(), which uses any of its running nodes. */
export type SqlNode<M extends AnyStateMachine = SqliteDatabase> = KontikiNode<M> | DevCluster<M>;

/** A node, a devCluster() or a testCluster(). */
export type SqlSource =
  | SqlNode
  | { readonly nodes: KontikiNode<SqliteDatabase>[]; tick(ms: number): Promise<void> };

export interface RunResult {
  readonly changes: number;
  readonly lastInsertRowid: number | bigint;
}

/** Runs SQL. An integer in a row is a number, or a BigInt if it is beyond 2^53. */
export interface SqlClient {
  /** Resolves to the first row. */
  get<R = Row>(sql: string, ...parameters: SqlParameters): Promise<R | undefined>;
  all<R = Row>(sql: string, ...parameters: SqlParameters): Promise<R[]>;
  /** Resolves to the rows as arrays. */
  values<R = SqlValue[]>(sql: string, ...parameters: SqlParameters): Promise<R[]>;
  run(sql: string, ...parameters: SqlParameters): Promise<RunResult>;
  /** Runs any number of statements without parameters, all or none. */
  exec(script: string): Promise<void>;
  /**
   * Runs the callback at most once, while no other transaction runs in the cluster, and resolves to its result when its
   * writes are committed. If it throws, they are rolled back. Within a transaction, this makes a savepoint.
   */
  transaction<T>(
    callback: (transaction: SqlClient) => T | PromiseLike<T>,
    options?: TransactionOptions,
  ): Promise<T>;
}

const RETRY_MS = 50;

/** Returns the database of a node whose `machine` is sqliteDatabase(). Reads are linearizable, and a single write is a transaction. */
export function database(source: SqlSource): SqlClient {
  const node = (source as { devCluster?: SqlNode })?.devCluster ?? (source as SqlNode);
  if (writerOf(nodeOf(node)) === null)
    throw invalid(
      'this node has no database for transactions. Create it with machine: sqliteDatabase().',
    );
  return new NodeClient(node);
}

/**
 * Returns a client for slow reads, which run in a child process and so leave the event loop free. They are linearizable.
 * Each ends after `timeoutMs`, by default a minute. Also works with sqliteMachine().
 */
export function reports<M extends AnyStateMachine & { readonly db: Database }>(
  node: SqlNode<M>,
  options: CallOptions = {},
): SqlClient {
  checkNames(options, ['timeoutMs', 'signal']);
  const { timeoutMs = REPORT_TIMEOUT_MS, signal } = options;
  checkNumber(
    'timeoutMs',
    timeoutMs,
    timeoutMs > 0 && timeoutMs < 2 ** 31,
    'positive, and less than 2^31',
  );
  checkSignal(signal);
  nodeOf(node);
  return new ReportClient(node as unknown as SqlNode, timeoutMs, signal);
}

/** For the drivers, which also take a transaction or reports(). */
export function clientOf(source: SqlSource | SqlClient): Client {
  return (
    typeof (source as Client)?.execute === 'function' ? source : database(source as SqlNode)
  ) as Client;
}

export function nodeOf<M extends AnyStateMachine>(source: SqlNode<M>): KontikiNode<M> {
  if (typeof source?.read !== 'function')
    throw invalid('pass the node that createNode() resolves to, or a devCluster().');
  return 'pickNode' in source ? source.pickNode() : source;
}

type Scope = TransactionScope<SqlDraft>;

/** The transaction whose callback has made the current call. */
interface Enclosing {
  readonly cluster: () => number;
  scope: Scope | null;
}

const enclosing = new AsyncLocalStorage<Enclosing>();

let taskOfLastWrite: object | null = null;

export interface ClientSettings {
  /** With these, reads are outside the request scope and the queue of results. */
  readonly readOptions?: CallOptions;
  /** The hold of each transaction of a session. */
  readonly holdMs?: number;
  /** Ends the writes and transactions of a session that are not yet proposed. */
  readonly signal?: AbortSignal;
  /** The caller is on a socket, so a read that may take long runs as a report. */
  readonly isRemote?: boolean;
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

  /** For a driver that begins a transaction without a callback: the rest of the calling function counts as one. */
  transactionHere(
    callback: (transaction: TransactionClient) => Promise<void>,
    options?: TransactionOptions,
  ): Promise<void> {
    return this.transaction(callback, options);
  }

  /** For a callback that only reads. It takes the write lock if it gets no snapshot, or must follow a write, as in Promise.all(). */
  async readTransaction(
    callback: (transaction: TransactionClient | ReadTransaction) => Promise<void>,
    options: TransactionOptions,
  ): Promise<void> {
    const { source, clock } = this;
    if (source === null || this.isInCallback || taskOfLastWrite === runningTask())
      return this.transaction(callback, options);
    const transaction = await read(source, { sql: 'BEGIN' }, ({ database }) => {
      const snapshot = database.reads.openSnapshot();
      return (
        snapshot &&
        new ReadTransaction(database, snapshot, clock!, writerOf(nodeOf(source))!.results)
      );
    });
    return transaction?.run(callback, options.holdMs) ?? this.transaction(callback, options);
  }

  /** Null unless independent callers share this client, as they do that of database(node). */
  get source(): SqlNode | null {
    return null;
  }

  /** Whether the caller is the callback of an open transaction, and this is its outer database. */
  get isInCallback(): boolean {
    return this.source !== null && openScopeOf(this.source) !== null;
  }

  /** Returns the client for the reads of a caller that holds the write lock. They do not wait behind other results. */
  unqueued(): Client {
    return this.with({ readOptions: {} });
  }

  /** Has no effect without a `source`. */
  with(settings: ClientSettings): Client {
    return this.source === null
      ? this
      : new NodeClient(this.source, { ...this.settings, ...settings });
  }

  /** Checks the user's option. */
  withHold(holdMs: number | undefined): Client {
    if (holdMs === undefined) return this;
    checkTransactionOptions({ holdMs });
    if (this.source === null)
      throw invalid(
        'holdMs needs a node or a cluster as the source. Pass it to the outermost transaction().',
      );
    return this.with({ holdMs });
  }

  /** Null without a `source`. */
  get clock(): Clock | null {
    return this.source && nodeOf(this.source).inspector.clock;
  }

  /** Resolves when the node has joined its cluster and has its state. Its log and health() say what it waits for. */
  async started(): Promise<void> {}

  /** Returns the promise that the user gets for a call. A transaction fails with a call that nobody awaits. */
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

  /** Runs all or none. */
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

function executeIn(scope: Scope, query: Query): Promise<Result> {
  const run = (draft: SqlDraft) => draft.execute(query);
  return query.kind === 'keysOff' || query.keys === 'off' ? scope.useAlone(run) : scope.use(run);
}

class NodeClient extends Client {
  readonly #source: SqlNode;

  constructor(source: SqlNode, settings?: ClientSettings) {
    super(settings);
    this.#source = source;
  }

  override get source(): SqlNode {
    return this.#source;
  }

  execute(query: Query): Promise<Result> {
    if (query.kind !== 'read') return this.#write(query);
    return this.settings.isRemote ? this.#remoteRead(query) : this.#read(query);
  }

  async #remoteRead(query: Query): Promise<Result> {
    const { holdMs = 0, signal } = this.settings;
    const limits = { clock: this.clock!, timeoutMs: Math.max(REPORT_TIMEOUT_MS, holdMs), signal };
    const result = await withinLimits(query.sql, limits, ended => {
      const attempt = () =>
        read(this.#source, query, ({ database }) => {
          const running = database.remoteRead(query, ended);
          // It may fail while it waits in the queue of results.
          running.catch(() => {});
          return running;
        });
      // The processes also stop when another node's copy replaces the database.
      return attempt().catch(error =>
        error.code === 'STOPPED' ? attempt() : Promise.reject(error),
      );
    });
    return result ?? this.#read(query);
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
    if (kind === 'ignored' || kind === 'keysOn' || kind === 'endDeferral') return NO_RESULT;
    if (kind === 'boundary' || kind === 'savepoint') throw boundaryError();
    if (kind === 'keysOff' || kind === 'deferKeys')
      throw invalid(
        'this PRAGMA lasts for one transaction. Run it in the same transaction() or exec() as the statements that need it.',
      );
    const outcome = await this.#withWriter(writer =>
      writer.runStatements(
        scope => executeIn(scope, query).catch(error => keptError(query, error)),
        this.settings.signal,
      ),
    );
    if (!('changes' in outcome)) throw outcome;
    return outcome;
  }

  protected override executeAll(queries: readonly Query[]): Promise<void> {
    return this.#withWriter(writer =>
      writer.runStatements(async scope => {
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
    return this.#withWriter(writer => writer.run(run, options, origin));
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

  #withWriter<T>(run: (writer: Writer<SqlDraft>) => Promise<T>): Promise<T> {
    if (this.isInCallback)
      throw invalid(
        "this write would wait for the transaction whose callback makes it. Use the callback's argument instead of the outer database, or write after the transaction.",
      );
    const node = nodeOf(this.#source);
    const writer = writerOf<SqlDraft>(node)!;
    taskOfLastWrite = runningTask();
    const call = writer.results.write(() => run(writer));
    return requestScopeOf(node)?.follow(call) ?? call;
  }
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
   * Also waits for the calls that the callback has not awaited, and for those that follow them directly, as in
   * forEach(async ...), so that no part of them is committed.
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
      // The user's own RELEASE may have ended the savepoint. Its writes must not be committed then.
      await run('ROLLBACK TO')
        .then(() => run('RELEASE'))
        .catch(cause => this.scope.use(draft => draft.fail(cause)))
        .catch(() => {});
      throw error;
    }
  }
}

class ReportClient extends Client {
  readonly #source: SqlNode;
  readonly #timeoutMs: number;
  readonly #signal: CallOptions['signal'];

  constructor(source: SqlNode, timeoutMs: number, signal: CallOptions['signal']) {
    super();
    this.#source = source;
    this.#timeoutMs = timeoutMs;
    this.#signal = signal;
  }

  async execute(query: Query): Promise<Result> {
    if (query.kind !== 'read') throw readOnlyError();
    const { clock } = nodeOf(this.#source).inspector;
    const limits = { clock, timeoutMs: this.#timeoutMs, signal: this.#signal };
    return withinLimits(query.sql, limits, signal =>
      read(this.#source, query, ({ database }) => database.report(query, signal), { signal }),
    );
  }

  transaction<T>(): Promise<T> {
    return Promise.reject(readOnlyError());
  }
}

/** With OR FAIL, the rows before a failed constraint stay. Any other error rolls the transaction back. */
function keptError({ sql }: Query, error: Error): Error {
  if (resultCodeOf(error) === SQLITE_CONSTRAINT && /\bOR\s+FAIL\b/i.test(keywordsIn(sql)))
    return error;
  throw error;
}

function openScopeOf(source: SqlNode): Scope | null {
  const { cluster, scope } = enclosing.getStore() ?? {};
  return scope?.isOpen && cluster!() === nodeOf(source).cluster ? scope : null;
}

/** With `options`, the read is outside the request scope and the queue of results. */
async function read<T>(
  source: SqlNode,
  { sql }: Pick<Query, 'sql'>,
  run: (machine: BaseMachine<never>) => T | Promise<T>,
  options?: CallOptions,
): Promise<T> {
  if (OF_CONNECTION.test(sql) && OF_CONNECTION.test(keywordsIn(sql)))
    throw invalid(
      'last_insert_rowid() and changes() work only within a transaction. run() resolves to both.',
    );
  // A callback may write what it has read here, so the read must see the transactions before it.
  const scope = openScopeOf(source);
  if (scope !== null) {
    warnOfOuterRead(nodeOf(source), sql);
    await scope.useAlone(() => {}).catch(() => {});
  }
  const query = (machine: SqliteDatabase) => {
    if (!('database' in machine))
      throw invalid("this node's state machine has no SQLite database.");
    return run(machine as unknown as BaseMachine<never>);
  };
  if (scope !== null || options !== undefined) return source.read(query, options);
  const node = nodeOf(source);
  const reader =
    node === source
      ? node
      : { read: source.read.bind(source), localRead: node.localRead.bind(node) };
  const request = requestScopeOf(node);
  return await (request?.read(query, reader) ?? writerOf(node)!.results.read(reader, query));
}

const warned = new WeakSet<object>();

function warnOfOuterRead(node: KontikiNode<SqliteDatabase>, sql: string): void {
  if (warned.has(node)) return;
  warned.add(node);
  node.inspector.warn(
    `a transaction's callback reads ${excerptOf(sql)} through the outer database. That misses its own writes, and makes all writers wait for up to two round trips. Use the callback's argument. This is logged once.`,
  );
}

const OF_CONNECTION = /\b(last_insert_rowid|changes)\s*\(\s*\)/i;

function readOnlyError(): KontikiError {
  return invalid('reports() runs single statements that only read. Use database(node) for others.');
}
