// The members of the cluster as one running node changes them: who is added answers at his address
// first, a change is reported once it is whole, and a node that was removed ends and says so.

import type { Signal } from '../../base/abort.ts';
import { onAbort } from '../../base/abort.ts';
import { checkId, invalid } from '../../base/check-options.ts';
import type { Clock } from '../../base/clock.ts';
import { type ErrorCode, endedError, KontikiError, stoppedError } from '../../base/errors.ts';
import { bookData, isForeign, type Page, type Residence } from '../../members/address-book.ts';
import type { Words } from '../../members/admission.ts';
import type { UpgradeState } from '../../members/formats.ts';
import type { Step } from '../../members/tending.ts';
import { isJoint, isMember } from '../../raft/quorum.ts';
import {
  type ConfigChange,
  type Configuration,
  type Entry,
  NO_DATA,
  type NodeId,
  type SnapshotMeta,
} from '../../raft/types.ts';
import type { LogStore } from '../../storage/log-store.ts';
import type { Answer } from '../../transport/transport.ts';
import type { Introduction, Origin } from '../../wire/introduction.ts';
import { FORMATS_COMPARING, FORMATS_UNSAID } from '../../wire/message.ts';
import type { Driver } from '../driver/driver.ts';
import { refusalError, startError } from '../driver/errors.ts';
import type { Machine } from '../driver/machine.ts';
import { CONFIG_DATA } from '../driver/slice.ts';
import { Members, type MembersChange, type MembersHost } from './members.ts';
import { Standing, type StandingHost, type StandingParts } from './standing.ts';

/** A wish of a membership change. New nodes come with the address by which the others find them. */
export type MemberChange =
  | { readonly kind: 'addVoter' | 'addLearner'; readonly node: NodeId; readonly address?: string }
  | { readonly kind: 'remove'; readonly node: NodeId };

export interface MembershipParts extends StandingParts {
  /** Where the transport can't ask a node for its birth, the birth follows from the id. */
  readonly birthOf?: (node: NodeId) => number;
}

/** A change of the address book, and of the members if `wishes` name any. */
interface Write {
  readonly page: Page;
  readonly wishes: readonly ConfigChange[];
  readonly data: Uint8Array;
}

interface Waiter<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: unknown) => void;
}

/** Waits for a committed configuration. */
interface Watcher extends Waiter<void> {
  readonly isSo: (page: Page) => boolean;
}

/** A node that has applied its own removal still tells the others that it is committed. */
const FAREWELL_MS = 300;

export class Membership implements StandingHost, MembersHost {
  /** Resolves once this node belongs to a cluster that has a leader, and knows its members; rejects if it ends before. */
  readonly ready: Promise<void>;
  readonly members: Members;
  readonly clock: Clock;
  readonly #parts: MembershipParts;
  readonly #standing: Standing;
  #driver: Driver | null = null;
  #store: LogStore | null = null;
  #settleReady: { resolve: () => void; reject: (error: KontikiError) => void };
  readonly #watchers = new Set<Watcher>();
  /** Calls by which this node asked for its own removal. */
  readonly #leaving = new Set<Waiter<Configuration>>();
  /** Calls that wait for somebody's answer. */
  readonly #visitors = new Set<(error: KontikiError) => void>();
  #isRemoved = false;
  #isMarking = false;
  /** What is asked after the end gets this. */
  #end: KontikiError | null = null;

  constructor(parts: MembershipParts) {
    this.#parts = parts;
    this.clock = parts.clock;
    this.members = new Members(this);
    this.#settleReady = { resolve: () => {}, reject: () => {} };
    this.ready = new Promise((resolve, reject) => {
      this.#settleReady = { resolve, reject };
    });
    // Whoever does not wait for it hears of the failure by other ways.
    this.ready.catch(() => {});
    this.#standing = new Standing(parts, this);
  }

