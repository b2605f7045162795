// Joins a header block that arrives as HEADERS and CONTINUATION frames (RFC 9113 §4.3). An oversized block ends the
// connection, because skipping it would leave the HPACK tables out of sync. Pure.
import { ConnectionError, ErrorCode, FRAME_PAYLOAD_MAX } from './frames.ts';

export class HeaderBlockBuffer {
  readonly id: number;
  readonly endStream: boolean;
  bytes: Uint8Array = new Uint8Array(0);
  length = 0;
  readonly #bytesMax: number;

  constructor(id: number, endStream: boolean, listBytesMax: number) {
    this.id = id;
    this.endStream = endStream;
    // An encoded block is rarely longer than its list. One extra frame allows a slightly oversized one a proper error.
    this.#bytesMax = listBytesMax + FRAME_PAYLOAD_MAX;
  }

  /** Appends a fragment, and returns by how many bytes the buffer has grown. */
  append(bytes: Uint8Array, start: number, end: number): number {
    const before = this.bytes.length;
    const length = this.length + end - start;
    if (length > this.#bytesMax) {
      throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, 'header block too long');
    }
    if (length > this.bytes.length) {
      const room = Math.max(2 * length, FRAME_PAYLOAD_MAX);
      const larger = new Uint8Array(Math.min(room, this.#bytesMax));
      larger.set(this.bytes.subarray(0, this.length));
      this.bytes = larger;
    }
    this.bytes.set(bytes.subarray(start, end), this.length);
    this.length = length;
    return this.bytes.length - before;
  }
}
