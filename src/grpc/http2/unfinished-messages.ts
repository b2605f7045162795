// Many large messages at a time on one connection are slowed down, not refused: once they hold a good part of what
// the connection may, only the first of them is given more window. It ends, and makes room for the next.

import type { Stream } from './stream.ts';

export class UnfinishedMessages {
  readonly #easyBytes: number;
  readonly #open: ReadonlyMap<number, Stream>;
  /** Whose windows wait until others are finished, in order. */
  readonly #waiting = new Set<Stream>();
  /** Bytes of requests that have arrived whole and wait for the server. */
  wholeBytes = 0;

  /** Below `easyBytes` held on the connection no message waits. */
  constructor(easyBytes: number, open: ReadonlyMap<number, Stream>) {
    this.#easyBytes = easyBytes;
    this.#open = open;
  }

  mustWait(stream: Stream, heldBytes: number): boolean {
    if (heldBytes <= this.#easyBytes) return false;
    this.#waiting.add(stream);
    return this.wholeBytes > this.#easyBytes || this.#waiting.values().next().value !== stream;
  }

  /** Gives window to the streams that may go on, now that `heldBytes` are left on the connection. */
  creditNext(heldBytes: number): void {
    if (this.#waiting.size === 0 || this.wholeBytes > this.#easyBytes) return;
    const hasRoom = heldBytes <= this.#easyBytes;
    for (const stream of this.#waiting) {
      const isOpen = !stream.remoteClosed && this.#open.has(stream.id);
      if (isOpen) stream.creditNow();
      if (isOpen && !hasRoom) return;
      this.#waiting.delete(stream);
    }
  }
}
