// Throttles many concurrent large messages on one connection instead of refusing them. Once they use a large part of
// the connection's memory limit, only the first gets more flow-control window. When it completes, the next one does.

import type { Stream } from './stream.ts';

export class UnfinishedMessages {
  readonly #throttleBytes: number;
  readonly #open: ReadonlyMap<number, Stream>;
  /** The streams whose window updates are delayed until earlier messages complete, in order. */
  readonly #waiting = new Set<Stream>();
  /** Bytes of requests that have arrived whole and wait for the server. */
  wholeBytes = 0;

  /** @param throttleBytes No message is delayed while the connection holds fewer bytes than this. */
  constructor(throttleBytes: number, open: ReadonlyMap<number, Stream>) {
    this.#throttleBytes = throttleBytes;
    this.#open = open;
  }

  mustWait(stream: Stream, heldBytes: number): boolean {
    if (heldBytes <= this.#throttleBytes) return false;
    this.#waiting.add(stream);
    return this.wholeBytes > this.#throttleBytes || this.#waiting.values().next().value !== stream;
  }

  /** Gives window to the streams that may go on, now that `heldBytes` are left on the connection. */
  creditNext(heldBytes: number): void {
    if (this.#waiting.size === 0 || this.wholeBytes > this.#throttleBytes) return;
    const hasRoom = heldBytes <= this.#throttleBytes;
    for (const stream of this.#waiting) {
      const isOpen = !stream.remoteClosed && this.#open.has(stream.id);
      if (isOpen) stream.creditNow();
      if (isOpen && !hasRoom) return;
      this.#waiting.delete(stream);
    }
  }
}
