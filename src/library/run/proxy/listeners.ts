// The launcher's listening sockets: --port for HTTP and for other launchers, and the ports of --tcp.

import { once } from 'node:events';
import { type AddressInfo, createServer, isIP, type Server, type Socket } from 'node:net';
import type { Log } from '../../../core/base/log.ts';
import { KEEP_ALIVE_MS } from '../../../core/transport/tcp/sockets.ts';
import type { TcpPort } from '../launcher/route.ts';
import { plainAddress } from './sender.ts';

export interface ListenAddress {
  /** The clients' address. Undefined for all addresses of the machine. */
  readonly host: string | undefined;
  readonly port: number;
  /** Rule `bound-address`: `port` also takes the other launchers' connections, at all other addresses. */
  readonly isOpenToPeers?: boolean;
}

export interface ListenersParts {
  readonly tcp: readonly TcpPort[];
  readonly backlog: number;
  readonly log: Log;
  /** @param ownPort Undefined for HTTP. */
  accepted(socket: Socket, ownPort: number | undefined): void;
}

const SOCKETS = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 6 * KEEP_ALIVE_MS,
};

export class Listeners {
  readonly #parts: ListenersParts;
  /** By their ports. */
  readonly #servers = new Map<number, Server>();
  /** Null if clients are served wherever --port listens. */
  #clientAddress: string | null = null;

  constructor(parts: ListenersParts) {
    this.#parts = parts;
  }

  /** After a failure, another call opens the remaining ports. */
  async listen({ host, port, isOpenToPeers }: ListenAddress): Promise<void> {
    if (isOpenToPeers) this.#clientAddress ??= await boundAddress(host);
    // A peer's name may not resolve yet, or resolve to loopback on its own machine, so no single address would do.
    await this.#open(isOpenToPeers ? undefined : host, port, undefined);
    for (const one of this.#parts.tcp) await this.#open(host, one.port, one.own);
  }

  /** Whether this connection to --port has arrived at HOST. */
  isForClients(socket: Socket): boolean {
    const wanted = this.#clientAddress;
    if (wanted === null || wanted === '::') return true;
    const arrival = plainAddress(socket.localAddress ?? '');
    return wanted === '0.0.0.0' ? isIP(arrival) === 4 : arrival === wanted;
  }

  close(): void {
    for (const server of this.#servers.values()) server.close();
  }

  async #open(host: string | undefined, port: number, ownPort: number | undefined): Promise<void> {
    const { backlog, log, accepted } = this.#parts;
    if (this.#servers.has(port)) return;
    const server = createServer(SOCKETS, socket => accepted(socket, ownPort));
    await once(server.listen({ host, port, backlog }), 'listening');
    server.on('error', ({ message }) => log('warn', `a client was lost: ${message}`));
    this.#servers.set(port, server);
  }
}

/** The address at which a server for this host would listen. Rejects if the machine does not have it. */
async function boundAddress(host: string | undefined): Promise<string> {
  await using server = createServer(socket => socket.destroy()).listen({ host, port: 0 });
  await once(server, 'listening');
  return plainAddress((server.address() as AddressInfo).address);
}
