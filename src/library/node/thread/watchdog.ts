// Watches the thread of a replica from outside: a thread that hangs can't report it.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import type { ReplicaThread } from './calls.ts';
import type { SharedStatus } from './shared-status.ts';

/** A thread that is silent for this long counts as lost. */
const DEAD_MS = 15_000;
/** A thread counts as silent after this many checks without a status update. */
const SILENT_CHECKS = 3;

export interface WatchdogEvents {
  /** Called at each check while the thread is silent. */
  silent(now: number): void;
  lost(why: string): void;
}

export class Watchdog {
  readonly #clock: Clock;
  readonly #status: SharedStatus;
  readonly #realNow: () => number;
  readonly #checkMs: number;
  readonly #events: WatchdogEvents;
  #seen = 0;
  #checkedAt = Number.NEGATIVE_INFINITY;
  /** Counts checks rather than time, so that a pause of the whole process does not look like a hung thread. */
  #missedChecks = 0;
  #timer: Timer | null = null;

  /** @param electionMs A thread that is silent for this long no longer leads. */
  constructor(clock: Clock, thread: ReplicaThread, electionMs: number, events: WatchdogEvents) {
    this.#clock = clock;
    this.#status = thread.status;
    this.#realNow = thread.realNow ?? (() => clock.now());
    this.#checkMs = electionMs / SILENT_CHECKS;
    this.#events = events;
  }

  get isSilent(): boolean {
    return this.#missedChecks >= SILENT_CHECKS;
  }

  begin(): void {
    this.#timer = this.#clock.after(this.#checkMs, () => this.#check());
  }

  end(): void {
    this.#timer?.cancel();
  }

  #check(): void {
    this.begin();
    // Fake timers can fire many checks at once, and the thread would have no time to run between them.
    const now = this.#realNow();
    if (now - this.#checkedAt < this.#checkMs / 2) return;
    this.#checkedAt = now;
    const { updateCount } = this.#status;
    this.#missedChecks = updateCount === this.#seen ? this.#missedChecks + 1 : 0;
    this.#seen = updateCount;
    if (this.isSilent) this.#events.silent(this.#clock.now());
    if (this.#missedChecks * this.#checkMs >= DEAD_MS) {
      this.#events.lost(`it has not responded for ${DEAD_MS / 1000} seconds`);
    }
  }
}
