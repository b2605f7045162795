// The invariants of automatic membership. They compare the committed configurations with what the operator has asked for.

import { knownMembers, type MembershipVersion } from '../../members/address-book.ts';
import type { NodeId } from '../../raft/types.ts';
import type { Judge } from '../oracles/judge.ts';

export class ResizeChecker {
  readonly counts = { operations: 0, acknowledged: 0, restarts: 0, membershipChanges: 0 };
  /** The newest committed configuration; null before the first. */
  newest: MembershipVersion | null = null;
  /** `kontiki member scale-down` has run in this episode. */
  isScalingDown = false;
  readonly #judge: Judge;
  readonly #acknowledged: number[] = [];
  readonly #everMembers = new Set<NodeId>();
  /** The pods up to this id are in every list of this episode. */
  #staying = 0;
  /** The number of times that each other pod may be added or removed in this episode. */
  #changesMax = 0;
  readonly #changes = new Map<NodeId, number>();

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  beginEpisode(staying: number): void {
    this.#staying = staying;
    this.#changesMax = 0;
    this.#changes.clear();
    this.isScalingDown = false;
  }

  /** The operator has given an order that adds or removes each of the other pods once. */
  allowChange(): void {
    this.#changesMax += 1;
  }

  wasMember(id: NodeId): boolean {
    return this.#everMembers.has(id);
  }

  /** Every node reports each configuration that it applies. The first report of an index counts. */
  committed(next: MembershipVersion): void {
    // A node replays its log before it has read its address book.
    if (next.cluster === 0) return;
    const before = this.newest;
    const cluster = before?.cluster ?? next.cluster;
    this.#judge.check(
      'declared',
      0,
      next.cluster === cluster,
      () => 'a second cluster was bootstrapped',
    );
    if (before !== null && next.index <= before.index) return;
    this.newest = next;
    for (const id of next.config.voters) this.#everMembers.add(id);
    if (before === null) return;
    const [was, is] = [idsIn(before), idsIn(next)];
    for (const id of is) if (!was.includes(id)) this.#changed(id, 'added');
    for (const id of was) if (!is.includes(id)) this.#removed(id, before, next);
  }

  wrote(operation: number): void {
    this.counts.acknowledged += 1;
    this.#acknowledged.push(operation);
  }

  /** Call it when a read begins, and its result with the writes that the read has found. */
  beginRead(node: NodeId): (found: readonly number[]) => void {
    const expected = [...this.#acknowledged];
    return found => {
      const all = new Set(found);
      const lost = expected.filter(operation => !all.has(operation));
      this.#judge.check(
        'A-22',
        node,
        lost.length === 0,
        () => `acknowledged writes are lost: ${lost}`,
      );
    };
  }

  #removed(id: NodeId, before: MembershipVersion, { config, declared }: MembershipVersion): void {
    const judge = this.#judge;
    judge.check(
      'declared',
      id,
      id > this.#staying,
      () => `node ${id} is removed, although every list declares it`,
    );
    this.#changed(id, 'removed');
    if (this.isScalingDown || !before.config.voters.includes(id)) return;
    const size = declared?.list.length ?? 0;
    judge.mark('undeclaredRemoved');
    judge.check('declared', id, config.voters.length >= size, () => {
      return `the removal of node ${id} leaves ${config.voters.length} of ${size} declared voters`;
    });
  }

  #changed(id: NodeId, what: string): void {
    const count = (this.#changes.get(id) ?? 0) + 1;
    this.#changes.set(id, count);
    this.counts.membershipChanges += 1;
    this.#judge.check('flapping', id, count <= this.#changesMax, () => {
      return `node ${id} is ${what}: its change number ${count}, where ${this.#changesMax} were asked for`;
    });
  }
}

/** Includes the pending members, so that the replacement of a lost disk is no change. */
function idsIn(membership: MembershipVersion): NodeId[] {
  return knownMembers(membership).map(({ id }) => id);
}
