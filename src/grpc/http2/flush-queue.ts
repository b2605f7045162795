// Lets every connection that has something to say write once at the end of the current turn of the
// event loop, however many calls were answered in it. Writes are what a small call costs most.
import type { Flusher, FrameWriter } from './frame-writer.ts';

export class FlushQueue implements Flusher {
  #dirty: FrameWriter[] = [];
  #isFlushDue = false;
  readonly #run = (): void => {
    if (this.#dirty.length === 0) return;
    const dirty = this.#dirty;
    this.#dirty = [];
    for (let i = 0; i < dirty.length; i++) dirty[i]!.flush();
  };

  add(connection: FrameWriter): void {
    if (this.#dirty.length === 0 && !this.#isFlushDue) setImmediate(this.#run);
    this.#dirty.push(connection);
  }

  /** For work that runs at the end of a turn itself: its answers would otherwise wait for the end of the next. */
  flushAfter(work: () => void): void {
    this.#isFlushDue = true;
    try {
      work();
    } finally {
      this.#isFlushDue = false;
      this.#run();
    }
  }
}
