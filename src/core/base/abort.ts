// Listens to abort signals with one listener for each signal. A service often passes one signal to all its calls, and
// Node warns of a leak above ten listeners. The listener is removed with the last waiter, because Node keeps a signal
// from AbortSignal.any() in memory while it has one.

interface Waiters {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

const waiting = new WeakMap<Signal, Waiters>();

/**
 * Calls `callback` once the signal is aborted, or at once if it already is.
 *
 * @returns a function that removes the callback.
 */
export function onAbort(signal: Signal | undefined, callback: () => void): () => void {
  if (signal === undefined) return () => {};
  if (signal.aborted) callback();
  else waitersOf(signal).callbacks.add(callback);
  return () => forget(signal, callback);
}

/** A signal that is aborted as soon as one of the two is. */
export function eitherSignal(
  lost: AbortSignal,
  stopped: Signal | undefined,
): { readonly signal: AbortSignal; readonly forget: () => void } {
  const controller = new AbortController();
  const forgetLost = onAbort(lost, () => controller.abort(lost.reason));
  const forgetStopped = onAbort(stopped, () => controller.abort(stopped!.reason));
  const forget = () => {
    forgetLost();
    forgetStopped();
  };
  return { signal: controller.signal, forget };
}

function waitersOf(signal: Signal): Waiters {
  const known = waiting.get(signal);
  if (known !== undefined) return known;
  const callbacks = new Set<() => void>();
  const listener = () => {
    for (const one of [...callbacks]) one();
  };
  signal.addEventListener('abort', listener);
  const waiters = { callbacks, listener };
  waiting.set(signal, waiters);
  return waiters;
}

function forget(signal: Signal, callback: () => void): void {
  const waiters = waiting.get(signal);
  if (waiters?.callbacks.delete(callback) !== true || waiters.callbacks.size > 0) return;
  waiting.delete(signal);
  signal.removeEventListener('abort', waiters.listener);
}

/** An AbortSignal, as far as it is needed: not every runtime's types have one. */
export interface Signal {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}
