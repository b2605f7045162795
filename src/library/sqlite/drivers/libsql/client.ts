// libsqlClient(). Single statements share one session, and each transaction, batch or script has its own.

import { AsyncLocalStorage } from 'node:async_hooks';
import { checkNames, wrongValue } from '../../../../core/base/check-options.ts';
import { kindOf, statementsOf } from '../../sql/statements.ts';
import { type Client, clientOf, type SqlClient, type SqlSource } from '../client.ts';
import { LibsqlError } from './errors.ts';
import { nestedBeginError, Session } from './session.ts';
import type {
  Arguments,
  BatchStatement,
  IntMode,
  LibsqlClient,
  LibsqlStatement,
  LibsqlTransaction,
  ResultSet,
  TransactionMode,
} from './types.ts';
import { queryFor, Results } from './values.ts';

/**
 * Returns a client with the interface of @libsql/client, for the stock drivers of ORMs. It runs in this process.
 *
 * @param source A node or a cluster, a transaction of database(node), or reports(node).
 */
export function libsqlClient(
  source: SqlSource | SqlClient,
  options: { readonly intMode?: IntMode } = {},
): LibsqlClient {
  checkNames(options, ['intMode']);
  const { intMode = 'number' } = options;
  if (!['number', 'bigint', 'string'].includes(intMode))
    throw wrongValue('intMode', intMode, "'number', 'bigint' or 'string'");
  return new SessionsClient(clientOf(source), intMode);
}

/** The last transaction that the calling function has begun. */
const begunHere = new AsyncLocalStorage<Session>();
const WRITES = ['change', 'write', 'boundary', 'savepoint'];
const ignore = (): void => {};

class SessionsClient implements LibsqlClient {
  closed = false;
  readonly protocol = 'file';
  readonly #client: Client;
  readonly #intMode: IntMode;
  readonly #others = new Set<Session>();
  #shared: Session;

  constructor(client: Client, intMode: IntMode) {
    this.#client = client;
    this.#intMode = intMode;
    this.#shared = new Session(client);
  }

