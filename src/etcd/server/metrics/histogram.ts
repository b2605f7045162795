// A Prometheus histogram of durations.

import type { Clock } from '../../../core/base/clock.ts';
import type { Stopwatch } from '../../../core/base/stopwatch.ts';

/** The upper bounds of etcd's buckets, in seconds. */
export const DISK_BOUNDS = Array.from({ length: 14 }, (_, i) => 2 ** i / 1000);
export const NETWORK_BOUNDS = Array.from({ length: 16 }, (_, i) => 2 ** i / 10_000);
export const CALL_BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

export class Histogram implements Stopwatch {
  readonly bounds: readonly number[];
  /** The count of each bucket, not cumulative. */
  readonly counts: number[];
  seconds = 0;
  readonly #clock: Clock;
  #startedAtMs: number | null = null;

  constructor(clock: Clock, bounds: readonly number[]) {
    this.#clock = clock;
    this.bounds = [...bounds, Infinity];
    this.counts = this.bounds.map(() => 0);
  }

  add(ms: number): void {
    let bucket = 0;
    while (ms / 1000 > this.bounds[bucket]!) bucket++;
    this.counts[bucket]! += 1;
    this.seconds += ms / 1000;
  }

  start(): void {
    this.#startedAtMs = this.#clock.now();
  }

  stop(): void {
    if (this.#startedAtMs !== null) this.add(this.#clock.now() - this.#startedAtMs);
    this.#startedAtMs = null;
  }
}
