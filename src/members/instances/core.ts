// An instance without a name or a disk, as a function of its inputs (io.ts).
//
//   outsider --joins/bootstraps (outsider.ts)---> member or guest; a leader admits (entry.ts, votes.ts)
//       ^---- removed, its cluster is lost, or an older one is met (rivals.ts): a new birth ----'

import { unreachable } from '../../raft/assert.ts';
import { everybodyOn, lists, type Page } from '../address-book.ts';
import { type Bond, type Card, NO_COPY } from './card.ts';
import type { Effect, Facts, Input, InstanceSettings, Wait } from './io.ts';
import { Outsider } from './outsider.ts';
import { Rivals } from './rivals.ts';
import { Self } from './self.ts';
import { nextStep } from './votes.ts';

const TICK_MS = { news: 5, busy: 200, idle: 1000 };
const LOOK_MS = { unled: 500, voter: 900, other: 5000 };
/** A paused process has not listened, so that time does not count as the silence of others. */
const PASSED_MS_MAX = 1500;
/** The last instance stays this long, to tell the others of their removal and to look for a successor. */
const LAST_MS = 600;

export class InstanceCore {
  readonly #self: Self;
  readonly #outsider: Outsider;
  readonly #rivals: Rivals;
  #card: Card;
  #facts: Facts | null = null;
  /** Time since the last discovery lookup returned; null while a lookup is in flight. */
  #unlookedMs: number | null = Number.POSITIVE_INFINITY;
  #aloneMs = 0;
  #isRemoved = false;
  #needsState = false;
  /** The number of discovery results still to come, up to and including the first lookup after `leave`. */
  #looksOwed = 0;
  #sinceLastLookMs = 0;

  constructor(settings: InstanceSettings) {
    this.#self = new Self(settings);
    this.#outsider = new Outsider(this.#self);
    this.#rivals = new Rivals(this.#self);
    this.#card = this.#newCard(1);
  }

