// The interface between the links and their sockets: the part of `node:net` that they use. The operating system
// (sockets.ts), TLS (secure.ts) and the simulator implement it.

import type { NodeId } from '../../engine/raft/types.ts';
import type { HelloPurpose } from '../../engine/wire/handshake.ts';

export interface SocketError extends Error {
  readonly code?: string | undefined;
}

export interface Socket {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly bytesRead: number;
  /** The written bytes that the kernel has not accepted yet. */
  readonly writableLength: number;
  write(bytes: Uint8Array, written?: () => void): void;
  end(): void;
  destroy(): void;
  on(event: 'data', listener: (chunk: Uint8Array) => void): this;
  on(event: 'error', listener: (error: SocketError) => void): this;
  on(event: 'close', listener: () => void): this;
  once(event: 'connect' | 'close', listener: () => void): this;
  off(event: 'data', listener: (chunk: Uint8Array) => void): this;
  off(event: 'error' | 'close', listener: () => void): this;
}

export interface AddressInfo {
  readonly address: string;
  readonly port: number;
}

export interface Server {
  listen(options: { host: string; port: number; exclusive: boolean }, listening: () => void): void;
  address(): AddressInfo | string | null;
  close(): void;
  on(event: 'error', listener: (error: SocketError) => void): this;
  once(event: 'error' | 'close', listener: () => void): this;
  off(event: 'error', listener: () => void): this;
}

export interface HostNames {
  isIp(host: string): boolean;
  /** Whether two addresses resolve to the same endpoint. */
  areSame(one: string, other: string): boolean;
}

export interface DialTarget {
  readonly host: string;
  readonly port: number;
  readonly peer: NodeId;
  readonly purpose: HelloPurpose;
  /** Used instead of looking up `host`, which the peer's certificate must still name. */
  readonly ip?: string | undefined;
  /** The host that the peer's certificate must name, if that is not `host`. */
  readonly certifiedHost?: string;
}

/** The id that a peer claims, and the key that it has proved to hold. */
export interface KeyClaim {
  readonly nodeId: NodeId;
  readonly key: string;
  /** This node has a link to a member of that id, or dials one. */
  readonly isPeer: boolean;
  /** The peer answered at an address that this node dialed. */
  readonly isDialed: boolean;
}

export interface Connections<S extends Socket = Socket, L extends Server = Server> {
  /** Begins to connect; `ready` is called once bytes can be exchanged safely. */
  dial(target: DialTarget, ready: () => void): S;
  /** A server that hands over each connection once bytes can be exchanged safely. */
  createServer(accepted: (socket: S) => void): L;
  /** Whether the peer's certificate is valid for this host. Omitted by layers without certificates. */
  isFrom?(socket: S, host: string): boolean;
  /**
   * The reason why the peer's key does not belong to the claimed node, or null. Omitted by layers without node keys.
   */
  keyProblem?(socket: S, claim: Omit<KeyClaim, 'key'>): string | null;
}
