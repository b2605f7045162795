// What this node is in its cluster, and whom it takes for whom. Without data it waits for its place
// (admission.ts); with data it knows the others by its address book, by how they introduce themselves,
// and, when one can't be found any more, by its own settings. Links are bound to births: a message to
// or from a replica that lost its disk never counts for the one that came after it.

import { type Clock, type Random, randomId, type Timer } from '../../base/clock.ts';
import type { LogLevel } from '../../base/log.ts';
import {
  AddressBook,
  bookData,
  knownMembers,
  lists,
  type Page,
  type Residence,
} from '../../members/address-book.ts';
import { Admission, type Introduced, type Words } from '../../members/admission.ts';
import {
  askedFormats,
  Formats,
  foundingFormats,
  type UpgradeState,
} from '../../members/formats.ts';
import { nextStep, type Sight, type Step } from '../../members/tending.ts';
import { Whereabouts } from '../../members/whereabouts.ts';
import type { Configuration, Entry, LogIndex, NodeId } from '../../raft/types.ts';
import type { Heir } from '../../storage/log-store.ts';
import type { Answer, Doorkeeper, GuardedTransport } from '../../transport/transport.ts';
import type { HelloRefusal } from '../../wire/handshake.ts';
import type { Introduction, Origin, PeerAddress } from '../../wire/introduction.ts';
import { WIRE_VERSION } from '../../wire/message.ts';
import { Complaint, lostQuorum } from './complaint.ts';
import { Dismissal } from './dismissal.ts';
import { Newcomers } from './newcomers.ts';
import { leftBehind, Succession } from './succession.ts';

export interface StandingParts {
  readonly id: NodeId;
  readonly birth: number;
  /** What people have chosen to keep new clusters apart. */
  readonly clusterId: number;
  /** Under which the others find this node; empty: where the book says. */
  readonly address: string;
  readonly peers: readonly PeerAddress[];
  /** Waits until a living cluster adds it. */
  readonly join: boolean;
  /** Asks to be taken back in its former place when its data is gone. */
  readonly returns: boolean;
  readonly words: Words;
  readonly transport: GuardedTransport;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: (level: LogLevel, message: string) => void;
  /** Calls have failed by then if there is no leader. */
  readonly requestTimeoutMs: number;
  /** An upgrade is finished as soon as all members have the new release; else somebody has to say so. */
  readonly finishesUpgrades: boolean;
}

/** What a node's standing asks of the node. */
export interface StandingHost {
  readonly leader: NodeId;
  readonly isLeader: boolean;
  found(config: Configuration, data: Uint8Array): void;
  campaign(): void;
  /** Neither votes nor is voted for while that is so. */
  abstain(isSo: boolean): void;
  /** On disk, for the next start (succession.ts). */
  keepHeir(heir: Origin | null): void;
  /** As the leader: the next step of what is wished for. */
  take(step: Step, page: Page): void;
  /** A committed configuration is without this replica; `by` says so if it was not the own log. */
  removed(by: Introduction | null): void;
}

type Written = Pick<Entry, 'index' | 'config' | 'data'>;
type Founding = Pick<Introduction, 'cluster' | 'members' | 'formats'>;

/** Questions while there is no place yet: often at first, for all founders start at about the same time. */
const ASK_FIRST_MS = 25;
const ASK_MAX_MS = 1000;
const TEND_MS = 250;
const SEEK_MS = 1000;
/** How long a process stays away when another one with the same data is connected; up to twice as long. */
const ASIDE_MS = 2500;
/** After so long without its link a member may be replaced by one that asks for its place. */
const GONE_MS = 2000;

export class Standing implements Doorkeeper {
  readonly #parts: StandingParts;
  readonly #host: StandingHost;
  readonly #run: number;
  readonly #book: AddressBook;
  #admission: Admission;
  readonly #succession: Succession;
  /** The identity of the cluster; 0 while this node has no place in one. */
  #cluster = 0;
  readonly #whereabouts = new Whereabouts(member => this.#isLinked(member));
  /** What a member with a newer book has told of the others. */
  #hearsay: Introduction | null = null;
  readonly #formats: Formats;
  readonly #newcomers: Newcomers;
  readonly #dismissal: Dismissal;
  #timer: Timer | null = null;
  #askMs = ASK_FIRST_MS;
  readonly #complaint: Complaint;
  #soughtAt = Number.NEGATIVE_INFINITY;
  /** Addresses that have not answered yet. */
  readonly #asked = new Set<string>();
  /** Until then another process with this data has the right of way. */
  #asideUntil = Number.NEGATIVE_INFINITY;
  /** This node has founded, and may stand for election at once. */
  #opens = false;
  #isOver = false;
  /** The own log has named this replica. */
  #isMember = false;
  /** Others may found a cluster together with this node. */
  #mayFound: boolean;

