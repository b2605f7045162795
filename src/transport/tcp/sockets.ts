// The interface between the links and the operating system's sockets. TLS (secure.ts), a test's slow proxy or a Unix
// socket replaces only these functions.

import net from 'node:net';
import type { NodeId } from '../../raft/types.ts';
import type { HelloPurpose } from '../../wire/handshake.ts';
import { CachingResolver } from './resolver.ts';

export interface DialTarget {
  readonly host: string;
  readonly port: number;
  readonly peer: NodeId;
  readonly purpose: HelloPurpose;
  /** The dialing node has joined a cluster. */
  readonly hasCluster?: boolean;
  /** Used instead of looking up `host`, which the peer's certificate must still name. */
  readonly ip?: string | undefined;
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

export interface SocketLayer {
  /** Begins to connect; `ready` is called once bytes can be exchanged safely. */
  dial(target: DialTarget, ready: () => void): net.Socket;
  /** A server that hands over each connection once bytes can be exchanged safely. */
  createServer(accepted: (socket: net.Socket) => void): net.Server;
  /** Whether the peer's certificate is valid for this host. Omitted by layers without certificates. */
  isFrom?(socket: net.Socket, host: string): boolean;
  /**
   * The reason why the peer's key does not belong to the claimed node, or null. Omitted by layers without node keys.
   */
  keyProblem?(socket: net.Socket, claim: Omit<KeyClaim, 'key'>): string | null;
}

/** The idle time before TCP keep-alive probes, which detect dead hosts even while this process is paused. */
export const KEEP_ALIVE_MS = 10_000;

/** One resolver for all nodes in the process, because they share its few lookup threads. */
export const resolver = new CachingResolver();

export function lookupFor({ ip }: DialTarget): net.LookupFunction {
  if (ip === undefined) return resolver.lookup;
  const family = net.isIP(ip);
  return (_, { all }, answer) =>
    queueMicrotask(() =>
      all ? answer(null, [{ address: ip, family }]) : answer(null, ip, family),
    );
}

export const plainSockets: SocketLayer = {
  dial(target, ready) {
    const { host, port } = target;
    const socket = net.connect({
      host,
      port,
      lookup: lookupFor(target),
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
    });
    socket.once('connect', ready);
    return socket;
  },
  createServer(accepted) {
    const options = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
    return net.createServer(options, accepted);
  },
};