  /** Once the driver runs. */
  begin(driver: Driver, store: LogStore, machine: Machine): void {
    this.#driver = driver;
    this.#store = store;
    const { heir = null } = store.identity;
    const found = configsIn(store, machine);
    if (isForeign(found, machine.applied.index)) return this.#foreign(driver);
    const { commitIndex, config } = driver.report().raft;
    // A new log has voters only where the settings found the cluster (plain-transport.ts).
    if (found.length === 0 && config.voters.length > 0)
      found.push({ index: 0, config, data: NO_DATA });
    if (driver.lacksState) this.#standing.beginWithoutBook(found.slice(1), commitIndex, heir);
    else this.#standing.begin(found, driver.appliedIndex, heir);
    this.#useFormats();
    this.leaderChanged(driver.leader);
  }

  /** Nothing takes back what is committed, so the disk may have what the release before can't read. */
  #useFormats(): void {
    const { formats } = this.#standing.book.committed;
    if (this.#store === null) return;
    this.#useMark();
    if (formats <= (this.#store.identity.formats ?? FORMATS_UNSAID)) return;
    const failed = (error: Error) => this.#driver?.fail(startError(error));
    this.#store.useFormats?.(formats).catch(failed);
  }

  #useMark(): void {
    if (this.#isMarking || !this.compares) return;
    this.#isMarking = true;
    this.#driver?.useMark(this.#standing.introduction.run);
  }

  /** Whether the formats are in use by which members compare their histories, stores and kept answers. */
  get compares(): boolean {
    const { committed, newest } = this.#standing.book;
    // The founding entry is the same in every log, so it counts before it is committed.
    const { formats } = newest.index === 1 ? newest : committed;
    return Math.max(formats, this.#store?.identity.formats ?? 0) >= FORMATS_COMPARING;
  }

  /** The identity of the cluster; 0 while this node has no place in one. */
  get cluster(): number {
    return this.#standing.cluster;
  }

  /** Null while this node has a place in a cluster; otherwise, for whom or what it waits. */
  get waitsFor(): string | null {
    return this.#standing.waitsFor;
  }

  /** This node is about to take its place: it has to catch up, and votes only then. */
  get isComing(): boolean {
    const { config, wishes } = this.#standing.book.newest;
    const { id } = this.#parts;
    return this.cluster !== 0 && (!isMember(config, id) || wishes.has(id));
  }

  /** The id under which a node without data asks for a place from this address. */
  waitingAt(address: string): NodeId | undefined {
    return this.#standing.waitingAt(address);
  }

  get upgrade(): UpgradeState {
    return this.#standing.upgrade;
  }

  /**
   * From now on the cluster uses what is new in this release, and no member can go back to the one before.
   * Resolves once that is committed; rejects while some member is behind.
   */
  async finishUpgrade(): Promise<void> {
    await this.members.edit(() => {
      const { newest, behind } = this.upgrade;
      if (behind.length > 0) throw behindError(behind, this.#parts.words);
      return { formats: newest };
    });
  }

  /** Resolves to the new configuration once it is in force as a whole. */
  async change(changes: readonly MemberChange[]): Promise<Configuration> {
    for (const { node } of changes) checkId('node', node);
    const page = this.#newestPage();
    const residences = await this.#residences(page, changes);
    const wishes = changes
      .filter(change => !isMove(page, change))
      .map(({ kind, node }): ConfigChange => ({ kind, node }));
    return this.#write({ page, wishes, data: bookData(page, residences, goneIn(changes)) });
  }

  // -------------------------------------------------------------------------- what `members` asks

  page(): Page {
    return this.#standing.book.committed;
  }

  async write(asked: MembersChange): Promise<Configuration> {
    const { remove, promote, members, wishes, formats } = asked;
    const page = this.#newestPage();
    // The caller has decided by what is committed.
    if (page !== this.page()) throw refusalError('changeInProgress');
    if (promote !== undefined) {
      const change = { kind: 'addVoter', node: promote } as const;
      return this.#write({ page, wishes: [change], data: bookData(page) });
    }
    if (remove === undefined) {
      const next = formats === undefined ? page : { ...page, formats };
      return this.#write({ page, wishes: [], data: bookData(next, members, wishes) });
    }
    // Somebody on his way is no member yet: only the wish goes.
    const isIn = isMember(page.config, remove);
    const change = { kind: 'remove', node: remove } as const;
    const gone = new Map([[remove, null]]);
    return this.#write({ page, wishes: isIn ? [change] : [], data: bookData(page, gone, gone) });
  }

  until(isSo: (page: Page) => boolean, signal?: Signal): Promise<void> {
    const { done, giveUp } = this.#watch(isSo);
    return done.finally(onAbort(signal, () => giveUp(signal?.reason)));
  }

  #watch(isSo: (page: Page) => boolean): { done: Promise<void>; giveUp: (why: unknown) => void } {
    let giveUp = (_: unknown): void => {};
    const done = new Promise<void>((resolve, reject) => {
      if (isSo(this.page())) return resolve();
      if (this.#end !== null) return reject(this.#end.withOutcome('unknown'));
      const watcher = { isSo, resolve, reject };
      this.#watchers.add(watcher);
      giveUp = why => void (this.#watchers.delete(watcher) && reject(why));
    });
    return { done, giveUp: why => giveUp(why) };
  }

  // -------------------------------------------------------------------------- the driver's events

  leaderChanged(leader: NodeId): void {
    if (leader !== 0 && isMember(this.page().config, this.#parts.id)) this.#settleReady.resolve();
  }

  configAppended(entry: Entry): void {
    this.#standing.appended(entry);
    this.#useMark();
  }

  configApplied(entry: Entry): void {
    this.#standing.applied(entry);
    this.#useFormats();
    this.#look();
  }

  restored({ config, configIndex }: SnapshotMeta, machine: Machine): void {
    // The snapshot may have taken the place of entries that were never committed.
    if (this.#driver !== null) this.#newestPage();
    this.#standing.restored({ index: configIndex, config, data: storedBook(machine) });
    this.#useFormats();
    this.#look();
  }

  stopped(error: KontikiError | null): void {
    const { waitsFor } = this;
    this.#standing.end();
    const reason = error ?? stoppedError('unknown');
    const why = waitsFor === null ? '' : ` It had no place in a cluster yet: ${waitsFor}.`;
    this.#settleReady.reject(new KontikiError(reason.code, 'not-applied', `${reason.text}${why}`));
    for (const waiter of [...this.#watchers, ...this.#leaving]) waiter.reject(reason);
    this.#end = endedError(error, 'not-applied');
    for (const reject of this.#visitors) reject(this.#end);
  }

  // -------------------------------------------------------------------------- what a standing asks

  get leader(): NodeId {
    return this.#driver?.leader ?? 0;
  }

  get isLeader(): boolean {
    return this.#driver?.isLeader ?? false;
  }

  found(config: Configuration, data: Uint8Array): void {
    this.#driver?.found(config, data);
  }

  campaign(): void {
    this.#driver?.campaign();
  }

  abstain(isSo: boolean): void {
    if (this.#driver !== null) this.#driver.abstains = isSo;
  }

  keepHeir(heir: Origin | null): void {
    const failed = (error: Error) => {
      const text = `could not write down that another cluster has followed this one: ${error.message}`;
      this.#parts.log('error', text);
    };
    const kept = heir === null ? null : { ...heir, of: this.cluster };
    this.#store?.keepHeir(kept).catch(failed);
  }

  take({ changes, members, wishes, formats }: Step, page: Page): void {
    const what = changes.map(({ kind, node }) => `${kind} ${node}`).join(', ');
    const data = bookData({ ...page, formats: formats ?? page.formats }, members, wishes);
    // Refused, it is tried again: the next look at the book leads to the same step.
    const sink = {
      applied: () => {
        if (what !== '') this.#parts.log('info', `members: ${what}, as was wished for`);
      },
      failed() {},
    };
    this.#driver?.changeMembership(changes, data, page.index, sink);
  }

  #foreign(driver: Driver): void {
    const text =
      'the state beside this log is of another cluster. Put back its own, or remove it where other members run: ' +
      'they send theirs.';
    driver.fail(new KontikiError('STORAGE_MISMATCH', 'not-applied', text));
  }

  removed(by: Introduction | null): void {
    if (this.#isRemoved) return;
    this.#isRemoved = true;
    const { id, clock, words } = this.#parts;
    const { config } = this.#standing.book.newest;
    const without = { ...config, voters: config.voters.filter(voter => voter !== id) };
    for (const waiter of this.#leaving) waiter.resolve(without);
    this.#leaving.clear();
    clock.after(by === null ? FAREWELL_MS : 0, () => this.#driver?.fail(removedError(id, words)));
  }

  // -------------------------------------------------------------------------- changes

  /** The configuration that a change replaces; what was appended after it is gone by now. */
  #newestPage(): Page {
    if (this.#driver === null) throw stoppedError('not-applied');
    const { book } = this.#standing;
    book.truncateAfter(this.#driver.report().raft.configIndex);
    return book.newest;
  }

  async #write({ page, wishes, data }: Write): Promise<Configuration> {
    const config = await new Promise<Configuration>((resolve, reject) => {
      const applied = (result: unknown) => resolve(result as Configuration);
      const isOwnRemoval = ({ kind, node }: ConfigChange) =>
        kind === 'remove' && node === this.#parts.id;
      if (wishes.some(isOwnRemoval)) this.#leaving.add({ resolve, reject });
      this.#driver!.changeMembership(wishes, data, page.index, { applied, failed: reject });
    });
    return isJoint(config) ? this.#leaveJoint() : config;
  }

  /** Where each new member lives, and which replica it is; null for those that go. */
  async #residences(
    page: Page,
    changes: readonly MemberChange[],
  ): Promise<Map<NodeId, Residence | null>> {
    const residences = new Map<NodeId, Residence | null>();
    for (const change of changes) {
      const { node } = change;
      const known = page.members.get(node);
      if (change.kind === 'remove') residences.set(node, null);
      else if (known === undefined || !isMember(page.config, node)) {
        residences.set(node, await this.visit(node, change.address));
      } else if (change.address !== undefined) {
        residences.set(node, { ...known, address: change.address });
      }
    }
    return residences;
  }

  /** A voter that nobody reaches could stop the cluster for good, so he is asked for first. */
  async visit(node: NodeId, given: string | undefined): Promise<Residence> {
    if (this.#end !== null) throw this.#end;
    const address = given ?? this.#standing.newcomer(node)?.address;
    if (address === undefined) {
      throw invalid(
        `where is node ${node}? Start it first, or say where: { address: 'host:port' }.`,
      );
    }
    if (node === this.#parts.id) return { address, birth: this.#parts.birth };
    if (this.#parts.birthOf !== undefined) return { address, birth: this.#parts.birthOf(node) };
    const answer = await this.#ask(address);
    if (answer.problem !== null) throw notFound(node, address, answer.problem);
    if (answer.node !== node) throw notFound(node, address, `node ${answer.node} lives there`);
    return { address, birth: answer.introduction.birth };
  }

  /** A transport that is closed gives no answer. */
  #ask(address: string): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.#visitors.add(reject);
      this.#parts.transport.ask(address, answer => {
        this.#visitors.delete(reject);
        resolve(answer);
      });
    });
  }

  /** Both halves may have been applied in one go. */
  async #leaveJoint(): Promise<Configuration> {
    const { clock, requestTimeoutMs } = this.#parts;
    const { done, giveUp } = this.#watch(({ config }) => !isJoint(config));
    const timer = clock.after(requestTimeoutMs, () => {
      const text = 'the change is committed, but its second half was not in time. It goes on';
      giveUp(new KontikiError('TIMEOUT', 'unknown', `${text} by itself: see report().`));
    });
    await done.finally(() => timer.cancel());
    return this.page().config;
  }

  #look(): void {
    this.leaderChanged(this.leader);
    for (const watcher of [...this.#watchers]) {
      if (!watcher.isSo(this.page())) continue;
      this.#watchers.delete(watcher);
      watcher.resolve();
    }
  }
}

/** What a call fails with that waits for a cluster. */
const FOR_WANT_OF_A_PLACE: ReadonlySet<ErrorCode> = new Set(['NO_LEADER', 'NOT_LEADER', 'TIMEOUT']);

/** A call that fails because its node has no place in a cluster says for whom that waits. */
export function explained<T>(place: Pick<Membership, 'waitsFor'>, answer: Promise<T>): Promise<T> {
  return place.waitsFor === null ? answer : answer.catch(error => explain(place, error));
}

function explain({ waitsFor }: Pick<Membership, 'waitsFor'>, error: unknown): never {
  const isDue = error instanceof KontikiError && error.outcome === 'not-applied';
  if (waitsFor === null || !isDue || !FOR_WANT_OF_A_PLACE.has(error.code)) throw error;
  const text = `this node waits for its place in a cluster: ${waitsFor}.`;
  throw new KontikiError('NO_LEADER', 'not-applied', text, { cause: error });
}

/** Whoever is removed is not waited for any more either. */
function goneIn(changes: readonly MemberChange[]): Map<NodeId, null> {
  return new Map(changes.filter(({ kind }) => kind === 'remove').map(({ node }) => [node, null]));
}

/** A member stays what it is, and lives elsewhere. */
function isMove({ config }: Page, change: MemberChange): boolean {
  if (change.kind === 'remove' || change.address === undefined) return false;
  const list = change.kind === 'addVoter' ? config.voters : config.learners;
  return list.includes(change.node);
}

/** Oldest first: what the state machine knows, and what the log has beyond it. */
export function configsIn(
  store: LogStore,
  machine: Pick<Machine, 'bookkeeping'>,
): Pick<Entry, 'index' | 'config' | 'data'>[] {
  const { recovered } = store;
  if (recovered === null) return [];
  const { config, configIndex, last } = recovered.snapshot;
  const first = { index: configIndex, config, data: storedBook(machine) };
  const later = recovered.entries.filter(
    ({ kind, index }) => kind === 'config' && index > last.index,
  );
  return [first, ...later];
}

function storedBook(machine: Pick<Machine, 'bookkeeping'>): Uint8Array {
  const [stored] = machine.bookkeeping(CONFIG_DATA);
  return stored?.[1] ?? NO_DATA;
}

function notFound(node: NodeId, address: string, why: string): KontikiError {
  const text =
    `node ${node} can't be added: nobody is known to be it at ${address} (${why}). Start it there, with ` +
    'an empty data directory and `join: true`, or correct the address.';
  return new KontikiError('MEMBER_NOT_FOUND', 'not-applied', text);
}

function behindError(behind: readonly NodeId[], { nameOf }: Words): KontikiError {
  const text =
    `the upgrade can't be finished: ${behind.map(nameOf).join(', ')} run an older release, or are out of reach. ` +
    'Start all members with this release, or remove those that are gone.';
  return new KontikiError('MEMBERSHIP_INVALID', 'not-applied', text);
}

function removedError(id: NodeId, { nameOf, afterRemoval }: Words): KontikiError {
  const text = `${nameOf(id)} was removed from its cluster, and has ended. ${afterRemoval}`;
  return new KontikiError('REMOVED', 'unknown', text);
}
