// Hosts an instance's core (members/instances/io.ts) and its successive replicas. The core makes all decisions.

import type { Clock, Timer } from '../../base/clock.ts';
import { KontikiError, stoppedError } from '../../base/errors.ts';
import { membersAndGuests } from '../../members/address-book.ts';
import { InstanceCore } from '../../members/instances/core.ts';
import type {
  BootstrapPlan,
  Effect,
  Input,
  InstanceSettings,
  RestartReason,
} from '../../members/instances/io.ts';
import { unreachable } from '../../raft/assert.ts';
import { type LogIndex, NO_NODE, type NodeId } from '../../raft/types.ts';
import { type DriverEvents, IGNORING_SINK } from '../../replica/driver/driver-types.ts';
import { startError } from '../../replica/driver/errors.ts';
import type {
  GuestAccess,
  NodeMembership,
  NodeReplica,
  NodeReport,
  ReplicaEvents,
} from '../../replica/replica.ts';
import { REQUEST_TIMEOUT_MS } from '../../replica/settings.ts';
import { internalCommandData } from '../machine/envelope.ts';
import type { Discovery } from './discovery.ts';
import { type DriverFacade, driverFacade } from './driver-facade.ts';
import { Incarnation, type IncarnationParts } from './incarnation.ts';
import { membershipFacade } from './membership-facade.ts';
import {
  alarmText,
  outdatedText,
  RESTART_REASONS,
  roleText,
  STATE_LOST,
  STATE_PARTIAL,
  splitBrainText,
  waitText,
} from './texts.ts';

/** The search for the address of an instance that starts before discovery lists it. */
export interface AddressWait {
  /** Why no address was found yet. */
  readonly problem: string;
  /** Resolves to the candidate addresses. */
  readonly places: Promise<readonly string[]>;
}

export interface InstanceParts extends IncarnationParts {
  readonly settings: Omit<InstanceSettings, 'address'>;
  readonly places: readonly string[];
  /** If set, `places` is a placeholder that no peer can reach. Calls wait there as they wait for a leader. */
  readonly addressWait?: AddressWait | undefined;
  readonly source: Discovery;
  readonly handOverMs: number;
  readonly events: ReplicaEvents;
  /** Reports a problem that needs an operator, even when there is no logger. */
  alarm(text: string): void;
  yielded(): void;
}

const REMIND_MS = 10_000;
const IGNORE_RESULT = { ready() {}, failed() {} };

export class Instance implements NodeReplica {
  readonly driver: DriverFacade;
  readonly guest: GuestAccess;
  readonly membership: NodeMembership;
  readonly keptAnswers = '';
  readonly #parts: InstanceParts;
  readonly #clock: Clock;
  /** The calls that wait for the next replica. */
  readonly #deferredCalls: (() => void)[] = [];
  #core!: InstanceCore;
  #incarnation!: Incarnation;
  /** Set while no replica runs. Never rejects. */
  #switching: Promise<void> | null = Promise.resolve();
  #next: { readonly at: number; readonly timer: Timer } | null = null;
  /** While set, the core gets no ticks, so it neither looks up nor probes its peers. */
  #addressWait: AddressWait | undefined;
  #remindAt: number;
  #loggedRole = '';
  /**
   * The index that the instance had seen as a guest, if it left its last cluster before its state reached that index.
   */
  #unfetched: { readonly founded: LogIndex; readonly index: LogIndex } | null = null;
  /** Whether earlier replicas have left a state that the application may read. */
  #keptState = false;
  #end: { readonly error: KontikiError | null } | null = null;
  #settleReady!: { resolve(): void; reject(error: KontikiError): void };
  #closed!: (error: KontikiError | null) => void;

  constructor(parts: InstanceParts) {
    this.#parts = parts;
    this.#addressWait = parts.addressWait;
    this.#clock = parts.surroundings.clock;
    this.#remindAt = this.#clock.now() + REMIND_MS;
    const ready = new Promise<void>((resolve, reject) => {
      this.#settleReady = { resolve, reject };
    });
    this.membership = membershipFacade(
      () => this.#incarnation.router,
      ready,
      () => this.#waitsFor,
    );
    this.driver = this.#createDriver();
    this.guest = {
      read: this.driver.readTables,
      fetchState: () => this.#fetchState(),
      pastIndex: () => this.#pastIndex,
    };
  }

