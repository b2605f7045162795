// An instance that has not joined either joins a cluster that it hears of, or bootstraps one (docs/adr/0031).
//
// A bootstrap needs a promise from every instance on one identical discovery list, and promises never time out. So two
// clusters can arise only from two lists that have no live instance in common.

import { randomId } from '../../base/clock.ts';
import { bootstrapFormats } from '../formats.ts';
import { TOKEN_MARGIN } from './admit.ts';
import type { Facts, WaitReason } from './io.ts';
import type { LocalInstance } from './local-instance.ts';
import { recordOf, spreadOverZones } from './placement.ts';
import { byAge } from './split-brain.ts';
import { formatsReadBy, type InstanceStatus, promisedVoterSet, votersOf } from './status.ts';
import { voterCount } from './votes.ts';

type Stage =
  | { readonly kind: 'unpledged'; agreedMs: number }
  | {
      readonly kind: 'proposing';
      readonly participants: readonly InstanceStatus[];
      readonly voters: readonly InstanceStatus[];
      readonly formats: number;
    }
  | { readonly kind: 'promised'; readonly proposer: InstanceStatus }
  | { readonly kind: 'entering' };

export class Joiner {
  readonly #self: LocalInstance;
  #stage: Stage = { kind: 'entering' };

  constructor(self: LocalInstance) {
    this.#self = self;
  }

