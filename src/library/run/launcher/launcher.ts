// One node of `kontiki run`. It registers its release, campaigns and yields as succession.ts decides, runs an epoch
// whenever it wins, and tells its proxy where requests go.

import { every, type Timer, waitAtMost } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { UnreadyReason } from '../../../core/base/launcher-status.ts';
import type { LocalProblem } from '../../../core/base/member-status.ts';
import { unreachable } from '../../../core/engine/raft/assert.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Lock } from '../../../shared/coordination/locks/lock.ts';
import type { ApplicationFacts, ApplicationStatus } from '../../../shared/health/application.ts';
import { localProblem } from '../../../shared/health/problems.ts';
import type { Candidate } from '../../node/parts/application-port.ts';
import { FORMATS } from '../../run-format/page-tables.ts';
import {
  EMPTY_ROSTER,
  failed,
  placed,
  type Roster,
  type RosterChange,
  registered,
  replacing,
  withHistory,
} from '../decisions/roster.ts';
import {
  awaitedMembers,
  campaigns,
  hasNewRelease,
  isCutOff,
  isProven,
  keepsElection,
  leavesToOthers,
  mayRun,
  retryDelayMs,
  STABLE_MS,
  type SuccessionFacts,
} from '../decisions/succession.ts';
import { otherKindOf, RunState, UnusableState } from '../state/run-state.ts';
import { DataKeeper } from './data-keeper.ts';
import { ElectionChores } from './election-chores.ts';
import {
  ELECTION,
  Epoch,
  type EpochParts,
  LAST_BATCH_SHARE,
  leaseMsOf,
  type Outcome,
} from './epoch.ts';
import { FileChecks } from './file-checks.ts';
import { awaitLastBatch } from './last-batch.ts';
import { problemsOf, statusOf } from './launcher-status.ts';
import { PlaceRecord } from './place-record.ts';
import { PortChecks, type PortChecksParts } from './port-checks.ts';
import { type Gauges, Reporter } from './reporter.ts';
import type { Route, Router } from './route.ts';
import { ServingLog, yieldReason } from './serving-log.ts';
import { transfer } from './transfer.ts';

export type LauncherParts = Pick<EpochParts, 'node' | 'site' | 'settings'> &
  Pick<PortChecksParts, 'probe'> & { readonly gauges: Gauges };

/** One request for the election, from its proposal to its release. */
interface Campaign {
  readonly withdraw: AbortController;
  readonly ended: Promise<void>;
}

/** registering → standby ⇄ campaigning ⇄ running. A stop leads back to standby, and from there to stopped. */
type State =
  /** The node has not recorded its release in the roster yet. */
  | { readonly kind: 'registering' }
  | { readonly kind: 'standby' }
  /** It waits for the election, or gives it back. */
  | { readonly kind: 'campaigning'; readonly campaign: Campaign }
  /** It has won, and its application starts, serves or ends. */
  | { readonly kind: 'running'; readonly campaign: Campaign; readonly epoch: Epoch }
  /** It has handed over the path, and only routes requests. */
  | { readonly kind: 'stopped' };

const TICK_MS = 50;
/** Each time restarts the application, and the launcher that takes over may fail to start it. */
const YIELD_EVERY_MS = 600_000;
const REGISTER_RETRY_MS = 1000;

export class Launcher implements Router {
  onTick: () => void = () => {};
  readonly #failed = Promise.withResolvers<never>();
  /** Rejects if the launcher can't continue. */
  readonly failed = this.#failed.promise;
  readonly reporter: Reporter;
  readonly #parts: EpochParts;
  readonly #gauges: Gauges;
  readonly #servingLog: ServingLog;
  readonly #keeper: DataKeeper;
  readonly #checks: FileChecks;
  readonly #chores: ElectionChores;
  readonly #ports: PortChecks;
  readonly #place: PlaceRecord;
  readonly #timer: Timer;
  readonly #stopping = new AbortController();
  #state: State = { kind: 'registering' };
  #roster: Roster = EMPTY_ROSTER;
  #hasData = false;
  #isFolder = false;
  /** Rule `data-kind`: the cluster has got the other kind of data since this launcher has registered. */
  #isRefused = false;
  #heldAt: number;
  /** The file at the path has exactly the pages of the cluster. */
  #isComplete = false;
  /** Rule `last-batch`: the end of an epoch during the stop has left data, which was set aside to this path unless it is null. */
  #unreplicated: { readonly setAside: string | null } | null = null;
  /** It never rejects. */
  #keeping: Promise<void> | null = null;
  #isOnTrial = false;
  #failures = 0;
  #crashedAt = -Infinity;
  #retryAt = 0;
  #yieldAt = 0;
  /** The route to the active launcher, as of the last tick. */
  #forwarding: Route | null = null;

