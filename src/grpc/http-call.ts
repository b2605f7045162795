// A plain HTTP request on a connection of HTTP/2, where gRPC calls may run beside it: a proxy sends both over
// one connection. Bodies of requests are not read.

import { HeaderBlock } from './hpack-encoder.ts';
import { MethodEntry } from './methods.ts';
import type { RequestHead } from './request-head.ts';
import { ServerStream } from './server-calls.ts';
import type { ServerConnection } from './server-connection.ts';
import { Status } from './status.ts';

/** The part of Node's request that HTTP/1.1 and HTTP/2 have alike. */
export interface HttpRequest {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  /** The same object for all requests of a connection. */
  readonly socket: { readonly destroyed: boolean };
}

/** The same of its response. */
export interface HttpResponse {
  readonly headersSent: boolean;
  setHeader(name: string, value: string): unknown;
  writeHead(status: number, headers: Record<string, string>): unknown;
  end(body: string): unknown;
}

export type HttpHandler = (request: HttpRequest, response: HttpResponse) => void;

/** Keeps these requests out of the counters of gRPC. */
const UNCOUNTED = new MethodEntry('', { kind: 'unary', handle() {} });

export class HttpCall extends ServerStream implements HttpResponse {
  override headersSent = false;
  readonly #request: HttpRequest;
  readonly #headers = new Map([[':status', '200']]);
  #handler: HttpHandler | null;

  constructor(
    connection: ServerConnection,
    id: number,
    head: RequestHead,
    handler: HttpHandler,
    openBytes: number,
  ) {
    super(connection, id, head, UNCOUNTED, openBytes);
    this.#request = { method: head.plainMethod ?? undefined, url: head.path, socket: connection };
    this.#handler = handler;
  }

  setHeader(name: string, value: string): void {
    this.#headers.set(name.toLowerCase(), value);
  }

  writeHead(status: number, headers: Record<string, string>): void {
    this.setHeader(':status', String(status));
    for (const [name, value] of Object.entries(headers)) this.setHeader(name, value);
  }

  end(body: string): void {
    if (this.ended) return;
    this.markEnded(Status.OK);
    const block = new HeaderBlock();
    for (const [name, value] of this.#headers) block.literal(name, value);
    this.headersSent = true;
    this.connection.writeHeaders(this.id, block.finish(), false);
    this.sendBody(Buffer.from(this.#request.method === 'HEAD' ? '' : body));
  }

  /** The status 200 of a failed gRPC call would tell a probe that all is well. */
  override fail(_code: number, message: string): void {
    this.writeHead(503, { 'content-type': 'text/plain; charset=utf-8' });
    this.end(`${message}\n`);
  }

  override begin(): void {}

  /** A body that fills the window can't end, so it is answered at once. */
  override receiveData(): void {
    if (this.recvWindow === 0) this.remoteEnded();
  }

  override receiveEnd(): void {
    this.remoteClosed = true;
    this.remoteEnded();
  }

  protected override messageReceived(): void {}

  protected override remoteEnded(): void {
    const handler = this.#handler;
    this.#handler = null;
    this.guard(() => handler?.(this.#request, this));
  }
}
