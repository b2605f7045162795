// Backoff after a failed snapshot. The failure does not stop the node, because log and state are intact: the disk may
// have no room for the file, or the codec may be unable to encode the state. A file that does not fit fills the disk
// for a moment, and the log needs room as well, so the pauses between retries grow.

import type { Clock } from '../../../base/clock.ts';
import type { LogLevel } from '../../../base/log.ts';
import type { DriverEvents } from '../driver-types.ts';

const PAUSE_MS_MIN = 1000;
const PAUSE_MS_MAX = 60_000;

/** Delays the next attempt after a failed snapshot. */
export class SnapshotBackoff {
  readonly #clock: Clock;
  readonly #events: DriverEvents;
  /** The time of the first failure in a row; null if the last snapshot succeeded. */
  #since: number | null = null;
  #until = 0;

  constructor(clock: Clock, events: DriverEvents) {
    this.#clock = clock;
    this.#events = events;
  }

  get isActive(): boolean {
    return this.#clock.now() < this.#until;
  }

  diskFull(what: string): void {
    this.#begin('warn', `the disk has no room for ${what}. Free some space on it.`);
  }

  /** Starts a pause because the state can't be encoded. `reason` is a full sentence. */
  encodingFailed(reason: string): void {
    const next = 'The node keeps running, and its log grows until it can make a snapshot.';
    this.#begin('error', `${reason} ${next}`);
  }

  /** Resets the backoff after a snapshot was written. */
  reset(): void {
    this.#since = null;
  }

  /** The pause is as long as snapshots have been failing, so it doubles. */
  #begin(level: LogLevel, text: string): void {
    const now = this.#clock.now();
    this.#since ??= now;
    const pauseMs = Math.min(Math.max(now - this.#since, PAUSE_MS_MIN), PAUSE_MS_MAX);
    this.#until = now + pauseMs;
    const next = `The next attempt is in ${Math.round(pauseMs / 1000)} s.`;
    this.#events.log?.(level, `${text} ${next}`);
  }
}
