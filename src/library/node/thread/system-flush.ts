// Decides when a thread posts its queued messages to the other thread.

import { systemClock } from '../../../core/base/system-clock.ts';

/** After a message with more calls and answers than this, the node counts as loaded. */
const FEW_CALLS = 4;

/** Calls `run` after the running callback and all its promise reactions, before the event loop's next callback. */
export function endOfTask(run: () => void): void {
  void Promise.resolve().then(() => process.nextTick(run));
}

/**
 * The timing for the service's thread. The first message of a turn leaves at once, because the service may block its event loop
 * before the turn ends. Under load all wait for the end of the turn, so that its callers share one message and one round trip.
 */
export class ServiceFlush {
  #lastSize = 0;
  #hasHurried = false;

  posted(size: number): void {
    this.#lastSize = size;
  }

  readonly schedule = (flush: () => void): void => {
    if (this.#hasHurried || this.#lastSize > FEW_CALLS) return systemClock.endOfTurn(flush);
    this.#hasHurried = true;
    systemClock.endOfTurn(() => {
      this.#hasHurried = false;
      // A test may have replaced process.nextTick().
      flush();
    });
    endOfTask(flush);
  };
}
