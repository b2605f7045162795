// A plain HTTP request on an HTTP/2 connection that may also carry gRPC calls. Proxies send both over one connection.

import { HeaderBlock } from '../hpack/encoder.ts';
import { ErrorCode } from '../http2/frames.ts';
import type { Metadata } from '../metadata.ts';
import { Status } from '../status.ts';
import { ServerStream } from './calls.ts';
import type { ServerConnection } from './connection.ts';
import { MethodEntry } from './methods.ts';
import type { RequestHead } from './request-head.ts';

/** The same object for all requests of a connection. */
export interface HttpClient {
  readonly peer: string;
  readonly commonName: string;
  readonly isSecure: boolean;
}

/** A request and its answer, alike for HTTP/1.1 and HTTP/2. */
export interface HttpExchange {
  readonly connection: HttpClient;
  readonly verb: string;
  readonly path: string;
  /** The headers of the request. */
  readonly metadata: Metadata;
  readonly ended: boolean;
  /** The body is dropped unless the handler sets these before it returns. */
  onData: ((chunk: Uint8Array) => void) | null;
  onEnd: (() => void) | null;
  /** Called if the client disconnects before end(). */
  onCancel: ((call: never) => void) | null;
  onDrain: (() => void) | null;
  pause(): void;
  resume(): void;
  /** The response status. It can be changed until the first write() or end(). */
  status: number;
  setHeader(name: string, value: string): void;
  /** False when the handler should wait for onDrain. */
  write(text: string): boolean;
  /** Joins the writes of the next `bytes` bytes into one chunk of HTTP/1.1. HTTP/2 has no chunks. */
  beginChunk?(bytes: number): void;
  end(text: string): void;
  /** Aborts the response, so that the client does not mistake it for a complete one. */
  abort(): void;
}

export type HttpHandler = (exchange: HttpExchange) => void;

/** Keeps these requests out of the counters of gRPC. */
const UNCOUNTED = new MethodEntry('', { kind: 'unary', handle() {} });
const DROPPED_BYTES_MAX = 64 * 1024 * 1024;

export class HttpCall extends ServerStream implements HttpExchange {
  readonly verb: string;
  status = 200;
  onData: ((chunk: Uint8Array) => void) | null = null;
  onEnd: (() => void) | null = null;
  readonly #headers = new Map<string, string>();
  readonly #handler: HttpHandler;
  /** A complete response that is held until the request ends: curl and others fail if their upload is cut off. */
  #answer: string | null = null;
  #droppedBytes = 0;

  constructor(
    connection: ServerConnection,
    id: number,
    head: RequestHead,
    handler: HttpHandler,
    openBytes: number,
  ) {
    super(connection, id, head, UNCOUNTED, openBytes);
    this.verb = head.plainMethod!;
    this.#handler = handler;
  }

  override begin(): void {
    this.guard(() => this.#handler(this));
  }

  setHeader(name: string, value: string): void {
    this.#headers.set(name.toLowerCase(), value);
  }

  write(text: string): boolean {
    if (this.ended) return false;
    if (!this.headersSent) this.#sendHead();
    return text === '' || this.verb === 'HEAD' || this.sendBytes(Buffer.from(text));
  }

  end(text: string): void {
    if (this.ended || this.#answer !== null) return;
    if (this.headersSent || this.remoteClosed) return this.#finish(text);
    this.#answer = text;
    this.resume();
  }

  abort(): void {
    if (!this.ended) this.connection.resetStream(this, ErrorCode.INTERNAL_ERROR);
  }

  /** Responds with 503, because the status 200 of a failed gRPC call would look healthy to a probe. */
  override fail(_code: number, message: string): void {
    if (this.headersSent) return this.abort();
    this.status = 503;
    this.setHeader('content-type', 'text/plain; charset=utf-8');
    this.#finish(`${message}\n`);
  }

  /** Ignores a grpc-timeout header: enforcing it is up to the handler. */
  override expire(): void {}

  protected override receiveBytes(bytes: Uint8Array, start: number, end: number): void {
    this.deliver(Buffer.from(bytes.subarray(start, end)));
  }

  protected override messageReceived(chunk: Uint8Array): void {
    if (this.#answer === null) return this.guard(() => this.onData?.(chunk));
    this.#droppedBytes += chunk.length;
    if (this.#droppedBytes > DROPPED_BYTES_MAX) this.#finish(this.#answer);
  }

  protected override remoteEnded(): void {
    if (this.#answer !== null) this.#finish(this.#answer);
    else this.guard(() => this.onEnd?.());
  }

  #sendHead(): void {
    const block = new HeaderBlock();
    block.literal(':status', String(this.status));
    for (const [name, value] of this.#headers) block.literal(name, value);
    this.headersSent = true;
    this.connection.writeHeaders(this.id, block.finish(), false);
  }

  #finish(text: string): void {
    if (this.ended) return;
    this.write(text);
    this.markEnded(Status.OK);
    this.finishSending(null);
  }
}
