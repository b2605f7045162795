// Whoever waits for a signal. A service mostly has one, for its end, and gives it to all its calls. Node takes more
// than ten listeners of one signal for a leak, and warns. It keeps a signal that is made of others (AbortSignal.any())
// in memory for as long as that has a listener: so the last who waits takes it away.

interface Waiters {
  readonly told: Set<() => void>;
  readonly listener: () => void;
}

const waiting = new WeakMap<Signal, Waiters>();

/**
 * Calls back once the signal is aborted: at once when it is already.
 *
 * @returns what ends the waiting.
 */
export function onAbort(signal: Signal | undefined, told: () => void): () => void {
  if (signal === undefined) return () => {};
  if (signal.aborted) told();
  else waitersOf(signal).told.add(told);
  return () => forget(signal, told);
}

/** Aborted with the first of the two. */
export function either(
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
  const told = new Set<() => void>();
  const listener = () => {
    for (const one of [...told]) one();
  };
  signal.addEventListener('abort', listener);
  const waiters = { told, listener };
  waiting.set(signal, waiters);
  return waiters;
}

function forget(signal: Signal, told: () => void): void {
  const waiters = waiting.get(signal);
  if (waiters?.told.delete(told) !== true || waiters.told.size > 0) return;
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
