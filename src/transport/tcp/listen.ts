// Where a server listens. `localhost` is an address of each family: which of them a client tries depends on
// its hosts file and its libraries, so a server that has only one is not found by some.

import type { AddressInfo, Server } from 'node:net';

const LOOPBACK = ['127.0.0.1', '::1'];
/** What a machine without one of the families says. */
const ABSENT = ['EADDRNOTAVAIL', 'EAFNOSUPPORT'];

export interface ListenPlace {
  readonly host: string;
  /** 0 takes a free one. */
  readonly port: number;
  /** Connections that the kernel keeps while the process is busy. */
  readonly backlog?: number;
}

/** One server, or one for each family. Rejects, with nothing left open, when the address can't be had. */
export async function listenAt(create: () => Server, place: ListenPlace): Promise<Server[]> {
  if (place.host !== 'localhost') return [await listening(create(), place)];
  const servers: Server[] = [];
  let absence: unknown = null;
  for (const host of LOOPBACK) {
    const port = servers[0] === undefined ? place.port : portOf(servers[0]);
    try {
      servers.push(await listening(create(), { ...place, host, port }));
    } catch (error) {
      // A free port of one family may be taken in the other.
      const isSpare = place.port === 0 && servers.length > 0;
      if (!isSpare && !ABSENT.includes((error as NodeJS.ErrnoException).code ?? '')) {
        for (const server of servers) server.close();
        throw error;
      }
      absence = error;
    }
  }
  if (servers.length === 0) throw absence;
  return servers;
}

/** Rejects, with nothing left open, when one of the addresses can't be had. */
export async function listenAtAll(
  create: () => Server,
  places: readonly ListenPlace[],
): Promise<Server[]> {
  const servers: Server[] = [];
  try {
    for (const place of places) servers.push(...(await listenAt(create, place)));
    return servers;
  } catch (error) {
    for (const server of servers) server.close();
    throw error;
  }
}

export function portOf(server: Server): number {
  return (server.address() as AddressInfo).port;
}

function listening(server: Server, place: ListenPlace): Promise<Server> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    // Workers of node:cluster would share a port, and each get some of the others' connections.
    server.listen({ ...place, exclusive: true }, () => {
      server.off('error', reject);
      resolve(server);
    });
  });
}
