// A cache of the small versions that range reads have returned recently, keyed by revision. A revision's content never
// changes within one database, so entries never go stale. A restored database gets a new cache.
//
// The versions lie in a ring, where the newest overwrite the oldest, and a hash table gives their positions. Neither is
// on the heap, so the cache adds no work to a garbage collection.

const RING_BYTES = 8 * 1024 * 1024;
/** A larger version costs more to copy than to find. */
const KV_BYTES_MAX = 1024;
const LENGTH_BYTES = 2;
/** A revision is one number, main * SUBS + sub. Those that don't fit a safe integer are not cached. */
const SUBS = 2 ** 14;
const MAIN_MAX = 2 ** 39 - 1;
const BUCKET_BITS = 14;
/** A bucket is four pairs of revision and position: one cache line. */
const BUCKET_NUMBERS = 8;

export class RecentKvs {
  readonly #ringBytes: number;
  /** Both are allocated by the first offer(), because many members never serve a range. */
  #ring = new Uint8Array(0);
  /** That of the ring. A view is made faster from this than by subarray(). */
  #buffer = this.#ring.buffer;
  #table = new Float64Array(0);
  /** The position of the next version. Positions grow for ever, and are offsets in the ring modulo its size. */
  #end = 0;

  /** `ringBytes` is a power of two. */
  constructor(ringBytes = RING_BYTES) {
    this.#ringBytes = ringBytes;
  }

  /** The bytes are valid until the next offer(). */
  get(main: number, sub: number): Uint8Array | undefined {
    if (this.#end === 0) return undefined;
    const table = this.#table;
    const ring = this.#ring;
    const revision = revisionOf(main, sub);
    for (let slot = bucketOf(main, sub), end = slot + BUCKET_NUMBERS; slot < end; slot += 2) {
      if (table[slot] !== revision) continue;
      const position = table[slot + 1]!;
      if (this.#end - position > ring.length) continue;
      const at = (position & (ring.length - 1)) + LENGTH_BYTES;
      return new Uint8Array(this.#buffer, at, ring[at - 2]! + (ring[at - 1]! << 8));
    }
    return undefined;
  }

  offer(main: number, sub: number, kv: Uint8Array): void {
    const revision = revisionOf(main, sub);
    if (kv.length > KV_BYTES_MAX || Number.isNaN(revision)) return;
    if (this.#end === 0) this.#allocate();
    const ring = this.#ring;
    const bytes = LENGTH_BYTES + kv.length;
    let at = this.#end & (ring.length - 1);
    if (at + bytes > ring.length) {
      this.#end += ring.length - at;
      at = 0;
    }
    ring[at] = kv.length;
    ring[at + 1] = kv.length >> 8;
    ring.set(kv, at + LENGTH_BYTES);
    const slot = this.#slotToReplace(bucketOf(main, sub));
    this.#table[slot] = revision;
    this.#table[slot + 1] = this.#end;
    this.#end += bytes;
  }

  #allocate(): void {
    this.#ring = new Uint8Array(this.#ringBytes);
    this.#buffer = this.#ring.buffer;
    this.#table = new Float64Array(BUCKET_NUMBERS << BUCKET_BITS);
  }

  /** An empty slot of the bucket, or else the one with the oldest version. */
  #slotToReplace(bucket: number): number {
    const table = this.#table;
    let oldest = bucket;
    for (let slot = bucket; slot < bucket + BUCKET_NUMBERS; slot += 2) {
      if (table[slot] === 0) return slot;
      if (table[slot + 1]! < table[oldest + 1]!) oldest = slot;
    }
    return oldest;
  }
}

/** NaN, which equals nothing, for a revision that is not cached. Never 0, which marks an empty slot. */
function revisionOf(main: number, sub: number): number {
  return sub < SUBS && main > 0 && main <= MAIN_MAX ? main * SUBS + sub : Number.NaN;
}

/** The changes of one transaction get neighbouring buckets, because they are often read together. */
function bucketOf(main: number, sub: number): number {
  const hash = (Math.imul(main, 0x9e37_79b1) >>> (32 - BUCKET_BITS)) + sub;
  return (hash & ((1 << BUCKET_BITS) - 1)) * BUCKET_NUMBERS;
}
