// The network between simulated servers. The production TCP transport runs on it unchanged, with its handshakes, pings
// and redials; only the sockets are simulated. Connections are routed by address and cut by pod, never by node id.

import type { GuardedTransport } from '../../../../core/engine/wire/transport.ts';
import type { TransportRequest } from '../../../../core/replica/kinds.ts';
import { linkOptions } from '../../../../core/replica/link-options.ts';
import { formatAddress, hostOf } from '../../../../core/transport/address.ts';
import type { Connections, HostNames } from '../../../../core/transport/tcp/connections.ts';
import {
  type LinkEnvironment,
  type LinkOptions,
  SocketTransport,
} from '../../../../core/transport/tcp/transport.ts';
import type { Prng } from '../../time/prng.ts';
import type { Process } from '../../time/process.ts';
import { SimClock } from '../../time/sim-clock.ts';
import type { World } from '../../time/world.ts';
import { type NetworkPlan, Routes, routeOf, Stream } from './routes.ts';
import { SimServer } from './server.ts';
import { SimSocket } from './socket.ts';

interface PeerOptions extends Pick<LinkOptions, 'announcedAddresses' | 'addressesBeside'> {
  /** Default, and for a wildcard host: the address of the request. */
  readonly listen?: string | undefined;
  readonly scope?: string | null | undefined;
  readonly secret?: string | null | undefined;
}

const WILDCARDS = ['', '0.0.0.0', '::'];
/** Each host has one name, and no IP address that a peer could report. */
const NAMES: HostNames = { isIp: () => false, areSame: (one, other) => one === other };

export class PeerNetwork {
  readonly #random: Prng;
  readonly #routes: Routes;
  readonly #servers = new Map<string, SimServer>();
  readonly #sockets = new Set<SimSocket>();
  readonly #world: World;
  readonly #plan: NetworkPlan;
  /** The last process of each pod whose machine is down. */
  readonly #unpowered = new Map<number, Process>();
  /** The pods whose process has crashed, and at which no dial is refused. */
  readonly #unrefusing = new Map<number, 'vanished' | 'proxied'>();
  /** The cut routes on which a firewall refuses connections. */
  readonly #rejecting = new Set<string>();

  constructor(world: World, random: Prng, plan: NetworkPlan) {
    this.#world = world;
    this.#plan = plan;
    this.#random = random;
    this.#routes = new Routes(world, random, plan);
  }

  /** The number of packets that have arrived. */
  get delivered(): number {
    return this.#routes.delivered;
  }

  transport(
    process: Process,
    request: TransportRequest,
    { listen = '', scope, secret, ...more }: PeerOptions,
  ): GuardedTransport {
    const address = WILDCARDS.includes(hostOf(listen)) ? request.address : listen;
    const options = {
      ...linkOptions(request),
      ...more,
      listen: address,
      scope: scope ?? undefined,
    };
    this.#powerOn(process.node);
    const transport = new SocketTransport(options, this.environment(process, secret ?? null));
    return this.#plan.crashHints ? transport : withoutHints(transport);
  }

