// The invariants of automatic membership. They compare the committed configurations with the sizes that were asked for.

import { knownMembers, type MembershipVersion } from '../../../../core/members/address-book.ts';
import { awaitsDeclaration } from '../../../../core/members/declarations.ts';
import { splitList } from '../../../../etcd/server/config/config.ts';
import type { Member } from '../../../../etcd/server/member/member.ts';
import type { Judge } from '../../oracles/judge.ts';
import { ordinalAt } from '../platform/values.ts';

export class MembershipOracle {
  changes = 0;
  /** The newest committed configuration; null while nothing is checked. */
  #newest: MembershipVersion | null = null;
  /** `kontiki member scale-down` has run in this episode. */
  isScalingDown = false;
  readonly #judge: Judge;
  /** The pods below this ordinal are in every list of this episode that may remove members. */
  #staying = 0;
  /** The number of times that each other pod may be added or removed in this episode. */
  #changesMax = 0;
  readonly #changes = new Map<number, number>();
  /** The pods that have returned as learners in this episode, and were removed before a list in force had them. */
  readonly #removedEarly = new Set<number>();
  /** The length of the list with which each member was last started. */
  readonly #listSizes = new Map<string, number>();

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  /** Call it with the configuration of a healthy cluster. */
  beginEpisode(current: MembershipVersion): void {
    this.#newest = current;
    this.#staying = current.config.voters.length;
    this.#changesMax = 0;
    this.#changes.clear();
    this.#removedEarly.clear();
    this.isScalingDown = false;
  }

  /** Ends the checks for this episode, because the operator changes members by hand, or the history may fork. */
  suspend(): void {
    this.#newest = null;
  }

  /** A list of this size is rolled out, which adds or removes each of the other pods once. */
  allowSize(replicas: number): void {
    this.allowRemovalFrom(replicas);
    this.#changesMax += 1;
  }

  /** The pods from this ordinal on are missing from a list that may remove them. */
  allowRemovalFrom(ordinal: number): void {
    this.#staying = Math.min(this.#staying, ordinal);
  }

  /** One pod starts with another list. That can't be told from a scale-up, so a pod may be added and removed again. */
  allowStrayList(): void {
    this.#changesMax += 2;
  }

  /** @param replicas The size of the StatefulSet when this member starts. */
  observe({ membership, config }: Member, replicas: number): void {
    const size = splitList(config.initialCluster).length;
    // A pod that was created before a rollback, and starts after it, asks for the larger size once more.
    if (size > replicas && size > (this.#listSizes.get(config.name) ?? size)) this.allowStrayList();
    this.#listSizes.set(config.name, size);
    const apply = membership.configApplied.bind(membership);
    membership.configApplied = entry => {
      apply(entry);
      this.#committed(membership.committedVersion());
    };
  }

  /** Once a rollout is complete, the cluster must not go on expecting a member that nobody declares. */
  checkRolledOut({ membership }: Member): void {
    const { mismatch, lastingMismatch } = membership;
    if (lastingMismatch === null || !mismatch?.isOwnListInForce) return;
    const { members, origin } = membership.committedVersion();
    const lost = origin === null ? [] : mismatch.undeclared.filter(id => !members.has(id));
    this.#judge.check(
      'resized',
      0,
      lost.length === 0,
      () => `after a recovery: ${lastingMismatch}`,
    );
  }

  /** Every member reports each configuration that it applies. The first report of an index counts. */
  #committed(next: MembershipVersion): void {
    const before = this.#newest;
    if (next.cluster !== before?.cluster || next.index <= before.index) return;
    this.#newest = next;
    const was = ordinalsIn(before);
    const is = ordinalsIn(next);
    for (const ordinal of is.keys()) if (!was.has(ordinal)) this.#changed(ordinal, 'added');
    for (const [ordinal, id] of was) {
      if (is.has(ordinal)) continue;
      if (awaitsDeclaration(before, id)) this.#removedEarly.add(ordinal);
      this.#removed(ordinal, before.config.voters.includes(id), next);
    }
  }

  #removed(ordinal: number, hadVote: boolean, { config, declared }: MembershipVersion): void {
    const judge = this.#judge;
    judge.check('declared', ordinal + 1, ordinal >= this.#staying, () => {
      return `pod ${ordinal} is removed, although every list declares it`;
    });
    this.#changed(ordinal, 'removed');
    if (this.isScalingDown || !hadVote) return;
    const size = declared?.list.length ?? 0;
    judge.mark('undeclaredRemoved');
    judge.check('declared', ordinal + 1, config.voters.length >= size, () => {
      return `the removal of pod ${ordinal} leaves ${config.voters.length} of ${size} declared voters`;
    });
  }

  #changed(ordinal: number, what: string): void {
    const count = (this.#changes.get(ordinal) ?? 0) + 1;
    this.#changes.set(ordinal, count);
    this.changes += 1;
    // Such a learner is removed when it is unreachable, and then added again (docs/adr/0033).
    const countMax = this.#changesMax + (this.#removedEarly.has(ordinal) ? 2 : 0);
    this.#judge.check('flapping', ordinal + 1, count <= countMax, () => {
      return `pod ${ordinal} is ${what}: its change number ${count}, where ${countMax} were asked for`;
    });
  }
}

/** The ids by ordinal. Includes the pending members, so that the replacement of a lost disk is no change. */
function ordinalsIn(membership: MembershipVersion): Map<number, number> {
  return new Map(knownMembers(membership).map(({ id, address }) => [ordinalAt(address), id]));
}
