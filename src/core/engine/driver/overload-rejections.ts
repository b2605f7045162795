// Fails the calls that an overloaded node refuses. They come by the ten thousand when the node is busiest, so they fail
// a bounded number at a time, with heartbeats in between.

import type { Clock } from '../../base/clock.ts';
import type { KontikiError } from '../../base/errors.ts';

interface Sink {
  failed(error: KontikiError): void;
}

/** Limits the work per turn: creating the error for a call takes some microseconds. */
const CALLS_PER_TURN_MAX = 4096;

/** Fails the calls that an overloaded node refuses, a bounded number at a time. */
export class OverloadRejections {
  readonly #clock: Clock;
  readonly #refused: Sink[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The call fails after this turn: a caller that retries at once would otherwise keep the turn from ending. */
  add(sink: Sink, errorOf: () => KontikiError): void {
    if (this.#refused.push(sink) === 1) this.#failAfterTurn(errorOf());
  }

  #failAfterTurn(error: KontikiError): void {
    this.#clock.endOfTurn(() => {
      const refused = this.#refused.splice(0, CALLS_PER_TURN_MAX);
      if (this.#refused.length > 0) this.#failAfterTurn(error);
      for (const one of refused) one.failed(error);
    });
  }
}
