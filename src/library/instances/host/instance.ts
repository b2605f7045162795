// Hosts an instance's core (instances/core/io.ts) and its successive replicas. The core makes all decisions.

import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError, stoppedError } from '../../../core/base/errors.ts';
import type { LockDelay } from '../../../core/base/lock-delay.ts';
import { whenLasting } from '../../../core/base/when-lasting.ts';
import { type DriverEvents, IGNORING_SINK } from '../../../core/engine/driver/driver-types.ts';
import { startError } from '../../../core/engine/driver/errors.ts';
import { unreachable } from '../../../core/engine/raft/assert.ts';
import { NO_NODE, type NodeId } from '../../../core/engine/raft/types.ts';
import { EMPTY_CONFIG } from '../../../core/members/address-book.ts';
import type {
  GuestAccess,
  InstanceReplica,
  NodeMembership,
  NodeReplica,
  NodeReport,
} from '../../../core/replica/replica.ts';
import { REQUEST_TIMEOUT_MS } from '../../../core/replica/settings.ts';
import type { CheckpointSettings } from '../../stores/checkpoint-options.ts';
import { Agreement } from '../agreement/agreement.ts';
import { keepState } from '../agreement/repair.ts';
import { withClientAdvice } from '../clients/texts.ts';
import { InstanceCore } from '../core/core.ts';
import type { BootstrapPlan, Effect, Input, RestartReason } from '../core/io.ts';
import { isReadable, pastIndex } from '../core/local-state.ts';
import { STOPS_WITHOUT_STORE } from '../journal/texts.ts';
import { membershipFacade } from '../peers/membership-facade.ts';
import { PeerPort } from '../peers/peer-port.ts';
import { Incarnation } from '../replica/incarnation.ts';
import { announceBootstrap, announceRestart, raiseAlarm } from './announcements.ts';
import { type DriverFacade, driverFacade } from './driver-facade.ts';
import { NextTick } from './next-tick.ts';
import type { AddressWait, InstanceParts } from './parts.ts';
import { ProgressLog } from './progress-log.ts';
import { StoreHost } from './store-host.ts';
import { factsOf, type InstanceView, reportOf, versionsOf, waitOf } from './view.ts';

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
  readonly #nextTick: NextTick;
  readonly #agreement: Agreement;
  /** Null without a checkpoint store. */
  readonly #store: StoreHost | null;
  /** The calls that wait for the next replica. */
  readonly #deferredCalls: (() => void)[] = [];
  #core!: InstanceCore;
  #incarnation!: Incarnation;
  /** Set while no replica runs. Never rejects. */
  #switching: Promise<void> | null = Promise.resolve();
  /** While set, the core gets no ticks, so it neither looks up nor probes its peers. */
  #addressWait: AddressWait | undefined;
  #end: { readonly error: KontikiError | null } | null = null;
  #settleReady!: { resolve(): void; reject(error: KontikiError): void };
  #closed!: (error: KontikiError | null) => void;

  constructor(parts: InstanceParts) {
    this.#parts = parts;
    this.#addressWait = parts.addressWait;
    this.#clock = parts.surroundings.clock;
    this.#nextTick = new NextTick(this.#clock, () => this.#tick());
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
      () => this.#store?.standby?.formats ?? 0,
    );
    this.driver = this.#createDriver();
    this.guest = {
      read: this.driver.readTables,
      lacksState: () => this.#lacksState,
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
    return reportOf(this.#view, this.#waitsFor, this.#end);
  }

  versions(): ReadonlyMap<NodeId, number> | null {
    return versionsOf(this.#view, this.#switching === null ? this.driver.id : null);
  }

  mayBeStandby(node: NodeId): boolean {
    return this.#store?.takeover.mayBeStandby(node) ?? false;
  }

  lockDelay(ttlMs: number): LockDelay | null {
    return this.#store?.lockDelay(ttlMs) ?? null;
  }

  isStoreDown(): boolean {
    return this.#store?.isDown === true;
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
    // The hand-over and the last checkpoint would wait for the store until the platform kills the process.
    const giveUp = (): void => {
      log('warn', STOPS_WITHOUT_STORE);
      void this.kill();
    };
    const outage = this.#store && whenLasting(this.#clock, () => this.isStoreDown(), giveUp);
    await this.driver.closed;
    deadline.cancel();
    outage?.cancel();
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

  get #lacksState(): boolean {
    if (this.#incarnation?.isStateReplaced) return true;
    return !isReadable(this.#core.state);
  }

  get #waitsFor(): string | null {
    return this.#addressWait?.problem ?? waitOf(this.#view, this.#parts);
  }

  get #view(): InstanceView {
    return {
      core: this.#core,
      incarnation: this.#incarnation,
      store: this.#store,
      agreement: this.#agreement,
    };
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
        return void this.#store!.firstState.claim(effect.plan).then(outcome =>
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
      case 'leftOut':
      case 'outdated':
        return raiseAlarm(this.#parts, effect);
      case 'left':
        // The instance stays until it has answered the calls of standbys that it has taken.
        this.#store?.standbyServer?.stopTaking();
        if (this.#store?.standbyServer?.isBusy || !this.#agreement.mayStop())
          return this.#tickWithin(BUSY_POLL_MS);
        return void this.#finish(null, !effect.isRemoved);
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
    if (this.#end === null) this.#nextTick.within(ms);
  }

  #tick(): void {
    if (this.#switching !== null || this.#addressWait !== undefined) return;
    this.#incarnation.tick();
    const store = this.#store;
    this.#step({ kind: 'tick', facts: factsOf(this.#view) });
    this.#agreement.step();
    store?.tick();
    const { membership } = this.#incarnation;
    const { id } = this.driver;
    const isListed = membership.members.has(id);
    const hasJoined =
      this.#core.status.founded !== 0 && isListed && store?.mayAcknowledge !== false;
    if (hasJoined || store?.standby?.leader) this.#settleReady.resolve();
    this.#progress.waiting(this.#waitsFor, store?.standbyKind ?? null);
    if (isListed) this.#progress.role(membership, id);
  }

  // -------------------------------------------------------------------------- replicas

  async #listen([address, ...others]: readonly string[]): Promise<void> {
    this.#core = new InstanceCore({ ...this.#parts.settings, address: address! });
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
        stateChanged: event => this.#core.step(event),
        restoring: () => this.#store?.standby?.stopFollowing() ?? null,
        commitLimit: journal && ((...args) => journal.commitLimit(...args)),
        report: () => (this.#switching === null ? this.report() : null),
        heard: status => this.#step({ kind: 'status', status }),
        leaseMessage: (from, message) =>
          this.#store?.lease.step({ kind: 'received', from, message }),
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
    announceBootstrap(this.#parts, plan, this.#lacksState);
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
    const { events, yielded } = this.#parts;
    const { leader, term } = this.driver;
    const lacksState = this.#lacksState;
    this.#switchIncarnation(() => this.#startIncarnation(null));
    announceRestart(this.#parts, reason, isStored);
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
        this.#core.step({ kind: 'stopped' });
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
    this.#nextTick.cancel();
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
