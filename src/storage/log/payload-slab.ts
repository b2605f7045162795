// A slab allocator for the payloads that recovery reads. Most are small, and allocating a buffer for each would cost
// more than reading it, so many share one buffer. Entries leave the log in order, so a slab is not kept alive for long
// by its last entry.

const SLAB_BYTES = 16 * 1024;
/** Larger payloads get a buffer of their own. */
const SHARED_BYTES_MAX = 1024;

export class PayloadSlab {
  #slab: Uint8Array | null = null;
  #used = 0;

  /** Allocates `length` zero bytes. */
  take(length: number): Uint8Array {
    if (length > SHARED_BYTES_MAX) return new Uint8Array(length);
    if (this.#slab === null || this.#used + length > SLAB_BYTES) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    const from = this.#used;
    this.#used = from + length;
    return this.#slab.subarray(from, this.#used);
  }
}
