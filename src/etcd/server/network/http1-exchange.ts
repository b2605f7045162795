// Adapts Node's HTTP/1.1 request and response to the HttpExchange interface that handlers use for HTTP/2.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { Metadata } from '../../grpc/metadata.ts';
import type { HttpClient, HttpExchange } from '../../grpc/server/http-call.ts';

const LAST_CHUNK = '0\r\n\r\n';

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
  #isChunked = false;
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

  /** Whether the client is waiting for the server, as for a lock or watch events. Such a wait has no idle timeout. */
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
    if (this.ended) return false;
    this.#sendHeaders();
    return this.#response.write(this.#framed(text));
  }

  beginChunk(bytes: number): void {
    if (this.ended) return;
    this.#sendHeaders();
    if (!this.#isChunked) return;
    this.#response.write(chunkHead(bytes));
    this.#chunkBytesLeft = bytes;
  }

  end(text: string): void {
    if (this.ended) return;
    this.ended = true;
    this.#response.statusCode = this.status;
    this.#response.end(this.#isChunked ? this.#framed(text) + LAST_CHUNK : text);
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

  /**
   * Takes the framing of chunks over from Node, which can't keep one chunk open across writes and, in newer releases,
   * joins the writes of one tick. Gateway clients rely on the boundaries.
   */
  #sendHeaders(): void {
    if (this.#response.headersSent) return;
    this.#response.writeHead(this.status);
    // False for HEAD and for a client of HTTP/1.0.
    this.#isChunked = this.#response.chunkedEncoding;
    this.#response.chunkedEncoding = false;
  }

  #framed(text: string): string {
    if (!this.#isChunked || text === '') return text;
    const bytes = Buffer.byteLength(text);
    if (this.#chunkBytesLeft === 0) return `${chunkHead(bytes)}${text}\r\n`;
    this.#chunkBytesLeft -= bytes;
    return this.#chunkBytesLeft > 0 ? text : `${text}\r\n`;
  }
}

function chunkHead(bytes: number): string {
  return `${bytes.toString(16)}\r\n`;
}
