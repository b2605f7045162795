// The one seam between the links and the operating system. TLS (secure.ts), a test's slow proxy or a
// Unix socket replaces these functions and nothing else.

import net from 'node:net';
import type { NodeId } from '../../raft/types.ts';
import type { HelloPurpose } from '../../wire/handshake.ts';
import { Names } from './names.ts';

export interface DialTarget {
  readonly host: string;
  readonly port: number;
  readonly peer: NodeId;
  readonly purpose: HelloPurpose;
  /** The dialing node has joined a cluster. */
  readonly hasCluster?: boolean;
}

/** A node says who it is, and has shown that it holds a key. */
export interface KeyClaim {
  readonly nodeId: NodeId;
  readonly key: string;
  /** This node has a link to a member of that id, or dials one. */
  readonly isPeer: boolean;
  /** It answers at an address that this node has dialed. */
  readonly isDialed: boolean;
}

export interface SocketLayer {
  /** Begins to connect; `ready` is called once bytes can be exchanged safely. */
  dial(target: DialTarget, ready: () => void): net.Socket;
  /** A server that hands over each connection once bytes can be exchanged safely. */
  createServer(accepted: (socket: net.Socket) => void): net.Server;
  /** Whether the other side has shown that it lives at this host. Left out where nobody can tell. */
  isFrom?(socket: net.Socket, host: string): boolean;
  /** Why the other side's key is not that of the node; null if it is. Left out where nodes have no keys of their own. */
  keyDoubt?(socket: net.Socket, claim: Omit<KeyClaim, 'key'>): string | null;
}

/** After this silence the kernel probes too: it finds dead hosts while the process is stopped. */
export const KEEP_ALIVE_MS = 10_000;

/** The process has few threads for look-ups: all its nodes share them. */
export const names = new Names();

export const plainSockets: SocketLayer = {
  dial({ host, port }, ready) {
    const socket = net.connect({
      host,
      port,
      lookup: names.lookup,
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
