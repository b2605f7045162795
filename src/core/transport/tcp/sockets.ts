// The operating system's sockets, without encryption.

import net from 'node:net';
import type { Connections, DialTarget } from './connections.ts';
import { CachingResolver } from './resolver.ts';

export type SocketLayer = Connections<net.Socket, net.Server>;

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
