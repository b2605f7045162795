// A cache of the versions that range reads have returned recently, keyed by revision. A revision's content never
// changes within one database, so entries never go stale. A restored database gets a new cache.

import { RecordWriter } from '../bytes.ts';

const BYTES_MAX = 16 * 1024 * 1024;
const KV_BYTES_MAX = 4096;
/** The memory overhead per entry: a typed array view and a map slot. */
const OVERHEAD_BYTES = 150;
/** Only the first changes of a transaction are cached, so that 48 bits of main revision plus sub fit a safe integer. */
const SUBS_MAX = 32;
/**
 * A full cache is cleared only after this many misses per entry. A scan larger than the cache therefore keeps its hits,
 * instead of evicting every entry before it is read again.
 */
const MISSES_A_VERSION = 8;

export class RecentKvs {
  readonly #kvs = new Map<number, Uint8Array>();
  /**
   * Entries are copied, because a value as read shares its buffer with other reads and would keep that buffer alive.
   */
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
