// Faults that strike a node while it has a valid read lease. A lease is so short that other faults rarely meet one.

import type { Member } from '../cluster/member.ts';
import type { Prng } from '../time/prng.ts';
import type { FaultParts } from './faults.ts';
import type { NetworkFaults } from './network-faults.ts';

const DURATION_US = [20_000, 500_000] as const;

/** Injects a fault at a node that holds a read lease. Returns the description of the fault, or null if no node has a lease. */
export function strikeHolder(parts: FaultParts, links: NetworkFaults, chance: Prng): string | null {
  const { cluster, world } = parts;
  const holders = cluster.running().filter(({ leaseIndex }) => Number.isFinite(leaseIndex));
  if (holders.length === 0) return null;
  const holder = chance.pick(holders);
  const us = Math.round(chance.logUniform(...DURATION_US));
  const how = chance.pick(['deaf', 'deaf', 'paused', 'suspended', 'suspended'] as const);
  if (how === 'deaf') {
    const pairs = cluster.members.map(({ id }) => [id, holder.id] as const);
    links.partition({ what: how, pairs: pairs.filter(([id]) => id !== holder.id) }, us);
  } else {
    if (how === 'suspended') holder.incarnation!.clock.standStill();
    cluster.pause(holder, world.now + us);
  }
  const change = changeLeader(parts, holder, chance);
  return `node ${holder.id} is ${how} for ${Math.round(us / 1000)} ms${change}`;
}

/** Sometimes replaces the leader too, which takes less time than a lease lasts. */
function changeLeader({ cluster, operator }: FaultParts, holder: Member, chance: Prng): string {
  const leader = cluster.leader();
  if (leader === null || leader === holder || chance.chance(0.4)) return '';
  if (chance.chance(0.7)) return `, transfer ${operator.transfer(chance, [leader.id, holder.id])}`;
  cluster.kill(leader, null);
  return `, leader ${leader.id} crashes`;
}
