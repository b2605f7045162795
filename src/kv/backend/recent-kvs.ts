// Versions that ranges have read lately, by their revision. What a revision names never changes within one database,
// so nothing here grows stale; a restored database begins with a cache of its own.

import { RecordWriter } from '../bytes.ts';

const BYTES_MAX = 16 * 1024 * 1024;
const KV_BYTES_MAX = 4096;
/** A view and its place in the map. */
const OVERHEAD_BYTES = 150;
/** Later changes of a transaction are not kept: with a main revision of 48 bits, a place is a safe integer. */
const SUBS_MAX = 32;
/**
 * A full cache begins again after this many misses for each version in it. Lists that are larger than the cache thus
 * keep their hits, and don't pay for replacing versions that are never read again in time.
 */
const MISSES_A_VERSION = 8;

export class RecentKvs {
  readonly #kvs = new Map<number, Uint8Array>();
  /** A version as it was read shares its buffer with other reads, and would keep all of them in memory. */
  readonly #copies = new RecordWriter();
  #bytes = 0;
  #misses = 0;

  get(main: number, sub: number): Uint8Array | undefined {
    return sub < SUBS_MAX ? this.#kvs.get(main * SUBS_MAX + sub) : undefined;
  }

  offer(main: number, sub: number, kv: Uint8Array): void {
    if (sub >= SUBS_MAX || kv.length > KV_BYTES_MAX) return;
    if (this.#bytes >= BYTES_MAX) return this.#missed();
    this.#kvs.set(main * SUBS_MAX + sub, this.#copies.copyOf(kv));
    this.#bytes += kv.length + OVERHEAD_BYTES;
  }

  #missed(): void {
    if (++this.#misses < MISSES_A_VERSION * this.#kvs.size) return;
    this.#kvs.clear();
    this.#bytes = 0;
    this.#misses = 0;
  }
}
