// Wraps one call to a node in a promise, with an optional timeout and abort signal.

import { onAbort, type Signal } from './abort.ts';
import { checkPositive, invalid } from './check-options.ts';
import { KontikiError, type Outcome } from './errors.ts';
import { ownError } from './own-error.ts';

export interface CallOptions {
  /** The time limit of this call, in place of the node's requestTimeoutMs. */
  readonly timeoutMs?: number;
  /** Ends the wait when it is aborted: the call rejects as ABORTED, with the reason as its cause. */
  readonly signal?: Signal;
}

/**
 * Runs an operation that answers through a sink, and returns a promise that honours the caller's signal.
 * @param outcome The outcome to report if the call is aborted while in progress.
 */
export function call<T>(
  { signal, timeoutMs }: CallOptions,
  outcome: Outcome,
  run: (sink: CallSink<T>) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    if (timeoutMs !== undefined) checkPositive('timeoutMs', timeoutMs);
    checkSignal(signal);
    if (signal === undefined) return run(new CallSink(resolve, reject));
    if (signal.aborted) return reject(aborted(signal, 'not-applied'));
    const done = onAbort(signal, () => sink.failed(aborted(signal, outcome)));
    const sink = new CallSink<T>(resolve, reject, done);
    run(sink);
  });
}

/** Rejects an AbortController passed in place of its signal, which is a common mistake. */
export function checkSignal(signal: Signal | undefined): void {
  if (signal === undefined || typeof signal?.addEventListener === 'function') return;
  throw invalid('signal must be that of an AbortController: { signal: controller.signal }.');
}

/** Settles a promise with the driver's answer. Only the first answer counts. */
export class CallSink<T> {
  readonly #resolve: (value: T) => void;
  readonly #reject: (error: unknown) => void;
  readonly #done: (() => void) | undefined;

  constructor(resolve: (value: T) => void, reject: (error: unknown) => void, done?: () => void) {
    this.#resolve = resolve;
    this.#reject = reject;
    this.#done = done;
  }

  applied(result: unknown, _index: number, _term: number): void {
    this.#done?.();
    this.#resolve(result as T);
  }

  ready(): void {
    this.applied(undefined, 0, 0);
  }

  failed(error: unknown): void {
    this.#done?.();
    this.#reject(ownError(error));
  }
}

function aborted({ reason }: Signal, outcome: Outcome): KontikiError {
  const text = 'the call was aborted.';
  const next = outcome === 'unknown' ? ' The command may still take effect.' : '';
  return new KontikiError('ABORTED', outcome, `${text}${next}`, { cause: reason });
}
