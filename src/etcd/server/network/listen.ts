// Listeners for client and metrics URLs. One client port carries gRPC and HTTP/1.1.

import type { IncomingMessage, ServerResponse } from 'node:http';
import net from 'node:net';
import type { Duplex } from 'node:stream';
import { http } from '../../../core/base/system-http.ts';
import { listenAt, portOf } from '../../../core/replica/system-transport.ts';
import type { HeldBytes } from '../../grpc/http2/held-bytes.ts';
import type { HttpClient, HttpHandler } from '../../grpc/server/http-call.ts';
import { clientOf } from '../../grpc/server/server.ts';
import { ConfigError, isSecure, parseUrl, socketFileOf } from '../config/config.ts';
import type { ConnectionLimiter } from '../system/descriptors.ts';
import { Http1Exchange } from './http1-exchange.ts';
import { SharedPort, sharePort } from './shared-port.ts';
import { listenOnFile } from './unix-socket.ts';

/** The kernel's accept queue length. */
const BACKLOG = 1024;
/** An HTTP/1.1 connection is closed after this long without a complete request, even if bytes trickle in. */
const HTTP_IDLE_MS = 120_000;
const HTTP_FIRST_MS = 10_000;
/** The maximum number of unanswered requests on one connection. A client that sends more is not reading. */
const HTTP_PIPELINED_MAX = 100;
/** The estimated memory for one request with its headers and response. */
const HTTP_REQUEST_BYTES = 16 * 1024;

export interface Listener {
  /** The URL with the actual port, even if port 0 was requested. */
  readonly url: string;
  close(): Promise<void>;
}

type Accept = (socket: net.Socket) => void;

/**
 * Yields a listener for each URL of a flag, in their order. The http and https URLs of one address share a port.
 * Throws a ConfigError that names the flag when an address can't be had.
 */
export async function* listenAtUrls(
  flag: string,
  urls: readonly string[],
  limiter: ConnectionLimiter,
  acceptorOf: (url: string) => Accept,
): AsyncGenerator<Listener> {
  for (const [i, url] of urls.entries()) {
    const twin = urls.find(other => sharePort(url, other));
    if (twin === undefined) yield await listen(flag, url, limiter.admit(acceptorOf(url)));
    else if (urls.indexOf(twin) < i) yield { url, close: async () => {} };
    else {
      const [plain, secure] = isSecure(url) ? [twin, url] : [url, twin];
      const port = new SharedPort(acceptorOf(plain), acceptorOf(secure));
      const accept: Accept = socket => port.accept(socket);
      const listener = await listen(flag, url, limiter.admit(accept));
      const close = () => {
        port.close();
        return listener.close();
      };
      yield { url, close };
    }
  }
}

/** Listens on one URL. Rejects with a ConfigError that names the flag if the address can't be bound. */
export async function listen(flag: string, url: string, accept: Accept): Promise<Listener> {
  const create = () => net.createServer({ noDelay: true }, accept);
  const file = socketFileOf(url);
  try {
    const servers =
      file !== null
        ? [await listenOnFile(create(), file)]
        : await listenAt(create, { ...parseUrl(flag, url), backlog: BACKLOG });
    const close = async () => void (await Promise.all(servers.map(closed)));
    return { url: file !== null ? url : url.replace(/:\d+\/?$/, `:${portOf(servers[0]!)}`), close };
  } catch (error) {
    if (error instanceof ConfigError) throw error;
    throw listenError(flag, url, error as NodeJS.ErrnoException);
  }
}

/**
 * Creates an HTTP/1.1 server that does not listen but is handed sockets. Node neither tracks nor times out such
 * connections, so both are done here. Unanswered requests are charged to `held`.
 */
export function httpSockets(handler: HttpHandler, held: HeldBytes) {
  const sockets = new Map<Duplex, HttpSocket>();
  const server = http.createServer((request, response) => {
    const exchange = sockets.get(request.socket)?.begin(request, response);
    if (exchange) handler(exchange);
  });
  // Node would close an idle connection after about five seconds.
  server.keepAliveTimeout = 0;
  return {
    accept(socket: Duplex): void {
      sockets.set(socket, new HttpSocket(socket, held));
      socket.once('close', () => sockets.delete(socket));
      server.emit('connection', socket);
    },
    close(): void {
      for (const socket of sockets.keys()) socket.destroy();
    },
  };
}

class HttpSocket {
  readonly #socket: Duplex;
  readonly #held: HeldBytes;
  readonly #client: HttpClient;
  readonly #unanswered = new Set<Http1Exchange>();
  #timer: NodeJS.Timeout;

  constructor(socket: Duplex, held: HeldBytes) {
    this.#socket = socket;
    this.#held = held;
    this.#client = clientOf(socket);
    this.#timer = this.#closeAfter(HTTP_FIRST_MS);
    socket.once('close', () => {
      clearTimeout(this.#timer);
      // Responses that never started emit no `close` event.
      for (const exchange of this.#unanswered) this.#answered(exchange);
    });
  }

  /** Starts an exchange. Returns null if the connection was closed for pipelining too many requests. */
  begin(request: IncomingMessage, response: ServerResponse): Http1Exchange | null {
    const exchange = new Http1Exchange(this.#client, request, response);
    clearTimeout(this.#timer);
    this.#timer = this.#closeAfter(HTTP_IDLE_MS);
    this.#unanswered.add(exchange);
    this.#held.add(HTTP_REQUEST_BYTES);
    if (this.#unanswered.size > HTTP_PIPELINED_MAX) this.#socket.destroy();
    response.once('close', () => this.#answered(exchange));
    return this.#socket.destroyed ? null : exchange;
  }

  #answered(exchange: Http1Exchange): void {
    if (!this.#unanswered.delete(exchange)) return;
    exchange.closed();
    this.#held.add(-HTTP_REQUEST_BYTES);
    if (!this.#socket.destroyed) this.#timer.refresh();
  }

  #closeAfter(ms: number): NodeJS.Timeout {
    return setTimeout(() => this.#closeIfIdle(), ms).unref();
  }

  #closeIfIdle(): void {
    if ([...this.#unanswered].some(exchange => exchange.isAwaited)) this.#timer.refresh();
    else this.#socket.destroy();
  }
}

function closed(server: net.Server): Promise<void> {
  return new Promise(resolve => server.close(() => resolve()));
}

function listenError(flag: string, url: string, error: NodeJS.ErrnoException): ConfigError {
  const reasons: Record<string, string> = {
    EADDRINUSE: 'the address is in use: is another server running?',
    EADDRNOTAVAIL: 'this machine has no such address',
    EACCES:
      socketFileOf(url) === null
        ? 'not permitted, ports below 1024 need privileges'
        : 'its directory is missing, or this user may not write there',
    ENOTFOUND: 'the host name is not known',
  };
  return new ConfigError(
    `--${flag}: can't listen on ${url}: ${reasons[error.code ?? ''] ?? error.message}`,
  );
}
