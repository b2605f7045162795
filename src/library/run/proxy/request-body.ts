// Passes the body of a request on, and after an upgrade or at a port of --tcp all that the client sends.

import type { Socket } from 'node:net';
import type { Client } from './clients.ts';
import { addPiece, CONTINUE, lastChunk } from './headers.ts';
import type { Request } from './heads.ts';
import { type Parts, writeParts } from './output.ts';

/** A body up to this size is kept, to be sent again. A larger one is sent only once the active launcher asks for it. */
const KEPT_BYTES_MAX = 64 * 1024;

export class RequestBody {
  readonly isLarge: boolean;
  readonly #client: Client;
  readonly #isChunked: boolean;
  readonly #isTrusted: boolean;
  /** The part that has been read; null if it was not kept. */
  #kept: Parts | null = [];
  #owesContinue: boolean;
  /** Null until begin(). */
  #target: Socket | null = null;

  /** @param isTrusted Whether the forwarded headers among its trailers are passed on. */
  constructor(
    client: Client,
    { framing, expectsContinue }: Pick<Request, 'framing' | 'expectsContinue'>,
    isTrusted: boolean,
  ) {
    this.#client = client;
    this.#isChunked = framing === 'chunked';
    this.#isTrusted = isTrusted;
    this.isLarge = framing === 'chunked' || framing > KEPT_BYTES_MAX;
    this.#owesContinue = expectsContinue && framing !== 0;
  }

  get hasBegun(): boolean {
    return this.#target !== null;
  }

  get isSent(): boolean {
    return this.hasBegun && this.#client.reader.isAtHead;
  }

  get canBeSentAgain(): boolean {
    return this.#kept !== null;
  }

  /** Sends `head`, and what has arrived of the body. Throws an InvalidMessage. */
  begin(target: Socket, head: string): void {
    if (this.#owesContinue) this.#client.socket.write(CONTINUE);
    this.#owesContinue = false;
    this.#target = target;
    const first = [head, ...(this.#kept ?? [])];
    if (this.isLarge) this.#kept = null;
    this.#send(first);
  }

  /** Returns whether anything was sent. Throws an InvalidMessage. */
  sendMore(): boolean {
    return this.#target !== null && !this.#target.writableNeedDrain && this.#send([]);
  }

  /** From now on the client's bytes belong to another protocol. */
  switchProtocol(): void {
    this.#kept = null;
    this.#client.reader.expectBody('until-close');
  }

  stop(): void {
    this.#target = null;
  }

  #send(parts: Parts): boolean {
    const client = this.#client;
    const target = this.#target!;
    const { reader } = client;
    const hadEnded = reader.isAtHead;
    for (let piece = reader.piece(); piece !== null; piece = reader.piece()) {
      addPiece(parts, piece, this.#isChunked);
      this.#kept?.push(piece);
    }
    if (this.#isChunked && !hadEnded && reader.isAtHead)
      parts.push(lastChunk(reader.trailers, this.#isTrusted));
    if (parts.length > 0) writeParts(target, parts);
    // Only the application knows whether it answers a client that has ended its side.
    if (client.hasEnded && reader.unreadBytes === 0 && target.writable) target.end();
    client.adjustFlow();
    return parts.length > 0;
  }
}
