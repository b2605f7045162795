// Hosts an instance's core (instances/core/io.ts) and its successive replicas. The core makes all decisions.

import type { Clock, Timer } from '../../core/base/clock.ts';
import { KontikiError, stoppedError } from '../../core/base/errors.ts';
import type { LockDelay } from '../../core/base/lock-delay.ts';
import { EMPTY_CONFIG, membersAndGuests } from '../../core/members/address-book.ts';
import { unreachable } from '../../core/raft/assert.ts';
import { NO_NODE, type NodeId } from '../../core/raft/types.ts';
import { type DriverEvents, IGNORING_SINK } from '../../core/replica/driver/driver-types.ts';
import { startError } from '../../core/replica/driver/errors.ts';
import type {
  GuestAccess,
  InstanceReplica,
  NodeMembership,
  NodeReplica,
  NodeReport,
  ReplicaEvents,
} from '../../core/replica/replica.ts';
import { REQUEST_TIMEOUT_MS } from '../../core/replica/settings.ts';
import { FORMATS_INSTANCES_MIN } from '../../core/wire/message.ts';
import { localProblem } from '../../shared/health/problems.ts';
import type { CheckpointSettings } from '../stores/checkpoint-options.ts';
import { Agreement } from './agreement/agreement.ts';
import { keepState } from './agreement/repair.ts';
import { withClientAdvice } from './clients/texts.ts';
import { InstanceCore } from './core/core.ts';
import type { BootstrapPlan, Effect, Input, InstanceSettings, RestartReason } from './core/io.ts';
import { isReadable, pastIndex } from './core/local-state.ts';
import type { Discovery } from './discovery.ts';
import { type DriverFacade, driverFacade } from './driver-facade.ts';
import { Incarnation, type IncarnationParts } from './incarnation.ts';
import { membershipFacade } from './membership-facade.ts';
import { PeerPort } from './peer-port.ts';
import { ProgressLog } from './progress-log.ts';
import { StoreHost } from './store-host.ts';
import {
  alarmText,
  leftOutText,
  outdatedText,
  RESTART_REASONS,
  STANDBY_SERVED,
  STATE_LOST,
  STATE_PARTIAL,
  STORED_RESTART_REASONS,
  splitBrainText,
  standbyLoadingText,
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
  readonly compareMs: number;
  readonly checkpoint: CheckpointSettings | undefined;
  /** The instance is never a guest. */
  readonly needsState: boolean;
  readonly events: ReplicaEvents;
  /** Reports a problem that needs an operator, even when there is no logger. */
  alarm(text: string): void;
  warn(text: string): void;
  yielded(): void;
}

const BUSY_POLL_MS = 20;
const IGNORE_RESULT = { ready() {}, failed() {} };

export class Instance implements InstanceReplica {
  readonly kind = 'instance';
  readonly driver: DriverFacade;
  readonly guest: GuestAccess;
  readonly membership: NodeMembership;
  readonly statuses: NodeReplica['statuses'] = {
    all: (...args) => this.#incarnation.replica.statuses.all(...args),
  };

  readonly #parts: InstanceParts;
  readonly #clock: Clock;
  readonly #port: PeerPort;
  readonly #progress: ProgressLog;
  readonly #agreement: Agreement;
  /** Null without a checkpoint store. */
  readonly #store: StoreHost | null;
  /** The calls that wait for the next replica. */
  readonly #deferredCalls: (() => void)[] = [];
  #core!: InstanceCore;
  #incarnation!: Incarnation;
  /** Set while no replica runs. Never rejects. */
  #switching: Promise<void> | null = Promise.resolve();
  #next: { readonly at: number; readonly timer: Timer } | null = null;
  /** While set, the core gets no ticks, so it neither looks up nor probes its peers. */
  #addressWait: AddressWait | undefined;
  #end: { readonly error: KontikiError | null } | null = null;
  #settleReady!: { resolve(): void; reject(error: KontikiError): void };
  #closed!: (error: KontikiError | null) => void;

