// Zero-fills the next segment in pieces, in step with the log. A synced write of the log waits for the disk behind any
// zeros that are being written, so one write of a whole segment would stall it for tens of milliseconds. A busier log
// gets larger pieces, so the segment is complete in time at any rate.

import type { DiskFile } from '../disk.ts';

const PIECE_BYTES = 256 * 1024;

/** Fills the next segment with zeros, in pieces that keep pace with the log's writes. */
export class Preallocation {
  readonly capacityBytes: number;
  /** The size up to which the file may be filled now. */
  #dueBytes: number;
  #isCancelled = false;
  #wake: (() => void) | null = null;

  constructor(capacityBytes: number) {
    this.capacityBytes = capacityBytes;
    this.#dueBytes = Math.min(PIECE_BYTES, capacityBytes);
  }

  /** Lets the file be filled up to this fraction of its capacity. */
  allow(fraction: number): this {
    const pieces = Math.ceil((fraction * this.capacityBytes) / PIECE_BYTES);
    const dueBytes = Math.min(pieces * PIECE_BYTES, this.capacityBytes);
    if (dueBytes <= this.#dueBytes) return this;
    this.#dueBytes = dueBytes;
    this.#wake?.();
    return this;
  }

  /** Makes fill() end early. The file must not be used as a segment then. */
  cancel(): void {
    this.#isCancelled = true;
    this.#wake?.();
  }

  /** Before large writes the disk may leave a hole, which it does for the whole file or not at all. */
  async fill(file: DiskFile, expectsLargeWrites: boolean): Promise<void> {
    if (expectsLargeWrites) this.allow(1);
    let filledBytes = 0;
    do {
      filledBytes = this.#dueBytes;
      await file.allocate(filledBytes, expectsLargeWrites);
      if (filledBytes === this.capacityBytes) return;
      if (filledBytes === this.#dueBytes && !this.#isCancelled)
        await new Promise<void>(resolve => (this.#wake = resolve));
    } while (!this.#isCancelled);
  }
}
