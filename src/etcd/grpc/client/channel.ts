// A gRPC client's connection to one server. It never reconnects: the caller, which knows the other members of the
// cluster, decides whether and where to try next.
import { connect as connectTcp } from 'node:net';
import type { Duplex } from 'node:stream';
import type { CallOptions, ClientCall, ClientStream } from '../calls.ts';
import { DeadlineTimer } from '../deadline-wheel.ts';
import { FlushQueue } from '../http2/flush-queue.ts';
import { attachSocket, type LinkEvents, socketLink } from '../http2/link.ts';
import { type ChannelOptions, DEFAULT_LIMITS } from '../options.ts';
import { CallError, Status, StatusError } from '../status.ts';
import { type Request, StreamingClientCall, type UnaryCallback, UnaryClientCall } from './calls.ts';
import { ClientConnection, type ClientHost } from './connection.ts';
import { KeepAlive } from './keep-alive.ts';
import { checkMetadata } from './request-blocks.ts';

const CONNECT_MS = 5000;
/**
 * The client's keep-alive interval. etcd disconnects clients that ping more often than every 5 s. This interval yields a
 * ping every 10 s.
 */
export const KEEP_ALIVE_MS = 5000;
const PENDING_CALLS_MAX = 100_000;

/** The flush queue and the deadline timer are shared by all channels of the process. */
const flusher = new FlushQueue();
const timer = new DeadlineTimer();

export class GrpcChannel implements ClientHost {
  readonly flusher = flusher;
  readonly timer = timer;
  readonly pendingCallsMax: number;
  readonly address: string;
  /** Called once when the connection stops accepting new calls, including after `close`. */
  onClosing: ((why: string) => void) | null = null;
  readonly #connection: ClientConnection;
  readonly #ready = Promise.withResolvers<void>();
  readonly #socket: Duplex & { ref?(): void; unref?(): void };
  #isBusy = true;
  #isReady = false;
  #closing: string | null = null;
  #receivedAt = 0;

  private constructor(address: string, options: ChannelOptions) {
    this.address = address;
    this.pendingCallsMax = options.pendingCallsMax ?? PENDING_CALLS_MAX;
    this.#ready.promise.catch(() => {}); // heard by those who ask; a caller may as well only look at its calls
    const socket = openSocket(address, options);
    this.#socket = socket;
    const limits = { ...DEFAULT_LIMITS, messageBytesMax: options.messageBytesMax ?? 0x7fffffff };
    const scheme = options.connectEvent === 'secureConnect' ? 'https' : 'http';
    const link = socketLink(socket);
    this.#connection = new ClientConnection(link, limits, this, address, scheme);
    this.#attach(socket, options);
  }

  /** Starts to connect to `host:port`. Calls may be made at once: they wait for the connection. */
  static connect(address: string, options: ChannelOptions = {}): GrpcChannel {
    return new GrpcChannel(address, options);
  }

  /** Resolves when the server has shown that it speaks HTTP/2; rejects with a CallError if it cannot. */
  ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** True until the channel is closed, refused, or told to go away. */
  get usable(): boolean {
    return this.#closing === null;
  }

  /** The time since the server last sent anything; 0 while the connection is being opened. */
  get silentMs(): number {
    return this.#isReady ? performance.now() - this.#receivedAt : 0;
  }

  /** Whether a call or stream is running. */
  get hasCalls(): boolean {
    return this.#connection.streams.size > 0;
  }

