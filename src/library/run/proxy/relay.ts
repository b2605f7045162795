// Passes the bytes of an answer to a client, each piece once the gate allows it.

import type { Socket } from 'node:net';
import type { Counts } from './counts.ts';
import { addPiece, lastChunk } from './headers.ts';
import { type Parts, writeParts } from './output.ts';
import type { Upstream } from './upstreams.ts';

/** The source is paused while this much waits for the gate. */
const HELD_BYTES_MAX = 256 * 1024;

export interface RelayParts {
  readonly source: Upstream;
  readonly target: Socket;
  /** Whether the client gets the body in chunks. */
  readonly isChunked: boolean;
  readonly counts: Counts;
  /** As Gate.pass(). Null on a standby, whose answers have passed the active node's gate. */
  readonly pass: (() => Promise<void> | null) | null;
  /** Is called when the head leaves. */
  head(): string;
  /** The system has taken the last bytes. */
  flushed(isWhole: boolean): void;
  /** The gate has closed for good. */
  refused(): void;
}

export class Relay {
  /** Whether the client has got any of the answer. */
  hasBegun = false;
  /** Whether the last piece has passed the gate. */
  hasPassed = false;
  readonly #parts: RelayParts;
  #held: Parts = [];
  #heldBytes = 0;
  #end: 'whole' | 'broken' | null = null;
  #isBusy = false;
  #isCancelled = false;
  /** The time at which the head began to wait for the gate. */
  #waitsSince: number | null = null;

  constructor(parts: RelayParts) {
    this.#parts = parts;
  }

  /** Whether nothing more comes from the source. */
  get hasEnded(): boolean {
    return this.#end !== null;
  }

  /** Takes what has arrived of the body. Throws an InvalidMessage. */
  read(): void {
    const { source, isChunked } = this.#parts;
    const { reader } = source;
    for (let piece = reader.piece(); piece !== null; piece = reader.piece()) {
      addPiece(this.#held, piece, isChunked);
      this.#heldBytes += piece.length;
    }
    if (reader.isAtHead) return this.end('whole');
    this.#schedule();
    this.adjustFlow();
  }

  end(how: 'whole' | 'broken'): void {
    if (this.#end !== null) return;
    const { source, isChunked } = this.#parts;
    this.#end = how;
    if (how === 'whole' && isChunked) this.#held.push(lastChunk(source.reader.trailers, true));
    this.#schedule();
  }

  cancel(): void {
    this.#isCancelled = true;
  }

  adjustFlow(): void {
    const { source, target } = this.#parts;
    // By then the source may belong to another request.
    if (this.#end !== null || this.#isCancelled) return;
    if (target.writableNeedDrain || this.#heldBytes > HELD_BYTES_MAX) source.socket.pause();
    else if (source.socket.isPaused()) source.socket.resume();
  }

  /** Waits for the end of the turn, so that the answers of one turn share a batch. */
  #schedule(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    if (this.#parts.pass === null) this.#flush();
    else setImmediate(() => this.#flush());
  }

  #flush(): void {
    if (this.#isCancelled) return;
    const held = this.#held;
    const bytes = this.#heldBytes;
    const end = this.#end;
    this.#held = [];
    const wait = this.#parts.pass?.() ?? null;
    if (wait === null) return this.#write(held, bytes, end);
    this.#waitsSince ??= performance.now();
    const refused = () => this.#isCancelled || this.#parts.refused();
    wait.then(() => this.#write(held, bytes, end), refused);
  }

  #count(): void {
    const { pass, counts } = this.#parts;
    if (pass === null) return;
    counts.answers += 1;
    if (this.#waitsSince !== null) counts.waitMs += performance.now() - this.#waitsSince;
  }

  #write(parts: Parts, bytes: number, end: 'whole' | 'broken' | null): void {
    if (this.#isCancelled) return;
    const { target, head, flushed } = this.#parts;
    if (!this.hasBegun) {
      parts.unshift(head());
      this.#count();
    }
    this.hasBegun = true;
    if (end !== null) {
      this.hasPassed = true;
      return writeParts(target, parts, () => this.#isCancelled || flushed(end === 'whole'));
    }
    if (parts.length > 0) writeParts(target, parts);
    this.#heldBytes -= bytes;
    this.#isBusy = false;
    if (this.#held.length > 0 || this.#end !== null) this.#schedule();
    this.adjustFlow();
  }
}
