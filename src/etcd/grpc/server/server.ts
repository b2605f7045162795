// A gRPC server over sockets that somebody else accepts (net.Server, tls.Server, a test's pipe).
// It owns the connections: tells their protocol, counts, drains and closes them.
//
//   const grpc = createGrpcServer({ handlers: { '/pkg.Echo/Say': { kind: 'unary', handle(call, m) {
//     call.respond(m);
//   } } } });
//   net.createServer({ noDelay: true }, socket => grpc.accept(socket)).listen(port);

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import type { CallerConnection, CallTimes, Handlers, ServerStats } from '../calls.ts';
import { DeadlineTimer, type Timed } from '../deadline-wheel.ts';
import { FlushQueue } from '../http2/flush-queue.ts';
import { HeldBytes } from '../http2/held-bytes.ts';
import { attachSocket, socketLink } from '../http2/link.ts';
import { type Protocol, sniffProtocol } from '../http2/sniff.ts';
import { DEFAULT_LIMITS, type ServerLimits } from '../options.ts';
import { ServerConnection, type ServerHost } from './connection.ts';
import type { HttpClient, HttpHandler } from './http-call.ts';
import { MethodTable } from './methods.ts';

const KEEP_ALIVE_MS = 60_000;
const EVICTION_INTERVAL_MS = 50;
/** The default memory limit for all clients, unless the `held` option supplies an account. */
const HELD_BYTES_MAX = 1024 * 1024 * 1024;

export interface GrpcServerOptions {
  readonly handlers: Handlers;
  readonly limits?: Partial<ServerLimits>;
  /** The memory account for all clients. It can be shared with other servers in the process. */
  readonly held?: HeldBytes;
  readonly flusher?: FlushQueue;
  /** Takes sockets that speak HTTP/1.x, their first bytes put back. Without it they are closed. */
  readonly http1?: (socket: Duplex) => void;
  /** Takes requests over HTTP/2 that are not gRPC. Without it they are refused. */
  readonly http2?: HttpHandler;
  readonly times?: CallTimes;
  /** Called when a handler throws something other than a StatusError. The client gets INTERNAL. */
  readonly onHandlerError?: (error: unknown, path: string) => void;
}

export interface AcceptOptions {
  /** `address:port` for handlers and logs; by default the socket's own. */
  readonly peer?: string;
}

export interface GrpcServer {
  /** Takes over an accepted socket. */
  accept(socket: Duplex, options?: AcceptOptions): void;
  /** Takes over a socket on which this process makes calls in the name of a client. */
  acceptFor(socket: Duplex, client: HttpClient): CallerConnection;
  /**
   * Asks all clients to leave and waits until their calls have ended, `boundMs` at most; then closes
   * what is left. The caller closes its listener first.
   */
  drain(boundMs: number): Promise<void>;
  /** Ends every call with UNAVAILABLE, as far as the clients still listen, and every connection. */
  close(): void;
  stats(): ServerStats;
}

export function createGrpcServer(options: GrpcServerOptions): GrpcServer {
  return new SocketServer(options);
}

class SocketServer implements GrpcServer, ServerHost {
  readonly limits: ServerLimits;
  readonly methods: MethodTable;
  readonly http2: HttpHandler | undefined;
  readonly times: CallTimes | undefined;
  readonly flusher: FlushQueue;
  readonly timer = new DeadlineTimer();
  readonly #options: GrpcServerOptions;
  readonly #connections = new Set<ServerConnection>();
  /** Sockets whose protocol is not known yet. */
  readonly #undecided = new Set<Sniffer>();
  readonly #held: HeldBytes;
  #isEvicting = false;
  #connectionsTotal = 0;
  /** The byte counts of closed connections. */
  #bytesIn = 0;
  #bytesOut = 0;
  #closing: 'no' | 'draining' | 'closed' = 'no';
  #whenEmpty: (() => void) | null = null;
  #drained: Promise<void> | null = null;

  constructor(options: GrpcServerOptions) {
    this.flusher = options.flusher ?? new FlushQueue();
    this.#options = options;
    this.http2 = options.http2;
    this.times = options.times;
    this.limits = { ...DEFAULT_LIMITS, ...options.limits };
    this.methods = new MethodTable(options.handlers);
    this.#held = options.held ?? new HeldBytes(HELD_BYTES_MAX);
  }

  accept(socket: Duplex, options: AcceptOptions = {}): void {
    if (this.#closing !== 'no') return void socket.destroy();
    const tcp = socket as Partial<Socket>;
    tcp.setNoDelay?.(true); // our writes are batches already
    tcp.setKeepAlive?.(true, KEEP_ALIVE_MS); // a client that vanished must not hold its calls for ever
    const peer = options.peer ?? peerName(socket);
    const sniffer = new Sniffer(socket, (protocol, first) => {
      this.timer.remove(sniffer);
      this.#undecided.delete(sniffer);
      if (protocol !== null) this.#decided(socket, protocol, first, peer);
    });
    this.#undecided.add(sniffer);
    this.timer.add(sniffer, this.limits.handshakeMs);
  }

  #decided(socket: Duplex, protocol: Protocol, first: Uint8Array, peer: string): void {
    if (protocol === 'h2') return this.#serve(socket, { ...clientOf(socket), peer }).receive(first);
    const http1 = this.#options.http1;
    if (http1 === undefined) return void socket.destroy();
    socket.pause();
    if (first.length > 0) socket.unshift(first);
    http1(socket);
    socket.resume();
  }

