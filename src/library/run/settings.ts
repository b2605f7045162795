// Decides the addresses and the child's environment of `kontiki run`, without I/O.

import { isIP } from 'node:net';
import { invalid, wrongValue } from '../../core/base/check-options.ts';
import { withHiddenVariables } from '../../core/base/hidden-variables.ts';
import { hostOf, isLoopback, parseAddress } from '../../core/transport/address.ts';
import type { DiskMembers } from '../entry/join/disk-members.ts';
import type { Variables } from '../entry/join/options.ts';
import type { TcpPort } from './launcher/route.ts';
import type { ReadyCheck, ReadyRequest } from './process/ready-check.ts';
import type { Proxies } from './proxy/proxies.ts';

export interface Listening {
  /** Undefined for all addresses of the machine. */
  readonly host: string | undefined;
  /** Whether the other launchers need --port at further addresses. */
  readonly isOpenToPeers: boolean;
  /** The host at which the other launchers reach this one. */
  readonly advertised: string;
}

/**
 * Chooses the address at which the launcher listens (rule `bound-address`). An application stays on loopback, as it may have
 * been without the launcher, unless HOST or a container opens it.
 */
export function listeningOf(
  given: string | undefined,
  { self, declared }: DiskMembers,
  isContainer: boolean,
): Listening {
  const own = hostOf(self.address);
  const isSpread = declared?.some(({ address }) => !isLoopback(hostOf(address))) ?? false;
  if (given === undefined) {
    if (isSpread && !isContainer)
      throw invalid(
        'a node with peers on other machines needs HOST, the address at which clients reach the application. Set HOST=127.0.0.1 behind a proxy on this machine, or HOST=0.0.0.0 for the whole network. The nodes reach each other with either.',
      );
    const loopback = declared === null ? '127.0.0.1' : own;
    return { host: isContainer ? undefined : loopback, isOpenToPeers: false, advertised: own };
  }
  const isOpenToPeers = isSpread && !(given === own && isIP(own) !== 0);
  const isAtOwn = isSpread || given === '0.0.0.0' || given === '::';
  return { host: given, isOpenToPeers, advertised: isAtOwn ? own : given };
}

/**
 * The proxies to trust (rule `trusted-proxies`). Throws if none are given beyond loopback, because no default is right both
 * with and without a load balancer.
 */
export function proxiesAt(host: string | undefined, given: Proxies | undefined): Proxies {
  if (given !== undefined || (host !== undefined && isLoopback(host))) return given ?? 'none';
  throw invalid(
    `the launcher listens on ${host ?? 'all addresses'}, so it needs --proxies or KONTIKI_PROXIES. Behind a load balancer or reverse proxy, give its addresses, such as 10.0.0.5 or 10.42.0.0/16: only those are then served, and their forwarded headers are passed on. If clients connect directly, give none. For clients on this machine only, set HOST=127.0.0.1.`,
  );
}

export interface OwnPorts {
  readonly port: number;
  readonly adminPort: number | undefined;
}

/**
 * Throws if a port of --tcp is in use for something else. A port that the launcher has itself would relay to the launcher,
 * or fail with a less clear error.
 */
export function checkTcpPorts(
  tcp: readonly TcpPort[],
  { port, adminPort }: OwnPorts,
  { self, declared }: DiskMembers,
): void {
  const uses = new Map([[port, '--port']]);
  if (adminPort !== undefined) uses.set(adminPort, 'the admin port');
  if (declared !== null) uses.set(parseAddress(self.address).port, "the peers' port");
  const refuseIfUsed = (one: TcpPort, number: number): void => {
    if (uses.has(number))
      throw invalid(
        `--tcp ${one.port}:${one.own} can't use port ${number}, because that is ${uses.get(number)}. The launcher listens on the first port of --tcp, and the application on the second.`,
      );
  };
  for (const one of tcp) {
    refuseIfUsed(one, one.port);
    uses.set(one.port, "the clients' port of a --tcp");
  }
  for (const one of tcp) refuseIfUsed(one, one.own);
}

export function readyCheckOf(text: string, tcp: readonly TcpPort[]): ReadyCheck {
  if (!/^\d+$/.test(text)) return readyRequestOf(text);
  if (tcp.some(({ own }) => own === Number(text))) return Number(text);
  throw invalid(
    `--ready ${text} must be the application's own port in a --tcp, as in --tcp 6379:6380 --ready 6380. For an application with HTTP, give a path such as /health.`,
  );
}

function readyRequestOf(text: string): ReadyRequest {
  const isUrl = /^https?:\/\//i.test(text);
  const whole = isUrl ? text : `http://localhost${text}`;
  if (!(isUrl || text.startsWith('/')) || !URL.canParse(whole))
    throw wrongValue('--ready', text, 'a path such as /health, a URL, or a port of --tcp');
  const { pathname, search, host, protocol } = new URL(whole);
  const headers = isUrl ? { Host: host, 'X-Forwarded-Proto': protocol.slice(0, -1) } : {};
  return { path: pathname + search, headers };
}

/**
 * The application's environment, without the KONTIKI_* variables. Those have the peers' secret, and would make a node of an
 * application that uses Kontiki itself.
 */
export function childVariables(variables: Variables): Variables {
  return Object.fromEntries(
    Object.entries(withHiddenVariables(variables)).filter(([name]) => !/^\W?KONTIKI_/.test(name)),
  );
}