  step(input: Input): void {
    if (input.kind === 'tick') this.#tick(input.facts);
    else if (this.#note(input)) this.#self.emit({ kind: 'tickWithin', ms: TICK_MS.news });
  }

  /** The effects since the last call. */
  ready(): Effect[] {
    return this.#self.effects.splice(0);
  }

  get card(): Card {
    return this.#card;
  }

  /** The instances of other working clusters of this service. */
  get rivals(): Card[] {
    return this.#isMember ? this.#rivals.cards.filter(({ founded }) => founded !== 0) : [];
  }

  /** Null on a member whose cluster has a leader, or is just electing one. */
  get wait(): Wait | null {
    const self = this.#self;
    if (this.#isMember && !self.isOutOfPatience) return null;
    if (!this.#isMember && (self.pledge !== 0 || self.bonds.size === 0)) return this.#outsider.wait;
    const awaited = self.boundVoters.filter(voter => !self.is(voter) && !self.isGone(voter));
    const addresses = [...new Set(awaited.map(({ address }) => address))];
    return {
      code: 'voters',
      addresses: addresses.filter(address => self.others.at(address) === null),
    };
  }

  /** True for guests too: they are bound to their cluster as members are. */
  get #isMember(): boolean {
    const { settings, birth } = this.#self;
    if (this.#facts === null || this.#facts.founded === 0) return false;
    const { page } = this.#facts;
    return lists(page, settings.id, birth) || page.guests.get(settings.id)?.birth === birth;
  }

  get #isLed(): boolean {
    return this.#isMember && this.#facts!.isLed;
  }

  /** Records an input. Returns whether there may be something to decide. */
  #note(input: Exclude<Input, { kind: 'tick' }>): boolean {
    const self = this.#self;
    switch (input.kind) {
      case 'listed':
        this.#looksOwed = Math.max(0, this.#looksOwed - 1);
        this.#unlookedMs = this.#looksOwed > 0 ? Number.POSITIVE_INFINITY : 0;
        return self.others.setList(input.addresses);
      case 'heard':
        return self.others.heard(input.card);
      case 'answered':
        self.others.answered(input.address, input.problem);
        return false;
      case 'confirmed':
        this.#rivals.confirmed(input.rival);
        return true;
      case 'removed':
        this.#isRemoved = true;
        return true;
      case 'needsState':
        this.#needsState = true;
        return true;
      case 'leave':
        self.isLeaving = true;
        // A successor may have been listed since the last discovery lookup.
        this.#looksOwed = this.#unlookedMs === null ? 2 : 1;
        if (this.#unlookedMs !== null) this.#unlookedMs = Number.POSITIVE_INFINITY;
        return true;
      default:
        return unreachable(input);
    }
  }

  #tick(facts: Facts): void {
    const self = this.#self;
    const passedMs = this.#pass(facts);
    if (self.isLeaving && this.#mayEnd(facts)) return self.emit({ kind: 'left' });
    if (this.#isRemoved) self.restart('removed');
    else if (this.#isMember) this.#takePart(facts);
    else this.#outsider.tick(this.#card, facts, passedMs);
    this.#isRemoved = false;
    this.#renewCard();
    this.#look(facts);
    if (!self.effects.some(({ kind }) => kind === 'restart' || kind === 'found')) this.#ask(facts);
    const isIdle = this.#isLed && facts.followers === null && !self.isLeaving;
    self.emit({ kind: 'tickWithin', ms: isIdle ? TICK_MS.idle : TICK_MS.busy });
  }

  #pass(facts: Facts): number {
    const self = this.#self;
    const ms = Math.min(facts.now - (this.#facts ?? facts).now, PASSED_MS_MAX);
    this.#facts = facts;
    self.unledMs = facts.isLed ? 0 : self.unledMs + ms;
    this.#aloneMs = facts.followers?.length === 0 ? this.#aloneMs + ms : 0;
    if (this.#unlookedMs !== null) this.#unlookedMs += ms;
    if (self.isLeaving && this.#looksOwed === 0)
      this.#sinceLastLookMs += Math.min(ms, TICK_MS.busy);
    self.others.pass(
      ms,
      new Set(addressesOf([...self.boundVoters, ...everybodyOn(facts.page).values()])),
    );
    return ms;
  }

  #takePart(facts: Facts): void {
    const self = this.#self;
    const bond = bondOf(facts.page);
    this.#outsider.entered();
    if (facts.isLed) self.bonds.clear();
    self.bonds.set(bond.cluster, bond);
    if (this.#rivals.tick(facts)) return;
    if (self.isOutOfPatience && self.isLost(bond) && !this.#hearsOfLeader)
      return self.restart('lost');
    const step = facts.followers === null ? null : nextStep(self, facts, facts.followers);
    if (step !== null) self.emit(step);
  }

  get #hearsOfLeader(): boolean {
    const { others, pledge } = this.#self;
    return others.cards.some(card => card.pledge === pledge && card.founded !== 0);
  }

  /** Whether a leaving instance may stop. Even a non-voter waits for its removal: the leader may be promoting it. */
  #mayEnd({ founded, copy, page }: Facts): boolean {
    const self = this.#self;
    if (this.#isRemoved) return true;
    if (copy.index > 0 && this.#mayHaveLastCopy) return false;
    if (self.isOutOfPatience) return true;
    if (founded === 0) return !self.boundVoters.some(voter => self.is(voter));
    if (copy.index === 0 && !page.members.has(self.settings.id)) return !this.#isLed;
    return this.#aloneMs >= LAST_MS && !this.#expectsSuccessor;
  }

  /** Without this instance, those that stay or were just listed would bootstrap an empty cluster. */
  get #mayHaveLastCopy(): boolean {
    if (this.#self.others.cards.some(({ isLeaving, state }) => !isLeaving && state === 'held'))
      return false;
    return this.#sinceLastLookMs < LAST_MS || this.#expectsSuccessor;
  }

  /** An address that is listed and has never answered may be an instance that is starting. */
  get #expectsSuccessor(): boolean {
    const { others, settings } = this.#self;
    const isStarting = (address: string) =>
      address !== settings.address && others.lastAt(address) === null;
    return others.list.some(isStarting) || others.cards.some(({ isLeaving }) => !isLeaving);
  }

  #look({ page }: Facts): void {
    const role = page.config.voters.includes(this.#self.settings.id) ? 'voter' : 'other';
    if (this.#unlookedMs === null || this.#unlookedMs < LOOK_MS[this.#isLed ? role : 'unled'])
      return;
    this.#unlookedMs = null;
    this.#self.emit({ kind: 'look' });
  }

  #ask(facts: Facts): void {
    const self = this.#self;
    for (const address of new Set(this.#toAsk(facts))) {
      if (address === self.settings.address) continue;
      if (self.others.beginQuestion(address, this.#card.serial))
        self.emit({ kind: 'ask', address });
    }
  }

  /**
   * The addresses to probe; none in a stable cluster. Listed non-members are probed because they may be about to
   * bootstrap another cluster.
   */
  #toAsk({ page }: Facts): string[] {
    const { others, boundVoters, isLeaving } = this.#self;
    const voters = addressesOf(boundVoters);
    if (!this.#isLed) return this.#hearsOfLeader ? voters : [...voters, ...others.listed];
    const members = new Set(addressesOf([...everybodyOn(page).values()]));
    const strangers = others.list.filter(address => !members.has(address));
    const hasWish =
      isLeaving || (this.#card.state !== 'unwanted' && page.guests.has(this.#card.id));
    return [...strangers, ...addressesOf(this.#rivals.cards), ...(hasWish ? voters : [])];
  }

  #renewCard(): void {
    const card = this.#newCard(this.#card.serial);
    if (JSON.stringify(card) !== JSON.stringify(this.#card))
      this.#card = { ...card, serial: card.serial + 1 };
  }

  #newCard(serial: number): Card {
    const { settings, birth, pledge, bonds, isLeaving } = this.#self;
    const { name, id, address, zone, since, version } = settings;
    const wish = this.#needsState ? 'wanted' : 'unwanted';
    return {
      name,
      id,
      birth,
      serial,
      address,
      zone,
      since,
      version,
      isLeaving,
      pledge,
      ...this.#outsider.card,
      bonds: [...bonds.values()],
      state: this.#facts?.copy.index ? 'held' : wish,
      copy: this.#facts === null || this.#isMember ? NO_COPY : this.#facts.copy,
      founded: this.#isLed ? this.#facts!.founded : 0,
      outlives: this.#rivals.outlived,
    };
  }
}

function bondOf({ cluster, config, members }: Page): Bond {
  const voterOf = (id: number) => {
    const { birth, address } = members.get(id)!;
    return { id, birth, address };
  };
  const halves = [config.voters, config.outgoing].filter(half => half.length > 0);
  return { cluster, halves: halves.map(half => half.map(voterOf)) };
}

function addressesOf(places: readonly { readonly address: string }[]): string[] {
  return places.map(({ address }) => address);
}
