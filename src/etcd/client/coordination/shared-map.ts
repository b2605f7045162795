// Stores a shared map as keys under the prefix `maps/<name>/`.

import { jsonCodec } from '../../../core/base/json-codec.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import type {
  MapStore,
  Stored,
  StoredEntry,
} from '../../../shared/coordination/maps/shared-map.ts';
import type { KeyValue } from '../../api/common.ts';
import type { KeyValueCalls } from '../key-value-calls.ts';
import { op, prefixRange, when } from '../operations.ts';
import type { CallSettings } from '../rpc/caller.ts';
import { isCompacted } from '../watch/watch.ts';
import { keySegment } from './key-segment.ts';
import { invalid } from './lock-error.ts';

export interface MapOptions {
  /** The timeout for the whole call. Default: the client's `deadlineMs`. */
  readonly timeoutMs?: number;
  /** Cancels the call when it is aborted. */
  readonly signal?: AbortSignal;
}

const decoder = new TextDecoder();

export class PrefixMapStore implements MapStore<Uint8Array> {
  readonly clock = systemClock;
  readonly invalid = invalid;
  readonly encode = jsonCodec.encode;
  readonly #host: KeyValueCalls;
  readonly #prefix: string;

  constructor(host: KeyValueCalls, name: string) {
    this.#host = host;
    this.#prefix = `maps/${keySegment(name)}/`;
  }

  async get(key: string, options: MapOptions): Promise<Stored> {
    return (await this.#host.get(this.#prefix + key, settingsOf(options)))?.value;
  }

  async entries(options: MapOptions): Promise<StoredEntry[]> {
    const all = await this.#host.getAll(this.#prefix, settingsOf(options));
    return all.map(kv => [this.#keyOf(kv), kv.value]);
  }

  write(key: string, value: Stored, options: MapOptions): Promise<unknown> {
    const at = this.#prefix + key;
    const settings = settingsOf(options);
    return value === undefined
      ? this.#host.delete(at, settings)
      : this.#host.put(at, value, settings);
  }

  async writeIf(
    key: string,
    expected: Stored,
    value: Stored,
    options: MapOptions,
  ): Promise<boolean> {
    const at = this.#prefix + key;
    const condition =
      expected === undefined ? when.createRevision(at, '=', 0) : when.value(at, '=', expected);
    const change = value === undefined ? op.delete(at) : op.put(at, value);
    const request = { compare: [condition], success: [change] };
    // No blind retry: a second attempt would see the first attempt's value, and return false.
    return (await this.#host.txn(request, { ...settingsOf(options), repeat: 'safe' })).succeeded;
  }

  async *watch(signal: AbortSignal | undefined): AsyncGenerator<StoredEntry, void> {
    /** The modification revision of each key that was delivered to the reader. */
    const delivered = new Map<string, number>();
    while (signal?.aborted !== true) {
      const { header } = await this.#host.range(prefixRange(this.#prefix), { countOnly: true });
      yield* this.#currentEntries(delivered);
      try {
        return yield* this.#changes(delivered, {
          ...(signal && { signal }),
          startRevision: header!.revision + 1,
        });
      } catch (error) {
        // The reader fell behind a compaction, so list the keys again.
        if (!isCompacted(error)) throw error;
      }
    }
  }

  async *#currentEntries(delivered: Map<string, number>): AsyncGenerator<StoredEntry, void> {
    const there = await this.#host.getAll(this.#prefix);
    const gone = new Set(delivered.keys());
    for (const kv of there) gone.delete(this.#keyOf(kv));
    for (const key of gone) {
      delivered.delete(key);
      yield [key, undefined];
    }
    for (const kv of there) yield* this.#unseen(delivered, kv, kv.value);
  }

  async *#changes(
    delivered: Map<string, number>,
    options: { readonly startRevision: number; readonly signal?: AbortSignal },
  ): AsyncGenerator<StoredEntry, void> {
    for await (const { events } of this.#host.watch(prefixRange(this.#prefix), options)) {
      for (const { type, kv } of events) {
        const isGone = type === 'delete';
        if (isGone && !delivered.has(this.#keyOf(kv))) continue;
        yield* this.#unseen(delivered, kv, isGone ? undefined : kv.value);
      }
    }
  }

  /** Yields a change unless it was already delivered: the initial listing may be newer than the first watch events. */
  *#unseen(
    delivered: Map<string, number>,
    kv: KeyValue,
    value: Stored,
  ): Generator<StoredEntry, void> {
    const key = this.#keyOf(kv);
    if (kv.modRevision <= (delivered.get(key) ?? 0)) return;
    delivered.set(key, kv.modRevision);
    yield [key, value];
  }

  #keyOf({ key }: KeyValue): string {
    return decoder.decode(key).slice(this.#prefix.length);
  }
}

function settingsOf({ timeoutMs, signal }: MapOptions): CallSettings {
  return { ...(timeoutMs && { deadlineMs: timeoutMs }), ...(signal && { signal }) };
}
