// Passes the bytes of an answer to a client, each piece once the gate allows it.

import type { Readable, Writable } from 'node:stream';

/** The source is paused while this much waits for the gate. */
const HELD_BYTES_MAX = 256 * 1024;

export interface RelayParts {
  readonly source: Readable;
  readonly target: Writable;
  /** As Gate.pass(). */
  pass(): Promise<void> | null;
  /** Writes the head. `isAlone` says that nothing of the body goes with it. */
  begin(isAlone: boolean): void;
  end(): void;
  fail(): void;
}

export class Relay {
  readonly #parts: RelayParts;
  #pieces: Buffer[] = [];
  #bytes = 0;
  #hasBegun = false;
  #hasEnded = false;
  #isBusy = false;

  constructor(parts: RelayParts) {
    this.#parts = parts;
    const { source, target } = parts;
    source.on('data', (piece: Buffer) => {
      this.#pieces.push(piece);
      this.#bytes += piece.length;
      if (this.#bytes > HELD_BYTES_MAX) source.pause();
      this.#schedule();
    });
    source.on('end', () => {
      this.#hasEnded = true;
      this.#schedule();
    });
    target.on('drain', () => this.#resume());
    this.#schedule();
  }

  /** Waits for the end of the turn, so that a short answer passes the gate whole, and leaves in one write. */
  #schedule(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    setImmediate(() => this.#flush());
  }

  #flush(): void {
    const [pieces, isLast] = [this.#pieces, this.#hasEnded];
    this.#pieces = [];
    const wait = this.#parts.pass();
    if (wait === null) this.#write(pieces, isLast);
    else wait.then(() => this.#write(pieces, isLast), this.#parts.fail);
  }

  #write(pieces: readonly Buffer[], isLast: boolean): void {
    const { target, begin, end, fail } = this.#parts;
    if (target.destroyed || target.writableEnded) return;
    target.cork();
    try {
      if (!this.#hasBegun) begin(pieces.length === 0 && !isLast);
      this.#hasBegun = true;
      for (const piece of pieces) {
        this.#bytes -= piece.length;
        target.write(piece);
      }
      if (isLast) return end();
    } catch {
      // Node refuses to send some of the statuses and headers that it accepts.
      return fail();
    } finally {
      target.uncork();
    }
    this.#isBusy = false;
    if (this.#pieces.length > 0 || this.#hasEnded) this.#schedule();
    this.#resume();
  }

  #resume(): void {
    const { source, target } = this.#parts;
    if (target.writableNeedDrain) source.pause();
    else if (this.#bytes <= HELD_BYTES_MAX) source.resume();
  }
}