  get status(): Pick<InstanceStatus, 'list' | 'proposes'> {
    const { voterSets: bonds, peers } = this.#self;
    if (this.#stage.kind !== 'proposing')
      return { list: bonds.size === 0 ? peers.list : [], proposes: false };
    return { list: this.#stage.participants.map(({ address }) => address), proposes: true };
  }

  /** The instance has joined, so its promise can no longer be cancelled. */
  markJoined(): void {
    this.#stage = { kind: 'entering' };
  }

  tick(own: InstanceStatus, facts: Facts, passedMs: number): void {
    const self = this.#self;
    const stage = this.#stage;
    const led = self.peers.statuses.filter(({ founded }) => founded !== 0).sort(byAge);
    const host = led.find(
      ({ pledge }) => self.promisedCluster === 0 || pledge === self.promisedCluster,
    );
    if (host !== undefined) return this.#join(host);
    if (stage.kind === 'proposing') return this.#collectPromises(stage, facts, led.length > 0);
    if (self.promisedCluster !== 0) return this.#waitOnPromise(led.length > 0);
    if (stage.kind === 'unpledged') return this.#tryBootstrap(own, stage, passedMs);
    this.#stage = { kind: 'unpledged', agreedMs: 0 };
  }

  get wait(): WaitReason {
    if (this.#self.promisedCluster !== 0)
      return { code: this.#stage.kind === 'entering' ? 'entering' : 'founding' };
    return this.#obstacle() ?? { code: 'founding' };
  }

  #join(member: InstanceStatus): void {
    this.#self.promise(promisedVoterSet(member)!);
    this.markJoined();
  }

  #waitOnPromise(hearsOtherCluster: boolean): void {
    const self = this.#self;
    const stage = this.#stage;
    if (stage.kind === 'promised' && this.#isCancelled(stage.proposer)) self.withdrawPromise();
    else if (self.isLeaderOverdue || (stage.kind === 'promised' && hearsOtherCluster))
      self.restart('refused');
  }

  /** Whether the proposer cancelled the bootstrap. After a successful one, its incarnation never changes its pledge. */
  #isCancelled({ id, birth, address, pledge }: InstanceStatus): boolean {
    const now = this.#self.peers.lastStatusAt(address);
    return now?.id === id && now.birth === birth && now.pledge !== pledge;
  }

  #tryBootstrap(own: InstanceStatus, stage: { agreedMs: number }, passedMs: number): void {
    const self = this.#self;
    if (self.peers.statuses.some(status => this.#waitsForRefusal(status)))
      return self.restart('refused');
    for (const voterSet of self.voterSets.values()) {
      if (self.isLeaderOverdue && self.isLost(voterSet)) self.voterSets.delete(voterSet.cluster);
    }
    if (self.voterSets.size > 0) return;
    const proposer = self.peers.statuses.find(status => this.#mayPromise(status));
    if (proposer !== undefined) return this.#promise(proposer);
    stage.agreedMs = this.#obstacle() === null ? stage.agreedMs + passedMs : 0;
    if (stage.agreedMs > self.settings.quietMs) this.#propose(own);
  }

  /**
   * The other instance has abandoned a bootstrap that lists this incarnation, and can't know that it never promised.
   */
  #waitsForRefusal({ pledge, bonds }: InstanceStatus): boolean {
    return pledge === 0 && bonds.flatMap(votersOf).some(voter => this.#self.isSelf(voter));
  }

  #mayPromise(proposer: InstanceStatus): boolean {
    const self = this.#self;
    if (!proposer.proposes || !this.#hasSameList(proposer)) return false;
    return votersOf(promisedVoterSet(proposer)).every(
      voter => voter.id !== self.settings.id || self.isSelf(voter),
    );
  }

  #hasSameList({ list }: InstanceStatus): boolean {
    return list.join() === this.#self.peers.list.join();
  }

  #promise(proposer: InstanceStatus): void {
    this.#self.promise(promisedVoterSet(proposer)!);
    this.#stage = { kind: 'promised', proposer };
  }

  /**
   * The reason why bootstrap can't start; null when enough instances are listed, all answer, and all see the same list.
   */
  #obstacle(): WaitReason | null {
    const { peers, settings } = this.#self;
    const { list } = peers;
    if (!list.includes(settings.address)) return { code: 'unlisted', addresses: list };
    if (list.length < settings.foundersMin) return { code: 'tooFew', addresses: list };
    const rest = list.filter(address => address !== settings.address);
    const silent = rest.filter(address => peers.statusAt(address) === null);
    if (silent.length > 0)
      return { code: 'noAnswer', addresses: silent, problem: peers.problemAt(silent[0]!) };
    const addresses = rest.filter(address => !this.#hasSameList(peers.statusAt(address)!));
    return addresses.length > 0 ? { code: 'disagree', addresses } : null;
  }

  /** Proposes a bootstrap if this instance has the newest state. Ties go to the first on the list. */
  #propose(own: InstanceStatus): void {
    const self = this.#self;
    const participants = self.peers.list.map(address => self.peers.statusAt(address) ?? own);
    const [first, ...rest] = participants.toSorted((a, b) => b.copy.index - a.copy.index);
    if (first !== own) return;
    const releases = participants.map(status => ({ ...status, reads: formatsReadBy(status) }));
    // An instance that can't read the kept state promises like the others, and is never admitted.
    const formats = Math.max(self.stateFormats, bootstrapFormats(releases));
    const able = rest.filter(status => formatsReadBy(status) >= formats);
    const voters = spreadOverZones(
      [own],
      able,
      voterCount(able.length + 1, self.settings.votersMax),
    );
    const half = voters.map(({ id, birth, address }) => ({ id, birth, address }));
    self.promise({ cluster: randomId(self.settings.random), halves: [half] });
    this.#stage = { kind: 'proposing', participants, voters, formats };
  }

  #collectPromises(
    stage: Stage & { kind: 'proposing' },
    facts: Facts,
    hearsOtherCluster: boolean,
  ): void {
    const self = this.#self;
    const hasPromised = (status: InstanceStatus) =>
      self.isSelf(status) || self.peers.statusAt(status.address)?.pledge === self.promisedCluster;
    if (hearsOtherCluster || self.isLeaderOverdue) {
      self.withdrawPromise();
      this.#stage = { kind: 'unpledged', agreedMs: 0 };
    } else if (stage.participants.every(hasPromised)) this.#bootstrap(stage, facts);
  }

  /**
   * The first index is the time in microseconds. A log grows by less than one entry per microsecond, so the new log
   * starts above all earlier ones.
   */
  #bootstrap({ participants, voters, formats }: Stage & { kind: 'proposing' }, facts: Facts): void {
    const self = this.#self;
    const known = Math.max(...participants.map(({ copy }) => copy.token));
    const index = Math.max(Math.floor(facts.wall * 1000), known + TOKEN_MARGIN);
    const records = new Map(voters.map(status => [status.id, recordOf(status)]));
    self.peers.forgetProbes();
    const founding = { cluster: self.promisedCluster, index, voters: records, formats };
    // Only a former guest knows a token and has no state.
    self.emit({ kind: 'bootstrap', founding, hasLostState: known > 0 && facts.copy.index === 0 });
    this.markJoined();
  }
}
