// The session that the single statements of one client share. It tells the client's callers apart, and reports a missing
// ROLLBACK to the node.

import type { KontikiNode } from '../../../node/runtime/node.ts';
import { writerOf } from '../../../node/transactions/writer.ts';
import type { Query } from '../../engine/query.ts';
import type { SqliteDatabase } from '../../machine/sqlite-database.ts';
import type { Client } from '../client.ts';
import { nodeOf } from '../sql-client.ts';
import { type Access, Callers } from './callers.ts';
import { followedTransaction } from './followed-transaction.ts';
import { type Answer, type CounterOwner, Session, type SessionOptions } from './session.ts';

const RESERVES = ['boundary', 'savepoint', 'keysOff'];

export interface ConnectionOptions extends Pick<SessionOptions, 'isPooled'> {
  /** Whether followedTransaction() can find the transactions of this connection. */
  readonly isFollowed?: boolean;
  /** False while a pool has given the connection to one transaction. */
  readonly isShared?: () => boolean;
}

export class SharedConnection {
  readonly session: Session;
  readonly #client: Client;
  readonly #isFollowed: boolean;
  /**
   * Null if the client has only one caller, as that of a transaction or migrator does, or only reads, as that of reports()
   * does.
   */
  readonly #callers: Callers | null;

  constructor(
    client: Client,
    { isFollowed = false, isShared = () => true, ...options }: ConnectionOptions = {},
  ) {
    const { source } = client;
    this.#client = client;
    this.#isFollowed = isFollowed;
    this.session = new Session(client, { ...options, onFailure: this.#failed.bind(this) });
    this.#callers = source && new Callers(this.session, nodeOf(source).inspector.clock, isShared);
  }

  /** Runs the call after `turn`, once no other caller has reserved the connection. `own` is the session of a transaction(). */
  run<T>(
    access: Access,
    call: (caller: CounterOwner) => Promise<T>,
    turn: Promise<void> | null = null,
    own?: Session,
  ): Promise<T> {
    const callers = this.#callers;
    if (callers === null) return turn?.then(() => call(this.session)) ?? call(this.session);
    const caller = callers.current;
    const source = this.#client.source!;
    // The code after a read on this connection still belongs to the caller's transaction on another connection.
    const outer = this.#isFollowed ? followedTransaction(source) : undefined;
    const within = this.#isFollowed ? { source, session: own ?? outer ?? this.session } : undefined;
    const run = () => callers.run(caller, access, () => call(caller), within);
    return turn?.then(run) ?? run();
  }

  /** Runs any statement but a read. */
  write(query: Query, turn: Promise<void> | null): Promise<Answer> {
    const access = RESERVES.includes(query.kind) ? 'reserve' : 'write';
    return this.run(access, caller => this.session.execute(query, caller), turn);
  }

  /** @param holdsLock The caller has another transaction open, for which a BEGIN on this connection may be waiting. */
  read(query: Query, holdsLock: boolean, turn: Promise<void> | null): Promise<Answer> {
    const callers = this.#callers;
    const { session } = this;
    if (callers === null) return this.run('read', () => session.execute(query), turn);
    const hasReserved = callers.hasReserved(callers.current);
    const run = (caller: CounterOwner): Promise<Answer> => {
      // A forgotten ROLLBACK must not end the reads of all callers. But after SQLITE_BUSY a caller may just go on, as it
      // could on a file, and must not read outside its transaction.
      const isBeside = holdsLock || (session.hasFailed && !hasReserved && !session.hasConflict);
      if (!isBeside) return session.execute(query, caller);
      const { hasKeysOff, hasLegacyAlter, counters } = session;
      const own = new Session(holdsLock ? this.#client.unqueued() : this.#client);
      return Object.assign(own, { hasKeysOff, hasLegacyAlter, counters }).execute(query, caller);
    };
    return this.run(holdsLock ? 'beside' : 'read', run, turn);
  }

  /** Undefined for a devCluster() whose nodes have all stopped. */
  get #node(): KontikiNode<SqliteDatabase> | null | undefined {
    const { source } = this.#client;
    return source !== null && 'pickNode' in source ? source.nodes[0] : source;
  }

  #failed(error: unknown, hadBegun: boolean): void {
    if (!hadBegun) this.#callers?.beginFailed(error);
    else if (this.#node) writerOf(this.#node)!.failedTransactions.add(this.session);
  }
}
