// Collects a connection's output during one turn of the event loop, so that it is sent in one write. A chunk is filled
// from front to back, so bytes handed to the socket stay intact while the next turn fills the rest of the chunk. Chunks
// are reused only after the socket has copied all that it was given.

import { BufferPool } from '../buffer-pool.ts';

const CHUNK_BYTES_MIN = 2 * 1024;
const CHUNK_BYTES_MAX = 64 * 1024;

const pool = new BufferPool(CHUNK_BYTES_MAX, 32);

export class OutputBuffer {
  /** The chunk being filled. Write at the offset that `reserve` returns, then call `commit`. */
  bytes: Uint8Array = new Uint8Array(0);
  /** Bytes waiting to be taken. */
  length = 0;
  /** Bytes ever committed. */
  total = 0;
  #end = 0;
  #start = 0;
  #chunkBytes = CHUNK_BYTES_MIN;
  readonly #full: Uint8Array[] = [];
  /** The chunks of the pool's size that were filled since the last taken(). */
  readonly #used: Uint8Array[] = [];

  /** Whether take() may write more than once. */
  get isInPieces(): boolean {
    return this.#full.length > 0;
  }

  /** Reserves `size` contiguous bytes, and returns their offset in `bytes`. */
  reserve(size: number): number {
    if (this.bytes.length - this.#end < size) this.#nextChunk(size);
    return this.#end;
  }

  /** Marks the reserved bytes up to the offset `end` as written. */
  commit(end: number): void {
    const size = end - this.#end;
    this.length += size;
    this.total += size;
    this.#end = end;
  }

  /** Passes all pending bytes to `write`, in order. */
  take(write: (bytes: Uint8Array) => void): void {
    if (this.isInPieces) for (const piece of this.#full.splice(0)) write(piece);
    if (this.#end > this.#start) write(this.bytes.subarray(this.#start, this.#end));
    this.#start = this.#end;
    this.length = 0;
  }

  /** Call it after take(). `isCopied` declares that nothing reads any of the bytes that were ever passed on. */
  taken(isCopied: boolean): void {
    const mayReuse = isCopied && this.length === 0;
    while (this.#used.length > 0) {
      const chunk = this.#used.pop()!;
      if (mayReuse) pool.give(chunk);
    }
    if (!mayReuse) return;
    this.#start = 0;
    this.#end = 0;
  }

  #nextChunk(size: number): void {
    if (this.#end > this.#start) this.#full.push(this.bytes.subarray(this.#start, this.#end));
    if (this.bytes.length === pool.bytes) this.#used.push(this.bytes);
    const bytes = Math.max(this.#chunkBytes, size);
    this.bytes = bytes === pool.bytes ? pool.take() : Buffer.allocUnsafeSlow(bytes);
    this.#chunkBytes = Math.min(this.#chunkBytes * 2, CHUNK_BYTES_MAX);
    this.#start = 0;
    this.#end = 0;
  }
}
