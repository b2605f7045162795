// Runs calls on connections of the application's pool, one at a time. An aborted call rejects at once, but keeps its turn
// until its statement has ended: PostgreSQL does not notice a closed connection while it waits for a lock.

import { onAbort } from '../../core/base/abort.ts';
import { invalid } from '../../core/base/check-options.ts';

/** The part of a `Pool` of the package `pg` that postgresStore() uses. */
export interface PostgresPool {
  connect(): Promise<PostgresConnection>;
  on?(event: 'error', listener: () => void): unknown;
}

export interface PostgresConnection {
  /** Resolves to `{ rows }`, or to an array of those for several statements. */
  query(text: string, values?: unknown[]): Promise<unknown>;
  release(destroy?: boolean): void;
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
}

export type Row = Readonly<Record<string, unknown>>;
/** Resolves to the rows of all statements in `text`. */
export type Query = (text: string, values?: unknown[]) => Promise<Row[]>;

/** `pg` emits an event for a lost connection, which ends the process unless it has a listener. */
const ignore = (): void => {};
const POOLS_WITH_LISTENER = new WeakSet<PostgresPool>();

export class ConnectionQueue {
  readonly #pool: PostgresPool;
  readonly #closeAfterMs: number;
  readonly #waiting = new Set<() => Promise<void>>();
  #isRunning = false;

  /** @param closeAfterMs The age from which an aborted call loses its connection. It exceeds the call's lock_timeout. */
  constructor(pool: PostgresPool, closeAfterMs: number) {
    this.#pool = pool;
    this.#closeAfterMs = closeAfterMs;
    if (!POOLS_WITH_LISTENER.has(pool)) pool.on?.('error', ignore);
    POOLS_WITH_LISTENER.add(pool);
  }

  run<T>(
    work: (query: Query) => Promise<T>,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const call = (): Promise<void> =>
        this.#call(work, signal).then(resolve, reject).finally(forget);
      const forget = onAbort(signal, () => {
        this.#waiting.delete(call);
        reject(signal.reason);
      });
      this.#waiting.add(call);
      if (!this.#isRunning) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#isRunning = true;
    for (const call of this.#waiting) {
      this.#waiting.delete(call);
      await call();
    }
    this.#isRunning = false;
  }

  async #call<T>(work: (query: Query) => Promise<T>, signal: AbortSignal): Promise<T> {
    const connection = await this.#pool.connect();
    if (typeof connection?.release !== 'function')
      throw invalid('postgresStore() needs a Pool of the package pg, not a Client.');
    connection.on('error', ignore);
    let isClean = true;
    const query: Query = async (text, values) => {
      signal.throwIfAborted();
      isClean = false;
      const results = [await connection.query(text, values)].flat() as { rows: Row[] }[];
      return results.flatMap(({ rows }) => rows);
    };
    try {
      const result = await this.#unlessAbandoned(work(query), signal);
      isClean = true;
      return result;
    } finally {
      // After a failure a transaction may be open, so the application must not get this connection.
      connection.release(!isClean);
      if (isClean) connection.off('error', ignore);
    }
  }

  #unlessAbandoned<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
    return new Promise((resolve, reject) => {
      let forget = ignore;
      const timer = setTimeout(() => {
        forget = onAbort(signal, () => reject(signal.reason));
      }, this.#closeAfterMs);
      void work.then(resolve, reject).finally(() => {
        clearTimeout(timer);
        forget();
      });
    });
  }
}
