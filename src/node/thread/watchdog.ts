// Watches the thread of a replica from outside: a thread that hangs can't report it.

import type { Clock, Timer } from '../../base/clock.ts';
import type { SharedStatus } from './shared-status.ts';

/** A thread that is silent for this long counts as lost. */
const DEAD_MS = 15_000;
/** A thread counts as silent after this many checks without a status update. */
const LOOKS = 10;

export interface WatchEvents {
  /** Called at each check while the thread is silent. */
  silent(now: number): void;
  lost(why: string): void;
}

export class Watch {
  readonly #clock: Clock;
  readonly #glance: SharedStatus;
  readonly #lookMs: number;
  readonly #events: WatchEvents;
  #seen = 0;
  /** Counts checks rather than time, so that a pause of the whole process does not look like a hung thread. */
  #looks = 0;
  #timer: Timer | null = null;

  /** @param electionMs A thread that is silent for this long no longer leads. */
  constructor(clock: Clock, glance: SharedStatus, electionMs: number, events: WatchEvents) {
    this.#clock = clock;
    this.#glance = glance;
    this.#lookMs = electionMs / LOOKS;
    this.#events = events;
  }

  get isSilent(): boolean {
    return this.#looks >= LOOKS;
  }

  begin(): void {
    this.#timer = this.#clock.after(this.#lookMs, () => this.#look());
  }

  end(): void {
    this.#timer?.cancel();
  }

  #look(): void {
    const { shown } = this.#glance;
    this.#looks = shown === this.#seen ? this.#looks + 1 : 0;
    this.#seen = shown;
    this.begin();
    if (this.isSilent) this.#events.silent(this.#clock.now());
    if (this.#looks * this.#lookMs >= DEAD_MS) {
      this.#events.lost(`it has stood still for ${DEAD_MS / 1000} seconds`);
    }
  }
}
