// Advances the replicated lock clock: the leader proposes how much time has elapsed, and locks expire by that clock.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import type { LeaderProposer } from '../host.ts';
import { CLOCK_STEP_MS_MAX, type LockTable } from './lock-table.ts';

const TICK_MS = 200;

export class LockClock {
  /** Called at each tick, on leaders and followers. */
  ticked: () => void = () => {};
  readonly #clock: Clock;
  readonly #table: LockTable;
  #leader: LeaderProposer | null = null;
  #timer: Timer | null = null;
  /** The time of the last tick, and the term in which this node was then the leader (0 if it was not). */
  #lastTick = { term: 0, at: 0 };

  constructor(clock: Clock, table: LockTable) {
    this.#clock = clock;
    this.#table = table;
  }

  begin(leader: LeaderProposer): void {
    this.#leader = leader;
    this.wake();
  }

  /** Resumes ticking. The clock does not tick while the lock table is empty. */
  wake(): void {
    if (this.#timer === null) this.#tick();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#leader = null;
  }

  #tick(): void {
    this.#timer = null;
    const leader = this.#leader;
    if (leader === null || this.#table.isEmpty) return;
    this.#timer = this.#clock.after(TICK_MS, () => this.#tick());
    this.ticked();
    this.#proposeElapsed(leader);
  }

  /** Proposes the elapsed time. Never retries: an entry that seems lost may be in the log, and would count twice. */
  #proposeElapsed(leader: LeaderProposer): void {
    const term = leader.isLeader ? leader.term : 0;
    const now = this.#clock.now();
    const { term: before, at } = this.#lastTick;
    this.#lastTick = { term, at: now };
    const ms = Math.floor(Math.min(now - at, CLOCK_STEP_MS_MAX));
    if (term !== 0 && term === before)
      leader.propose({ kind: 'lock', order: { do: 'pass', term, ms } });
  }
}
