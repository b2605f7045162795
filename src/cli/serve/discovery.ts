// --discovery-srv: the SRV records of a domain take the place of --initial-cluster.

import { lookup } from 'node:dns/promises';
import { messageOf } from '../../core/base/errors.ts';
import { systemHost } from '../../core/base/system-host.ts';
import { dnsInstances } from '../../core/replica/system-dns.ts';
import { ConfigError, parseUrl, type ServerConfig } from '../../etcd/server/config/config.ts';
import type { Logger } from '../../etcd/server/config/logger.ts';
import { hasMember } from '../../etcd/server/files/data-dir.ts';
import { usageError } from '../terminal/report.ts';
import type { Given } from './serve-flags.ts';

/** The name to look up for each scheme; null without --discovery-srv. */
export type Discovery = Readonly<Record<'https' | 'http', string>> | null;

export function discoveryOf(given: Given): Discovery {
  const domain = given.get('discovery-srv');
  if (!domain?.text) return null;
  if (given.get('initial-cluster')?.text) {
    throw usageError(
      `${domain.source} and --initial-cluster both name the members: leave one out.`,
    );
  }
  const name = given.get('discovery-srv-name')?.text;
  const rest = `${name ? `-${name}` : ''}._tcp.${domain.text}`;
  return { https: `_etcd-server-ssl${rest}`, http: `_etcd-server${rest}` };
}

/**
 * Fills in the initial cluster from DNS. If the lookup fails, a new member throws a ConfigError; a member with data
 * already knows its peers and starts anyway.
 */
export async function discovered(
  config: ServerConfig,
  discovery: Discovery,
  logger: Logger,
): Promise<ServerConfig> {
  if (discovery === null) return config;
  try {
    const found = await withMembers(config, await urlsIn(discovery, logger));
    logger.info('found the members in DNS', { members: found.initialCluster });
    return found;
  } catch (error) {
    const text = `--discovery-srv: ${messageOf(error)}`;
    if (!hasMember(systemHost, config.dataDir)) throw new ConfigError(text);
    logger.warn(text);
    // Keep the peer URLs that the cluster has recorded for this member.
    return { ...config, initialAdvertisePeerUrls: [] };
  }
}

/** Most domains have only one of the two names, and some name servers fail a query for the other. */
async function urlsIn(discovery: NonNullable<Discovery>, logger: Logger): Promise<string[]> {
  const lists = Object.entries(discovery).map(async ([scheme, name]) => {
    return (await dnsInstances(name)()).map(address => `${scheme}://${address}`);
  });
  const results = await Promise.allSettled(lists);
  const urls = new Set(results.flatMap(one => (one.status === 'fulfilled' ? one.value : [])));
  const failure = results.find(one => one.status === 'rejected');
  if (urls.size === 0)
    throw (
      failure?.reason ?? new Error(`${discovery.https} and ${discovery.http} have no SRV records`)
    );
  if (failure !== undefined)
    logger.warn(
      `--discovery-srv: using the records of one name only: ${messageOf(failure.reason)}`,
    );
  return [...urls].sort();
}

/**
 * Builds the initial cluster from the URLs. Member ids are derived from URLs, so this member advertises its URL as DNS
 * spells it. The other members publish their names when they start.
 */
async function withMembers(config: ServerConfig, urls: readonly string[]): Promise<ServerConfig> {
  const own = await ownUrl(urls, config.initialAdvertisePeerUrls);
  const members = urls.map(url => `${url === own ? config.name : url.split('//')[1]}=${url}`);
  return { ...config, initialCluster: members.join(), initialAdvertisePeerUrls: [own] };
}

async function ownUrl(urls: readonly string[], advertised: readonly string[]): Promise<string> {
  const same = urls.find(url => advertised.includes(url));
  if (same !== undefined) return same;
  const own = (await Promise.all(advertised.map(resolveAddresses))).flat();
  for (const url of urls)
    if ((await resolveAddresses(url)).some(place => own.includes(place))) return url;
  throw new Error(
    `--initial-advertise-peer-urls (${advertised.join(', ')}) is none of ${urls.join(', ')}`,
  );
}

async function resolveAddresses(url: string): Promise<string[]> {
  const { host, port } = parseUrl('discovery-srv', url);
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.map(({ address }) => `${url.split(':')[0]} ${address} ${port}`);
}
