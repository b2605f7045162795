// A transaction that only reads. It runs on a snapshot, without the write lock.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import { HOLD_MS, LONG_HOLD_MS, type TransactionOptions } from '../../node/transactions/request.ts';
import type { ResultQueue } from '../../node/transactions/result-queue.ts';
import { NO_RESULT, type Query, type Result } from '../engine/query.ts';
import type { OpenDatabase } from '../machine/open-database.ts';
import type { ProcessSnapshot } from '../storage/process-snapshots.ts';
import type { ReadSnapshot } from '../storage/read-snapshots.ts';
import { type ReportLimits, withinLimits } from './report-limits.ts';

/** Statements resolve at once, so a long loop over them would block the node's timers and messages. */
const TURN_MS = 20;
const PROCESS_ENDED: ReadonlySet<string> = new Set(['STOPPED', 'TIMEOUT', 'ABORTED']);

/**
 * The snapshots of a read transaction. If `remote` is set, all rows are read in that child process, and `local` only
 * supplies the schema.
 */
export interface Snapshots {
  readonly local: ReadSnapshot;
  readonly remote: { readonly snapshot: ProcessSnapshot; readonly limits: ReportLimits } | null;
}

export class ReadTransaction {
  /** Only the holder of the write lock has a scope. */
  readonly scope = null;
  readonly #database: OpenDatabase;
  readonly #snapshots: Snapshots;
  readonly #clock: Clock;
  readonly #results: ResultQueue;
  #turnAt: number;
  #limitMs = 0;
  #endsAt = 0;
  /** With `extendHold`, each statement moves the end, but not beyond this time. Otherwise 0. */
  #extendsUntil = 0;
  #timer: Timer | null = null;
  #failure: unknown = null;
  #reject: (error: unknown) => void = () => {};

  constructor(database: OpenDatabase, snapshots: Snapshots, clock: Clock, results: ResultQueue) {
    this.#results = results;
    this.#database = database;
    this.#snapshots = snapshots;
    this.#clock = clock;
    this.#turnAt = clock.now();
  }

  /** Releases the snapshot when the callback ends or runs out of time. */
  async run(
    callback: (transaction: this) => Promise<void>,
    { holdMs, extendHold = false }: TransactionOptions,
  ): Promise<void> {
    this.#limitMs = holdMs ?? HOLD_MS;
    if (holdMs === undefined && extendHold) this.#extendsUntil = this.#clock.now() + LONG_HOLD_MS;
    this.#endAfter(this.#limitMs);
    try {
      await new Promise<void>((resolve, reject) => {
        this.#reject = reject;
        callback(this).then(resolve, reject);
      });
    } finally {
      this.#timer!.cancel();
      this.#timer = null;
      this.#snapshots.local.release();
      this.#snapshots.remote?.snapshot.release();
    }
  }

  /** Runs a read. Savepoints and deferred keys are ignored, because no write reaches this transaction. */
  async execute(query: Query): Promise<Result> {
    if (this.#clock.now() - this.#turnAt > TURN_MS) {
      await this.#results.pause();
      this.#turnAt = this.#clock.now();
    }
    if (this.#failure !== null) throw this.#failure;
    if (this.#extendsUntil > 0)
      this.#endsAt = Math.min(this.#extendsUntil, this.#clock.now() + HOLD_MS);
    if (query.kind !== 'read') return NO_RESULT;
    const { local, remote } = this.#snapshots;
    try {
      return remote === null
        ? this.#database.query(query, local)
        : await this.#inProcess(query, remote);
    } catch (error) {
      // After some errors SQLite rolls back or the process ends, and further reads would see newer rows.
      const { native } = local.connection;
      const isLocalLost = !(native.isOpen && native.isTransaction);
      if (isLocalLost || PROCESS_ENDED.has((error as KontikiError).code)) this.#fail(error);
      throw error;
    }
  }

  /** A statement in the process has its own time limit, so its time does not count towards that of the transaction. */
  async #inProcess(
    query: Query,
    { snapshot, limits }: NonNullable<Snapshots['remote']>,
  ): Promise<Result> {
    const { local } = this.#snapshots;
    const leftMs = this.#endsAt - this.#clock.now();
    this.#timer?.cancel();
    try {
      return await withinLimits(query.sql, limits, ended =>
        this.#database.queryInProcess(query, snapshot, local, ended),
      );
    } finally {
      if (this.#timer !== null) this.#endAfter(Math.max(0, leftMs));
    }
  }

  #endAfter(ms: number): void {
    const endsAt = this.#clock.now() + ms;
    this.#endsAt = endsAt;
    this.#timer = this.#clock.after(ms, () => {
      const leftMs = this.#endsAt - this.#clock.now();
      if (this.#endsAt > endsAt && leftMs > 0) return this.#endAfter(leftMs);
      const time =
        this.#extendsUntil === 0
          ? `${this.#limitMs} ms`
          : `${LONG_HOLD_MS} ms, or ${HOLD_MS} ms without a statement`;
      const text = `the read transaction has ended, because it was open for more than ${time}. Give its client or handler a longer holdMs.`;
      this.#fail(new KontikiError('TIMEOUT', 'not-applied', text));
    });
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#reject(error);
  }
}
