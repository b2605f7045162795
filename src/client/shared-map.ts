// A map that all processes share, as keys of the store: with the calls of node.map() in the library, so that a
// service can move from one to the other.

import type { KeyValue } from '../api/common.ts';
import { jsonCodec } from '../base/json-codec.ts';
import type { CallSettings } from './caller.ts';
import type { EtcdClient } from './client.ts';
import { invalid } from './lock-error.ts';
import { op, prefixRange, when } from './operations.ts';
import { isCompacted } from './watch.ts';

export interface MapOptions {
  /** For the whole call. Default: the client's `deadlineMs`. */
  readonly timeoutMs?: number;
  /** Gives up the call when it is aborted. */
  readonly signal?: AbortSignal;
}

export interface MapEntry<T> {
  readonly key: string;
  /** Undefined once the key is deleted. */
  readonly value: T | undefined;
}

export type MapHost = Pick<
  EtcdClient,
  'get' | 'range' | 'getAll' | 'put' | 'delete' | 'txn' | 'watch'
>;

const decoder = new TextDecoder();

/** Values are plain data, Map, Set, Date, BigInt and bytes; plain data is plain JSON in the store. */
export class SharedMap<T> {
  readonly #host: MapHost;
  readonly #prefix: string;

  constructor(host: MapHost, name: string) {
    if (typeof name !== 'string' || name === '') throw invalid('a map needs a name.');
    this.#host = host;
    this.#prefix = `maps/${encodeURIComponent(name)}/`;
  }

  async get(key: string, options: MapOptions = {}): Promise<T | undefined> {
    const kv = await this.#host.get(this.#at(key), settingsOf(options));
    return kv === null ? undefined : readValue<T>(kv);
  }

  /** All of it at one point in time. */
  async entries(options: MapOptions = {}): Promise<[key: string, value: T][]> {
    const all = await this.#host.getAll(this.#prefix, settingsOf(options));
    return all.map(kv => [this.#keyOf(kv), readValue<T>(kv)]);
  }

  async set(key: string, value: T, options: MapOptions = {}): Promise<void> {
    if (value === undefined) return this.delete(key, options);
    await this.#host.put(this.#at(key), jsonCodec.encode(value), settingsOf(options));
  }

  async delete(key: string, options: MapOptions = {}): Promise<void> {
    await this.#host.delete(this.#at(key), settingsOf(options));
  }

  /**
   * Sets the value only if the present one is still `expected`, as get() gave it; undefined: if there is
   * none. Resolves to whether it was.
   */
  async compareAndSet(
    key: string,
    expected: T | undefined,
    value: T | undefined,
    options: MapOptions = {},
  ): Promise<boolean> {
    const at = this.#at(key);
    const isSo =
      expected === undefined
        ? when.createRevision(at, '=', 0)
        : when.value(at, '=', jsonCodec.encode(expected));
    const change = value === undefined ? op.delete(at) : op.put(at, jsonCodec.encode(value));
    const request = { compare: [isSo], success: [change] };
    // A second attempt would find the value of the first one, and answer false.
    return (await this.#host.txn(request, { ...settingsOf(options), repeat: 'safe' })).succeeded;
  }

  /** Gives what is there, then each change. Ends with the signal, and with the client. */
  async *watch(options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<MapEntry<T>, void> {
    /** What the reader knows, by the revision that made it so. */
    const told = new Map<string, number>();
    while (options.signal?.aborted !== true) {
      const { header } = await this.#host.range(prefixRange(this.#prefix), { countOnly: true });
      yield* this.#present(told);
      try {
        return yield* this.#changes(told, { ...options, startRevision: header!.revision + 1 });
      } catch (error) {
        // The reader was away for so long that the store has forgotten what it missed.
        if (!isCompacted(error)) throw error;
      }
    }
  }

  async *#present(told: Map<string, number>): AsyncGenerator<MapEntry<T>, void> {
    const there = await this.#host.getAll(this.#prefix);
    const gone = new Set(told.keys());
    for (const kv of there) gone.delete(this.#keyOf(kv));
    for (const key of gone) {
      told.delete(key);
      yield { key, value: undefined };
    }
    for (const kv of there) yield* this.#news(told, kv, readValue<T>(kv));
  }

  async *#changes(
    told: Map<string, number>,
    options: { readonly startRevision: number; readonly signal?: AbortSignal },
  ): AsyncGenerator<MapEntry<T>, void> {
    for await (const { events } of this.#host.watch(prefixRange(this.#prefix), options)) {
      for (const { type, kv } of events) {
        const isGone = type === 'delete';
        if (isGone && !told.has(this.#keyOf(kv))) continue;
        yield* this.#news(told, kv, isGone ? undefined : readValue<T>(kv));
      }
    }
  }

  /** The list of what is there may be newer than the first changes. */
  *#news(
    told: Map<string, number>,
    kv: KeyValue,
    value: T | undefined,
  ): Generator<MapEntry<T>, void> {
    const key = this.#keyOf(kv);
    if (kv.modRevision <= (told.get(key) ?? 0)) return;
    told.set(key, kv.modRevision);
    yield { key, value };
  }

  #at(key: string): string {
    if (typeof key !== 'string') throw invalid('the key of a map is a text.');
    return this.#prefix + key;
  }

  #keyOf({ key }: KeyValue): string {
    return decoder.decode(key).slice(this.#prefix.length);
  }
}

function readValue<T>({ value }: KeyValue): T {
  return jsonCodec.decode(value) as T;
}

function settingsOf({ timeoutMs, signal }: MapOptions): CallSettings {
  return { ...(timeoutMs && { deadlineMs: timeoutMs }), ...(signal && { signal }) };
}