  constructor(parts: StandingParts, host: StandingHost) {
    this.#parts = parts;
    this.#host = host;
    this.#book = new AddressBook(parts.clusterId);
    this.#run = randomId(parts.random);
    this.#complaint = new Complaint(parts.clock, parts.log);
    this.#mayFound = !parts.join;
    this.#formats = new Formats(parts.id, member => this.#isLinked(member));
    this.#newcomers = new Newcomers(parts.clock);
    this.#dismissal = new Dismissal({
      ...parts,
      known: () => ({ newest: this.#book.newest, hearsay: this.#hearsay }),
      removed: by => host.removed(by),
    });
    const founders = parts.join ? null : parts.peers.map(({ id }) => id);
    this.#admission = new Admission({ ...parts, founders, lacksState: false });
    this.#succession = new Succession({ ...parts, keepHeir: heir => host.keepHeir(heir) });
    parts.transport.guard(this);
  }

  get book(): AddressBook {
    return this.#book;
  }

  /** 0 while this node has no place in a cluster. */
  get cluster(): number {
    return this.#cluster;
  }

  get upgrade(): UpgradeState {
    return this.#formats.state(this.#book.newest);
  }

  /** A node without data that has asked here for its place. */
  newcomer(id: NodeId): Introduction | undefined {
    return this.#newcomers.get(id);
  }

