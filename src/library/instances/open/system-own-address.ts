// Finds this machine among the addresses that service discovery lists, and decides where the instance listens.

import { lookup } from 'node:dns/promises';
import { isIP, SocketAddress } from 'node:net';
import { networkInterfaces } from 'node:os';
import {
  formatAddress,
  hostOf,
  isLoopback,
  parseAddress,
} from '../../../core/transport/address.ts';

/** Returns the IP addresses of a host, or none if it is unknown. */
export type Resolve = (host: string) => Promise<readonly string[]>;

/** Debian and Ubuntu map the machine's own name to this address in /etc/hosts. */
const DEBIAN_HOST_ADDRESS = '127.0.1.1';

async function systemResolve(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true }).catch(() => []);
  // An IPv6 address has many spellings, and the interfaces use the canonical one.
  return found.map(({ address, family }) =>
    family === 6 ? new SocketAddress({ address, family: 'ipv6' }).address : address,
  );
}

export async function ownAmong(listed: readonly string[]): Promise<string[]> {
  const found = await Promise.all(listed.map(address => systemResolve(hostOf(address))));
  return listed.filter((_, i) => found[i]!.some(isOwn));
}

function isOwn(address: string): boolean {
  const own = Object.values(networkInterfaces()).flatMap(list => list ?? []);
  return isLoopback(address) || own.some(one => one.address === address);
}

/** Explains why a list has no address of this machine, and what to change. */
export function unlistedText(listed: readonly string[], isFixed: boolean): string {
  const text = `no address of this machine is among the listed instances (${listed.join(', ') || 'none'})`;
  if (isFixed) return `${text}. Add this machine to the list, or set \`address\``;
  const notReady = 'lists instances that are not ready yet (`publishNotReadyAddresses`)';
  if (listed.length === 0) return `${text}. Check the name, and that service discovery ${notReady}`;
  if (listed.length === 1)
    return `${text}. If that is the virtual IP of a Service, make the Service headless (\`clusterIP: None\`). Otherwise check that service discovery ${notReady}`;
  return `${text}. Check that service discovery ${notReady}, or set \`address\``;
}

/**
 * Returns the wildcard address to listen on if `address` has a host name that is a loopback address here, although
 * other machines must connect to it. Otherwise returns null: instances on one machine stay unreachable from outside.
 */
export async function wildcardFor(
  address: string,
  source: { list(): Promise<readonly string[]>; readonly isFixed: boolean },
  resolve: Resolve = systemResolve,
): Promise<{ readonly listen: string; readonly loopback: string } | null> {
  const { host, port } = parseAddress(address);
  if (isIP(host) !== 0 || isLoopback(host)) return null;
  const [loopback] = await resolve(host);
  if (loopback === undefined || !isLoopback(loopback)) return null;
  const peers = await Promise.all((await source.list()).map(peer => resolve(hostOf(peer))));
  const remote = peers.filter(addresses => !addresses.some(isOwn));
  const mayGrow = !source.isFixed && loopback === DEBIAN_HOST_ADDRESS;
  if (remote.length === 0 && !mayGrow) return null;
  const hasIpv6 = remote.flat().some(peer => isIP(peer) === 6);
  return { listen: formatAddress({ host: hasIpv6 ? '::' : '0.0.0.0', port }), loopback };
}