  constructor(parts: InstanceParts) {
    this.#parts = parts;
    this.#addressWait = parts.addressWait;
    this.#clock = parts.surroundings.clock;
    this.#port = new PeerPort(parts.options.transport);
    this.#progress = new ProgressLog(this.#clock, parts.log);
    this.#store = parts.checkpoint ? this.#createStoreHost(parts.checkpoint) : null;
    this.#agreement = this.#createAgreement();
    const ready = new Promise<void>((resolve, reject) => {
      this.#settleReady = { resolve, reject };
    });
    this.membership = membershipFacade(
      () => this.#incarnation,
      ready,
      () => (this.#store?.standby?.caller ? null : this.#waitsFor),
      () => Math.max(FORMATS_INSTANCES_MIN, this.#store?.standby?.formats ?? 0),
    );
    this.driver = this.#createDriver();
    this.guest = {
      read: this.driver.readTables,
      fetchState: () => this.#fetchState(),
      pastIndex: () => this.#store?.standby?.pastIndex ?? pastIndex(this.#core.state),
    };
  }

  async start(): Promise<void> {
    try {
      await this.#listen(this.#parts.places);
      await this.#parts.source.register?.enter(this.#core.status.address);
    } catch (error) {
      await this.#incarnation?.replica.driver.stop();
      await this.#port.close();
      throw error;
    }
    this.#switched();
    this.#addressWait?.places.then(
      places => this.#takeAddress(places),
      error => this.#end === null && this.#fail(startError(error)),
    );
  }

  report(): NodeReport {
    const report = this.#incarnation.report();
    const { rivals, leftOut } = this.#core;
    const problems = [
      ...(report.problems ?? []),
      ...localProblem('TWO_CLUSTERS', rivals[0] && splitBrainText(rivals[0])),
      ...localProblem('INSTANCES_LEFT_OUT', leftOut.length > 0 && leftOutText(leftOut)),
      ...(this.#store?.problems ?? []),
      ...this.#agreement.problems,
    ];
    const alarms = problems.map(({ detail }) => detail);
    const error = this.#end?.error ?? null;
    const ended = error === null ? 'stopped' : 'failed';
    const state = this.#end === null ? 'running' : ended;
    const checkpoints = this.#store && { checkpoints: this.#store.checkpoints.counts };
    const wait = {
      waitsFor: this.#waitsFor,
      ...(this.#store?.isStandby && { isStandby: true as const }),
      ...(this.#store?.isTakingOver && { isTakingOver: true as const }),
    };
    const raft = { ...report.raft, leader: this.#store?.standby?.leader || report.raft.leader };
    return { ...report, raft, ...checkpoints, ...wait, state, error, alarms, problems };
  }

  versions(): ReadonlyMap<NodeId, number> | null {
    const { newestMembership, firstIndex } = this.#incarnation;
    const all = membersAndGuests(newestMembership);
    // The leader checks the commands of a standby.
    if (this.#store?.standby?.caller) return new Map();
    if (firstIndex === 0 || this.#switching !== null || !all.has(this.driver.id)) return null;
    const members = [...all].map(([id, { instance }]) => [id, instance?.version ?? 1] as const);
    return new Map([...(this.#store?.standbyServer?.versions ?? []), ...members]);
  }

  mayBeStandby(node: NodeId): boolean {
    return this.#store?.takeover.mayBeStandby(node) ?? false;
  }

  lockDelay(ttlMs: number): LockDelay | null {
    return this.#store?.lockDelay(ttlMs) ?? null;
  }

  saveRunStart(due: number, isAtMostOnce: boolean): Promise<void> | null {
    return this.#store?.saveRunStart(due, isAtMostOnce) ?? null;
  }

  keepState(...args: Parameters<InstanceReplica['keepState']>): Promise<void> {
    return keepState(
      { clock: this.#clock, record: this.#agreement.record, replica: this },
      ...args,
    );
  }

  async close(): Promise<void> {
    if (this.#addressWait !== undefined) return this.#finish(null);
    const { handOverMs, log } = this.#parts;
    const deadline = this.#clock.after(handOverMs, () => {
      log(
        'warn',
        `no other instance took over this instance's membership within ${handOverMs} ms.`,
      );
      void this.#finish(null, true);
    });
    this.#agreement.handOver(handOverMs / 2, () => this.#step({ kind: 'leave' }));
    await this.driver.closed;
    deadline.cancel();
  }

  /** A replica that stops does not notify its peers, and its log is in memory, so the others see a crash. */
  kill(): Promise<void> {
    const finished = this.#finish(null);
    this.#store?.stop();
    return finished;
  }

  #createStoreHost(checkpoint: CheckpointSettings): StoreHost {
    return new StoreHost({
      ...this.#parts,
      checkpoint,
      clock: this.#clock,
      requestTimeoutMs: this.#parts.options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
      core: () => this.#core,
      incarnation: () => this.#incarnation,
      isRunning: () => this.#switching === null && this.#end === null,
      hasState: () => !this.#lacksState,
      isRetiring: () => this.#agreement.departure.isRetiring,
      versions: () => this.versions(),
      fail: error => this.#fail(error),
      tickWithin: ms => this.#tickWithin(ms),
    });
  }

  #createAgreement(): Agreement {
    const isRunning = () => this.#switching === null && this.#end === null;
    return new Agreement({
      ...this.#parts,
      clock: this.#clock,
      store: this.#store,
      incarnation: () => this.#incarnation,
      isRunning,
      isMember: () => isRunning() && this.#core.state.kind === 'replicated',
      fail: error => this.#fail(error),
    });
  }

  #createDriver(): DriverFacade {
    return driverFacade({
      id: this.#parts.settings.id,
      closed: new Promise(resolve => {
        this.#closed = resolve;
      }),
      incarnation: () => this.#incarnation,
      standby: () => this.#store?.standby?.caller ?? null,
      gate: this.#store?.gate ?? null,
      lacksState: () => this.#lacksState,
      clock: this.#clock,
      requestTimeoutMs: this.#parts.options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
      afterSwitch: run => {
        if (this.#switching !== null) this.#deferredCalls.push(run);
        return this.#switching !== null;
      },
      acknowledged: () => this.#agreement.acknowledged(),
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
    if (this.#incarnation?.isStateReplaced) return true;
    return !isReadable(this.#core.state, this.driver.appliedIndex);
  }

  get #waitsFor(): string | null {
    if (this.#addressWait !== undefined) return this.#addressWait.problem;
    const { wait, status } = this.#core;
    const { source, settings } = this.#parts;
    if (this.#store?.standby?.leader) return STANDBY_SERVED;
    if (wait === null) return null;
    if (this.#store?.standbyKind === 'loading')
      return standbyLoadingText(this.#store.standby!.problem);
    return source.problem ?? waitText(wait, { ...settings, address: status.address });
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
        return void this.#lookUp();
      case 'probe':
        return this.#incarnation.probe(effect.address, result => this.#step(result));
      case 'checkHolder':
        return this.#incarnation.checkHolder(effect.holder, isGone =>
          this.#step({ kind: 'holderChecked', id: effect.holder.id, isGone }),
        );
      case 'restart':
        return this.#restart(effect.reason, effect.isStored);
      case 'loadCheckpoint':
        return void this.#store!.firstState.load(effect.ownIndex).then(result =>
          this.#step({ ...effect, ...result, kind: 'checkpointLoaded' }),
        );
      case 'claim':
        return void this.#store!.firstState.claim(effect.plan, effect.replacesUpTo).then(outcome =>
          this.#step({ kind: 'claimed', plan: effect.plan, outcome }),
        );
      case 'bootstrap':
        return this.#bootstrap(effect.plan);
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
        return this.#incarnation.raiseTokens(effect.above);
      case 'confirm':
        return this.#incarnation.caller.read({
          ...IGNORE_RESULT,
          ready: () => this.#step({ ...effect, kind: 'confirmed' }),
        });
      case 'alarm':
        this.#parts.surroundings.onSplitBrain?.();
        return this.#parts.alarm(alarmText(effect.rival, effect.yields));
      case 'leftOut':
        return this.#parts.alarm(leftOutText(effect.addresses));
      case 'outdated':
        return this.#parts.alarm(outdatedText(effect.address, effect.formats));
      case 'left':
        // The instance stays until it has answered the calls of standbys that it has taken.
        this.#store?.standbyServer?.stopTaking();
        if (this.#store?.standbyServer?.isBusy || !this.#agreement.mayStop())
          return this.#tickWithin(BUSY_POLL_MS);
        return void this.#finish(null, !effect.isRemoved || this.#core.savesForLeader);
      default:
        return unreachable(effect);
    }
  }

  async #lookUp(): Promise<void> {
    const { source } = this.#parts;
    const addresses = await source.list();
    this.#step({ kind: 'listed', addresses, mayBeCapped: source.mayBeCapped(addresses) });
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
    this.#incarnation.tick();
    const store = this.#store;
    const journal = store?.journal?.fact;
    const isSaved = journal === 'current' || !!store?.standby?.caller;
    const savesCheckpoints = isSaved || store?.checkpoints.isWorking === true;
    const leaseFacts = store?.lease?.sync() && this.#incarnation.leaseFacts;
    const { neededVoter } = this.#agreement;
    const facts = {
      ...this.#incarnation.facts,
      ...leaseFacts,
      savesCheckpoints,
      journal,
      neededVoter,
    };
    if (this.#agreement.departure.delaysLeave) facts.followers = null;
    this.#step({ kind: 'tick', facts });
    this.#agreement.step();
    store?.tick();
    const { membership } = this.#incarnation;
    const { id } = this.driver;
    const isListed = membership.members.has(id) || membership.guests.has(id);
    const hasJoined =
      this.#core.status.founded !== 0 && isListed && store?.mayAcknowledge !== false;
    if (hasJoined || store?.standby?.leader) this.#settleReady.resolve();
    this.#progress.waiting(this.#waitsFor, store?.standbyKind ?? null);
    if (isListed) this.#progress.role(membership, id);
  }

  // -------------------------------------------------------------------------- replicas

  async #listen([address, ...others]: readonly string[]): Promise<void> {
    const wasAsked = this.#core !== undefined && this.#core.status.state !== 'unwanted';
    this.#core = new InstanceCore({ ...this.#parts.settings, address: address! });
    if (wasAsked || this.#parts.needsState) this.#step({ kind: 'needsState' });
    await this.#port.close();
    try {
      await this.#startIncarnation(null);
    } catch (error) {
      if (others.length === 0 || startError(error).code !== 'TRANSPORT_FAILED')
        throw withClientAdvice(error);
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

  async #startIncarnation(plan: BootstrapPlan | null): Promise<void> {
    const journal = this.#store?.journal ?? null;
    const incarnation = await Incarnation.open(
      { ...this.#parts, options: { ...this.#parts.options, transport: this.#port } },
      {
        events: this.#driverEvents(),
        lease: this.#store,
        routes: this.#agreement,
        status: () => this.#core.status,
        leaderChanged: (leader, term) => {
          this.#tickWithin(0);
          this.#parts.events.leaderChanged(leader, term);
        },
        membershipChanged: () => this.#tickWithin(0),
        stateChanged: event => this.#core.step(event),
        restoring: () => this.#store?.standby?.stopFollowing() ?? null,
        commitLimit: journal && ((...args) => journal.commitLimit(...args)),
        needsState: () => this.#fetchState(),
        report: () => (this.#switching === null ? this.report() : null),
        heard: status => this.#step({ kind: 'status', status }),
        leaseMessage: (from, message) =>
          this.#store?.lease?.step({ kind: 'received', from, message }),
        removed: () => this.#step({ kind: 'removed' }),
        mayBeStandby: node => this.mayBeStandby(node),
        standbys: () => this.#store?.standbyReleases,
      },
      plan,
    );
    await incarnation.replica.start();
    this.#incarnation = incarnation;
    incarnation.reportAdmission();
  }

  #driverEvents(): DriverEvents {
    const { events } = this.#parts;
    return {
      ...events,
      restored: meta => {
        this.#tickWithin(0);
        events.restored(meta);
        if (this.#switching === null) this.#clock.endOfTurn(() => events.membersChanged?.());
      },
      configApplied: () => {
        this.#tickWithin(0);
        if (this.#switching === null) events.membersChanged?.();
      },
      stopped: error => {
        if (this.#switching === null) void this.#finish(error);
      },
    };
  }

  #bootstrap(plan: BootstrapPlan): void {
    const { log, alarm, machine } = this.#parts;
    const voters = [...plan.voters.values()].map(({ address }) => address);
    const isPartial = this.#lacksState && machine.applied.index !== 0;
    if (plan.source === 'lost') alarm(STATE_LOST);
    else if (plan.source === 'memory' && isPartial) alarm(STATE_PARTIAL);
    log('info', `bootstrapping a cluster with these voters: ${voters.join(', ')}`);
    this.#switchIncarnation(async () => {
      await this.#store?.standby?.stopFollowing();
      if (plan.source === 'checkpoint') await this.#restoreCheckpoint();
      const savingAside = this.#store?.firstState.checkResults(plan);
      if (savingAside) await savingAside;
      await this.#startIncarnation(plan);
    });
  }

  async #restoreCheckpoint(): Promise<void> {
    const { events, machine } = this.#parts;
    await this.#store!.firstState.restore(() => this.#core.step({ kind: 'discarded' }));
    events.restored({ last: machine.applied, config: EMPTY_CONFIG, configIndex: 0 });
  }

  #restart(reason: RestartReason, isStored: boolean): void {
    const { events, log, alarm, yielded } = this.#parts;
    const { leader, term } = this.driver;
    const lacksState = this.#lacksState;
    this.#switchIncarnation(() => this.#startIncarnation(null));
    const why = (isStored && STORED_RESTART_REASONS[reason]) || RESTART_REASONS[reason];
    events.displaced?.(`was lost because ${why}`, isStored);
    const locks = isStored
      ? 'keeps those of its locks that have not expired,'
      : 'gives up its locks';
    const text = `${why}. This instance ${locks} and joins a cluster again.`;
    if (reason === 'refused' || reason === 'stopped') log('info', text);
    else if (isStored) log('warn', text);
    else alarm(text);
    if (leader !== NO_NODE) events.leaderChanged(NO_NODE, term);
    if (lacksState || isStored || (reason !== 'yielded' && reason !== 'replaced')) return;
    this.#store?.checkpoints.saveStateAside();
    yielded();
  }

  /**
   * Replaces the replica. The old one is silent before this returns, because the status already says that it has ended.
   */
  #switchIncarnation(startNext: () => Promise<void>): void {
    const { driver } = this.#incarnation.replica;
    this.#switching = driver.closed
      .then(() => {
        this.#core.step({ kind: 'stopped', appliedIndex: driver.appliedIndex });
        return startNext();
      })
      .then(
        () => this.#switched(),
        error => this.#fail(startError(error)),
      );
    void driver.stop();
    this.#store?.replicaStopped();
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

  /** @param mayBeLast No other instance may have the state, so it is saved before the port closes. */
  async #finish(error: KontikiError | null, mayBeLast = false): Promise<void> {
    if (this.#end !== null) return void (await this.driver.closed);
    const { source, events } = this.#parts;
    this.#end = { error };
    this.#next?.timer.cancel();
    source.stop();
    this.#agreement.stop();
    this.#store?.replicaStopped();
    this.#sendDeferred();
    this.#rejectReady(error ?? stoppedError('not-applied'));
    events.stopped(error);
    if (this.#switching !== null) await this.#switching;
    await this.#incarnation.replica.driver.stop();
    await this.#store?.close(
      mayBeLast && !this.#lacksState && !this.#agreement.departure.isSuperseded,
    );
    await this.#port.close();
    // A failure is harmless: the others drop the registration of a process that has exited.
    await source.register?.leave(this.#core.status.address).catch(() => {});
    this.#closed(error);
  }

  #rejectReady({ code, text }: KontikiError): void {
    const why =
      this.#waitsFor === null || code !== 'STOPPED'
        ? ''
        : ` It had not joined a cluster yet: ${this.#waitsFor}.`;
    this.#settleReady.reject(new KontikiError(code, 'not-applied', `${text}${why}`));
  }
}
