// A transaction that only reads. It runs on a snapshot, without the write lock.

import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import { HOLD_MS } from '../../node/transactions/request.ts';
import type { ResultQueue } from '../../node/transactions/result-queue.ts';
import { NO_RESULT, type Query, type Result } from '../engine/query.ts';
import type { OpenDatabase } from '../machine/open-database.ts';
import type { ReadSnapshot } from '../storage/read-snapshots.ts';

/** Statements resolve at once, so a loop over them would keep the node from its timers and messages. */
const TURN_MS = 20;

export class ReadTransaction {
  /** Only the holder of the write lock has a scope. */
  readonly scope = null;
  readonly #database: OpenDatabase;
  readonly #snapshot: ReadSnapshot;
  readonly #clock: Clock;
  readonly #results: ResultQueue;
  #turnAt: number;
  #failure: unknown = null;
  #reject: (error: unknown) => void = () => {};

  constructor(database: OpenDatabase, snapshot: ReadSnapshot, clock: Clock, results: ResultQueue) {
    this.#results = results;
    this.#database = database;
    this.#snapshot = snapshot;
    this.#clock = clock;
    this.#turnAt = clock.now();
  }

  /** Releases the snapshot when the callback ends or runs out of time. */
  async run(
    callback: (transaction: this) => Promise<void>,
    limitMs: number = HOLD_MS,
  ): Promise<void> {
    const timer = this.#clock.after(limitMs, () => {
      const text = `the read transaction has ended, because it was open for more than ${limitMs} ms. Give its client or handler a longer holdMs.`;
      this.#fail(new KontikiError('TIMEOUT', 'not-applied', text));
    });
    try {
      await new Promise<void>((resolve, reject) => {
        this.#reject = reject;
        callback(this).then(resolve, reject);
      });
    } finally {
      timer.cancel();
      this.#snapshot.release();
    }
  }

  /** The session refuses writes, so savepoints and deferred keys have no effect. */
  async execute(query: Query): Promise<Result> {
    if (this.#clock.now() - this.#turnAt > TURN_MS) {
      await this.#results.pause();
      this.#turnAt = this.#clock.now();
    }
    if (this.#failure !== null) throw this.#failure;
    try {
      return query.kind === 'read' ? this.#database.query(query, this.#snapshot) : NO_RESULT;
    } catch (error) {
      // After some errors SQLite rolls back, and further reads would see newer rows.
      const { native } = this.#snapshot.connection;
      if (!native.isOpen || !native.isTransaction) this.#fail(error);
      throw error;
    }
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#reject(error);
  }
}
