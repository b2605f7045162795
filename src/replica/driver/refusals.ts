// Calls for which a node has no room. They come by the ten thousand, and when it has most to do: so one error tells all
// of a turn, for making one takes longer than answering a call.

import type { Clock } from '../../base/clock.ts';
import type { KontikiError } from '../../base/errors.ts';

interface Sink {
  failed(error: KontikiError): void;
}

export class Refusals {
  readonly #clock: Clock;
  #refused: Sink[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * A caller that is told in this turn and tries again at once would never let the turn end, nor the load. So it is
   * told after the turn.
   */
  add(sink: Sink, errorOf: () => KontikiError): void {
    if (this.#refused.push(sink) > 1) return;
    const error = errorOf();
    this.#clock.endOfTurn(() => {
      const refused = this.#refused;
      this.#refused = [];
      for (const one of refused) one.failed(error);
    });
  }
}
