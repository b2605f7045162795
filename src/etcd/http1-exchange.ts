// A request of HTTP/1.1, which Node has parsed, in the form that handlers know from HTTP/2.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { Metadata } from '../grpc/metadata.ts';
import type { HttpClient, HttpExchange } from '../grpc/server/http-call.ts';

export class Http1Exchange implements HttpExchange {
  readonly connection: HttpClient;
  readonly verb: string;
  readonly path: string;
  readonly metadata: Metadata;
  ended = false;
  status = 200;
  onData: ((chunk: Uint8Array) => void) | null = null;
  onEnd: (() => void) | null = null;
  onCancel: (() => void) | null = null;
  onDrain: (() => void) | null = null;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  /** Bytes that the chunk of beginChunk() still lacks. */
  #chunkBytesLeft = 0;

  constructor(connection: HttpClient, request: IncomingMessage, response: ServerResponse) {
    this.connection = connection;
    this.verb = request.method!;
    this.path = request.url!;
    this.metadata = new Metadata(
      Object.entries(request.headers).map(([name, value]) => ({ name, value: String(value) })),
    );
    this.#request = request;
    this.#response = response;
    request.on('data', chunk => this.ended || this.onData?.(chunk));
    request.on('end', () => this.ended || this.onEnd?.());
    response.on('drain', () => this.onDrain?.());
  }

  /** The client waits for the server, as for a lock or the news of a watch: that may take any time. */
  get isAwaited(): boolean {
    return !this.ended && (this.#request.complete || this.#response.headersSent);
  }

  pause(): void {
    this.#request.pause();
  }

  resume(): void {
    this.#request.resume();
  }

  setHeader(name: string, value: string): void {
    if (!this.#response.headersSent) this.#response.setHeader(name, value);
  }

  write(text: string): boolean {
    this.#response.statusCode = this.status;
    if (this.ended) return false;
    if (this.#chunkBytesLeft === 0) return this.#response.write(text);
    this.#chunkBytesLeft -= Buffer.byteLength(text);
    if (this.#chunkBytesLeft > 0) return this.#response.write(text);
    const hasRoom = this.#response.write(`${text}\r\n`);
    this.#response.chunkedEncoding = true;
    return hasRoom;
  }

  /** Node frames each write as a chunk, so its framing is off until this chunk is complete. */
  beginChunk(bytes: number): void {
    if (this.ended) return;
    this.#response.statusCode = this.status;
    this.#response.flushHeaders();
    // False for a client of HTTP/1.0.
    if (!this.#response.chunkedEncoding) return;
    this.#response.chunkedEncoding = false;
    this.#response.write(`${bytes.toString(16)}\r\n`);
    this.#chunkBytesLeft = bytes;
  }

  end(text: string): void {
    if (this.ended) return;
    this.ended = true;
    this.#response.statusCode = this.status;
    this.#response.end(text);
    this.resume();
  }

  abort(): void {
    this.#request.socket.destroy();
  }

  closed(): void {
    if (this.ended) return;
    this.ended = true;
    this.onCancel?.();
  }
}
