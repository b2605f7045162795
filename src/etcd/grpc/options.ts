// The limits of gRPC connections with their defaults, and the options of a client's channel.

import type { Duplex } from 'node:stream';

/** The limits that both sides of a connection enforce. */
export interface ConnectionLimits {
  /** A larger message from the peer fails its call with RESOURCE_EXHAUSTED. */
  readonly messageBytesMax: number;
  /** Sum of name + value + 32 over a call's headers; more is answered with HTTP 431. */
  readonly headerListBytesMax: number;
  /**
   * The most bytes that one connection may hold in incomplete and undelivered messages. Above a quarter of this limit,
   * messages get flow-control window one at a time.
   */
  readonly heldBytesMax: number;
  /** A connection with this many unsent bytes gets no further large responses until its client has read some. */
  readonly unsentBytesMax: number;
  /** Flow-control window we give each stream, and the connection as a whole. */
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  /** `send` returns false when one stream has this much waiting. */
  readonly sendQueueBytesMax: number;
  /** With this much unsent in the socket we stop reading from it and stop filling it. */
  readonly socketBytesMax: number;
  /** The most frames per second that cost the peer nothing (ping, settings, reset ...). They may come in one burst. */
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

export interface ChannelOptions {
  /** Creates the socket, for example for TLS or in a test. Default: a TCP connection to `address`. */
  readonly connect?: (address: { host: string; port: number }) => Duplex;
  /** The event that signals that the socket from `connect` is usable. Default `connect`. */
  readonly connectEvent?: 'connect' | 'secureConnect';
  /** The connection timeout, after which the next server is tried. Default in a client: 2000. */
  readonly connectMs?: number;
  /**
   * The keep-alive interval. If calls are waiting and the server is silent for two to three intervals, even after a
   * ping, the calls end with UNAVAILABLE. Default: 5000.
   */
  readonly keepAliveMs?: number;
  /** A larger answer fails with RESOURCE_EXHAUSTED. Default 2^31 - 1, as in etcd's Go client. */
  readonly messageBytesMax?: number;
  /** Calls waiting for the connection or for the server's stream limit; more are refused. Default 100,000. */
  readonly pendingCallsMax?: number;
}
