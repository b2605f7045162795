// One call to a node, as a promise: with a time limit of its own, and given up when its signal says so.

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

/** @param outcome of a call that is aborted in progress. */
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

/** An AbortController is easily given in place of its signal. */
export function checkSignal(signal: Signal | undefined): void {
  if (signal === undefined || typeof signal?.addEventListener === 'function') return;
  throw invalid('signal must be that of an AbortController: { signal: controller.signal }.');
}

/** The first answer counts; a promise ignores the others. */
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
