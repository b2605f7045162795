// The promises that an instance has made. Two rules keep clusters apart:
//
// A pledge (promised cluster): each birth (incarnation) takes part in only one cluster. To refuse that cluster
// permanently, the instance starts a new incarnation.
//
// A bond (known voter set): an instance that knows of a cluster bootstraps no other until the known cluster can no
// longer have a majority.

import { majority } from '../../raft/quorum.ts';
import type { KnownMember } from '../../wire/introduction.ts';
import { type Bond, votersOf } from './card.ts';
import type { Effect, InstanceSettings, RestartReason } from './io.ts';
import { Others } from './others.ts';

export class Self {
  readonly settings: InstanceSettings;
  readonly others: Others;
  readonly effects: Effect[] = [];
  readonly bonds = new Map<number, Bond>();
  birth = 1;
  pledge = 0;
  isLeaving = false;
  /** Time since the pledge, or since the last sign of a leader of the pledged cluster. */
  unledMs = 0;

  constructor(settings: InstanceSettings) {
    this.settings = settings;
    this.others = new Others(settings);
  }

  get isOutOfPatience(): boolean {
    return this.unledMs >= this.settings.patienceMs;
  }

  get boundVoters(): KnownMember[] {
    return [...this.bonds.values()].flatMap(votersOf);
  }

  emit(effect: Effect): void {
    this.effects.push(effect);
  }

  pledgeTo(bond: Bond): void {
    this.pledge = bond.cluster;
    this.unledMs = 0;
    this.bonds.set(bond.cluster, bond);
  }

  /** Only for a bootstrap that its proposer has cancelled, so that no log lists this incarnation. */
  takePledgeBack(): void {
    this.bonds.delete(this.pledge);
    this.pledge = 0;
  }

  /** Starts a new incarnation. The bonds are kept: the other voters may continue without this one. */
  restart(reason: RestartReason): void {
    this.birth += 1;
    this.pledge = 0;
    this.others.dropQuestions();
    this.emit({ kind: 'restart', reason });
  }

  isLost({ halves }: Bond): boolean {
    const left = (half: readonly KnownMember[]) => half.filter(voter => !this.isGone(voter));
    return halves.some(half => left(half).length < majority(half.length));
  }

  /** A silent voter that is still listed may only be partitioned, so it does not count as gone. */
  isGone(voter: KnownMember): boolean {
    const { address, lostAfterMs } = this.settings;
    if (voter.address === address) return !this.is(voter);
    if (this.others.isSucceeded(voter)) return true;
    return this.unledMs >= lostAfterMs && this.others.isMissing(voter.address);
  }

  is({ id, birth }: KnownMember): boolean {
    return id === this.settings.id && birth === this.birth;
  }
}
