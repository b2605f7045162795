// Buffers a frame that is split across socket reads until the rest arrives.

import { ConnectionError, ErrorCode, FRAME_HEADER_BYTES, FRAME_PAYLOAD_MAX } from './frames.ts';

/** The length of the frame that begins at `at`, header included. */
export function frameBytes(bytes: Uint8Array, at: number): number {
  const size = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
  if (size > FRAME_PAYLOAD_MAX) {
    throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, 'frame too large');
  }
  return FRAME_HEADER_BYTES + size;
}

export class PartialFrame {
  /** The buffered frame, starting at offset 0. The array may be longer than the frame. */
  bytes = new Uint8Array(FRAME_HEADER_BYTES);
  #length = 0;

  /** Buffers the incomplete frame that starts at `at`. */
  keep(bytes: Uint8Array, at: number): void {
    this.#ensure(bytes.length - at);
    this.bytes.set(bytes.subarray(at), 0);
    this.#length = bytes.length - at;
  }

  /** Appends the frame's missing bytes from the chunk. Returns the offset at which the rest of the chunk starts. */
  fill(chunk: Uint8Array): number {
    if (this.#length === 0) return 0;
    const at = this.#take(chunk, 0, FRAME_HEADER_BYTES);
    if (this.#length < FRAME_HEADER_BYTES) return at;
    return this.#take(chunk, at, frameBytes(this.bytes, 0));
  }

  /** Returns the frame's length and resets the buffer if the frame is complete; otherwise returns 0. */
  takeWhole(): number {
    if (this.#length < FRAME_HEADER_BYTES) return 0;
    const whole = frameBytes(this.bytes, 0);
    if (this.#length < whole) return 0;
    this.#length = 0;
    return whole;
  }

  #take(chunk: Uint8Array, at: number, upTo: number): number {
    const size = Math.min(chunk.length - at, upTo - this.#length);
    if (size <= 0) return at;
    this.#ensure(upTo);
    this.bytes.set(chunk.subarray(at, at + size), this.#length);
    this.#length += size;
    return at + size;
  }

  #ensure(size: number): void {
    if (size <= this.bytes.length) return;
    const larger = new Uint8Array(Math.min(2 * size, FRAME_HEADER_BYTES + FRAME_PAYLOAD_MAX));
    larger.set(this.bytes.subarray(0, this.#length));
    this.bytes = larger;
  }
}