  acceptFor(socket: Duplex, client: HttpClient): CallerConnection {
    return this.#serve(socket, client);
  }

  #serve(socket: Duplex, { peer, commonName, isSecure }: HttpClient): ServerConnection {
    const connection = new ServerConnection(socketLink(socket), this, peer);
    connection.commonName = commonName;
    connection.isSecure = isSecure;
    this.#connections.add(connection);
    this.#connectionsTotal += 1;
    attachSocket(socket, connection);
    return connection;
  }

  drain(boundMs: number): Promise<void> {
    this.#drained ??= this.#startDrain(boundMs);
    return this.#drained;
  }

  #startDrain(boundMs: number): Promise<void> {
    if (this.#closing === 'closed') return Promise.resolve();
    this.#closing = 'draining';
    for (const sniffer of [...this.#undecided]) sniffer.expire();
    for (const connection of [...this.#connections]) connection.drain();
    if (this.#connections.size === 0) return Promise.resolve(this.close());
    return new Promise(resolve => {
      const bound = setTimeout(() => this.close(), boundMs);
      this.#whenEmpty = () => {
        clearTimeout(bound);
        this.#closing = 'closed';
        resolve();
      };
    });
  }

  close(): void {
    this.#closing = this.#closing === 'no' ? 'closed' : this.#closing;
    for (const sniffer of [...this.#undecided]) sniffer.expire();
    for (const connection of [...this.#connections]) connection.shutDown();
  }

  stats(): ServerStats {
    let activeCalls = 0;
    let bytesIn = this.#bytesIn;
    let bytesOut = this.#bytesOut;
    for (const connection of this.#connections) {
      activeCalls += connection.streams.size;
      bytesIn += connection.bytesIn;
      bytesOut += connection.out.total;
    }
    return {
      heldBytes: this.#held.bytes,
      heldBytesMax: this.#held.max,
      connections: this.#connections.size,
      connectionsTotal: this.#connectionsTotal,
      activeCalls,
      bytesIn,
      bytesOut,
      methods: this.methods.stats(),
    };
  }

  connectionClosed(connection: ServerConnection): void {
    if (!this.#connections.delete(connection)) return;
    this.#bytesIn += connection.bytesIn;
    this.#bytesOut += connection.out.total;
    if (this.#connections.size === 0) this.#whenEmpty?.();
  }

  heldChanged(bytes: number): void {
    this.#held.add(bytes);
    if (bytes <= 0 || !this.#held.isExceeded || this.#isEvicting) return;
    this.#isEvicting = true;
    // Deferred, because the connection may be in the middle of a frame.
    setImmediate(() => this.#evictLargest());
  }

  /** Closes the connection that holds the most bytes, so that the others are served. */
  #evictLargest(): void {
    this.#isEvicting = false;
    if (!this.#held.isExceeded) return;
    let largest: ServerConnection | null = null;
    for (const connection of this.#connections) {
      if (connection.keptBytes > (largest?.keptBytes ?? 0)) largest = connection;
    }
    if (largest === null) return;
    largest.evict();
    // Its pending responses are freed over the next turns. Wait for that before disconnecting another client.
    this.#isEvicting = true;
    setTimeout(() => this.#evictLargest(), EVICTION_INTERVAL_MS).unref();
  }

  handlerThrew(error: unknown, path: string): void {
    this.#options.onHandlerError?.(error, path);
  }
}

/** Holds a fresh socket's first bytes until they tell the protocol, for a bounded time. */
class Sniffer implements Timed {
  expiresAtMs = 0;
  wheelPrev: Timed | null = null;
  wheelNext: Timed | null = null;
  wheelSlot = -1;
  readonly #socket: Duplex;
  readonly #decide: (protocol: Protocol | null, first: Uint8Array) => void;
  #first: Uint8Array = EMPTY;
  readonly #onData = (chunk: Uint8Array): void => {
    this.#first = this.#first.length === 0 ? chunk : Buffer.concat([this.#first, chunk]);
    const protocol = sniffProtocol(this.#first);
    if (protocol !== null) this.#end(protocol);
  };
  readonly #onGone = (): void => {
    this.#socket.destroy();
    this.#end(null);
  };

  constructor(socket: Duplex, decide: (protocol: Protocol | null, first: Uint8Array) => void) {
    this.#socket = socket;
    this.#decide = decide;
    socket.on('data', this.#onData);
    for (const event of ['error', 'end', 'close']) socket.on(event, this.#onGone);
  }

  expire(): void {
    this.#onGone();
  }

  #end(protocol: Protocol | null): void {
    this.#socket.off('data', this.#onData);
    for (const event of ['end', 'close']) this.#socket.off(event, this.#onGone);
    if (protocol !== null) this.#socket.off('error', this.#onGone);
    this.#decide(protocol, this.#first);
  }
}

const EMPTY = new Uint8Array(0);

export function clientOf(socket: Duplex): HttpClient {
  return {
    peer: peerName(socket),
    commonName: commonNameOf(socket),
    isSecure: 'encrypted' in socket,
  };
}

function peerName(socket: Duplex): string {
  const { remoteAddress, remotePort } = socket as Partial<Socket>;
  if (remoteAddress === undefined) return '';
  const host = remoteAddress.includes(':') ? '[' + remoteAddress + ']' : remoteAddress;
  return host + ':' + remotePort;
}

/** Of several common names the last one counts, as in Go. */
function commonNameOf(socket: Duplex): string {
  const tls = socket as TLSSocket;
  return (tls.authorized && [tls.getPeerCertificate().subject?.CN].flat().at(-1)) || '';
}
