// Split-brain handling: when two clusters of one service meet, both raise an alarm, and the instances of one move
// to the other. The lease decides which stays, or else the older one does. Each cluster is called the other's rival.

import { majority } from '../../../core/engine/raft/quorum.ts';
import type { Facts } from './io.ts';
import type { LocalInstance } from './local-instance.ts';
import { type InstanceStatus, promisedVoterSet, votersOf } from './status.ts';

type ClusterAge = Pick<InstanceStatus, 'founded' | 'promisedCluster'>;

/** Compares clusters by age, to sort the oldest first. */
export function byAge(a: ClusterAge, b: ClusterAge): number {
  return a.founded - b.founded || a.promisedCluster - b.promisedCluster;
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
      ({ promisedCluster }) =>
        promisedCluster !== 0 && promisedCluster !== this.#self.promisedCluster,
    );
  }

  confirmed(rival: number): void {
    if (!this.#outlived.includes(rival)) this.#outlived = [...this.#outlived, rival];
  }

  /** Returns whether this instance has left its cluster. */
  tick({ firstIndex, hasLeader }: Facts): boolean {
    const self = this.#self;
    const { statuses } = this;
    const listed = statuses.filter(rival => this.#isListed(rival));
    this.#confirmLeader(
      new Set(hasLeader ? listed.map(({ promisedCluster }) => promisedCluster) : []),
    );
    for (const rival of statuses.filter(status => status.founded !== 0).sort(byAge)) {
      const yields = this.#yieldsTo(rival, firstIndex);
      if (!this.#alarmed.has(rival.promisedCluster)) self.emit({ kind: 'alarm', rival, yields });
      this.#alarmed.add(rival.promisedCluster);
      if (!listed.includes(rival) || self.isReplaced(rival)) continue;
      if ((yields || self.isLeaderOverdue) && this.#mergeInto(rival)) return true;
    }
    return false;
  }

  #yieldsTo(rival: InstanceStatus, founded: number): boolean {
    const self = this.#self;
    const own = self.lease?.view.standing;
    if (own !== undefined && rival.lease !== undefined) {
      if (self.isReplaced(rival) || own === 'unknown' || rival.lease === 'unknown') return false;
      if (rival.lease === 'none') return false;
    }
    return byAge(rival, { founded, promisedCluster: self.promisedCluster }) < 0;
  }

  /**
   * Whether discovery lists the rival's cluster. One address is not enough: a pod of another deployment may have got it
   * since the list was made. The voters of a cluster without a leader may be gone.
   */
  #isListed(rival: InstanceStatus): boolean {
    const { peers } = this.#self;
    if (rival.founded === 0) return peers.isListed(rival.address);
    const voters = votersOf(promisedVoterSet(rival));
    return (
      voters.filter(({ address }) => peers.isListed(address)).length >= majority(voters.length)
    );
  }

  #confirmLeader(rivals: ReadonlySet<number>): void {
    this.#outlived = this.#outlived.filter(rival => rivals.has(rival));
    for (const rival of rivals) {
      if (!this.#outlived.includes(rival)) this.#self.emit({ kind: 'confirm', rival });
    }
  }

  /**
   * Moves to the other cluster once a majority has confirmed its leader: a process that was paused may report a leader
   * that is long gone. The other cluster confirms only if its discovery lists this one.
   */
  #mergeInto(rival: InstanceStatus): boolean {
    if (!rival.outlives.includes(this.#self.promisedCluster)) return false;
    this.#self.restart('yielded');
    this.#self.promise(promisedVoterSet(rival)!);
    this.#outlived = [];
    return true;
  }
}
