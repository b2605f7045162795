// A slab allocator for small byte arrays. A buffer of its own costs an array more than filling it does, so many share one.
// Any array keeps its whole buffer alive, so a slab suits arrays that are freed at about the same time, such as log entries.

/** An array gets a buffer of its own unless this many of its size fit into a slab. */
const ARRAYS_MIN = 16;
const BYTES_PER_CHARACTER_MAX = 3;

const encoder = new TextEncoder();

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
    this.#makeRoom(length);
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

  /** Encodes text as UTF-8. */
  utf8Of(text: string): Uint8Array {
    if (text.length * ARRAYS_MIN > this.#bytes) return encoder.encode(text);
    this.#makeRoom(BYTES_PER_CHARACTER_MAX * text.length);
    // Most text is ASCII, and then this is the only view.
    let bytes = new Uint8Array(this.#buffer, this.#used, text.length);
    if (encoder.encodeInto(text, bytes).read < text.length) {
      const { written } = encoder.encodeInto(text, new Uint8Array(this.#buffer, this.#used));
      bytes = new Uint8Array(this.#buffer, this.#used, written);
    }
    this.#used += bytes.length;
    return bytes;
  }

  #makeRoom(length: number): void {
    if (this.#used + length <= this.#buffer.byteLength) return;
    this.#buffer = new ArrayBuffer(this.#bytes);
    this.#used = 0;
  }
}
