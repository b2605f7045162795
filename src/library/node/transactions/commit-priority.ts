// After a read, a request may block the event loop to render a page. A transaction needs several turns of that loop, and
// would wait for a page in each. So where requests block the loop, their reads briefly let the writes in progress finish
// first.
//
// Programs rely on the usual order of overlapping calls, as when a write clears a cache. So a query runs after its wait,
// and sees every write that this node has acknowledged meanwhile. Outside a request scope, it also does not wait
// for a write that was called after it.

import { call } from '../../../core/base/call.ts';
import type { Clock } from '../../../core/base/clock.ts';
import type { NodeDriver } from '../../../core/replica/replica.ts';

/** Time for two commits on a local network. A shorter turn does not count as blocking. */
const COMMITS_MS = 4;
/**
 * A write may find another node in the middle of a page, so a wait lasts for up to two pages. With a shorter one, the two
 * nodes would block in turns.
 */
const WAIT = { pages: 2, msMax: 25 };
/**
 * Reads wait for at most this share of the time for which their callers have blocked the loop. That bounds the cost where
 * waiting does not help, as with distant nodes or constant writes.
 */
const BUDGET = { share: 1 / 4, msMax: 2 * WAIT.msMax };
/** Request scopes continue one at a time, so that a write can pass between two pages. After this long, all continue. */
const QUEUED_MS_MAX = 75;
/** A turn that is long only because it answers many reads does not count as blocking. */
const READ_MS = 1;

export type LeaderLog = Pick<
  NodeDriver,
  'isLeader' | 'appliedIndex' | 'entryAt' | 'report' | 'whenApplied'
>;

interface Reader<M> {
  read<T>(query: (machine: M) => T): Promise<T>;
  localRead<T>(query: (machine: M) => T): T;
}

interface HeldRead {
  readonly isInScope: boolean;
  readonly since: number;
  resume(): void;
}

export interface PriorityHost {
  readonly clock: Clock;
  readonly driver: LeaderLog;
  /** Changes when the local state may no longer be as new as an earlier read has found it. */
  epoch(): number;
  /** False while a callback waits for something else, which may be a read. */
  hasOwnWrites(): boolean;
  /** When another node got the write lock, or null unless one holds it. */
  lockGrantedAt(): number | null;
}

export class CommitPriority {
  readonly #host: PriorityHost;
  #budgetMs = 0;
  #waitMs = 0;
  #readsInTurn = 0;
  #wasBlocked = false;
  #writesCalled = 0;
  #isClosed = false;
  readonly #held = new Set<HeldRead>();
  #isDraining = false;
  #wake = (): void => {};

  constructor(host: PriorityHost) {
    this.#host = host;
  }

  /** Called when the write lock has changed or a batch has ended. */
  writesAdvanced(): void {
    this.#wake();
  }

  batchBegins(): void {
    if (this.#isDraining) this.#host.clock.endOfTurn(() => this.#wake());
  }

  writeCalled(): void {
    this.#writesCalled += 1;
    this.#resume(({ isInScope }) => !isInScope);
  }

  close(): void {
    this.#isClosed = true;
    this.#resume(() => true);
  }

  /** A linearizable read. */
  async read<M, T>(node: Reader<M>, query: (machine: M) => T, isInScope = false): Promise<T> {
    const [writesCalled, epoch] = [this.#writesCalled, this.#host.epoch()];
    const measured = (machine: M): T => {
      if (this.#readsInTurn++ === 0) this.#measureTurn();
      return query(machine);
    };
    const mustWait = () =>
      (isInScope && this.#followsPage()) ||
      ((isInScope || writesCalled === this.#writesCalled) && this.#writesGoFirst());
    const answer = await node.read(machine => (mustWait() ? null : { result: measured(machine) }));
    if (answer !== null) return answer.result;
    if (mustWait()) await this.#hold(isInScope);
    return epoch === this.#host.epoch() ? node.localRead(measured) : node.read(measured);
  }

  #hold(isInScope: boolean): Promise<void> {
    return new Promise(resume => {
      this.#held.add({ isInScope, since: this.#host.clock.now(), resume });
      if (!this.#isDraining) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    const { clock } = this.#host;
    this.#isDraining = true;
    for (let followsPage = this.#readsInTurn > 0; this.#held.size > 0; followsPage = true) {
      // The messages that arrive during a page take one turn to be received, and another to be processed.
      if (followsPage)
        await new Promise<void>(next => clock.endOfTurn(() => clock.endOfTurn(next)));
      if (this.#held.size > 0 && this.#writesGoFirst()) await this.#waitForWrites();
      const [[first], now] = [this.#held, clock.now()];
      this.#resume(read => read === first || !read.isInScope || now - read.since >= QUEUED_MS_MAX);
    }
    this.#isDraining = false;
  }

  /** Several pages in one turn would also hold up the writes and the reads of other nodes that arrive meanwhile. */
  #followsPage(): boolean {
    return !this.#isClosed && this.#wasBlocked && (this.#readsInTurn > 0 || this.#held.size > 0);
  }

  #writesGoFirst(): boolean {
    return !this.#isClosed && this.#budgetMs > 0 && this.#hasWrites();
  }

  #resume(isDue: (read: HeldRead) => boolean): void {
    for (const read of this.#held) {
      if (!isDue(read)) continue;
      this.#held.delete(read);
      read.resume();
    }
    if (this.#held.size === 0) this.#wake();
  }

  #measureTurn(): void {
    const { clock } = this.#host;
    const from = clock.now();
    clock.endOfTurn(() => {
      const turnMs = clock.now() - from;
      this.#wasBlocked = turnMs > COMMITS_MS + READ_MS * this.#readsInTurn;
      this.#readsInTurn = 0;
      if (!this.#wasBlocked) return;
      this.#budgetMs = Math.min(this.#budgetMs + BUDGET.share * turnMs, BUDGET.msMax);
      this.#waitMs = Math.min(WAIT.pages * turnMs, WAIT.msMax);
    });
  }

  /** The leader takes part in every write. It also waits between the two entries of another node's transaction. */
  #hasWrites(): boolean {
    const { clock, driver, hasOwnWrites, lockGrantedAt } = this.#host;
    if (hasOwnWrites()) return true;
    if (!driver.isLeader) return false;
    const grantedAt = lockGrantedAt();
    const expectsCommit = grantedAt !== null && clock.now() - grantedAt < COMMITS_MS;
    return expectsCommit || this.#uncommittedIndex() !== null;
  }

  #uncommittedIndex(): number | null {
    const { driver } = this.#host;
    // A report costs about as much as a small query.
    if (driver.entryAt(driver.appliedIndex + 1) === undefined) return null;
    const { last, commitIndex } = driver.report().raft;
    return last.index > commitIndex ? last.index : null;
  }

  async #waitForWrites(): Promise<void> {
    const { clock, driver } = this.#host;
    const [from, waitMs] = [clock.now(), this.#waitMs];
    let isOver = false;
    const timer = clock.after(waitMs, () => {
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
    } while (!isOver && this.#held.size > 0 && this.#hasWrites());
    timer.cancel();
    this.#budgetMs -= Math.min(clock.now() - from, waitMs);
  }
}
