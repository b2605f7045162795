// Observes the HTTP servers of this process. A framework creates its server out of the application's reach, so this
// replaces emit() for all of them.

import type { EventEmitter } from 'node:events';
import { Server as HttpServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import { Server as HttpsServer } from 'node:https';
import { Server } from 'node:net';

/** A ServerResponse, or a stream of HTTP/2. */
export type WebResponse = EventEmitter & {
  readonly writableEnded: boolean;
  readonly destroyed: boolean;
};

export interface WebRequest {
  readonly method: string | undefined;
  readonly url: string | undefined;
  readonly body: EventEmitter;
  readonly response: WebResponse;
  answer(status: number, text: string): void;
}

export interface ServerObserver {
  listening(): void;
  /** `handle` calls the application's listeners. */
  request(request: WebRequest, handle: () => void): void;
}

const ignored = new WeakSet<Server>();

export function ignoreServer(server: Server): void {
  ignored.add(server);
}

export class WebServers {
  readonly #open = new Set<Server>();
  readonly #sessions = new Set<ServerHttp2Session>();
  #isClosing = false;

  constructor(observer: ServerObserver) {
    const { emit } = Server.prototype as { emit(...values: unknown[]): boolean };
    const onEvent = (server: Server, name: string, values: unknown[]): boolean => {
      const handle = (): boolean => emit.call(server, name, ...values);
      if (!isWebServer(server)) return handle();
      if (name === 'close') this.#open.delete(server);
      // A server that listened before this object was made is found by its connections.
      else if (server.listening) this.#open.add(server);
      if (name === 'listening') observer.listening();
      if (name === 'session') this.#addSession(values[0] as ServerHttp2Session);
      if (name === 'request' || name === 'checkContinue')
        observer.request(this.#requestOf(...(values as [never, never])), handle);
      // With a listener for `request`, each stream of HTTP/2 becomes such an event.
      else if (name === 'stream' && server.listenerCount('request') === 0)
        observer.request(requestOfStream(...(values as [never, never])), handle);
      else return handle();
      return true;
    };
    Server.prototype.emit = function (this: Server, name: string, ...values: unknown[]): boolean {
      return onEvent(this, name, values);
    };
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  /**
   * Stops listening, and resolves when all connections have ended. Unlike close() of an HTTP server, it leaves idle
   * connections to their timeout, because closing one could cross a new request. Each later request ends its connection.
   * HTTP/2 has no such race, and its sessions get GOAWAY.
   */
  async close(): Promise<void> {
    this.#isClosing = true;
    for (const session of this.#sessions) session.close();
    await Promise.all([...this.#open].map(stopListening));
  }

  #addSession(session: ServerHttp2Session): void {
    if (this.#isClosing) return queueMicrotask(() => session.close());
    this.#sessions.add(session.once('close', () => this.#sessions.delete(session)));
  }

  #requestOf(body: IncomingMessage, response: ServerResponse): WebRequest {
    if (this.#isClosing && body.httpVersionMajor === 1) response.setHeader('connection', 'close');
    const answer = (status: number, text: string) => response.writeHead(status).end(text);
    return { method: body.method, url: body.url, body, response, answer };
  }
}

function requestOfStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): WebRequest {
  const answer = (status: number, text: string): void => {
    // The application never sees this stream, and its client may reset it.
    stream.on('error', () => {});
    if (stream.destroyed || stream.closed) return;
    stream.respond({ ':status': status });
    if (!stream.writableEnded) stream.end(text);
  };
  const { ':method': method, ':path': url } = headers;
  return { method, url, body: stream, response: stream, answer };
}

/** The class of HTTP/2's servers is not exported. */
function isWebServer(server: Server): boolean {
  const isWeb =
    server instanceof HttpServer || server instanceof HttpsServer || 'updateSettings' in server;
  return isWeb && !ignored.has(server);
}

function stopListening(server: Server): Promise<unknown> {
  const { close } = server;
  // The application's own shutdown follows, and must not fail because the server has stopped already.
  server.close = callback => close.call(server, () => callback?.());
  return new Promise(closed => Server.prototype.close.call(server, closed));
}
