// The first SIGTERM or SIGINT starts a graceful shutdown of a long-running command. The second exits immediately.

import { type Logger, silentLogger } from '../../etcd/server/config/logger.ts';

const SIGNALS = { SIGTERM: 15, SIGINT: 2 } as const;
type StopSignal = keyof typeof SIGNALS;

export class StopSignals {
  readonly #first = Promise.withResolvers<StopSignal>();
  /** Resolves with the first signal. */
  readonly first = this.#first.promise;
  readonly #logger: Logger;
  #isStopping = false;
  readonly #listeners = new Map<StopSignal, () => void>();

  constructor(logger: Logger) {
    this.#logger = logger;
    for (const signal of Object.keys(SIGNALS) as StopSignal[]) {
      const listener = () => this.#receive(signal);
      this.#listeners.set(signal, listener);
      process.on(signal, listener);
    }
  }

  close(): void {
    for (const [signal, listener] of this.#listeners) process.off(signal, listener);
  }

  #receive(signal: StopSignal): void {
    if (this.#isStopping) {
      this.#logger.warn('second signal received, exiting immediately', { signal });
      process.exit(128 + SIGNALS[signal]);
    }
    this.#isStopping = true;
    this.#logger.info('stopping', { signal });
    this.#first.resolve(signal);
  }
}

export interface Interruption {
  /** Aborted by the first SIGINT or SIGTERM. */
  readonly signal: AbortSignal;
  dispose(): void;
}

/** Turns SIGINT and SIGTERM into an AbortSignal, so that a command can clean up before it exits. */
export function interruption(): Interruption {
  const controller = new AbortController();
  const signals = new StopSignals(silentLogger);
  void signals.first.then(name => controller.abort(name));
  return { signal: controller.signal, dispose: () => signals.close() };
}