  async start(): Promise<void> {
    try {
      await this.#listen(this.#parts.places);
      await this.#parts.source.register?.enter(this.#core.status.address);
    } catch (error) {
      await this.#incarnation?.replica.driver.stop();
      throw error;
    }
    this.#switched();
    this.#addressWait?.places.then(
      places => this.#takeAddress(places),
      error => this.#end === null && this.#fail(startError(error)),
    );
  }

  report(): NodeReport {
    const report = this.#incarnation.router.report();
    const alarms = [...(report.alarms ?? []), ...this.#core.rivals.slice(0, 1).map(splitBrainText)];
    const error = this.#end?.error ?? null;
    const ended = error === null ? 'stopped' : 'failed';
    const state = this.#end === null ? 'running' : ended;
    return { ...report, state, error, alarms, waitsFor: this.#waitsFor };
  }

  versions(): ReadonlyMap<NodeId, number> | null {
    const { newestPage, founded } = this.#incarnation.router;
    const all = membersAndGuests(newestPage);
    if (founded === 0 || this.#switching !== null || !all.has(this.driver.id)) return null;
    return new Map([...all].map(([id, { instance }]) => [id, instance?.version ?? 1]));
  }

  /** An instance never restarts, so it does not persist result checksums. */
  keepAnswers(): void {}

  async close(): Promise<void> {
    if (this.#addressWait !== undefined) return this.#finish(null);
    const { handOverMs, log } = this.#parts;
    const deadline = this.#clock.after(handOverMs, () => {
      log(
        'warn',
        `no other instance took over this instance's membership within ${handOverMs} ms.`,
      );
      void this.#finish(null);
    });
    this.#step({ kind: 'leave' });
    await this.driver.closed;
    deadline.cancel();
  }

  /** A replica that stops does not notify its peers, and its log is in memory, so the others see a crash. */
  kill(): Promise<void> {
    return this.#finish(null);
  }

  #createDriver(): DriverFacade {
    return driverFacade({
      id: this.#parts.settings.id,
      closed: new Promise(resolve => {
        this.#closed = resolve;
      }),
      router: () => this.#incarnation.router,
      lacksState: () => this.#lacksState,
      clock: this.#clock,
      requestTimeoutMs: this.#parts.options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
      afterSwitch: run => {
        if (this.#switching !== null) this.#deferredCalls.push(run);
        return this.#switching !== null;
      },
      end: () => this.#end,
      report: () => this.report(),
      stop: () => this.kill(),
      kill: () => void this.kill(),
    });
  }

  #fetchState(): boolean {
    if (this.#core.status.state === 'unwanted') this.#step({ kind: 'needsState' });
    return this.#lacksState;
  }

  get #lacksState(): boolean {
    const { admission, hasRestored } = this.#incarnation.router;
    const isWhole = admission !== 0 || (this.#keptState && !hasRestored);
    return !isWhole || this.driver.appliedIndex < this.#exposedIndex;
  }

  get #pastIndex(): LogIndex {
    const { admission } = this.#incarnation.router;
    return admission === 0 ? Number.POSITIVE_INFINITY : Math.max(admission, this.#exposedIndex);
  }

  /**
   * The highest index exposed to callers. That of an earlier replica counts until the instance is in another cluster.
   */
  get #exposedIndex(): LogIndex {
    const { founded, exposedIndex } = this.#incarnation.router;
    const earlier = this.#unfetched;
    const counts = earlier !== null && (founded === 0 || founded === earlier.founded);
    return counts ? Math.max(exposedIndex, earlier.index) : exposedIndex;
  }

  get #waitsFor(): string | null {
    if (this.#addressWait !== undefined) return this.#addressWait.problem;
    const { wait, status: card } = this.#core;
    const { source, settings } = this.#parts;
    if (wait === null) return null;
    return source.problem ?? waitText(wait, { ...settings, address: card.address });
  }

  // -------------------------------------------------------------------------- the core

  #step(input: Input): void {
    if (this.#end !== null) return;
    this.#core.step(input);
    for (const effect of this.#core.ready()) if (this.#end === null) this.#perform(effect);
  }

  #perform(effect: Effect): void {
    if (effect.kind === 'tickWithin') return this.#tickWithin(effect.ms);
    const { driver } = this.#incarnation.replica;
    switch (effect.kind) {
      case 'lookUp':
        return void this.#parts.source
          .list()
          .then(addresses => this.#step({ kind: 'listed', addresses }));
      case 'probe':
        return this.#incarnation.ask(effect.address, problem =>
          this.#step({ ...effect, kind: 'answered', problem }),
        );
      case 'restart':
        return this.#restart(effect.reason);
      case 'bootstrap':
        if (effect.hasLostState) this.#parts.alarm(STATE_LOST);
        else if (this.#lacksState && this.#parts.machine.applied.index !== 0)
          this.#parts.alarm(STATE_PARTIAL);
        return this.#bootstrap(effect.founding);
      case 'propose':
        return driver.changeMembership(
          effect.changes,
          effect.data,
          effect.expectedConfigIndex,
          IGNORING_SINK,
        );
      case 'transfer':
        return driver.transferLeadership(effect.to, IGNORE_RESULT);
      case 'raiseTokens':
        return driver.proposeAsLeader(
          internalCommandData({ kind: 'lock', order: { do: 'lift', above: effect.above } }),
        );
      case 'confirm':
        return this.#incarnation.router.caller.read({
          ...IGNORE_RESULT,
          ready: () => this.#step({ ...effect, kind: 'confirmed' }),
        });
      case 'alarm':
        this.#parts.surroundings.onSplitBrain?.();
        return this.#parts.alarm(alarmText(effect.rival, effect.isOlder));
      case 'outdated':
        return this.#parts.alarm(outdatedText(effect.address, effect.formats));
      case 'left':
        return void this.#finish(null);
      default:
        return unreachable(effect);
    }
  }

  #tickWithin(ms: number): void {
    const at = this.#clock.now() + ms;
    if (this.#end !== null || (this.#next !== null && this.#next.at <= at)) return;
    this.#next?.timer.cancel();
    this.#next = { at, timer: this.#clock.after(ms, () => this.#tick()) };
  }

  #tick(): void {
    this.#next = null;
    if (this.#switching !== null || this.#addressWait !== undefined) return;
    this.#incarnation.router.tick();
    this.#incarnation.callFirstElection();
    this.#step({ kind: 'tick', facts: this.#incarnation.facts });
    const { members, guests } = this.#incarnation.router.page;
    const isListed = members.has(this.driver.id) || guests.has(this.driver.id);
    if (this.#core.status.founded !== 0 && isListed) this.#settleReady.resolve();
    this.#warnIfWaiting();
    if (isListed) this.#logRole();
  }

  #logRole(): void {
    const text = roleText(this.#incarnation.router.page, this.driver.id);
    if (text !== this.#loggedRole) this.#parts.log('info', text);
    this.#loggedRole = text;
  }

  #warnIfWaiting(): void {
    const waitsFor = this.#waitsFor;
    if (waitsFor !== null && this.#clock.now() < this.#remindAt) return;
    this.#remindAt = this.#clock.now() + REMIND_MS;
    if (waitsFor !== null)
      this.#parts.log('warn', `this instance is waiting to join a cluster: ${waitsFor}.`);
  }

  // -------------------------------------------------------------------------- replicas

  async #listen([address, ...others]: readonly string[]): Promise<void> {
    const needsState = this.#core !== undefined && this.#core.status.state !== 'unwanted';
    this.#core = new InstanceCore({ ...this.#parts.settings, address: address! });
    if (needsState) this.#fetchState();
    try {
      await this.#startIncarnation(null);
    } catch (error) {
      if (others.length === 0 || startError(error).code !== 'TRANSPORT_FAILED') throw error;
      await this.#listen(others);
    }
  }

  #takeAddress(places: readonly string[]): void {
    if (this.#end !== null) return;
    this.#switchIncarnation(async () => {
      await this.#listen(places);
      this.#addressWait = undefined;
    });
  }

  async #startIncarnation(founding: BootstrapPlan | null): Promise<void> {
    const incarnation = await Incarnation.open(
      this.#parts,
      {
        events: this.#driverEvents(),
        card: () => this.#core.status,
        leaderChanged: (leader, term) => {
          this.#tickWithin(0);
          this.#parts.events.leaderChanged(leader, term);
        },
        pageChanged: () => this.#tickWithin(0),
        needsState: () => this.#fetchState(),
        heard: card => this.#step({ kind: 'status', status: card }),
        removed: () => this.#step({ kind: 'removed' }),
      },
      founding,
    );
    await incarnation.replica.start();
    this.#incarnation = incarnation;
  }

  #driverEvents(): DriverEvents {
    const { events } = this.#parts;
    return {
      ...events,
      restored: meta => {
        this.#tickWithin(0);
        events.restored(meta);
      },
      configApplied: () => this.#tickWithin(0),
      stopped: error => {
        if (this.#switching === null) void this.#finish(error);
      },
    };
  }

  #bootstrap(founding: BootstrapPlan): void {
    const voters = [...founding.voters.values()].map(({ address }) => address);
    this.#parts.log('info', `bootstrapping a cluster with these voters: ${voters.join(', ')}`);
    this.#switchIncarnation(() => this.#startIncarnation(founding));
  }

  #restart(reason: RestartReason): void {
    const { events, log, alarm, yielded } = this.#parts;
    const { leader, term } = this.driver;
    const { founded } = this.#incarnation.router;
    const lacksState = this.#lacksState;
    if (founded !== 0) this.#unfetched = lacksState ? { founded, index: this.#exposedIndex } : null;
    this.#switchIncarnation(() => this.#startIncarnation(null));
    events.displaced?.(`was lost because ${RESTART_REASONS[reason]}`);
    const text = `${RESTART_REASONS[reason]}. This instance gives up its locks and joins a cluster again.`;
    if (reason === 'refused') log('info', text);
    else alarm(text);
    if (leader !== NO_NODE) events.leaderChanged(NO_NODE, term);
    if (reason === 'yielded' && !lacksState) yielded();
  }

  /**
   * Replaces the replica. The old one is silent before this returns, because the card already says that it has ended.
   */
  #switchIncarnation(startNext: () => Promise<void>): void {
    const { driver } = this.#incarnation.replica;
    this.#switching = driver.closed
      .then(() => {
        this.#keptState = !this.#lacksState;
        return startNext();
      })
      .then(
        () => this.#switched(),
        error => this.#fail(startError(error)),
      );
    void driver.stop();
  }

  #switched(): void {
    this.#switching = null;
    this.#tickWithin(0);
    this.#sendDeferred();
  }

  #sendDeferred(): void {
    for (const send of this.#deferredCalls.splice(0)) send();
  }

  #fail(error: KontikiError): void {
    this.#parts.log('error', error.message);
    void this.#finish(error);
  }

  async #finish(error: KontikiError | null): Promise<void> {
    if (this.#end !== null) return void (await this.driver.closed);
    const { source, events } = this.#parts;
    this.#end = { error };
    this.#next?.timer.cancel();
    source.stop();
    this.#sendDeferred();
    this.#rejectReady(error ?? stoppedError('not-applied'));
    events.stopped(error);
    if (this.#switching !== null) await this.#switching;
    await this.#incarnation.replica.driver.stop();
    // A failure is harmless: the others drop the registration of a process that has exited.
    await source.register?.leave(this.#core.status.address).catch(() => {});
    this.#closed(error);
  }

  #rejectReady({ code, text }: KontikiError): void {
    const why =
      this.#waitsFor === null ? '' : ` It had not joined a cluster yet: ${this.#waitsFor}.`;
    this.#settleReady.reject(new KontikiError(code, 'not-applied', `${text}${why}`));
  }
}
