// Buffers that are overwritten by each read. Creating a typed array costs more than reading a small record, so the
// views of their first bytes are created once for each length.

/** Longer views are not kept: they are rare, and cheap compared with their bytes. */
const KEPT_LENGTH_MAX = 1024;
/** Fits the index entries, and most keys. */
const FIRST_BYTES = 64;
/** Up to this length a loop copies faster than a call. */
const LOOPED_BYTES_MAX = 32;
/** A larger buffer is not worth keeping. */
const KEPT_BYTES_MAX = 256 * 1024;

export class PrefixViews {
  readonly bytes: Uint8Array;
  readonly #views: (Uint8Array | undefined)[] = [];

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  of(length: number): Uint8Array {
    if (length > KEPT_LENGTH_MAX) return this.bytes.subarray(0, length);
    const views = this.#views;
    while (views.length <= length) views.push(undefined);
    views[length] ??= this.bytes.subarray(0, length);
    return views[length];
  }
}

export class Scratch {
  #views = new PrefixViews(new Uint8Array(FIRST_BYTES));

  get isWorthKeeping(): boolean {
    return this.#views.bytes.length <= KEPT_BYTES_MAX;
  }

  /** Returns bytes that are valid until the next call. */
  take(length: number): Uint8Array {
    if (length > this.#views.bytes.length)
      this.#views = new PrefixViews(new Uint8Array(2 * length));
    return this.#views.of(length);
  }

  copyOf(source: Uint8Array): Uint8Array {
    const { length } = source;
    const copy = this.take(length);
    if (length > LOOPED_BYTES_MAX) copy.set(source);
    else for (let i = 0; i < length; i++) copy[i] = source[i]!;
    return copy;
  }
}
