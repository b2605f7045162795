// Starts listeners. `localhost` is bound in both IPv4 and IPv6: which one a client tries depends on its hosts file and
// libraries, so some clients would not find a server that has only one.

import type { AddressInfo, Server, SocketError } from './connections.ts';

const LOOPBACK = ['127.0.0.1', '::1'];
/** The error codes on a machine that lacks one of the two address families. */
const ABSENT = ['EADDRNOTAVAIL', 'EAFNOSUPPORT'];

export interface ListenAddress {
  readonly host: string;
  /** With 0, the system picks a free port. */
  readonly port: number;
  /** Connections that the kernel keeps while the process is busy. */
  readonly backlog?: number;
}

/** Listens with one server, or one per family for `localhost`. On failure, closes all of them and rejects. */
export async function listenAt<S extends Server>(
  create: () => S,
  address: ListenAddress,
): Promise<S[]> {
  if (address.host !== 'localhost') return [await listening(create(), address)];
  const servers: S[] = [];
  let absence: unknown = null;
  for (const host of LOOPBACK) {
    const port = servers[0] === undefined ? address.port : portOf(servers[0]);
    try {
      servers.push(await listening(create(), { ...address, host, port }));
    } catch (error) {
      // A free port of one family may be taken in the other.
      const isSpare = address.port === 0 && servers.length > 0;
      if (!isSpare && !ABSENT.includes((error as SocketError).code ?? '')) {
        for (const server of servers) server.close();
        throw error;
      }
      absence = error;
    }
  }
  if (servers.length === 0) throw absence;
  return servers;
}

/** Listens at all addresses. If one fails, closes all servers and rejects. */
export async function listenAtAll(
  create: () => Server,
  addresses: readonly ListenAddress[],
): Promise<Server[]> {
  const servers: Server[] = [];
  try {
    for (const address of addresses) servers.push(...(await listenAt(create, address)));
    return servers;
  } catch (error) {
    for (const server of servers) server.close();
    throw error;
  }
}

export function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}

function listening<S extends Server>(server: S, address: ListenAddress): Promise<S> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    // Workers of node:cluster would share a port, and each get some of the others' connections.
    server.listen({ ...address, exclusive: true }, () => {
      server.off('error', reject);
      resolve(server);
    });
  });
}
