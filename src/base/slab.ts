// A slab allocator for small byte arrays. A buffer of its own costs an array more than filling it does, so many share one.
// Any array keeps its whole buffer alive, so a slab suits arrays that are freed at about the same time, such as log entries.

/** An array gets a buffer of its own unless this many of its size fit into a slab. */
const ARRAYS_MIN = 16;

export class Slab {
  readonly #bytes: number;
  #buffer = new ArrayBuffer(0);
  #used = 0;

  constructor(bytes = 16 * 1024) {
    this.#bytes = bytes;
  }

  /** Allocates `length` zero bytes. */
  take(length: number): Uint8Array {
    if (length * ARRAYS_MIN > this.#bytes) return new Uint8Array(length);
    if (this.#used + length > this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(this.#bytes);
      this.#used = 0;
    }
    this.#used += length;
    return new Uint8Array(this.#buffer, this.#used - length, length);
  }

  /** Copies the arrays into one. */
  copyOf(first: Uint8Array, second?: Uint8Array): Uint8Array {
    const bytes = this.take(first.length + (second?.length ?? 0));
    bytes.set(first);
    if (second !== undefined) bytes.set(second, first.length);
    return bytes;
  }
}
