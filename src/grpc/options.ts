// The settings of a gRPC server and its client, with their defaults and the reason for each bound.

import type { Duplex } from 'node:stream';
import type { CallTimes, Handlers } from './calls.ts';
import type { FlushQueue } from './http2/flush-queue.ts';
import type { HeldBytes } from './http2/held-bytes.ts';
import type { HttpHandler } from './server/http-call.ts';

/** The bounds both sides of a connection keep. */
export interface ConnectionLimits {
  /** A larger message from the peer fails its call with RESOURCE_EXHAUSTED. */
  readonly messageBytesMax: number;
  /** Sum of name + value + 32 over a call's headers; more is answered with HTTP 431. */
  readonly headerListBytesMax: number;
  /**
   * What one connection may hold in unfinished and undelivered messages. From a quarter of it on,
   * their windows open one after another.
   */
  readonly heldBytesMax: number;
  /** A connection with this much unsent gets no further large answers until it has read some. */
  readonly unsentBytesMax: number;
  /** Flow-control window we give each stream, and the connection as a whole. */
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  /** `send` returns false when one stream has this much waiting. */
  readonly sendQueueBytesMax: number;
  /** With this much unsent in the socket we stop reading from it and stop filling it. */
  readonly socketBytesMax: number;
  /** Frames that cost the peer nothing (ping, settings, reset ...): this many at once, and a second. */
  readonly idleFramesMax: number;
}

export interface ServerLimits extends ConnectionLimits {
  readonly concurrentStreamsMax: number;
  /** How long a socket has to show its protocol, to send its SETTINGS, and to end a header block. */
  readonly handshakeMs: number;
}

export const DEFAULT_LIMITS: ServerLimits = {
  messageBytesMax: 2_097_152, // etcd's
  concurrentStreamsMax: 100_000,
  headerListBytesMax: 65_536,
  heldBytesMax: 256 * 1024 * 1024,
  unsentBytesMax: 32 * 1024 * 1024,
  streamWindowBytes: 256 * 1024,
  connectionWindowBytes: 16 * 1024 * 1024,
  sendQueueBytesMax: 1024 * 1024,
  socketBytesMax: 1024 * 1024,
  idleFramesMax: 50_000,
  handshakeMs: 10_000,
};

export interface GrpcServerOptions {
  readonly handlers: Handlers;
  readonly limits?: Partial<ServerLimits>;
  /** The account of all that is kept for callers; others may put theirs there too. */
  readonly held?: HeldBytes;
  readonly flusher?: FlushQueue;
  /** Takes sockets that speak HTTP/1.x, their first bytes put back. Without it they are closed. */
  readonly http1?: (socket: Duplex) => void;
  /** Takes requests over HTTP/2 that are not gRPC. Without it they are refused. */
  readonly http2?: HttpHandler;
  readonly times?: CallTimes;
  /** A handler threw something that is not a StatusError; the client saw INTERNAL. */
  readonly onHandlerError?: (error: unknown, path: string) => void;
}

export interface ChannelOptions {
  /** Sockets by another road (TLS, a test). Default: TCP to `address`. */
  readonly connect?: (address: { host: string; port: number }) => Duplex;
  /** Tells that the socket of `connect` is usable when this event comes; default `connect`. */
  readonly connectEvent?: 'connect' | 'secureConnect';
  /** A server that does not take a connection within this time is passed over. Default in a client: 2000. */
  readonly connectMs?: number;
  /**
   * A server that calls wait for and that says nothing for two to three times this long, not even that
   * it is there, is given up: its calls end with UNAVAILABLE. Default: 5000.
   */
  readonly keepAliveMs?: number;
  /** A larger answer fails with RESOURCE_EXHAUSTED. Default 2^31 - 1, as in etcd's Go client. */
  readonly messageBytesMax?: number;
  /** Calls waiting for the connection or for the server's stream limit; more are refused. Default 100,000. */
  readonly pendingCallsMax?: number;
}
