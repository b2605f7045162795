// Observes the HTTP servers of this process. A framework creates its server out of the application's reach, so this
// replaces emit() for all of them.

import { Server as HttpServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import { Server } from 'node:net';

export interface ServerObserver {
  listening(): void;
  /** `handle` calls the application's listeners. */
  request(request: IncomingMessage, response: ServerResponse, handle: () => void): void;
}

const ignored = new WeakSet<Server>();

export function ignoreServer(server: Server): void {
  ignored.add(server);
}

export class WebServers {
  readonly #open = new Set<Server>();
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
      if (name !== 'request' && name !== 'checkContinue') return handle();
      const [request, response] = values as [IncomingMessage, ServerResponse];
      if (this.#isClosing && request.httpVersionMajor === 1)
        response.setHeader('connection', 'close');
      observer.request(request, response, handle);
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
   */
  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.all([...this.#open].map(stopListening));
  }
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