  /** Makes a unary call without allocating a promise. The callback runs exactly once, possibly before this returns. */
  unary(
    path: string,
    message: Uint8Array,
    options: CallOptions | null,
    callback: UnaryCallback,
  ): ClientCall {
    const call = new UnaryClientCall(this.#connection, requestOf(path, options), message, callback);
    this.#connection.submit(call);
    return call;
  }

  /** Makes a unary call and returns a promise. Rejects with a CallError. */
  request(path: string, message: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.unary(path, message, options, (error, answer) => {
        if (answer === null) reject(error);
        else resolve(answer);
      });
    });
  }

  /** Any kind of streaming call; set its callbacks before the current turn ends. */
  stream(path: string, options: CallOptions = {}): ClientStream {
    const call = new StreamingClientCall(this.#connection, requestOf(path, options));
    this.#connection.submit(call);
    return call;
  }

  /** Refuses new calls, and closes once the running calls have ended. */
  closeWhenIdle(): void {
    this.#connection.closeWhenIdle('the channel was closed');
  }

  /** Ends everything now; running calls end with UNAVAILABLE. */
  close(): void {
    this.#connection.finish('the channel was closed');
  }

  connectionReady(): void {
    this.#isReady = true;
    this.#ready.resolve();
  }

  /** A connection without calls does not keep its process from ending. */
  connectionBusy(isBusy: boolean): void {
    if (isBusy === this.#isBusy) return;
    this.#isBusy = isBusy;
    if (isBusy) this.#socket.ref?.();
    else this.#socket.unref?.();
  }

  connectionClosing(why: string): void {
    this.#closing = why;
    this.#ready.reject(new CallError(Status.UNAVAILABLE, why, false));
    this.onClosing?.(why);
  }

  #attach(socket: Duplex, options: ChannelOptions): void {
    const connection = this.#connection;
    const bound = setTimeout(() => {
      socket.destroy(new Error('no answer within ' + (options.connectMs ?? CONNECT_MS) + ' ms'));
    }, options.connectMs ?? CONNECT_MS);
    this.#ready.promise.then(
      () => clearTimeout(bound),
      () => clearTimeout(bound),
    );
    const keepAlive = new KeepAlive(
      {
        isAwaited: () => connection.streams.size > 0,
        ping: () => connection.ping(),
        giveUp: () => void socket.destroy(new Error('the server does not answer any more')),
      },
      options.keepAliveMs ?? KEEP_ALIVE_MS,
    );
    const events: LinkEvents = {
      receive: chunk => {
        this.#receivedAt = performance.now();
        keepAlive.dataReceived();
        connection.receive(chunk);
      },
      drained: () => connection.drained(),
      lost: error => {
        keepAlive.stop();
        connection.close(this.#describeLoss(error, 'encrypted' in socket));
      },
    };
    attachSocket(socket, events);
    if ((socket as { connecting?: boolean }).connecting !== true) return connection.greet();
    socket.once(options.connectEvent ?? 'connect', () => {
      (socket as { setNoDelay?: (on: boolean) => void }).setNoDelay?.(true);
      connection.greet();
    });
  }

  #describeLoss(error: Error | null, isSecure: boolean): string {
    // OpenSSL's errors have a readable `reason`; their message has file names and line numbers.
    const { code = '', reason } = (error ?? {}) as { code?: string; reason?: string };
    const what =
      CONNECTION_ERROR_TEXTS[code] ?? reason ?? error?.message ?? 'connection closed by the server';
    if (this.#isReady) return 'lost the connection to ' + this.address + ': ' + what;
    // Node's TLS server refuses a client certificate by closing the connection, without an alert.
    const mayBeRefused = error === null && isSecure;
    const hint = mayBeRefused ? "; if it refuses this client's certificate, its log says why" : '';
    return 'cannot connect to ' + this.address + ': ' + what + hint;
  }
}

const UNTRUSTED_SERVER =
  "the server's certificate is not from a trusted CA, or an intermediate CA of its chain is missing";

export const CERTIFICATE_REQUIRED = 'the server requires a client certificate';
/** The text for a failed TLS handshake. TLS 1.2 has one alert for both causes. Its code depends on the version of OpenSSL. */
export const HANDSHAKE_FAILURE =
  CERTIFICATE_REQUIRED + ', or shares no TLS cipher with this client';

const CONNECTION_ERROR_TEXTS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset by the server',
  ENOTFOUND: 'no such host',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'no route to the network',
  ETIMEDOUT: 'connection timed out',
  EPIPE: 'connection closed by the server',
  ERR_TLS_CERT_ALTNAME_INVALID: "the server's certificate does not name this host",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED_SERVER,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED_SERVER,
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: CERTIFICATE_REQUIRED,
  ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE: HANDSHAKE_FAILURE,
  'ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE': HANDSHAKE_FAILURE,
  ERR_SSL_WRONG_VERSION_NUMBER: 'the server does not speak TLS here',
  ERR_SSL_PACKET_LENGTH_TOO_LONG: 'the server does not speak TLS here',
};

function openSocket(address: string, options: ChannelOptions): Duplex {
  const target = parseAddress(address);
  if (options.connect !== undefined) return options.connect(target);
  return connectTcp({ ...target, noDelay: true });
}

/** Parses `host:port`, with brackets around an IPv6 host. Throws INVALID_ARGUMENT for anything else. */
export function parseAddress(address: string): { host: string; port: number } {
  const parts = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]/\s]+)):(\d{1,5})$/.exec(address);
  const port = Number(parts?.[3] ?? 0);
  const host = parts?.[1] ?? parts?.[2];
  if (host === undefined || port < 1 || port > 65_535) {
    throw new StatusError(Status.INVALID_ARGUMENT, 'not a host:port: ' + JSON.stringify(address));
  }
  return { host, port };
}

function requestOf(path: string, options: CallOptions | null): Request {
  if (!/^\/[!-~]+\/[!-~]+$/.test(path)) {
    throw new StatusError(Status.INVALID_ARGUMENT, 'not a method path: ' + JSON.stringify(path));
  }
  const metadata = options?.metadata ?? null;
  checkMetadata(metadata);
  return { path, deadlineMs: options?.deadlineMs ?? Number.POSITIVE_INFINITY, metadata };
}
