// Split-brain handling: when two clusters of one service meet, both raise an alarm, and the instances of the younger
// cluster move to the older one. Each cluster is called the other's rival.

import type { Facts } from './io.ts';
import type { LocalInstance } from './local-instance.ts';
import { type InstanceStatus, promisedVoterSet } from './status.ts';

type ClusterAge = Pick<InstanceStatus, 'founded' | 'pledge'>;

/** The oldest cluster first. */
export function byAge(a: ClusterAge, b: ClusterAge): number {
  return a.founded - b.founded || a.pledge - b.pledge;
}

export class SplitBrainResolver {
  readonly #self: LocalInstance;
  readonly #alarmed = new Set<number>();
  #outlived: number[] = [];

  constructor(self: LocalInstance) {
    this.#self = self;
  }

  get outlived(): readonly number[] {
    return this.#outlived;
  }

  /** The instances that have promised to take part in another cluster. */
  get statuses(): InstanceStatus[] {
    return this.#self.peers.statuses.filter(
      ({ pledge }) => pledge !== 0 && pledge !== this.#self.promisedCluster,
    );
  }

  confirmed(rival: number): void {
    if (!this.#outlived.includes(rival)) this.#outlived = [...this.#outlived, rival];
  }

  /** Returns whether this instance has left its cluster. */
  tick({ firstIndex, hasLeader }: Facts): boolean {
    const self = this.#self;
    const { statuses } = this;
    this.#confirmLeader(new Set(hasLeader ? statuses.map(({ pledge }) => pledge) : []));
    for (const rival of statuses.filter(status => status.founded !== 0).sort(byAge)) {
      const isOlder = byAge(rival, { founded: firstIndex, pledge: self.promisedCluster }) < 0;
      if (!this.#alarmed.has(rival.pledge)) self.emit({ kind: 'alarm', rival, isOlder });
      this.#alarmed.add(rival.pledge);
      if ((isOlder || self.isLeaderOverdue) && this.#mergeInto(rival)) return true;
    }
    return false;
  }

  #confirmLeader(rivals: ReadonlySet<number>): void {
    this.#outlived = this.#outlived.filter(rival => rivals.has(rival));
    for (const rival of rivals) {
      if (!this.#outlived.includes(rival)) this.#self.emit({ kind: 'confirm', rival });
    }
  }

  /**
   * Moves to the other cluster once a majority has confirmed its leader: a process that was paused may report a leader
   * that is long gone.
   */
  #mergeInto(rival: InstanceStatus): boolean {
    if (!rival.outlives.includes(this.#self.promisedCluster)) return false;
    this.#self.restart('yielded');
    this.#self.promise(promisedVoterSet(rival)!);
    this.#outlived = [];
    return true;
  }
}
