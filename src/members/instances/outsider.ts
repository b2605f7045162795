// An instance that has not joined either joins a cluster that it hears of, or bootstraps one (docs/adr/0031).
//
// A bootstrap needs a promise from every instance on one identical discovery list, and promises never time out. So two
// clusters can arise only from two lists that have no live instance in common.

import { randomId } from '../../base/clock.ts';
import { type Card, pledgedBond, votersOf } from './card.ts';
import { TOKEN_MARGIN } from './entry.ts';
import type { Facts, Wait } from './io.ts';
import { byAge } from './rivals.ts';
import { residenceOf, spread } from './seats.ts';
import type { Self } from './self.ts';
import { voterCount } from './votes.ts';

type Stage =
  | { readonly kind: 'unpledged'; agreedMs: number }
  | {
      readonly kind: 'proposing';
      readonly founders: readonly Card[];
      readonly voters: readonly Card[];
    }
  | { readonly kind: 'promised'; readonly founder: Card }
  | { readonly kind: 'entering' };

export class Outsider {
  readonly #self: Self;
  #stage: Stage = { kind: 'entering' };

  constructor(self: Self) {
    this.#self = self;
  }

  get card(): Pick<Card, 'list' | 'proposes'> {
    const { bonds, others } = this.#self;
    if (this.#stage.kind !== 'proposing')
      return { list: bonds.size === 0 ? others.list : [], proposes: false };
    return { list: this.#stage.founders.map(({ address }) => address), proposes: true };
  }

  /** The instance has joined, so its promise can no longer be cancelled. */
  entered(): void {
    this.#stage = { kind: 'entering' };
  }

  tick(own: Card, facts: Facts, passedMs: number): void {
    const self = this.#self;
    const stage = this.#stage;
    const led = self.others.cards.filter(({ founded }) => founded !== 0).sort(byAge);
    const host = led.find(({ pledge }) => self.pledge === 0 || pledge === self.pledge);
    if (host !== undefined) return this.#enter(host);
    if (stage.kind === 'proposing') return this.#collect(stage, facts, led.length > 0);
    if (self.pledge !== 0) return this.#keepPledge(led.length > 0);
    if (stage.kind === 'unpledged') return this.#seekFounding(own, stage, passedMs);
    this.#stage = { kind: 'unpledged', agreedMs: 0 };
  }

  get wait(): Wait {
    if (this.#self.pledge !== 0)
      return { code: this.#stage.kind === 'entering' ? 'entering' : 'founding' };
    return this.#obstacle() ?? { code: 'founding' };
  }

  #enter(member: Card): void {
    this.#self.pledgeTo(pledgedBond(member)!);
    this.entered();
  }

  #keepPledge(hearsOtherCluster: boolean): void {
    const self = this.#self;
    const stage = this.#stage;
    if (stage.kind === 'promised' && this.#isCalledOff(stage.founder)) self.takePledgeBack();
    else if (self.isOutOfPatience || (stage.kind === 'promised' && hearsOtherCluster))
      self.restart('refused');
  }

  /** Whether the proposer cancelled the bootstrap. After a successful one, its incarnation never changes its pledge. */
  #isCalledOff({ id, birth, address, pledge }: Card): boolean {
    const now = this.#self.others.lastAt(address);
    return now?.id === id && now.birth === birth && now.pledge !== pledge;
  }

  #seekFounding(own: Card, stage: { agreedMs: number }, passedMs: number): void {
    const self = this.#self;
    if (self.others.cards.some(card => this.#waitsForRefusal(card))) return self.restart('refused');
    for (const bond of self.bonds.values()) {
      if (self.isOutOfPatience && self.isLost(bond)) self.bonds.delete(bond.cluster);
    }
    if (self.bonds.size > 0) return;
    const founder = self.others.cards.find(card => this.#mayPromise(card));
    if (founder !== undefined) return this.#promise(founder);
    stage.agreedMs = this.#obstacle() === null ? stage.agreedMs + passedMs : 0;
    if (stage.agreedMs > self.settings.quietMs) this.#propose(own);
  }

  /**
   * The other instance has abandoned a bootstrap that lists this incarnation, and can't know that it never promised.
   */
  #waitsForRefusal({ pledge, bonds }: Card): boolean {
    return pledge === 0 && bonds.flatMap(votersOf).some(voter => this.#self.is(voter));
  }

  #mayPromise(founder: Card): boolean {
    const self = this.#self;
    if (!founder.proposes || !this.#hasSameList(founder)) return false;
    return votersOf(pledgedBond(founder)).every(
      voter => voter.id !== self.settings.id || self.is(voter),
    );
  }

  #hasSameList({ list }: Card): boolean {
    return list.join() === this.#self.others.list.join();
  }

  #promise(founder: Card): void {
    this.#self.pledgeTo(pledgedBond(founder)!);
    this.#stage = { kind: 'promised', founder };
  }

  /**
   * The reason why bootstrap can't start; null when enough instances are listed, all answer, and all see the same list.
   */
  #obstacle(): Wait | null {
    const { others, settings } = this.#self;
    const { list } = others;
    if (!list.includes(settings.address)) return { code: 'unlisted', addresses: list };
    if (list.length < settings.foundersMin) return { code: 'tooFew', addresses: list };
    const rest = list.filter(address => address !== settings.address);
    const silent = rest.filter(address => others.at(address) === null);
    if (silent.length > 0)
      return { code: 'noAnswer', addresses: silent, problem: others.problemAt(silent[0]!) };
    const addresses = rest.filter(address => !this.#hasSameList(others.at(address)!));
    return addresses.length > 0 ? { code: 'disagree', addresses } : null;
  }

  /** Proposes a bootstrap if this instance has the newest state. Ties go to the first on the list. */
  #propose(own: Card): void {
    const self = this.#self;
    const founders = self.others.list.map(address => self.others.at(address) ?? own);
    const [first, ...rest] = founders.toSorted((a, b) => b.copy.index - a.copy.index);
    if (first !== own) return;
    const voters = spread([own], rest, voterCount(founders.length, self.settings.votersMax));
    const half = voters.map(({ id, birth, address }) => ({ id, birth, address }));
    self.pledgeTo({ cluster: randomId(self.settings.random), halves: [half] });
    this.#stage = { kind: 'proposing', founders, voters };
  }

  #collect(stage: Stage & { kind: 'proposing' }, facts: Facts, hearsOtherCluster: boolean): void {
    const self = this.#self;
    const hasPromised = (card: Card) =>
      self.is(card) || self.others.at(card.address)?.pledge === self.pledge;
    if (hearsOtherCluster || self.isOutOfPatience) {
      self.takePledgeBack();
      this.#stage = { kind: 'unpledged', agreedMs: 0 };
    } else if (stage.founders.every(hasPromised)) this.#found(stage, facts);
  }

  /**
   * The first index is the time in microseconds. A log grows by less than one entry per microsecond, so the new log
   * starts above all earlier ones.
   */
  #found({ founders, voters }: Stage & { kind: 'proposing' }, facts: Facts): void {
    const self = this.#self;
    const known = Math.max(...founders.map(({ copy }) => copy.token));
    const index = Math.max(Math.floor(facts.wall * 1000), known + TOKEN_MARGIN);
    const residences = new Map(voters.map(card => [card.id, residenceOf(card)]));
    self.others.dropQuestions();
    const founding = { cluster: self.pledge, index, voters: residences };
    // Only a former guest knows a token and has no state.
    self.emit({ kind: 'found', founding, hasLostState: known > 0 && facts.copy.index === 0 });
    this.entered();
  }
}
