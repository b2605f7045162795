// Rate-limits frames that are free for a peer but cost us work: pings, settings, resets and empty frames (RFC 9113
// §10.5; the "rapid reset" attack). The budget is refilled once a second, and a peer that exceeds it is disconnected.
// Normal clients stay far below: BDP probing sends a few thousand pings a second.
import { ConnectionError, ErrorCode } from './frames.ts';

const SECOND_MS = 1000;

export class FloodGuard {
  readonly #max: number;
  readonly #refillMs: number;
  readonly #nowMs: () => number;
  #left: number;
  #refilledAtMs: number;

  constructor(max: number, nowMs: () => number = () => performance.now(), refillMs = SECOND_MS) {
    this.#max = max;
    this.#refillMs = refillMs;
    this.#nowMs = nowMs;
    this.#left = max;
    this.#refilledAtMs = nowMs();
  }

  /** The clock is read only when the budget is used up. */
  charge(cost: number): void {
    this.#left -= cost;
    if (this.#left >= 0) return;
    const now = this.#nowMs();
    if (now - this.#refilledAtMs < this.#refillMs) {
      throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, 'too many control or empty frames');
    }
    this.#refilledAtMs = now;
    this.#left = this.#max;
  }
}
