// The members of joinCluster({ dataDir }): their names and ids, from the list of peers. The ids are stored in data
// directories and backups, so the way in which they are derived must never change.

import { isIP } from 'node:net';
import { invalid } from '../../../core/base/check-options.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { crc32c } from '../../../core/engine/wire/crc32c.ts';
import { DECLARED_MAX } from '../../../core/members/declarations.ts';
import { parseAddress } from '../../../core/transport/address.ts';
import type { AnyJoinOptions } from './options.ts';
import { addressOf, entriesOf, isDirectory, PORT } from './peers.ts';

export interface DiskMember {
  readonly id: NodeId;
  readonly name: string;
  readonly address: string;
}

export interface DiskMembers {
  readonly self: DiskMember;
  /** Includes `self`. Null for a node without peers. */
  readonly declared: readonly DiskMember[] | null;
}

export const SCRIPT_ADVICE =
  'A script must not start a node: it reaches the SQLite database of a running service through libsqlHandler(), with @libsql/client or kontiki sql --write (docs/guide/sqlite.md).';
export const DISK_GUIDE = 'See docs/operate/deploy-with-disks.md';

/** The id of a member, or the `clusterId` of a service. */
export function idOfName(name: string): number {
  return crc32c(new TextEncoder().encode(name)) || 1;
}

/** The member at an address. The name of a member is its host without the domain, and its port unless that is the default. */
export function memberAt(address: string): DiskMember {
  const { host, port } = parseAddress(address);
  const label = isIP(host) === 6 ? `[${host.toLowerCase()}]` : shortHost(host);
  const name = port === PORT ? label : `${label}:${port}`;
  return { id: idOfName(name), name, address };
}

/**
 * The member of a node without peers. It takes the id of its host name, so that it keeps its data when that name is listed
 * among peers later.
 */
export function loneMember(hostName: string): DiskMembers {
  const id = idOfName(shortHost(hostName));
  // Backups record the name and the address, and the host name of a laptop or a container changes.
  return { self: { id, name: 'localhost', address: `localhost:${PORT}` }, declared: null };
}

/** Throws INVALID_OPTION unless `peers` is a fixed list in which exactly one entry is this process. */
export function declaredMembers(
  { peers, address }: Pick<AnyJoinOptions, 'peers' | 'address'>,
  hostName: string,
): DiskMembers {
  const declared = listOf(peers).map(memberAt);
  if (declared.length > DECLARED_MAX)
    throw invalid(`with dataDir, peers (KONTIKI_PEERS) may list at most ${DECLARED_MAX} members.`);
  for (const member of declared) {
    const first = declared.find(({ id }) => id === member.id)!;
    if (first === member) continue;
    throw invalid(
      `${first.address} and ${member.address} in peers (KONTIKI_PEERS) would be the same member. Members must differ in their port, or in their host name up to its first dot.`,
    );
  }
  const self =
    address === undefined ? byHostName(declared, hostName) : byAddress(declared, address);
  return { self, declared };
}

function listOf(peers: AnyJoinOptions['peers']): string[] {
  const isFixed = Array.isArray(peers) || (typeof peers === 'string' && !isDirectory(peers));
  const addresses = isFixed ? entriesOf(peers as string | string[]).map(addressOf) : [];
  if (isFixed && !addresses.some(address => address.startsWith('_'))) return addresses;
  throw invalid(
    `with dataDir, peers (KONTIKI_PEERS) must name each member, such as app-0.app,app-1.app,app-2.app. A directory, an SRV name or a function can't say which members are missing. ${DISK_GUIDE}`,
  );
}

function byHostName(declared: readonly DiskMember[], hostName: string): DiskMember {
  const own = shortHost(hostName);
  const found = declared.filter(({ address }) => shortHost(parseAddress(address).host) === own);
  if (found.length === 1) return found[0]!;
  const list = namesOf(declared);
  if (found.length > 1)
    throw invalid(
      `several entries of peers (KONTIKI_PEERS) have this host's name, ${own}: ${namesOf(found)}. Set KONTIKI_ADDRESS or the option \`address\` to the entry of this process.`,
    );
  throw invalid(
    `no entry of peers (KONTIKI_PEERS) has this host's name, ${own}: ${list}. With dataDir each entry is one member, so a DNS name of all replicas does not work. To resize the cluster, give every member the new list. If the host has another name, set KONTIKI_ADDRESS or the option \`address\` to the entry of this process. ${DISK_GUIDE}`,
  );
}

function byAddress(declared: readonly DiskMember[], given: unknown): DiskMember {
  const isEntry = ({ address }: DiskMember) => given === address || `${given}:${PORT}` === address;
  const found = declared.find(isEntry);
  if (found !== undefined) return found;
  throw invalid(
    `with dataDir, \`address\` (KONTIKI_ADDRESS) must be one of the entries of peers (KONTIKI_PEERS): ${namesOf(declared)}.`,
  );
}

function shortHost(host: string): string {
  return isIP(host) === 0 ? host.split('.')[0]!.toLowerCase() : host;
}

function namesOf(members: readonly DiskMember[]): string {
  return members.map(({ address }) => address).join(', ');
}
