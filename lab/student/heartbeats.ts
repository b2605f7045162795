// Measures how long a leader leaves each peer without a request, to explain a lack of progress.
// Times are those of the server's own clock.

import type { Step } from './step.ts';

/** The longest pause between two heartbeats that the lab permits. */
export const HEARTBEAT_GAP_MS = 250;

export interface Silence {
  readonly peer: number;
  readonly ms: number;
}

export class Heartbeats {
  readonly #peers: readonly number[];
  readonly #sentMs: number[] = [];

  constructor(peers: readonly number[]) {
    this.#peers = peers;
  }

  /** Returns the longest pause up to this step if it is too long, or null. */
  record({ before, after, sent }: Step, nowMs: number): Silence | null {
    let longest: Silence | null = null;
    for (const peer of this.#peers) {
      if (before.role !== 'leader') this.#sentMs[peer] = nowMs;
      const ms = Math.round(nowMs - this.#sentMs[peer]!);
      if (ms > (longest?.ms ?? HEARTBEAT_GAP_MS)) longest = { peer, ms };
    }
    if (after.role === 'leader') for (const { peer } of sent) this.#sentMs[peer] = nowMs;
    return longest;
  }
}
