// Finds the calls of a transaction that fail while nobody awaits them. Otherwise the transaction would commit its other writes.

/** A subclass of Promise can tell whether it is awaited, because `await` calls its then(). On a plain promise it does not. */
class WatchedPromise<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  onHandled: () => void = ignore;

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<A = T, B = never>(
    resolved?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (typeof rejected !== 'function') return watched(super.then(resolved), this.onHandled);
    this.onHandled();
    return super.then(resolved, rejected);
  }
}

function watched<T>(source: Promise<T>, onHandled: () => void): WatchedPromise<T> {
  const promise = new WatchedPromise<T>((resolve, reject) => void source.then(resolve, reject));
  promise.onHandled = onHandled;
  return promise;
}

export class UnawaitedCalls {
  readonly #calls = new Set<Promise<unknown>>();
  #isChecked = false;

  /** Returns the promise to give to the user. */
  watch<T>(call: Promise<T>): Promise<T> {
    if (this.#isChecked) return call;
    this.#calls.add(call);
    const promise = watched(call, () => this.#calls.delete(call));
    // The transaction reports the error, so it must not also end the process.
    Promise.prototype.then.call(promise, undefined, ignore);
    return promise;
  }

  /** Waits for the calls whose errors have no handler, and throws the first such error. */
  async check(): Promise<void> {
    for (const call of this.#calls) {
      try {
        await call;
      } catch (error) {
        if (this.#calls.has(call)) throw error;
      }
    }
    this.#isChecked = true;
  }
}

/** No ORM needs this many microtasks to pass a result to its caller and to send the caller's next statement. */
const REACTION_MICROTASKS = 32;

/**
 * Waits some microtasks, so that the code that awaits a call can make its next call. A whole turn of the event loop for each
 * transaction would be too slow.
 */
export async function reactionsTo(call: Promise<unknown> | undefined): Promise<void> {
  const settled = Promise.resolve(call).catch(ignore);
  for (let i = 0; i < REACTION_MICROTASKS; i++) await settled;
}

function ignore(): void {}
