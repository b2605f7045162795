// A map shared by all processes of a service, for settings and other small values. It is stored in the log of embedded
// nodes (log-map.ts), or as keys on a server.

import type { Signal } from '../../../core/base/abort.ts';
import type { CallOptions } from '../../../core/base/call.ts';
import type { Clock } from '../../../core/base/clock.ts';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { mapPaced, Pace } from '../../../core/base/pace.ts';

export interface MapEntry<T> {
  readonly key: string;
  /** Undefined once the key is deleted. */
  readonly value: T | undefined;
}

/** An encoded value, or undefined if the key has no value. */
export type Stored = Uint8Array | undefined;
export type StoredEntry = readonly [key: string, value: Stored];

/** The storage backend of one map. `Encoded` is the form in which it takes the values to write. */
export interface MapStore<Encoded = unknown> {
  readonly clock: Clock;
  /** The error for a wrong argument. */
  invalid(text: string): Error;
  /** Throws for a value that can't be stored. */
  encode(value: unknown): Encoded;
  get(key: string, options: CallOptions): Promise<Stored>;
  entries(options: CallOptions): Promise<Iterable<StoredEntry>>;
  write(key: string, value: Encoded | undefined, options: CallOptions): Promise<unknown>;
  writeIf(
    key: string,
    expected: Encoded | undefined,
    value: Encoded | undefined,
    options: CallOptions,
  ): Promise<boolean>;
  watch(signal: Signal | undefined): AsyncIterable<StoredEntry>;
}

const ENTRIES_PER_TURN = 1000;
const OPTIONS = ['timeoutMs', 'signal'];

/**
 * A replicated map with string keys. Values are plain data, Map, Set, Date, BigInt and bytes; each reader gets a copy of its
 * own.
 */
export class SharedMap<T> {
  readonly #store: MapStore;

  constructor(store: MapStore, name: string) {
    if (typeof name !== 'string' || name === '') throw store.invalid('a map needs a name.');
    this.#store = store;
  }

  /** Linearizable: sees every change whose promise has resolved, in any process, before this call. */
  async get(key: string, options: CallOptions = {}): Promise<T | undefined> {
    return decoded<T>(await this.#store.get(this.#checkedKey(key), this.#checkedOptions(options)));
  }

  /** All entries at one point in time; linearizable as well. */
  async entries(options: CallOptions = {}): Promise<[key: string, value: T][]> {
    const entries = await this.#store.entries(this.#checkedOptions(options));
    return mapPaced(entries, this.#pace(), ([key, value]) => [key, decoded(value) as T]);
  }

  async set(key: string, value: T, options: CallOptions = {}): Promise<void> {
    await this.#store.write(
      this.#checkedKey(key),
      this.#encoded(value),
      this.#checkedOptions(options),
    );
  }

  async delete(key: string, options: CallOptions = {}): Promise<void> {
    await this.#store.write(this.#checkedKey(key), undefined, this.#checkedOptions(options));
  }

  /**
   * Sets the value only if the current value is still `expected`, as returned by get(). Pass undefined to expect that
   * the key is absent. Resolves to whether the value was set.
   */
  async compareAndSet(
    key: string,
    expected: T | undefined,
    value: T | undefined,
    options: CallOptions = {},
  ): Promise<boolean> {
    const from = this.#encoded(expected);
    const to = this.#encoded(value);
    return this.#store.writeIf(this.#checkedKey(key), from, to, this.#checkedOptions(options));
  }

  /**
   * Yields the current entries, then each change. A slow reader may get only the latest value of a key. Ends when the
   * signal is aborted or the node or client is closed.
   */
  async *watch(options: { readonly signal?: Signal } = {}): AsyncGenerator<MapEntry<T>, void> {
    const pace = this.#pace();
    for await (const [key, value] of this.#store.watch(
      this.#checkedOptions(options, ['signal']).signal,
    )) {
      yield { key, value: decoded<T>(value) };
      // Awaiting promises that are already resolved never yields to the event loop.
      if (pace.isDue) await pace.turn();
    }
  }

  #pace(): Pace {
    return new Pace(this.#store.clock, ENTRIES_PER_TURN);
  }

  /** With an ignored `ttlMs` or `lock`, a key would never expire, or a write would not be fenced. */
  #checkedOptions(options: CallOptions, names: readonly string[] = OPTIONS): CallOptions {
    if (typeof options !== 'object')
      throw this.#store.invalid(
        `the options of a map's call are an object with ${names.join(', ')}.`,
      );
    const [unknown] =
      Object.entries(options ?? {}).find(
        ([name, value]) => value !== undefined && !names.includes(name),
      ) ?? [];
    if (unknown === undefined) return options;
    throw this.#store.invalid(
      `this call of a map has no option ${unknown}. The valid options are ${names.join(', ')}.`,
    );
  }

  #checkedKey(key: string): string {
    if (typeof key !== 'string') throw this.#store.invalid('a map key must be a string.');
    return key;
  }

  #encoded(value: unknown): unknown {
    return value === undefined ? undefined : this.#store.encode(value);
  }
}

function decoded<T>(value: Stored): T | undefined {
  return value === undefined ? undefined : (jsonCodec.decode(value) as T);
}
