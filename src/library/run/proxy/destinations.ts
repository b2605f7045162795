// Decides how a connection for a route is made: from which address to the application, and with which encryption to a launcher.

import { isIP, Socket } from 'node:net';
import { messageOf } from '../../../core/base/errors.ts';
import { tlsProblem } from '../../../core/tls/problems.ts';
import { type HostPort, isLoopback } from '../../../core/transport/address.ts';
import { KEEP_ALIVE_MS, lookupFor, type SocketLayer } from '../../../core/transport/tcp/sockets.ts';
import type { LauncherPort, LocalRoute } from '../launcher/route.ts';
import { KeepAlive } from './keep-alive.ts';
import { type Sender, SourceAddresses } from './sender.ts';
import { type Destination, ReadingSocket } from './upstreams.ts';

/** The timeout for connecting to another launcher, including the handshake. */
export const LAUNCHER_CONNECT_MS = 3000;

export class Destinations {
  readonly #peerSockets: SocketLayer | null;
  readonly #sources: SourceAddresses;
  /** New names would be hashed again for each request. */
  readonly #last = new WeakMap<Sender, { route: LocalRoute; destination: Destination }>();
  readonly #keepAlive = new WeakMap<LocalRoute, KeepAlive>();

  /** @param peerSockets Null if the peers have no encryption. */
  constructor(peerSockets: SocketLayer | null, sources = new SourceAddresses()) {
    this.#peerSockets = peerSockets;
    this.#sources = sources;
  }

  /** @param arrival The local address of the sender's connection. */
  application(route: LocalRoute, sender: Sender, arrival: string): Destination {
    const last = this.#last.get(sender);
    if (last?.route === route) return last.destination;
    const destination = this.#toApplication(route, sender, arrival);
    this.#last.set(sender, { route, destination });
    return destination;
  }

  /** For a connection of --tcp. */
  ownPort(route: LocalRoute, port: number, sender: Sender, arrival: string): Destination {
    const host = route.ports === undefined ? route.host : route.ports.hostOf(port);
    const dial = (ready: () => void): Socket =>
      host === null
        ? new Socket().destroy(
            new Error('it does not listen on that port of loopback, or another program does too'),
          )
        : this.#dial({ host, port }, sender, arrival, ready);
    return { name: '', ownName: '', isApplication: true, dial };
  }

  #toApplication(route: LocalRoute, sender: Sender, arrival: string): Destination {
    const dial = (ready: () => void): Socket => this.#dial(route, sender, arrival, ready);
    const from = isLoopback(sender.address) ? 'local' : `${sender.isPrivate} ${arrival}`;
    const name = `${route.key} ${route.port} ${from}`;
    const keepAlive = this.#keepAlive.getOrInsertComputed(route, () => new KeepAlive(route.ports));
    return { name, ownName: `${name} ${sender.id}`, isApplication: true, keepAlive, dial };
  }

  /** Only a client on loopback reaches the application from loopback. */
  #dial({ host, port }: HostPort, sender: Sender, arrival: string, ready: () => void): Socket {
    const socket = new ReadingSocket().setNoDelay(true);
    if (isLoopback(sender.address)) return socket.connect({ host, port }, ready);
    const localAddress = this.#sources.choose(sender, arrival, host);
    if (localAddress === undefined)
      return socket.destroy(new Error('this machine has no address beyond loopback'));
    const ofFamily = isIP(localAddress) === 6 ? '::1' : '127.0.0.1';
    return socket.connect({ host: ofFamily, port, localAddress }, ready);
  }

  launcher({ node, host, port, peerHost }: LauncherPort): Destination {
    const target = { host, port, peer: node, purpose: 'question' } as const;
    const sockets = this.#peerSockets;
    const dial = (ready: () => void) =>
      sockets !== null
        ? sockets.dial({ ...target, certifiedHost: peerHost }, ready)
        : new ReadingSocket()
            .setNoDelay(true)
            .setKeepAlive(true, KEEP_ALIVE_MS)
            .connect({ host, port, lookup: lookupFor(target) }, ready);
    const name = `${host} ${port}`;
    return { name, ownName: name, isApplication: false, dial };
  }

  /** Resolves to the reason why no connection to that launcher can be made, or to null. */
  probe(other: LauncherPort): Promise<string | null> {
    const { promise, resolve } = Promise.withResolvers<string | null>();
    const late = `no connection within ${LAUNCHER_CONNECT_MS / 1000} s`;
    const timer = setTimeout(resolve, LAUNCHER_CONNECT_MS, late).unref();
    const socket = this.launcher(other).dial(() => resolve(null));
    socket.unref().on('error', error => resolve(connectProblem(error)));
    return promise.finally(() => {
      clearTimeout(timer);
      socket.destroy();
    });
  }
}

function connectProblem(error: Error): string {
  return tlsProblem(error) ?? messageOf(error);
}
