// The event methods that simulated sockets and servers have in common with Node's.

type Listener = (value: never) => void;

export class Emitter {
  readonly #listeners = new Map<string, readonly Listener[]>();

  on(event: string, listener: Listener): this {
    this.#listeners.set(event, [...(this.#listeners.get(event) ?? []), listener]);
    return this;
  }

  /** The same as on(), because only `data` is emitted more than once. */
  once(event: 'connect' | 'error' | 'close', listener: Listener): this {
    return this.on(event, listener);
  }

  off(event: string, listener: Listener): this {
    this.#listeners.set(
      event,
      this.#listeners.get(event)?.filter(other => other !== listener) ?? [],
    );
    return this;
  }

  /** Throws an `error` that has no listener, as Node does. */
  emit(event: string, value?: unknown): void {
    const listeners = this.#listeners.get(event) ?? [];
    if (event === 'error' && listeners.length === 0) throw value;
    for (const listener of listeners) listener(value as never);
  }
}

export function systemError(code: string, message: string = code): Error {
  return Object.assign(new Error(message), { code });
}
