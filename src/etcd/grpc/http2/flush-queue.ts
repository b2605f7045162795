// Flushes each connection with pending output once, at the end of the current turn of the event loop, however many
// calls were answered in that turn. Socket writes are the main cost of a small call.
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

  /** Runs `work` and flushes at once. For work at the end of a turn, whose output would otherwise wait a whole turn. */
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