  constructor(given: LauncherParts) {
    const { node, site } = given;
    const { clock, log } = node.inspector;
    const state = new RunState(node);
    this.#keeper = new DataKeeper({ node, state, file: site.file, log });
    this.#checks = new FileChecks(this.#keeper, { clock, log });
    this.#parts = {
      ...given,
      state,
      clock,
      log,
      prepare: async writer => {
        await this.#checks.pending;
        // A deposed node may have served a new release until this epoch's claim.
        if (this.#refresh()) this.#decide();
        await this.#keeper.prepare(writer);
      },
      routeChanged: () => this.onTick(),
      diskOf: id => this.reporter.diskOf(id),
    };
    this.reporter = new Reporter(
      { ...given, state, clock },
      {
        facts: () => this.status,
        candidates: () => this.#queue.map(one => one.node),
        unready: () => this.#unready,
        epoch: () => (this.#state.kind === 'running' ? this.#state.epoch : null),
      },
    );
    this.#gauges = given.gauges;
    this.#servingLog = new ServingLog(node.id, node.applicationPort.nameOf, log);
    this.#chores = new ElectionChores(node);
    const own = { host: given.settings.host, port: given.settings.port };
    const { signal } = this.#stopping;
    this.#ports = new PortChecks({ node, state, own, clock, signal, probe: given.probe });
    this.#place = new PlaceRecord(this.#parts);
    this.#heldAt = clock.now();
    this.failed.catch(() => {});
    this.#timer = every(clock, TICK_MS, () => this.#tick());
    void this.#register();
  }

  get route(): Route | null {
    if (this.#state.kind === 'running') return this.#state.epoch.route;
    return this.#forwarding?.epoch === this.epoch ? this.#forwarding : null;
  }

  get epoch(): number {
    return this.#queue[0]?.token ?? 0;
  }

  /** It concerns only the node, so that a crashing application never costs the quorum. */
  get isLive(): boolean {
    return this.#parts.node.health().isLive;
  }

  get isReady(): boolean {
    return this.#unready === null;
  }

  /** As the console shows it. Unlike `status`, it names no node that is lost. */
  get report(): ApplicationStatus {
    return this.#parts.node.inspector.clusterReport().application!;
  }

  get status(): ApplicationFacts {
    const { node, site, settings } = this.#parts;
    // The roster may still name an epoch of this node that has ended.
    const hasEnded = this.#roster.serving?.node === node.id && this.#state.kind !== 'running';
    const epoch = hasEnded ? 0 : this.epoch;
    const status = statusOf(this.#facts(), epoch, node.applicationPort.nameOf, site.file);
    return { ...status, hasBackups: settings.hasBackups };
  }

  get problems(): LocalProblem[] {
    const { node, site } = this.#parts;
    const unreached = this.#queue.flatMap(one => this.#ports.problemWith(one.node) ?? []);
    const epoch = this.#state.kind === 'running' ? this.#state.epoch : null;
    // The pause before a start may be as long as STABLE_MS.
    const isUnproven = epoch !== null && this.#failures > 1 && (epoch.servedMs ?? 0) < STABLE_MS;
    const sinceCrashMs = this.#parts.clock.now() - this.#crashedAt;
    return [
      ...problemsOf(this.#facts(), node.applicationPort.nameOf, site.file),
      ...localProblem(
        'APPLICATION_CRASHING',
        !this.#isOnTrial &&
          sinceCrashMs < (isUnproven ? 3 : 1) * STABLE_MS &&
          `It has failed ${this.#failures} times in a row on this node.`,
      ),
      ...localProblem('COPY_NOT_READY', this.#state.kind !== 'running' && this.#checks.unreadyText),
      ...localProblem('APPLICATION_HANGING', epoch?.route ? epoch.hang : null),
      ...localProblem('PORT_BLOCKED', unreached.length > 0 && unreached.join(' ')),
      ...localProblem('PORT_CLOSED', this.route?.gate && this.#gauges.unconnected),
      ...localProblem('PORT_UNGUARDED', this.route?.gate && this.route.ports?.problem),
    ];
  }

  /** Rule `epoch-end`: a sole member keeps its epoch through a pause. */
  get uncontested(): string | null {
    return this.#parts.node.members.list().length === 1 ? ELECTION : null;
  }

  /** Stops the application, and commits the data at `source` as one batch. Resolves to the path of the previous data. */
  async replace(source: string): Promise<string | null> {
    const { node, state } = this.#parts;
    const keeper = this.#keeper;
    const { signal } = this.#stopping;
    if (keeper.replacement !== null) throw new Error('another replacement is waiting');
    if (!this.#isRegistered || !mayRun(this.#facts()))
      throw new Error('the cluster has not started yet. `kontiki status` says what it waits for');
    if (awaitedMembers(this.#facts()).length > 0)
      throw new Error(
        `this node would start another release on it. Give --url a node with the release ${JSON.stringify(this.#roster.release)}`,
      );
    const done = new Promise<string | null>((resolve, reject) => {
      keeper.replacement = { source, resolve, reject };
    });
    this.#retryAt = 0;
    const asked = state.change(replacing(node.id, true), signal).then(() => {
      if (this.#state.kind === 'running') this.#state.epoch.stop('an operator replaces the data');
    });
    try {
      return (await Promise.all([done, asked]))[0];
    } finally {
      keeper.replacement = null;
      state.change(replacing(node.id, false), signal).catch(() => {});
    }
  }

  /** Rule `chosen-node`. Resolves to false if the application has served on that node already. */
  transfer(to: NodeId): Promise<boolean> {
    return transfer(this.#parts, to, this.#stopping.signal);
  }

  /**
   * Ends the application and leaves the election. Requests are routed until close().
   * Resolves to the path to which the application's last writes were set aside, or to null.
   */
  async stop(): Promise<string | null> {
    const { clock, settings } = this.#parts;
    const until = clock.now() + LAST_BATCH_SHARE * settings.stopMs;
    const hasRun = this.#state.kind === 'running';
    this.#stopping.abort(new Error('the launcher stops'));
    this.#keeper.replacement?.reject(this.#stopping.signal.reason);
    this.#withdraw('its node stops');
    await Promise.all([this.#leave(), hasRun || awaitLastBatch(this.#parts, until)]);
    return this.#unreplicated?.setAside ?? null;
  }

  async #leave(): Promise<void> {
    const { clock, settings, log } = this.#parts;
    const ended = 'campaign' in this.#state ? this.#state.campaign.ended : null;
    // Without a quorum, the election can't be released.
    await waitAtMost(clock, settings.stopMs, Promise.all([ended, this.#checks.pending]));
    await this.#keeping;
    if (!this.#isRegistered || this.#state.kind === 'running' || this.#checks.pending !== null)
      return this.#keeper.abandon();
    this.#state = { kind: 'stopped' };
    if (this.#unreplicated !== null) return;
    await this.#keeper.leave(this.#isComplete).catch(error => log('error', messageOf(error)));
  }

  close(): void {
    this.#stopping.abort();
    this.#timer.cancel();
  }

  get #isRegistered(): boolean {
    return this.#state.kind !== 'registering';
  }

  get #unready(): UnreadyReason | null {
    const { node } = this.#parts;
    const { route } = this;
    if (this.#stopping.signal.aborted) return 'stopping';
    if (!this.#isRegistered || this.#isRefused || !node.health().isReady) return 'cluster';
    if (this.#keepsCrashing) return 'failed';
    if (!isProven(this.#facts()))
      return this.#roster.launchers[node.id]?.hasFailed ? 'failed' : 'untried';
    return route && !route.gate && this.#ports.problemWith(route.node) !== null ? 'port' : null;
  }

  /** A new release that has failed twice stops the rollout, also while it serves again. */
  get #keepsCrashing(): boolean {
    const state = this.#state;
    if (state.kind !== 'running' || !this.#isOnTrial || this.#failures < 2) return false;
    return (state.epoch.servedMs ?? 0) < STABLE_MS;
  }

  get #lacksCopy(): boolean {
    return this.#checks.unreadyText !== null || this.#parts.site.file.lacksRoom !== null;
  }

  get #queue(): readonly Candidate[] {
    return this.#parts.node.applicationPort.queue(ELECTION);
  }

  async #register(): Promise<void> {
    const { node, state, site, settings } = this.#parts;
    const { signal } = this.#stopping;
    try {
      await node.ready;
      const members = () => node.members.list().map(({ id }) => id);
      // The place comes before the launcher's offer, so a new cluster that has heard its members knows their paths.
      const register: RosterChange = roster =>
        placed(node.id, this.#place.place)(registered(node.id, settings, members())(roster));
      await state.open(register, signal, site.file.isFolder);
      this.#isOnTrial = hasNewRelease(state.roster, node.id);
      this.#chores.begin();
      this.#state = { kind: 'standby' };
      this.#tick();
      // The peers get this launcher's status only after the node's first report.
      node.inspector.clusterReport();
    } catch (error) {
      if (signal.aborted || node.isClosing) return;
      if (error instanceof UnusableState) this.#failed.reject(error);
      // A node that is out of service may be repaired.
      else this.#parts.clock.after(REGISTER_RETRY_MS, () => void this.#register());
    }
  }

  #tick(): void {
    if (this.#isRegistered && this.#refresh()) {
      this.#servingLog.follow(this.#roster, this.epoch);
      this.#chores.run();
      this.#checkFile();
      this.#ports.run(this.#roster, this.#queue);
      this.#place.run(this.#roster, this.#stopping.signal);
      this.#decide();
    }
    this.onTick();
  }

  /** Returns false while the node is out of service, and once the launcher is refused. */
  #refresh(): boolean {
    const { node, state, site, clock } = this.#parts;
    const holder = this.#queue[0]?.node ?? node.id;
    if (holder !== node.id || this.#state.kind === 'running') this.#heldAt = clock.now();
    try {
      const { pointer } = state;
      const refusal = otherKindOf(pointer, site.file.isFolder);
      if (refusal !== null) {
        this.#isRefused = true;
        this.#failed.reject(refusal);
        this.#withdraw('the cluster has another kind of data');
        return false;
      }
      this.#roster = state.roster;
      const { serving } = this.#roster;
      const isOther = serving !== null && serving.node !== node.id;
      this.#forwarding = isOther
        ? { ...serving, ...this.#ports.portOf(serving.node, serving) }
        : null;
      this.#hasData ||= pointer.batch > 0;
      this.#isFolder = pointer.format === FORMATS.folder;
      this.reporter.read();
      return true;
    } catch {
      this.#withdraw('its node is out of service');
      return false;
    }
  }

  #facts(): SuccessionFacts {
    const { node, clock } = this.#parts;
    return {
      self: node.id,
      roster: this.#roster,
      members: this.#isRegistered ? node.members.list().map(({ id }) => id) : [],
      hasData: this.#hasData,
      isFolder: this.#isFolder,
      queue: this.#queue.map(({ node }) => node),
      vacantMs: clock.now() - this.#heldAt,
    };
  }

  #checkFile(): void {
    if (this.#state.kind === 'running') return;
    const isUnheard = !this.#hasData && !this.#roster.launchers[this.#parts.node.id]?.offer;
    if (this.#checks.beginIfDue(isUnheard, this.#stopping.signal)) this.#isComplete = false;
  }

  #decide(): void {
    const state = this.#state;
    const facts = this.#facts();
    const isWilling =
      !this.#stopping.signal.aborted &&
      this.#parts.clock.now() >= this.#retryAt &&
      !(this.#lacksCopy && leavesToOthers(facts));
    switch (state.kind) {
      case 'standby':
        // Rule `ready-copy`: requests would wait for the rest of this node's copy.
        if (this.#checks.pending !== null && facts.queue.some(id => id !== facts.self)) return;
        if (isWilling && campaigns(facts)) this.#beginCampaign();
        return;
      case 'campaigning':
        if (!isWilling || !campaigns(facts)) state.campaign.withdraw.abort();
        return;
      case 'running':
        if (!keepsElection(facts))
          state.epoch.stop(yieldReason(facts, this.#parts.node.applicationPort.nameOf));
        else if (this.#yields(facts)) state.epoch.stop("its node's client port is blocked");
        return;
      case 'registering':
      case 'stopped':
        return;
      default:
        unreachable(state);
    }
  }

  /** Rule `reachability`. */
  #yields(facts: SuccessionFacts): boolean {
    const { clock, log } = this.#parts;
    if (clock.now() < this.#yieldAt || !this.#ports.isRecorded || !isCutOff(facts)) return false;
    this.#yieldAt = clock.now() + YIELD_EVERY_MS;
    log(
      'warn',
      "most other nodes can't connect to this node's client port, so it hands the application over",
    );
    return true;
  }

  #withdraw(why: string): void {
    const state = this.#state;
    if (state.kind === 'running') state.epoch.stop(why);
    else if (state.kind === 'campaigning') state.campaign.withdraw.abort();
  }

  #beginCampaign(): void {
    const withdraw = new AbortController();
    let won: Promise<void> | undefined;
    const once = (lock: Lock): Promise<void> => {
      // Otherwise elect() would campaign again by itself after a lost election.
      won = this.#won(lock, campaign).finally(() => withdraw.abort());
      return won;
    };
    const ended = this.#parts.node
      .elect(ELECTION, once, { ttlMs: leaseMsOf(this.#parts.settings), signal: withdraw.signal })
      .finally(() => won)
      .catch(() => {})
      .then(() => {
        this.#state = { kind: 'standby' };
      });
    const campaign: Campaign = { withdraw, ended };
    this.#state = { kind: 'campaigning', campaign };
  }

  async #won(lock: Lock, campaign: Campaign): Promise<void> {
    if (!this.#refresh() || this.#stopping.signal.aborted) return;
    const facts = this.#facts();
    if (!campaigns(facts) || !keepsElection(facts) || isCutOff(facts)) return;
    // A takeover that fails is not repeated, because each attempt stops the application that works.
    this.#isOnTrial ||= hasNewRelease(facts.roster, facts.self);
    const epoch = new Epoch(this.#parts, lock);
    this.#state = { kind: 'running', campaign, epoch };
    this.reporter.starts += 1;
    const outcome = await epoch.run();
    this.#isComplete = outcome.isComplete;
    this.#keeping = outcome.isAhead ? this.#keepUnreplicated() : null;
    await Promise.all([this.#keeping, this.#record(outcome, epoch.output)]);
    this.#state = { kind: 'campaigning', campaign };
    this.#chores.ended(lock.token);
    this.#checks.restart();
  }

  /** After a failure the data stays at its path, from which the next check sets it aside. */
  async #keepUnreplicated(): Promise<void> {
    const { site, log } = this.#parts;
    const setAside = await this.#keeper.keepUnreplicated().catch(error => {
      log('error', messageOf(error));
      return site.file.path;
    });
    if (this.#stopping.signal.aborted) this.#unreplicated = { setAside };
  }

  /** The election is still held, so that a failed release does not take over again. */
  async #record({ failure, servedMs }: Outcome, output: readonly string[]): Promise<void> {
    const { node, state, settings, clock, log } = this.#parts;
    if (servedMs !== null && servedMs >= STABLE_MS) {
      this.#failures = 0;
      this.#isOnTrial = false;
    }
    if (failure === null) return;
    const delayMs = retryDelayMs(++this.#failures);
    this.#retryAt = clock.now() + delayMs;
    if (servedMs !== null && this.#failures > 1) this.#crashedAt = clock.now();
    const what =
      servedMs === null ? 'the start has failed, and has changed nothing' : 'the run has ended';
    const next =
      delayMs === 0 ? '' : `. This node waits ${delayMs / 1000} s before its next attempt`;
    log('error', `${what}: ${failure.reason}${next}`);
    const { release } = settings;
    const record = this.reporter.failed({ ...failure, release }, output);
    const change = withHistory(servedMs !== null, failed(node.id, record, this.#isOnTrial));
    await waitAtMost(clock, leaseMsOf(settings), state.change(change, this.#stopping.signal));
  }
}