  /** The kernel closes the sockets of a killed process. A machine without power is silent until its pod runs again. */
  killed(process: Process, losesPower: boolean): void {
    if (!this.#plan.crashHints) return;
    this.#powerOn(process.node);
    process.hasLostPower = losesPower;
    if (losesPower) this.#unpowered.set(process.node, process);
    else for (const socket of this.#sockets) if (socket.process === process) socket.destroy();
    if (losesPower || !this.#plan.noRefusals) return;
    const random = this.#random.substream(process.node, this.#world.now, 'crash');
    this.#unrefusing.set(process.node, random.pick(['vanished', 'proxied'] as const));
  }

  #powerOn(pod: number): void {
    this.#unrefusing.delete(pod);
    const process = this.#unpowered.get(pod);
    if (process !== undefined) process.hasLostPower = false;
    this.#unpowered.delete(pod);
  }

  environment(process: Process, secret: string | null): LinkEnvironment {
    const random = this.#random.substream(process.node, process.world.now);
    const sockets: Connections<SimSocket, SimServer> = {
      dial: (target, ready) => this.#dial(process, formatAddress(target), secret, ready),
      createServer: accepted => new SimServer(this.#servers, { process, secret, accepted }),
    };
    return {
      sockets,
      names: NAMES,
      clock: new SimClock(process, 0),
      random: () => random.float(),
    };
  }

  /** Stops the packets in one direction. Neither pod can then connect to the other. */
  cut(fromPod: number, toPod: number): void {
    this.#routes.cut(fromPod, toPod);
    const { crashHints, singleFault } = this.#plan;
    if (!crashHints || singleFault || this.#random.substream(this.#world.now).chance(0.5)) return;
    this.#rejecting.add(routeOf(fromPod, toPod));
    this.reset(fromPod, toPod);
  }

  heal(fromPod: number, toPod: number): void {
    this.#routes.heal(fromPod, toPod);
    this.#rejecting.delete(routeOf(fromPod, toPod));
  }

  healAll(): void {
    this.#routes.healAll();
    this.#rejecting.clear();
  }

  /** Resets the connections between two pods. The bytes in flight are lost. */
  reset(a: number, b: number): void {
    for (const socket of [...this.#sockets]) {
      const from = socket.process.node;
      const to = socket.peer?.process.node;
      if ((from === a && to === b) || (from === b && to === a))
        socket.receive(() => socket.fail('ECONNRESET'));
    }
  }

  /** Ends loss, reordering and corruption. */
  calm(): void {
    this.#routes.calm();
  }

  #dial(process: Process, address: string, secret: string | null, ready: () => void): SimSocket {
    const socket = new SimSocket(process, this.#routes, this.#sockets);
    // An address at which nothing has ever listened belongs to no pod, so no partition hides its refusal.
    const target = this.#servers.get(address)?.acceptor.process.node ?? process.node;
    const isRejected = this.#rejecting.has(routeOf(process.node, target));
    const pod = isRejected ? process.node : target;
    this.#routes.send(new Stream(process.node, pod), 0, () => {
      if (socket.isClosed || process.isDead) return socket.destroy();
      const server = isRejected ? undefined : this.#servers.get(address);
      const unrefusing = isRejected ? undefined : this.#unrefusing.get(pod);
      if (server?.acceptor.process.hasLostPower || unrefusing === 'vanished') return;
      if (server?.isListening) return this.#connect(socket, server, secret, ready);
      this.#routes.send(new Stream(pod, process.node), 0, () =>
        socket.receive(() => {
          if (unrefusing === 'proxied') socket.emit('connect');
          socket.fail(unrefusing === 'proxied' ? 'ECONNRESET' : 'ECONNREFUSED');
        }),
      );
    });
    return socket;
  }

  /** The kernel completes a connection even for a paused process. A comparison of the secrets replaces TLS. */
  #connect(dialer: SimSocket, server: SimServer, secret: string | null, ready: () => void): void {
    const { acceptor } = server;
    const socket = new SimSocket(acceptor.process, this.#routes, this.#sockets);
    socket.attach(dialer);
    dialer.attach(socket);
    socket.send(() => {
      dialer.emit('connect');
      if (secret === null) ready();
    });
    socket.receive(() => {
      if (!server.isListening) return socket.destroy();
      if (secret === acceptor.secret) {
        if (secret !== null) socket.send(ready);
        return acceptor.accepted(socket);
      }
      if (secret !== null) socket.send(() => failHandshake(dialer, acceptor.secret !== null));
      socket.destroy();
    });
  }
}

function withoutHints(transport: SocketTransport): SocketTransport {
  const start = transport.start.bind(transport);
  transport.start = events => start(Object.assign(events, { presence() {} }));
  return transport;
}

/** Fails with the error of Node's TLS client. */
function failHandshake(dialer: SimSocket, hasOtherSecret: boolean): void {
  if (hasOtherSecret) dialer.fail('EPROTO', 'tlsv1 alert unknown psk identity');
  else dialer.fail('ECONNRESET', 'disconnected before secure TLS connection was established');
}
