// The plan `read-leases`: nodes with every setting of `leaseReads`, with and without the thread, and of two releases. Their
// clients read pages, and each step is checked against every valid lease.

import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { Settings } from '../../../core/replica/settings.ts';
import { writerOf } from '../../../library/node/transactions/writer.ts';
import type { Member } from '../cluster/member.ts';
import type { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import type { Position } from './journal.ts';
import type { JournalModel } from './journal-model.ts';
import type { AnyJournal, Node } from './task.ts';
import type { Surroundings } from './workload.ts';

const READS_PER_PAGE = 3;
const UPGRADE_SHARE = 1 / 4;
/** The settings among which the nodes of one run choose. */
const FORMS: readonly (readonly Pick<Settings, 'leaseReads'>[])[] = [
  [{}],
  [{ leaseReads: true }],
  [{}, { leaseReads: true }, { leaseReads: false }],
];

export class LeaseReads {
  readonly #surroundings: Surroundings;
  readonly #judge: Judge;
  readonly #model: JournalModel;
  /** The highest commit index that each node has ever had. */
  readonly #commits = new Map<NodeId, LogIndex>();

  constructor(surroundings: Surroundings, judge: Judge, model: JournalModel) {
    this.#surroundings = surroundings;
    this.#judge = judge;
    this.#model = model;
  }

  settingOf({ id }: Member): Pick<Settings, 'leaseReads'> {
    const { seed } = this.#surroundings;
    return Prng.stream(seed, 'lease form', id).pick(Prng.stream(seed, 'lease forms').pick(FORMS));
  }

  hasThread({ id, starts }: Member): boolean {
    return Prng.stream(this.#surroundings.seed, 'thread', id, starts).chance(0.7);
  }

  /** In some runs, nodes 1 and 2 behave as release 0.13 until they restart: they keep its format, and wait for no lease. */
  isOfLastRelease({ id, starts, isFounder }: Member): boolean {
    const isUpgrade = Prng.stream(this.#surroundings.seed, 'release').chance(UPGRADE_SHARE);
    return isUpgrade && isFounder && id <= 2 && starts <= 1;
  }

  /** Reads several times in a row, as a page does. Each read must see all that any client had seen when it began. */
  async page(node: Node): Promise<Position> {
    const { results } = writerOf(node)!;
    for (let number = 1; ; number++) {
      const floor = this.#model.seen;
      let hasBarrier = false;
      const reader = {
        localRead: node.localRead.bind(node),
        read: <T>(query: (machine: AnyJournal) => T) => {
          hasBarrier = true;
          return node.read(query);
        },
      };
      const place = await results.read(reader, machine => machine.place);
      if (!hasBarrier) this.#judge.mark(number === 1 ? 'leasedFirstRead' : 'leasedRead');
      this.#model.read(node.id, place, floor);
      if (number === READS_PER_PAGE) return place;
    }
  }

  /** A holder's own commits are left out, because its state has all that it has applied. */
  afterStep({ node, now }: TraceEvent): void {
    const commits = this.#commits;
    commits.set(node, Math.max(commits.get(node) ?? 0, now.commitIndex));
    for (const holder of this.#surroundings.cluster.members) {
      const readIndex = holder.leaseIndex;
      if (readIndex === Number.POSITIVE_INFINITY) continue;
      for (const [id, commitIndex] of commits) {
        this.#judge.check(
          'readLease',
          holder.id,
          id === holder.id || commitIndex <= readIndex,
          () => {
            return `node ${id} has committed entry ${commitIndex}, but the lease of node ${holder.id} lets it read at ${readIndex}`;
          },
        );
      }
    }
  }
}
