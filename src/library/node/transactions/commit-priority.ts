// After its first read, a request scope runs without a pause, and may then block the event loop to render a page. A commit
// needs several turns of that loop, and would wait for a page in each. So where requests block the loop, they briefly
// let the commits in progress finish first. This only delays results, and so has no effect on consistency.

import { call } from '../../../core/base/call.ts';
import { type Clock, waitAtMost } from '../../../core/base/clock.ts';
import type { NodeDriver } from '../../../core/replica/replica.ts';

/** Time for two commits on a local network. Requests wait only if they block the loop for longer on average. */
const WAIT_MS_MAX = 4;
/** With these, one or two long turns, as for a garbage collection, do not count as blocking. */
const SAMPLE = { weight: 1 / 8, msMax: 12 };

export type LeaderLog = Pick<NodeDriver, 'isLeader' | 'report' | 'whenApplied'>;

export class CommitPriority {
  readonly #clock: Clock;
  readonly #driver: LeaderLog;
  /** The requests that wait for the next batch of this node. */
  readonly #waiting = new Set<() => void>();
  #meanTurnMs = 0;
  #isMeasuring = false;

  constructor(clock: Clock, driver: LeaderLog) {
    this.#clock = clock;
    this.#driver = driver;
  }

  batchEnded(): void {
    for (const resume of this.#waiting) resume();
  }

  /** Resolves when a request may continue after its first read. Never rejects. */
  async admit(hasOwnWrites: boolean): Promise<void> {
    const clock = this.#clock;
    if (this.#meanTurnMs > WAIT_MS_MAX) await this.#commitsEnded(hasOwnWrites);
    if (this.#isMeasuring) return;
    this.#isMeasuring = true;
    const from = clock.now();
    clock.endOfTurn(() => {
      const turnMs = Math.min(clock.now() - from, SAMPLE.msMax);
      this.#meanTurnMs += SAMPLE.weight * (turnMs - this.#meanTurnMs);
      this.#isMeasuring = false;
    });
  }

  async #commitsEnded(hasOwnWrites: boolean): Promise<void> {
    const driver = this.#driver;
    const commits: Promise<void>[] = [];
    let resume = (): void => {};
    if (hasOwnWrites)
      commits.push(
        new Promise(resolve => {
          resume = resolve;
          this.#waiting.add(resolve);
        }),
      );
    const log = driver.isLeader ? driver.report().raft : null;
    if (log !== null && log.last.index > log.commitIndex)
      commits.push(call<void>({}, 'unknown', sink => driver.whenApplied(log.last.index, sink)));
    if (commits.length > 0) await waitAtMost(this.#clock, WAIT_MS_MAX, Promise.all(commits));
    this.#waiting.delete(resume);
  }
}
