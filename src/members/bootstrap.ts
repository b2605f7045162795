// The two ways in which an empty node becomes a member: joining and bootstrapping. Each function returns null while its
// condition does not hold.

import { randomId } from '../base/clock.ts';
import type { Introduction } from '../wire/introduction.ts';
import { EMPTY_CONFIG, encodeAddressBook } from './address-book.ts';
import type { Admission } from './admission.ts';
import { type Context, idsOf } from './context.ts';
import { bootstrapFormats } from './formats.ts';
import { Member } from './member.ts';

type NewCluster = Pick<Introduction, 'cluster' | 'members' | 'formats'>;

/** Joins the cluster of a member that lists this replica, by id and birth. */
export function tryJoin(node: Context, admission: Admission): Member | null {
  const by = admission.members.find(member => node.isListedBy(member));
  if (by === undefined) return null;
  const member = new Member(node, by.cluster);
  member.joinVia(by);
  // A cluster that has only its first entry may need this node's vote for its first leader.
  if (by.index === 1) writeFirstEntry(node, admission, by);
  member.dial();
  return member;
}

/** Bootstraps a cluster, if all initial members are empty and this node has the lowest id. */
export function tryBootstrap(node: Context, admission: Admission): Member | null {
  const others = admission.bootstrapPeers();
  if (others === null) return null;
  const { id, birth, address, random } = node.settings;
  const members = [{ id, birth, address }, ...others];
  const cluster = randomId(random);
  node.notify({ code: 'bootstrapping', members: idsOf(members) });
  writeFirstEntry(node, admission, { cluster, members, formats: bootstrapFormats(others) });
  const member = new Member(node, cluster, admission.tickMs);
  member.dial();
  // The probe carries this node's handshake, from which the other initial members learn of the cluster.
  for (const peer of others) node.probe(peer);
  return member;
}

/** Every initial member writes the same bytes. */
function writeFirstEntry(node: Context, { firstSeen }: Admission, newCluster: NewCluster): void {
  const { cluster, members, formats } = newCluster;
  const records = new Map(members.map(({ id, address, birth }) => [id, { address, birth }]));
  const data = encodeAddressBook({ cluster, members: records, formats });
  const config = { ...EMPTY_CONFIG, voters: [...records.keys()].sort((a, b) => a - b) };
  if (firstSeen !== null && firstSeen.cluster !== cluster) {
    node.notify({ code: 'clusterLost', members: idsOf(firstSeen.members) });
  }
  node.book.append({ index: 1, config, data });
  node.emit({ kind: 'bootstrap', config, data });
}
