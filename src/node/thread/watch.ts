// Whether the thread of a replica goes on. One that stands still answers nothing, and can't say so.

import type { Clock, Timer } from '../../base/clock.ts';
import type { Glance } from './glance.ts';

/** After this long nobody expects it to go on. */
const DEAD_MS = 15_000;
/** So many looks without a sign mean that it stands still. */
const LOOKS = 10;

export interface WatchEvents {
  /** It stands still: told again and again, for as long as it does. */
  silent(now: number): void;
  lost(why: string): void;
}

export class Watch {
  readonly #clock: Clock;
  readonly #glance: Glance;
  readonly #lookMs: number;
  readonly #events: WatchEvents;
  #seen = 0;
  /** Looks are counted, and not time: a process that was stopped goes on with both of its threads. */
  #looks = 0;
  #timer: Timer | null = null;

  /** @param electionMs a thread that is silent for so long leads no more. */
  constructor(clock: Clock, glance: Glance, electionMs: number, events: WatchEvents) {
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
