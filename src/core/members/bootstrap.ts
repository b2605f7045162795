// Executes the start-up plan of an empty node: joining, bootstrapping, or the next step of a restore.

import { randomId } from '../base/clock.ts';
import { assert } from '../engine/raft/assert.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import { firstConfig } from './address-book.ts';
import type { Admission } from './admission.ts';
import { type Context, idsOf } from './context.ts';
import { bootstrapFormats } from './formats.ts';
import { Member } from './member.ts';
import type { EmptyPeers } from './start/empty.ts';

/** How often the node that has restored a backup checks whether it can call the first election. */
const FIRST_ELECTION_TICK_MS = 50;

type NewCluster = Pick<Introduction, 'cluster' | 'members' | 'formats'>;

/** Takes the next step of the plan to join, bootstrap or restore, and returns the member. Null while the node is no member yet. */
export function tryToEnter(node: Context, admission: Admission): Member | null {
  const { plan, restore } = admission;
  if (plan.action === 'join') return join(node, admission, plan.via);
  if (plan.action === 'bootstrap' && restore.isIdle) return bootstrap(node, admission, plan.peers);
  restore.advance(plan);
  return null;
}

function join(node: Context, admission: Admission, by: Introduction): Member {
  admission.restore.cancel();
  const member = new Member(node, by.cluster);
  member.joinVia(by);
  // A cluster that has only its first entry may need this node's vote for its first leader.
  if (by.index === 1) writeFirstEntry(node, admission, by);
  member.dial();
  return member;
}

function bootstrap(node: Context, admission: Admission, others: EmptyPeers): Member {
  if (node.settings.restores === true) node.notify({ code: 'noBackup' });
  else if (node.settings.declares?.length === 1) node.notify({ code: 'bootstrappingAlone' });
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
  assert(node.book.newest.cluster === 0, 'only a node without a cluster writes a first entry');
  const { cluster, members, formats } = newCluster;
  const { config, data } = firstConfig(cluster, members, formats);
  if (firstSeen !== null && firstSeen.cluster !== cluster) {
    node.notify({ code: 'clusterLost', members: idsOf(firstSeen.members) });
  }
  node.book.append({ index: 1, config, data });
  node.emit({ kind: 'bootstrap', config, data });
}