  waitingAt(address: string): NodeId | undefined {
    const { members, wishes } = this.#book.newest;
    const there = [...this.#newcomers.present()].filter(([, theirs]) => theirs.address === address);
    return there.map(([id]) => id).findLast(id => !members.has(id) && !wishes.has(id));
  }

  /** Null while this node has a place in a cluster; otherwise, for whom or what it waits. */
  get waitsFor(): string | null {
    if (this.#cluster === 0) return this.#admission.reason;
    if (this.#succession.reason !== null) return this.#succession.reason;
    if (this.#host.leader !== 0) return null;
    return lostQuorum(this.#book.newest, this.#newcomers.present(), this.#parts.words);
  }

  /** The node runs; `found` on disk is what its state machine and its log say of the cluster. */
  begin(found: readonly Written[], appliedIndex: LogIndex, heir: Heir | null): void {
    const [first, ...rest] = found;
    if (first !== undefined) this.#book.restore(first);
    this.#enter(rest, appliedIndex, heir);
  }

  /**
   * The address book was part of a state that is lost. Unless the log has a later one, the others are asked
   * who belongs to the cluster, as by a new node; but this one has voted, so it founds nothing.
   */
  beginWithoutBook(inLog: readonly Written[], commitIndex: LogIndex, heir: Heir | null): void {
    this.#mayFound = false;
    this.#admission = new Admission({ ...this.#parts, founders: null, lacksState: true });
    this.#enter(inLog, commitIndex, heir);
  }

  #enter(inLog: readonly Written[], committedIndex: LogIndex, heir: Heir | null): void {
    for (const entry of inLog) this.#book.append(entry);
    this.#book.commitTo(committedIndex);
    this.#learned();
    if (this.#cluster === 0) this.#decide();
    if (heir?.of === this.#cluster) this.#succession.recall(heir, this.#book.newest);
    this.#tick();
  }

  end(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    this.#dismissal.cancel();
  }

  // -------------------------------------------------------------------------- the log

  appended(entry: Entry): void {
    this.#book.append(entry);
    this.#learned();
  }

  applied(entry: Entry): void {
    this.#book.commitTo(entry.index);
    this.#learned();
    this.#checkRemoved();
    if (this.#host.isLeader) this.#tickAfter(0);
  }

  restored(page: Written): void {
    this.#book.restore(page);
    this.#learned();
    this.#checkRemoved();
  }

  #learned(): void {
    const { newest } = this.#book;
    if (this.#hearsay !== null && this.#hearsay.index <= newest.index) this.#hearsay = null;
    // The log of a recovered cluster begins with books of the old one: a newcomer that took on that identity
    // would be turned away before it has the rest.
    if (newest.cluster !== 0 && this.#hearsay === null) this.#cluster = newest.cluster;
    const { id, birth } = this.#parts;
    this.#isMember ||= lists(newest, id, birth);
    this.#announce();
  }

  /** A node that was a member and is none any more has done its work. */
  #checkRemoved(): void {
    const { committed, newest } = this.#book;
    const { id, birth } = this.#parts;
    if (!this.#isMember || lists(committed, id, birth) || lists(newest, id, birth)) return;
    this.#host.removed(null);
  }

  // -------------------------------------------------------------------------- the door

  get introduction(): Introduction {
    const { birth, peers, returns } = this.#parts;
    const isLed = this.#host.leader !== 0;
    const { newest } = this.#book;
    const formats = { formats: askedFormats(newest), reads: WIRE_VERSION };
    const self = { ...formats, birth, run: this.#run, address: this.#address, returns, isLed };
    if (this.#cluster !== 0) {
      return {
        ...self,
        cluster: this.#cluster,
        index: newest.index,
        members: knownMembers(newest),
        // Members that were told of nothing could go on as the cluster that is over.
        origin: this.#succession.heir ?? newest.origin,
      };
    }
    const founders = this.#mayFound ? peers.map(peer => ({ ...peer, birth: 0 })) : [];
    return { ...self, cluster: 0, index: 0, members: founders, origin: null };
  }

  get #address(): string {
    const { id, address } = this.#parts;
    return address === '' ? (this.#book.newest.members.get(id)?.address ?? '') : address;
  }

  /** Not by what others have said: one of them may want to stand in for that node. */
  addressesOf(peer: NodeId): readonly string[] {
    const { members, wishes } = this.#book.newest;
    const setting = this.#parts.peers.find(({ id }) => id === peer);
    const places = [members.get(peer), wishes.get(peer), setting];
    return places.map(place => place?.address ?? '').filter(address => address !== '');
  }

  refusal(peer: NodeId, theirs: Introduction): HelloRefusal | null {
    if (this.#cluster === 0 || theirs.cluster === 0) return 'undecided';
    if (this.#isAside) return 'aside';
    const { newest, committed } = this.#book;
    if (lists(newest, peer, theirs.birth) || lists(committed, peer, theirs.birth)) return null;
    // It knows a later configuration than this node does, which was away and has to hear of it.
    if (theirs.index > newest.index) return null;
    const wasMember = theirs.members.some(({ id, birth }) => id === peer && birth === theirs.birth);
    return wasMember && committed.index > theirs.index ? 'removed' : 'unknownPeer';
  }

  met(peer: NodeId, theirs: Introduction, refusal: HelloRefusal | null): void {
    // Who stands aside may be a copy, and says where the copy is.
    if (this.#isOver || this.#isAside || refusal === 'aside') return;
    if (this.#cluster === 0) return this.#heard(peer, theirs);
    if (theirs.cluster === 0) return this.#newcomers.heard(peer, theirs);
    if (theirs.cluster !== this.#cluster) return this.#metStranger(peer, theirs);
    if (refusal === 'twin') return this.#stepAside();
    if (refusal === 'removed' && theirs.index > this.#book.committed.index) {
      return this.#dismissal.heard(theirs);
    }
    this.#formats.heard(peer, theirs);
    this.#succession.heard(peer, theirs, this.#book.newest);
    this.#weighSuccession();
    this.#whereabouts.heard(peer, theirs, this.#book.newest.members.get(peer));
    if (theirs.index > (this.#hearsay ?? this.#book.newest).index) this.#hearsay = theirs;
    this.#announce();
  }

  #metStranger(peer: NodeId, theirs: Introduction): void {
    if (this.#wasCopying(theirs)) return this.#takePlace(theirs);
    this.#succession.met(peer, theirs, this.#book.newest);
    this.#weighSuccession();
  }

  /** A new member of a recovered cluster was restarted while its log had only the books of the old one. */
  #wasCopying({ origin, members }: Introduction): boolean {
    if (this.#isMember || this.#hearsay !== null) return false;
    if (origin === null || origin.index <= this.#book.newest.index) return false;
    return members.some(({ id, birth }) => id === this.#parts.id && birth === this.#parts.birth);
  }

  #weighSuccession(): void {
    this.#succession.look(this.#host.leader, member => this.#isLinked(member));
    this.#host.abstain(this.#succession.isLeft);
  }

  get #isAside(): boolean {
    return this.#parts.clock.now() < this.#asideUntil;
  }

  /**
   * Somebody is connected to a process with the same data. If each were connected to some members, both
   * would vote; so whoever is refused anywhere leaves everywhere, and tries again later.
   */
  #stepAside(): void {
    const { id, clock, random, words, log, transport } = this.#parts;
    this.#asideUntil = clock.now() + ASIDE_MS * (1 + random());
    log(
      'error',
      `two processes claim to be ${words.nameOf(id)}. This one steps aside: stop one of them.`,
    );
    transport.setPeers([]);
  }

  #comeBack(): void {
    this.#asideUntil = Number.NEGATIVE_INFINITY;
    this.#announce();
  }

  #isLinked(peer: NodeId): boolean {
    const link = this.#parts.transport.links().find(({ id }) => id === peer);
    return link?.state === 'connected';
  }

  // -------------------------------------------------------------------------- a place in a cluster

  #heard(peer: NodeId, theirs: Introduction): void {
    this.#admission.heard(peer, theirs);
    this.#decide();
  }

  #decide(): void {
    const decision = this.#admission.decide();
    if (decision === null) return;
    if (decision.kind === 'found') return this.#found(decision.founders);
    this.#takePlace(decision.by);
  }

  #takePlace(by: Introduction): void {
    this.#cluster = by.cluster;
    this.#hearsay = by;
    this.#parts.log('info', `this node has its place in a cluster: ${this.#names(by)}`);
    // The founding is all that has happened: its entry can be taken from anybody who has it.
    if (by.index === 1) this.#takeFounding(by);
    this.#announce();
  }

  #found(others: readonly Introduced[]): void {
    const { id, birth, address, random, log } = this.#parts;
    const members = others.map(other => ({ id: other.id, ...other.introduction }));
    this.#cluster = randomId(random);
    this.#opens = true;
    const all = [{ id, birth, address }, ...members];
    log('info', `founds a cluster: ${this.#names({ members: all })}`);
    const formats = foundingFormats(others.map(({ introduction }) => introduction));
    this.#takeFounding({ cluster: this.#cluster, members: all, formats });
    this.#announce();
    // The others wait for nothing else.
    for (const peer of all) if (peer.id !== id) this.#ask(peer);
  }

  #names({ members }: Pick<Introduction, 'members'>): string {
    return members.map(({ id }) => this.#parts.words.nameOf(id)).join(', ');
  }

  /** The same bytes on every founder: they are the first entry of its log. */
  #takeFounding({ cluster, members, formats }: Founding): void {
    const residences = new Map(members.map(({ id, address, birth }) => [id, { address, birth }]));
    const data = bookData({ cluster, members: residences, formats });
    const config = { voters: [...residences.keys()].sort((a, b) => a - b), ...ONLY_VOTERS };
    const loss = this.#admission.lossBy(cluster);
    if (loss !== null) this.#parts.log('error', `${loss}.`);
    this.#book.append({ index: 1, config, data });
    this.#host.found(config, data);
  }

  // -------------------------------------------------------------------------- time

  #tick(): void {
    if (this.#isOver) return;
    if (this.#cluster === 0) {
      for (const peer of this.#parts.peers) this.#ask(peer);
      this.#askMs = Math.min(1.5 * this.#askMs, ASK_MAX_MS);
    } else if (!this.#isAside) {
      if (this.#asideUntil > 0) this.#comeBack();
      this.#open();
      this.#weighSuccession();
      this.#whereabouts.followClaims(() => this.#announce());
      this.#seek();
      for (const peer of leftBehind(this.#book.newest)) this.#ask(peer);
      if (this.#host.isLeader) this.#tend();
    }
    this.#complaint.consider(this.waitsFor);
    const isQuiet = this.#cluster !== 0 && !this.#opens;
    this.#tickAfter(isQuiet ? TEND_MS : this.#askMs);
  }

  #tickAfter(ms: number): void {
    this.#timer?.cancel();
    if (!this.#isOver) this.#timer = this.#parts.clock.after(ms, () => this.#tick());
  }

  /** One question at a time to each address: a dead one takes seconds to give no answer. */
  #ask({ id, address }: PeerAddress): void {
    if (id === this.#parts.id || this.#asked.has(address)) return;
    this.#asked.add(address);
    this.#parts.transport.ask(address, answer => {
      this.#asked.delete(address);
      this.#answered(id, answer);
    });
  }

  #answered(id: NodeId, answer: Answer): void {
    if (this.#isOver) return;
    // Who is where the settings say needs no other proof.
    const isSure = answer.problem === null && (answer.node === id || !answer.doubt);
    if (isSure) this.met(answer.node, answer.introduction, null);
    if (this.#cluster !== 0 || (answer.problem === null && answer.node === id)) return;
    const problem = answer.problem ?? `node ${answer.node} lives there`;
    this.#admission.silent(id, problem);
  }

  /** Nobody leads a new cluster yet, so its founder need not wait for an election timeout. */
  #open(): void {
    if (!this.#opens) return;
    const { config } = this.#book.newest;
    const isUp = new Set([this.#parts.id]);
    for (const link of this.#parts.transport.links())
      if (link.state === 'connected') isUp.add(link.id);
    if (2 * config.voters.filter(id => isUp.has(id)).length <= config.voters.length) return;
    this.#opens = false;
    if (this.#host.leader === 0) this.#host.campaign();
  }

  /** A member that is not where the book says may be at an address of the settings, under any id. */
  #seek(): void {
    const { transport, clock, peers } = this.#parts;
    const links = transport.links();
    const isDue = clock.now() - this.#soughtAt >= SEEK_MS;
    // A member whose address nobody knows has no link.
    const others = [...this.#book.newest.members.keys(), ...links.map(({ id }) => id)];
    if (!isDue || others.every(id => id === this.#parts.id || this.#isLinked(id))) return;
    this.#soughtAt = clock.now();
    const known = new Set([this.#address, ...links.map(({ address }) => address)]);
    for (const peer of peers) if (!known.has(peer.address)) this.#ask(peer);
    // Two members with each other's disks look for each other at their own addresses. A third one knows better.
    if (!links.some(({ address }) => address === this.#address)) return;
    for (const link of links) if (link.state === 'connected') this.#ask(link);
  }

  /** One change at a time: the next one begins from what this one has made. */
  #tend(): void {
    const { newest, committed } = this.#book;
    if (newest !== committed || newest.config.outgoing.length > 0) return;
    const next = nextStep(newest, this.#sight());
    if (next !== null) this.#host.take(next, newest);
  }

  #sight(): Sight {
    const { transport, clock, id: self } = this.#parts;
    const links = new Map(transport.links().map(link => [link.id, link]));
    const now = clock.now();
    return {
      residenceOf: (id, known) => {
        if (id === self) return { birth: known.birth, address: this.#address };
        return this.#whereabouts.of(id, known);
      },
      newcomers: this.#newcomers.present(),
      isConnected: id => links.get(id)?.state === 'connected',
      formats: this.#formatsToUse(),
      isGone(id) {
        if (id === self) return false;
        const link = links.get(id);
        return link === undefined || (link.state !== 'connected' && now - link.since >= GONE_MS);
      },
    };
  }

  #formatsToUse(): number {
    const { formats, newest, behind } = this.upgrade;
    return this.#parts.finishesUpgrades && behind.length === 0 ? newest : formats;
  }

  // -------------------------------------------------------------------------- links

  /** Whoever may be a member is dialed: one that is out of date harms nobody. */
  #announce(): void {
    if (this.#isAside) return;
    const { newest, committed } = this.#book;
    const all = new Map<NodeId, Residence>([...committed.members, ...newest.members]);
    for (const member of this.#hearsay?.members ?? []) {
      // Who has not come yet is nobody to talk to.
      if (member.birth !== 0) all.set(member.id, member);
    }
    all.delete(this.#parts.id);
    const peers = [...all].map(([id, known]) => {
      const { address } = this.#whereabouts.of(id, known);
      // The first release founded clusters whose addresses were in the settings only.
      return { id, address: address || (this.addressesOf(id)[0] ?? '') };
    });
    this.#parts.transport.setPeers(peers.filter(({ address }) => address !== ''));
  }
}

const ONLY_VOTERS = { outgoing: [], learners: [], learnersNext: [] };
