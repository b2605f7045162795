// Peer links on the operating system's sockets, name resolution and timers.

import { isIP } from 'node:net';
import type { LinkClock } from '../../engine/wire/transport.ts';
import { Aliases } from './aliases.ts';
import type { Connections } from './connections.ts';
import { plainSockets } from './sockets.ts';
import { type LinkOptions, SocketTransport } from './transport.ts';

export interface TcpOptions extends LinkOptions {
  readonly sockets?: Connections;
  readonly clock?: LinkClock;
  readonly random?: () => number;
}

const systemClock: LinkClock = {
  now: () => performance.now(),
  after(delayMs, fire) {
    const timer = setTimeout(fire, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

export class TcpTransport extends SocketTransport {
  constructor(options: TcpOptions) {
    const { sockets = plainSockets, clock = systemClock, random = Math.random } = options;
    const aliases = new Aliases();
    const names = {
      isIp: (host: string) => isIP(host) !== 0,
      areSame: (one: string, other: string) => aliases.areSame(one, other),
    };
    super(options, { sockets, names, clock, random });
  }
}