  execute(statement: LibsqlStatement, args?: Arguments): Promise<ResultSet> {
    return this.#call(async () => {
      const query = queryFor(statement, args);
      // A transaction may write what it has read here, so the read must see the transactions before it.
      const turn =
        query.kind === 'read'
          ? begunHere.getStore()?.isolate()
          : WRITES.includes(query.kind) && this.#afterOwn();
      if (turn) await turn;
      return new Results(await this.#shared.execute(query), this.#intMode);
    });
  }

  batch(statements: BatchStatement[], mode: TransactionMode = 'deferred'): Promise<ResultSet[]> {
    return this.#call(() => this.#batch(statements, mode, false));
  }

  migrate(statements: BatchStatement[]): Promise<ResultSet[]> {
    return this.#call(() => this.#batch(statements, 'write', true));
  }

  transaction(mode: TransactionMode = 'write'): Promise<LibsqlTransaction> {
    return this.#call(async () => {
      const begin = beginOf(mode);
      const { session, close } = this.#openSession();
      const turn = this.#afterOwn();
      begunHere.enterWith(session);
      await (turn?.then(() => session.run(begin)) ?? session.run(begin)).catch(async error => {
        await close();
        throw error;
      });
      return new Transaction(session, this.#intMode, close);
    });
  }

  executeMultiple(script: string): Promise<void> {
    return this.#call(async () => {
      const turn =
        statementsOf(script).some(sql => WRITES.includes(kindOf(sql))) && this.#afterOwn();
      if (turn) await turn;
      const shared = this.#shared;
      if (shared.isInTransaction) return shared.runScript(script);
      const { session, close } = this.#openSession();
      const { hasKeysOff } = session;
      await session.runScript(script).finally(close);
      // Not after an error: a failed rebuild would leave the whole application without foreign keys.
      if (session.hasKeysOff !== hasKeysOff) shared.hasKeysOff = session.hasKeysOff;
    });
  }

  sync(): Promise<undefined> {
    return this.#call(async () => undefined);
  }

  close(): void {
    this.closed = true;
    for (const session of [this.#shared, ...this.#others]) session.close().catch(ignore);
    this.#others.clear();
  }

  reconnect(): void {
    this.close();
    this.#shared = new Session(this.#client);
    this.closed = false;
  }

  #call<T>(run: () => Promise<T>): Promise<T> {
    if (!this.closed) return this.#client.watch(run());
    return Promise.reject(new LibsqlError('CLIENT_CLOSED', 'the client is closed.'));
  }

  /**
   * A write waits here for its caller's open transaction, so that it is not committed alone if the two wait for each
   * other. It can't be refused at once: without a callback, a caller may have begun it beside the transaction.
   */
  #afterOwn(): Promise<void> | null {
    const session = begunHere.getStore();
    return session !== undefined && this.#others.has(session) ? session.whenEnded() : null;
  }

  async #batch(
    statements: BatchStatement[],
    mode: TransactionMode,
    hasKeysOff: boolean,
  ): Promise<ResultSet[]> {
    const [begin, queries] = [beginOf(mode), statements.map(one => queryFor(one))];
    const { session, close } = this.#openSession();
    session.hasKeysOff ||= hasKeysOff;
    try {
      const turn = this.#afterOwn();
      if (turn) await turn;
      await session.run(begin);
      const answers = await session.executeAll(queries);
      const results = answers.map(answer => new Results(answer, this.#intMode));
      await session.run('COMMIT');
      return results;
    } finally {
      await close();
    }
  }

  #openSession(): { session: Session; close(): Promise<void> } {
    const shared = this.#shared;
    if (shared.isInTransaction) throw nestedBeginError();
    const { hasKeysOff, counters } = shared;
    const session = Object.assign(new Session(this.#client), { hasKeysOff, counters });
    this.#others.add(session);
    const close = () =>
      session.close().finally(() => {
        if (
          this.#others.delete(session) &&
          session.counters !== counters &&
          !shared.isInTransaction
        )
          shared.counters = session.counters;
      });
    return { session, close };
  }
}

class Transaction implements LibsqlTransaction {
  readonly #session: Session;
  readonly #intMode: IntMode;
  readonly #close: () => Promise<void>;
  #hasEnded = false;

  constructor(session: Session, intMode: IntMode, close: () => Promise<void>) {
    this.#session = session;
    this.#intMode = intMode;
    this.#close = close;
  }

  get closed(): boolean {
    return this.#hasEnded || !this.#session.isInTransaction;
  }

  async execute(statement: LibsqlStatement, args?: Arguments): Promise<ResultSet> {
    return new Results(await this.#open().execute(queryFor(statement, args)), this.#intMode);
  }

  async batch(statements: BatchStatement[]): Promise<ResultSet[]> {
    const answers = await this.#open().executeAll(statements.map(one => queryFor(one)));
    return answers.map(answer => new Results(answer, this.#intMode));
  }

  async executeMultiple(script: string): Promise<void> {
    await this.#open().runScript(script);
  }

  async commit(): Promise<void> {
    const session = this.#open();
    this.#hasEnded = true;
    await session.run('COMMIT').finally(this.#close);
  }

  rollback(): Promise<void> {
    this.#hasEnded = true;
    return this.#close();
  }

  close(): void {
    this.rollback().catch(ignore);
  }

  #open(): Session {
    if (this.closed) throw new LibsqlError('TRANSACTION_CLOSED', 'the transaction is closed.');
    return this.#session;
  }
}

function beginOf(mode: TransactionMode): string {
  if (mode === 'read') return 'BEGIN READONLY';
  if (mode === 'write' || mode === 'deferred') return 'BEGIN';
  throw new RangeError("the mode of a transaction must be 'write', 'read' or 'deferred'.");
}
