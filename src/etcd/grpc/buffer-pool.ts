// Buffers of one size for reuse. V8 frees a dropped buffer only at a later collection, and the C library seldom returns
// that memory to the system, so the buffers that pass through a server would decide its resident memory.

/** Node can allocate without zeroing. The simulator also runs in a browser, which has no Buffer. */
const runtime = globalThis as { Buffer?: { allocUnsafeSlow(bytes: number): Uint8Array } };

export class BufferPool {
  readonly bytes: number;
  readonly #keptMax: number;
  readonly #free: Uint8Array[] = [];

  constructor(bytes: number, keptMax: number) {
    this.bytes = bytes;
    this.#keptMax = keptMax;
  }

  /** The buffer holds old bytes, possibly another client's. Send only what was written. */
  take(): Uint8Array {
    return (
      this.#free.pop() ?? runtime.Buffer?.allocUnsafeSlow(this.bytes) ?? new Uint8Array(this.bytes)
    );
  }

  /** Nothing may use the buffer afterwards. A buffer that is never given back is collected as usual. */
  give(buffer: Uint8Array): void {
    if (buffer.length === this.bytes && this.#free.length < this.#keptMax) this.#free.push(buffer);
  }
}
