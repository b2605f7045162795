// Addresses from DNS, for instances and for the server's --discovery-srv.

import dns, { lookup } from 'node:dns/promises';
import { checkNames, checkNumber, wrongValue } from '../base/check-options.ts';
import { formatAddress } from '../transport/address.ts';

export interface DnsOptions {
  /** The name servers to ask, as `ip` or `ip:port`. Default: the system's, with its search domains. */
  readonly servers?: readonly string[];
}

type Resolver = Pick<dns.Resolver, 'resolve4' | 'resolve6' | 'resolveSrv'>;

const NO_RECORDS = ['ENODATA', 'ENOTFOUND'];

/**
 * Discovers instances through DNS: the name's A records at `port`, or its AAAA records if it has none. Without a port,
 * the targets of its SRV records.
 */
export function dnsInstances(
  name: string,
  port?: number,
  options: DnsOptions = {},
): () => Promise<string[]> {
  if (typeof name !== 'string' || name === '') throw wrongValue('name', name, 'a name in DNS');
  checkNames(options, ['servers']);
  const resolver = resolverOf(options);
  if (port === undefined) {
    return async () => {
      const records = await resolver.resolveSrv(name).catch(noRecords);
      return records.map(({ name: host, port }) => formatAddress({ host, port }));
    };
  }
  checkNumber('port', port, Number.isInteger(port) && port > 0 && port < 65536, 'a port');
  const hosts = () => (options.servers === undefined ? systemHosts(name) : hostsBy(resolver, name));
  return async () => (await hosts()).map(host => formatAddress({ host, port }));
}

function resolverOf({ servers }: DnsOptions): Resolver {
  if (servers === undefined) return dns;
  const resolver = new dns.Resolver({ timeout: 1000, tries: 2 });
  try {
    resolver.setServers(servers);
    return resolver;
  } catch {
    throw wrongValue('servers', servers, "a list like ['10.0.0.2:53']");
  }
}

/** One family only: an instance with an address in each would count twice. */
async function systemHosts(name: string): Promise<string[]> {
  const all = await lookup(name, { all: true }).catch(noRecords);
  const wanted = Math.min(...all.map(({ family }) => family));
  return all.filter(({ family }) => family === wanted).map(({ address }) => address);
}

async function hostsBy(resolver: Resolver, name: string): Promise<string[]> {
  const hosts = await resolver.resolve4(name).catch(noRecords);
  return hosts.length > 0 ? hosts : resolver.resolve6(name).catch(noRecords);
}

function noRecords(error: NodeJS.ErrnoException): never[] {
  if (NO_RECORDS.includes(error.code ?? '')) return [];
  throw error;
}
