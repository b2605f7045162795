// `kontiki member scale-down` on a node of joinCluster(): puts a shorter list in force, and removes the other members
// while they still run. The order of the steps is the server's (members/scale-down-plan.ts).

import { invalid } from '../../../core/base/check-options.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { nextStep } from '../../../core/members/scale-down-plan.ts';
import type { DeclaredMembership, NodeReplica } from '../../../core/replica/replica.ts';

/**
 * Scales the cluster down to the members in `keep`. Resolves to the names of the removed members. The caller must have
 * caught up.
 */
export async function scaleDown(replica: NodeReplica, keep: readonly string[]): Promise<string[]> {
  const { declared, members } = replica.membership;
  if (declared === undefined)
    throw invalid(
      'the members of this cluster do not follow a list of peers. With createNode(), use `kontiki member remove`.',
    );
  const own = declared.nameOf(replica.driver.id);
  const removed: string[] = [];
  for (let isDeclared = false; ; isDeclared = true) {
    const planned = plannedMembers(replica, declared);
    const step = nextStep(planned, keep);
    const done = removed.length === 0 ? 'Nothing was changed.' : `Removed: ${removed.join(', ')}.`;
    if (step.kind === 'unknownNames')
      throw invalid(
        `the cluster has no member ${step.names.join(', ')}. Its members are ${planned.map(({ name }) => name).join(', ')}. ${done}`,
      );
    if (step.kind === 'noQuorum') {
      const why =
        step.voters === 0 ? 'none of them votes' : `no answer from ${step.down.join(', ')}`;
      const text = `the kept members would have no quorum: ${why}. ${done}`;
      throw new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
    }
    if (!keep.includes(own))
      throw invalid(`this is ${own}, which would be removed. Use the console of a kept member.`);
    if (!isDeclared) await declare(replica, declared, keep);
    if (step.kind === 'done') return removed;
    await members.remove(step.member.id);
    removed.push(step.member.name);
  }
}

/** No member counts as the leader: only a leader can transfer its role, and one that is removed steps down by itself. */
function plannedMembers(replica: NodeReplica, declared: DeclaredMembership) {
  const { links } = replica.report();
  const isUp = (id: NodeId) =>
    id === replica.driver.id || links.some(link => link.id === id && link.state === 'connected');
  return replica.membership.members.list().map(({ id, votes }) => {
    return { id, name: declared.nameOf(id), isLearner: !votes, isUp: isUp(id), isLeader: false };
  });
}

/** A kept name that is no member has its address in this node's list, or is expected with a later list. */
function declare(
  { membership }: NodeReplica,
  declared: DeclaredMembership,
  keep: readonly string[],
): Promise<void> {
  const known = [...membership.members.list(), ...declared.peers];
  const addresses = keep.map(name => known.find(({ id }) => declared.nameOf(id) === name)?.address);
  const withRetired = keep.map((name, i) => addresses[i] ?? retiredAddress(declared, name));
  const list = [...new Set(withRetired.filter(address => address !== undefined))];
  return declared.keep(list, addresses.includes(undefined));
}

/**
 * The address of a former member, which gets no vote until the list in force has it. The cluster keeps only its
 * checksum, so this tries the peers' addresses with that name in place of theirs.
 */
function retiredAddress(declared: DeclaredMembership, name: string): string | undefined {
  return declared.peers
    .map(({ id, address }) => address.replace(declared.nameOf(id), () => name))
    .find(address => declared.isRetired(address));
}
