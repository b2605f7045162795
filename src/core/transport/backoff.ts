// Exponential backoff with jitter between dials. A node that comes back is reconnected within a second, and a hundred
// dialers do not retry in lockstep.

export interface BackoffLimits {
  readonly minMs: number;
  readonly maxMs: number;
}

export class Backoff {
  readonly #limits: BackoffLimits;
  /** Uniform in [0, 1). */
  readonly #random: () => number;
  /** The ceiling of the next wait; doubles with each failure up to maxMs. */
  #nextMs: number;

  constructor(limits: BackoffLimits, random: () => number) {
    this.#limits = limits;
    this.#random = random;
    this.#nextMs = limits.minMs;
  }

  /** The next delay, between half the ceiling and the ceiling. Never zero, or a dead peer would cause a busy loop. */
  next(): number {
    const ceiling = this.#nextMs;
    this.#nextMs = Math.min(ceiling * 2, this.#limits.maxMs);
    return ceiling * (0.5 + this.#random() / 2);
  }

  reset(): void {
    this.#nextMs = this.#limits.minMs;
  }
}
