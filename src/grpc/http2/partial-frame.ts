// The frame that a socket read has cut in two: its beginning is kept until the rest comes.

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
  /** The frame from its first byte; more room than it needs. */
  bytes = new Uint8Array(FRAME_HEADER_BYTES);
  #length = 0;

  /** Keeps what begins at `at`: less than a whole frame. */
  keep(bytes: Uint8Array, at: number): void {
    this.#ensure(bytes.length - at);
    this.bytes.set(bytes.subarray(at), 0);
    this.#length = bytes.length - at;
  }

  /** Takes what belongs to the frame; returns where the rest of the chunk starts. */
  fill(chunk: Uint8Array): number {
    if (this.#length === 0) return 0;
    const at = this.#take(chunk, 0, FRAME_HEADER_BYTES);
    if (this.#length < FRAME_HEADER_BYTES) return at;
    return this.#take(chunk, at, frameBytes(this.bytes, 0));
  }

  /** The length of the frame once it is whole, which is told once; 0 before. */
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
