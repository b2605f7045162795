// Temporary streams, used to isolate the watch whose message is too large. A trial stream that survives has no such
// watch, and its watches return to the shared stream: servers and proxies limit the number of streams, and other calls
// would have to wait for one.

import type { Subscriber, WatchStream } from './watch-stream.ts';

const TRIAL_MS_MIN = 500;
const TRIAL_MS_MAX = 30_000;

export class TrialStreams {
  readonly #all = new WeakSet<WatchStream>();
  readonly #unanswered = new WeakSet<WatchStream>();
  /** Doubles with each trial, because a slow server may send the large message only after a trial has ended. */
  readonly #trialMs = new WeakMap<Subscriber, number>();
  readonly #giveBack: (subscriber: Subscriber) => void;

  constructor(giveBack: (subscriber: Subscriber) => void) {
    this.#giveBack = giveBack;
  }

  has(stream: WatchStream): boolean {
    return this.#all.has(stream);
  }

  add(stream: WatchStream): void {
    this.#all.add(stream);
    this.#unanswered.add(stream);
  }

  /** Starts the trial's timer at the server's first response. Until then the stream may be waiting for a free slot. */
  answered(stream: WatchStream, first: Subscriber): void {
    if (!this.#unanswered.delete(stream)) return;
    const ms = this.#trialMs.get(first) ?? TRIAL_MS_MIN;
    setTimeout(() => this.#end(stream, ms), ms).unref();
  }

  #end(stream: WatchStream, ms: number): void {
    if (stream.isOver) return;
    for (const subscriber of stream.subscribers) {
      this.#trialMs.set(subscriber, Math.min(2 * ms, TRIAL_MS_MAX));
      this.#giveBack(subscriber);
    }
  }
}
