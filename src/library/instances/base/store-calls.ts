// The time limit of the short calls to a checkpoint store. The store may be the user's code, and may ignore its signal.

import { onAbort } from '../../../core/base/abort.ts';
import type { Clock, Timer } from '../../../core/base/clock.ts';

const SLICES = 25;

/** A timer that consists of many in a row, so that a pause or a long turn of the event loop uses up only one of them. */
export function afterRunning(clock: Clock, ms: number, fire: () => void): Timer {
  let timer: Timer;
  const wait = (slices: number): void => {
    timer = clock.after(ms / SLICES, slices > 1 ? () => wait(slices - 1) : fire);
  };
  wait(SLICES);
  return { cancel: () => timer.cancel() };
}

export class StoreCalls {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #inFlight = new Set<AbortController>();
  #isStopped = false;

  constructor(clock: Clock, leaseMs: number) {
    this.#clock = clock;
    this.#timeoutMs = leaseMs / 4;
  }

  async limited<T>(call: (signal: AbortSignal) => Promise<T>, moreMs = 0): Promise<T> {
    if (this.#isStopped) throw stoppedError();
    const controller = new AbortController();
    const { signal } = controller;
    const timer = afterRunning(this.#clock, this.#timeoutMs + moreMs, () =>
      controller.abort(
        new Error(`no answer within ${this.#timeoutMs} ms (a quarter of checkpoint.leaseMs)`),
      ),
    );
    this.#inFlight.add(controller);
    try {
      return await new Promise<T>((resolve, reject) => {
        onAbort(signal, () => reject(signal.reason));
        Promise.resolve(call(signal)).then(resolve, reject);
      });
    } finally {
      timer.cancel();
      this.#inFlight.delete(controller);
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const controller of this.#inFlight) controller.abort(stoppedError());
  }
}

function stoppedError(): Error {
  return new Error('the instance has stopped');
}

/** The limit for a store's error text, which is sent in every handshake. */
export const PROBLEM_LENGTH_MAX = 500;
