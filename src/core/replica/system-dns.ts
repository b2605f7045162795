// Addresses from DNS, for instances and for the server's --discovery-srv.

import type { SrvRecord } from 'node:dns';
import dns, { lookup } from 'node:dns/promises';
import { checkNames, checkNumber, wrongValue } from '../base/check-options.ts';
import { formatAddress } from '../transport/address.ts';
import { FamilyChoice, type Hosts } from './system-address-family.ts';
import { searchNames, systemSearchRules } from './system-search-domains.ts';

export interface DnsOptions {
  /** The name servers to ask, as `ip` or `ip:port`. Default: the system's, with its search domains. */
  readonly servers?: readonly string[];
  /** Uses only A records (4) or only AAAA records (6). Default: IPv4, or IPv6 if the name has no A records. */
  readonly family?: 4 | 6;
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
  checkNames(options, ['servers', 'family']);
  const { servers, family } = options;
  if (family !== undefined && family !== 4 && family !== 6)
    throw wrongValue('family', family, '4 or 6');
  const resolver = resolverOf(options);
  if (port === undefined) {
    if (family !== undefined)
      throw wrongValue('family', family, 'omitted: SRV records name hosts, not addresses');
    const names = async () =>
      servers === undefined ? searchNames(name, await systemSearchRules()) : [name];
    return srvTargets(resolver, names);
  }
  checkNumber('port', port, Number.isInteger(port) && port > 0 && port < 65536, 'a port');
  const choice = new FamilyChoice(name, port, family);
  const hosts = () => (servers === undefined ? systemHosts(name) : hostsBy(resolver, name, choice));
  return async () => (await choice.pick(await hosts())).map(host => formatAddress({ host, port }));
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

/**
 * Lists the SRV targets of the first name that has any; Node applies no search domains to SRV queries. Later calls ask
 * for that name only, so that an empty answer does not lead to a service of the same name in another domain.
 */
export function srvTargets(
  resolver: Pick<Resolver, 'resolveSrv'>,
  names: () => Promise<readonly string[]>,
): () => Promise<string[]> {
  let found: string | null = null;
  return async () => {
    const errors: unknown[] = [];
    for (const name of found === null ? await names() : [found]) {
      const records = await resolver
        .resolveSrv(name)
        .catch(noRecords)
        .catch((error): SrvRecord[] => {
          errors.push(error);
          return [];
        });
      if (records.length === 0) continue;
      if (errors.length === 0) found = name;
      return records.map(({ name: host, port }) => formatAddress({ host, port }));
    }
    if (errors.length > 0) throw errors[0];
    return [];
  };
}

async function systemHosts(name: string): Promise<Hosts> {
  const all = await lookup(name, { all: true }).catch(noRecords);
  const of = (wanted: number) =>
    all.filter(({ family }) => family === wanted).map(({ address }) => address);
  return { 4: of(4), 6: of(6) };
}

async function hostsBy(resolver: Resolver, name: string, { family }: FamilyChoice): Promise<Hosts> {
  const v4 = family === 6 ? [] : await resolver.resolve4(name).catch(noRecords);
  // Some name servers fail AAAA queries, which does not matter if there are A records.
  const failed = v4.length > 0 ? () => [] : noRecords;
  return { 4: v4, 6: family === 4 ? [] : await resolver.resolve6(name).catch(failed) };
}

function noRecords(error: NodeJS.ErrnoException): never[] {
  if (NO_RECORDS.includes(error.code ?? '')) return [];
  throw error;
}
