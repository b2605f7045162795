// After a read, a request may block the event loop to render a page. A transaction needs several turns of that loop, and
// would wait for a page in each. So where requests block the loop, their reads briefly let the writes in progress finish
// first. This only delays results, and so has no effect on consistency.

import { call } from '../../../core/base/call.ts';
import type { Clock } from '../../../core/base/clock.ts';
import type { NodeDriver } from '../../../core/replica/replica.ts';

/** Time for two commits on a local network. */
const WAIT_MS_MAX = 4;
/**
 * Reads wait for at most this share of the time for which their callers have blocked the loop. That bounds the cost where
 * waiting does not help, as with distant nodes or constant writes.
 */
const BUDGET = { share: 1 / 4, msMax: 2 * WAIT_MS_MAX };
/** A turn that is long only because it answers many reads does not count as blocking. */
const READ_MS = 1;

export type LeaderLog = Pick<NodeDriver, 'isLeader' | 'report' | 'whenApplied'>;

export interface PriorityHost {
  readonly clock: Clock;
  readonly driver: LeaderLog;
  hasOwnWrites(): boolean;
  /** When another node got the write lock, or null unless one holds it. */
  lockGrantedAt(): number | null;
}

export class CommitPriority {
  readonly #host: PriorityHost;
  #budgetMs = 0;
  #readsInTurn = 0;
  /** All reads share one wait, so they keep their order. */
  #wait: Promise<void> | null = null;
  #wake = (): void => {};

  constructor(host: PriorityHost) {
    this.#host = host;
  }

  /** Called when the write lock has changed or a batch has ended. */
  writesAdvanced(): void {
    this.#wake();
  }

  /** Resolves when a caller may get the result of its read. Never rejects. */
  async admit(): Promise<void> {
    if (this.#budgetMs > 0 && this.#hasWrites()) this.#wait ??= this.#waitForWrites();
    if (this.#wait !== null) await this.#wait;
    if (this.#readsInTurn++ === 0) this.#measureTurn();
  }

  #measureTurn(): void {
    const { clock } = this.#host;
    const from = clock.now();
    clock.endOfTurn(() => {
      const turnMs = clock.now() - from;
      if (turnMs > WAIT_MS_MAX + READ_MS * this.#readsInTurn)
        this.#budgetMs = Math.min(this.#budgetMs + BUDGET.share * turnMs, BUDGET.msMax);
      this.#readsInTurn = 0;
    });
  }

  /** The leader takes part in every write. It also waits between the two entries of another node's transaction. */
  #hasWrites(): boolean {
    const { clock, driver, hasOwnWrites, lockGrantedAt } = this.#host;
    if (hasOwnWrites()) return true;
    if (!driver.isLeader) return false;
    const grantedAt = lockGrantedAt();
    const expectsCommit = grantedAt !== null && clock.now() - grantedAt < WAIT_MS_MAX;
    return expectsCommit || this.#uncommittedIndex() !== null;
  }

  #uncommittedIndex(): number | null {
    const { last, commitIndex } = this.#host.driver.report().raft;
    return last.index > commitIndex ? last.index : null;
  }

  async #waitForWrites(): Promise<void> {
    const { clock, driver } = this.#host;
    const from = clock.now();
    let isOver = false;
    const timer = clock.after(WAIT_MS_MAX, () => {
      isOver = true;
      this.#wake();
    });
    do {
      await new Promise<void>(wake => {
        this.#wake = wake;
        const index = driver.isLeader ? this.#uncommittedIndex() : null;
        if (index !== null)
          call<void>({}, 'unknown', sink => driver.whenApplied(index, sink)).then(wake, () => {});
      });
    } while (!isOver && this.#hasWrites());
    timer.cancel();
    this.#budgetMs -= Math.min(clock.now() - from, WAIT_MS_MAX);
    this.#wait = null;
  }
}
