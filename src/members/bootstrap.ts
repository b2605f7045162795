// The two ways in which an empty node becomes a member: joining and bootstrapping. Each function returns null while its
// condition does not hold.

import { randomId } from '../base/clock.ts';
import type { Introduction } from '../wire/introduction.ts';
import { firstConfig } from './address-book.ts';
import type { Admission } from './admission.ts';
import { type Context, idsOf } from './context.ts';
import { bootstrapFormats } from './formats.ts';
import { Member } from './member.ts';

/** How often the node that has restored a backup checks whether it can call the first election. */
const FIRST_ELECTION_TICK_MS = 50;

type NewCluster = Pick<Introduction, 'cluster' | 'members' | 'formats'>;

/** Joins the cluster of a member that lists this replica, by id and birth. */
export function tryJoin(node: Context, admission: Admission): Member | null {
  const by = admission.members.find(member => node.isListedBy(member));
  if (by === undefined) return null;
  admission.restore.cancel();
  const member = new Member(node, by.cluster);
  member.joinVia(by);
  // A cluster that has only its first entry may need this node's vote for its first leader.
  if (by.index === 1) writeFirstEntry(node, admission, by);
  member.dial();
  return member;
}

/** Bootstraps an empty cluster, if all initial members are empty and have no backup, and this node has the lowest id. */
export function tryBootstrap(node: Context, admission: Admission): Member | null {
  const others = admission.emptyPeers();
  if (others === null) return null;
  // A member that was added later is not among the initial ones, and may have newer data than the backup.
  if (node.settings.restores === true && admission.members.length > 0) return null;
  // A list may declare only newcomers. A cluster that has answered adds them.
  if (node.settings.declares !== undefined && admission.members.length > 0) return null;
  admission.restore.advance(others, admission.isFounder);
  if (!admission.isFounder || !admission.restore.allowsEmptyCluster(others)) return null;
  if (node.settings.restores === true) node.notify({ code: 'noBackup' });
  const { id, birth, address, random } = node.settings;
  const members = [{ id, birth, address }, ...others];
  const cluster = randomId(random);
  node.notify({ code: 'bootstrapping', members: idsOf(members) });
  const formats = bootstrapFormats(others, node.settings);
  writeFirstEntry(node, admission, { cluster, members, formats });
  const member = new Member(node, cluster, admission.tickMs);
  member.dial();
  // The probe carries this node's handshake, from which the other initial members learn of the cluster.
  for (const peer of others) node.probe(peer);
  return member;
}

/** The member for an address book from this node's disk, from its leader, or from the backup that it has restored. */
export function memberOf(node: Context, admission: Admission): Member {
  const { cluster } = node.book.newest;
  if (!admission.restore.isInstalling) return new Member(node, cluster);
  admission.probeAll();
  return new Member(node, cluster, FIRST_ELECTION_TICK_MS);
}

/** Every initial member writes the same bytes. */
function writeFirstEntry(node: Context, { firstSeen }: Admission, newCluster: NewCluster): void {
  const { cluster, members, formats } = newCluster;
  const { config, data } = firstConfig(cluster, members, formats);
  if (firstSeen !== null && firstSeen.cluster !== cluster) {
    node.notify({ code: 'clusterLost', members: idsOf(firstSeen.members) });
  }
  node.book.append({ index: 1, config, data });
  node.emit({ kind: 'bootstrap', config, data });
}
