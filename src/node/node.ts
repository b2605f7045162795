// The application's interface to one node of a replicated state machine. It wraps the driver, which works with bytes
// and callbacks, in typed commands and promises.

import { type CallOptions, call } from '../base/call.ts';
import { checkId, checkNames } from '../base/check-options.ts';
import type { Clock, InContext, Random } from '../base/clock.ts';
import { contextOf, wallOf } from '../base/clock.ts';
import { KontikiError, messageOf } from '../base/errors.ts';
import type { Codec } from '../base/json-codec.ts';
import type { Propose } from '../coordination/host.ts';
import type { ElectOptions } from '../coordination/locks/election.ts';
import type { Lock, LockOptions } from '../coordination/locks/lock.ts';
import { type LockControl, listLocks, userLockName } from '../coordination/locks/lock-list.ts';
import type { Fence } from '../coordination/locks/lock-table.ts';
import { Locks } from '../coordination/locks/log-locks.ts';
import { logMap } from '../coordination/maps/log-map.ts';
import { SharedMap } from '../coordination/maps/shared-map.ts';
import type { CreateCalendar } from '../coordination/schedules/calendar.ts';
import type { ScheduleControl } from '../coordination/schedules/control.ts';
import { CronWarnings } from '../coordination/schedules/cron-warnings.ts';
import type {
  IntervalOptions,
  ScheduledRun,
  ScheduleHandle,
  ScheduleOptions,
} from '../coordination/schedules/definition.ts';
import { Schedules } from '../coordination/schedules/log-schedules.ts';
import type { StoredScheduleCalls } from '../coordination/schedules/stored/options.ts';
import { supports } from '../members/features.ts';
import type { Configuration, LogIndex, NodeId } from '../raft/types.ts';
import type { DriverEvents } from '../replica/driver/driver-types.ts';
import { handOver } from '../replica/hand-over.ts';
import type { MemberChange } from '../replica/members/changes.ts';
import type { MemberCalls } from '../replica/members/members.ts';
import { withWaitReason } from '../replica/members/membership.ts';
import type {
  InstanceInfo,
  NodeDriver,
  NodeReplica,
  NodeReport,
  ReplicaEvents,
} from '../replica/replica.ts';
import {
  type Backup,
  type BackupCallOptions,
  type BackupSettings,
  dueTimes,
} from './backups/options.ts';
import { takeBackup } from './backups/take-backup.ts';
import { LAST_BACKUP, TimedBackups } from './backups/timed-backups.ts';
import { ChangeFeed } from './calls/change-feed.ts';
import type { Change } from './calls/changes.ts';
import { SessionClient, type SessionOptions } from './calls/session-client.ts';
import { encodeCommand, leaderProposer, proposerFor, TypedDriver } from './calls/typed-driver.ts';
import { versionGate } from './calls/version-gate.ts';
import { Announcer } from './consistency/announcer.ts';
import { withRemoteReads } from './instances/clients/remote-map.ts';
import { statelessError } from './instances/clients/texts.ts';
import type { DevChecksParts } from './machine/dev-checks.ts';
import { commandData, fencedData, type TraceContext, tracedData } from './machine/envelope.ts';
import type { NoMachine } from './machine/no-machine.ts';
import { StaggeredSnapshots, type StaggerHost } from './machine/staggered-snapshots.ts';
import {
  type AnyStateMachine,
  type Codecs,
  type CommandOf,
  jsonCodec,
  type ResultOf,
} from './machine/state-machine.ts';
import { TypedMachine } from './machine/typed-machine.ts';
import { type Health, healthOf } from './observed/health.ts';
import type { Inspector } from './observed/inspector.ts';
import { type Channel, Meter } from './observed/meter.ts';
import { type Metrics, metricsOf } from './observed/metrics.ts';
import { ScheduleMeter, type ScheduleMetrics } from './observed/schedule-meter.ts';

export interface LeaderChange {
  /** The leader's id, or 0 if no leader is known. */
  readonly leader: NodeId;
  readonly term: number;
}

export interface ProposeOptions extends CallOptions {
  /**
   * Fences the command with a Lock (or its name and token). If the lock is no longer held, the command changes nothing
   * and the call rejects with LOCK_LOST.
   */
  readonly lock?: Fence;
  /** Trace context passed to apply(), changes() and diagnostics, such as the carrier of OpenTelemetry's inject(). */
  readonly trace?: TraceContext;
}

export interface NodeParts<M extends AnyStateMachine> {
  readonly id: NodeId;
  readonly machine: M;
  readonly codecs: Codecs<M>;
  readonly clock: Clock;
  readonly random: Random;
  readonly createReplica: (machine: TypedMachine<M>, events: ReplicaEvents) => NodeReplica;
  /** False if the replica itself, while it leads, proposes the commands that advance the replicated clock. */
  readonly advancesClock: boolean;
  readonly skipCommands: readonly LogIndex[];
  /** The interval of the divergence check, in which the nodes compare checksums of their results. */
  readonly compareMs: number;
  readonly electionMs: number;
  readonly devChecks?: DevChecksParts | undefined;
  readonly log: NonNullable<DriverEvents['log']>;
  readonly createCalendar: CreateCalendar;
  /** Returns the diagnostics channel with this name. */
  readonly channel: (name: string) => Channel;
  readonly backups?: BackupSettings | undefined;
  /** Logs errors of the user's functions that no caller receives. */
  readonly failed: (text: string) => void;
  /** Logs warnings that must not go unnoticed when there is no logger. */
  readonly warn: (text: string) => void;
  readonly name: string;
  readonly scheduledRunsMax: number | null;
  readonly runJobs?: boolean;
  readonly drainMs?: number | undefined;
}

const PROPOSE_OPTIONS = ['lock', 'trace', 'timeoutMs', 'signal'];
/** Keeps locks and schedules from advancing the replicated clock when the replica does that itself. */
const FOLLOWER = { isLeader: false, term: 0, propose() {} };

export class KontikiNode<M extends AnyStateMachine = NoMachine> {
  readonly id: NodeId;
  /** The readable name of this node: the option `name`, or the host name. */
  readonly name: string;
  /** Resolves after close(); rejects with the KontikiError that made the node fail. */
  readonly closed: Promise<void>;
  readonly #machine: TypedMachine<M>;
  /** The layer below: bytes and callbacks, for tools and tests. */
  readonly driver: NodeDriver;
  /** The driver wrapped to decode results. Used by sessions. */
  readonly commands: TypedDriver;
  /** @internal Used by `kontiki/console`. */
  readonly inspector: Inspector;
  readonly #clock: Clock;
  readonly #replica: NodeReplica;
  readonly #advancesClock: boolean;
  readonly #announcer: Announcer;
  readonly #locks: Locks;
  readonly #schedules: Schedules;
  readonly #staggeredSnapshots: StaggeredSnapshots;
  readonly #timedBackups: TimedBackups | null;
  readonly #meter: Meter;
  readonly #scheduleMeter: ScheduleMeter;
  readonly #warn: (text: string) => void;
  readonly #command: Codec<unknown>;
  readonly #changes: ChangeFeed<CommandOf<M>, ResultOf<M>>;
  #closing: Promise<void> | null = null;
  #hasEnded = false;
  readonly #leaderListeners = new Map<(change: LeaderChange) => void, InContext>();

  constructor(parts: NodeParts<M>) {
    const { machine, codecs, clock } = parts;
    this.id = parts.id;
    this.name = parts.name;
    this.#clock = clock;
    this.#meter = new Meter(parts);
    this.#warn = parts.failed;
    this.#advancesClock = parts.advancesClock;
    this.#command = (codecs.command as Codec<unknown> | undefined) ?? jsonCodec;
    const result = (codecs.result as Codec<unknown> | undefined) ?? jsonCodec;
    this.#changes = new ChangeFeed(this.#command, result);
    const { log, skipCommands, devChecks } = parts;
    const now = () => clock.now();
    const version = machine.commandVersion ?? 1;
    this.#announcer = new Announcer({ ...parts, version });
    const { divergenceCheck } = this.#announcer;
    const settings = {
      now,
      endOfTurn: (run: () => void) => clock.endOfTurn(run),
      log,
      skipCommands,
      devChecks,
      divergenceCheck,
    };
    this.#machine = new TypedMachine(machine, codecs, settings);
    this.#timedBackups = this.#createTimedBackups(parts);
    this.#replica = parts.createReplica(this.#machine, this.#replicaEvents(log));
    this.driver = this.#replica.driver;
    this.commands = new TypedDriver(this.driver, result, clock);
    const propose = this.#meter.timed(proposerFor(this.commands));
    const canBatch = () => supports(this.#replica.membership.formats, 'batchedRenewals');
    const host = () => (supports(this.clusterFormat, 'nodeNames') ? this.name : undefined);
    const delay = this.#replica.lockDelay?.bind(this.#replica);
    const { locks, schedules: table } = this.#machine;
    this.#locks = new Locks({ ...parts, propose, canBatch, host, delay, table: locks });
    this.#scheduleMeter = new ScheduleMeter(parts, table);
    const read = <R>(query: () => R) => this.#readOn(this.#replica.guest ?? this.driver, query, {});
    this.#schedules = new Schedules({
      ...parts,
      propose,
      table,
      read,
      locks: this.#locks,
      lockTable: locks,
      observer: this.#scheduleMeter,
      saveStart: this.#replica.saveRunStart?.bind(this.#replica),
      isLeader: () => this.isLeader,
      isUpgraded: () => supports(this.#replica.membership.formats, 'jobRuns'),
      hasFormat6: () => supports(this.clusterFormat, 'extendedSchedules'),
    });
    this.inspector = this.#createInspector(log);
    this.#staggeredSnapshots = new StaggeredSnapshots(this.#staggerHost(parts.electionMs));
    this.#machine.isReadyForSnapshot = () => this.#staggeredSnapshots.maySnapshotNow();
    this.closed = this.driver.closed.then(error => {
      if (error !== null) throw error;
    });
    // A program need not await `closed`: a failure is also logged, and fails every call.
    this.closed.catch(() => {});
  }

  /**
   * Recovers from storage and starts the node. Resolves once the node has applied everything it knew to be committed
   * when it last stopped; does not wait if the state is lost and must come from the leader. createNode() and
   * devCluster() call this for you.
   */
  async start(): Promise<void> {
    await this.#replica.start();
    if (!this.#hasEnded) this.#beginTimers();
    await this.#recovered();
  }

  /** Must not run on a node that failed during startup: nothing would stop the timers, so the process would hang. */
  #beginTimers(): void {
    this.#announcer.begin(this.driver, this.#machine, this.#replica);
    const leader = this.#advancesClock ? leaderProposer(this.driver) : FOLLOWER;
    this.#locks.begin(leader);
    this.#schedules.begin(leader);
    this.#timedBackups?.begin();
  }

  /**
   * Resolves once this node belongs to a cluster that has a leader, and knows its members. A new cluster bootstraps
   * when all its initial members are running. While the node waits, report() gives the reason, which is also logged
   * periodically.
   */
  get ready(): Promise<void> {
    return this.#replica.membership.ready;
  }

  /** The leader's id, or 0 if no leader is known. */
  get leader(): NodeId {
    return this.driver.leader;
  }

  get isLeader(): boolean {
    return this.driver.isLeader;
  }

  /**
   * Applies a command on every node and resolves to the caller's own copy of the result. Any node accepts a command and
   * forwards it to the leader. If apply() throws, the call rejects with a RefusedError. Other failures are a
   * KontikiError whose `outcome` is 'not-applied' (safe to retry) or 'unknown' (the command may still take effect; use
   * session() if a duplicate would matter).
   */
  propose(command: CommandOf<M>, options: ProposeOptions = {}): Promise<ResultOf<M>> {
    const { lock, trace, timeoutMs } = options;
    const answer = call<ResultOf<M>>(options, 'unknown', sink => {
      // Catches a lock passed instead of `{ lock }`, which would leave the command unfenced.
      checkNames(options, PROPOSE_OPTIONS);
      const data = this.encode(command);
      const bound = lock === undefined ? data : fencedData(data, lock);
      const watched = this.#meter.watched(sink, trace);
      this.commands.propose(tracedData(bound, trace), watched, timeoutMs);
    });
    return withWaitReason(this.#replica.membership, answer);
  }

  /**
   * Acquires a distributed lock. Resolves once this caller is the only holder in the cluster. The lock is renewed until
   * it is released: `await using lock = await node.lock('invoices')`.
   */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.#locks.lock(userLockName(name), options);
  }

  /** Lists the locks and elections of the whole cluster, with their holders and waiters. */
  get locks(): LockControl {
    const reader = this.#replica.guest ?? this.driver;
    return { list: () => this.#readOn(reader, () => listLocks(this.#machine.locks), {}) };
  }

  /**
   * Leader election: runs `run` on one node at a time, among all candidates for this name. If this node loses
   * leadership, the signal is aborted, and the node campaigns again once `run` has ended. Resolves to what `run`
   * returns while elected, or to undefined if `options.signal` or close() ends the election.
   */
  elect<T>(
    name: string,
    run: (leadership: Lock) => T | Promise<T>,
    options: ElectOptions = {},
  ): Promise<T | undefined> {
    return this.#locks.elect(name, run, options);
  }

  /**
   * Registers a distributed cron job: at each due time, `run` runs on one of the nodes that called this. Use
   * `schedules` to manage jobs. Returns synchronously; throws a KontikiError for invalid options.
   *
   * @param options A string is short for `{ cron }`.
   */
  schedule(
    name: string,
    options: string | ScheduleOptions | IntervalOptions,
    run: (run: ScheduledRun) => unknown,
  ): ScheduleHandle {
    return this.#schedules.add(name, options, run);
  }

  /** Stores schedules, registers their handlers, and manages all schedules of the cluster. */
  get schedules(): ScheduleControl & StoredScheduleCalls {
    return this.#schedules.control;
  }

  /** Returns the replicated map with this name, shared by all nodes. Meant for settings and other small values. */
  map<T>(name: string): SharedMap<T> {
    const write = this.#meter.timed(proposerFor(this.commands));
    const propose: Propose = (command, options) =>
      withWaitReason(this.#replica.membership, write(command, options));
    const host = { table: this.#machine.maps, propose, clock: this.#clock };
    const encode = (value: unknown) => encodeCommand(value, jsonCodec);
    const read = <R>(query: () => R, options: CallOptions) => this.read(query, options);
    const isFetching = () => !this.#hasEnded && this.#replica.guest?.fetchState() === true;
    const store = logMap({ ...host, encode, read, isFetching, warn: this.#warn }, name);
    const { client } = this.#replica;
    return new SharedMap<T>(
      client ? withRemoteReads(store, { ...host, ...client }, name) : store,
      name,
    );
  }

  /**
   * Linearizable: the query sees every command whose propose() has resolved, on any node, before
   * this call. It must not change the state, nor keep parts of it.
   */
  read<T>(query: (machine: M) => T, options: CallOptions = {}): Promise<T> {
    this.#replica.guest?.fetchState();
    return this.#readOn(this.driver, query, options);
  }

  async #readOn<T>(
    reader: Pick<NodeDriver, 'read'>,
    query: (machine: M) => T,
    options: CallOptions,
  ): Promise<T> {
    const inContext = contextOf(this.#clock);
    const answer = call<T>(options, 'not-applied', sink => {
      const ready = () => {
        try {
          sink.applied(
            inContext(() => query(this.#machine.user)),
            0,
            0,
          );
        } catch (error) {
          sink.failed(error);
        }
      };
      reader.read({ ready, failed: error => sink.failed(error) }, options.timeoutMs);
    });
    return withWaitReason(this.#replica.membership, answer);
  }

  /**
   * Reads the local state immediately, without contacting other nodes, so the result may be stale. On an instance,
   * await one read() first: this throws NO_LEADER while the instance is a guest or is fetching the state.
   */
  localRead<T>(query: (machine: M) => T): T {
    if (this.#replica.client) throw statelessError();
    if (this.#replica.guest?.fetchState()) throw guestError(this.#replica.membership.waitsFor);
    return query(this.#machine.user);
  }

  /**
   * Captures a backup of the state machine, the maps and the schedules, with every command whose propose() has resolved
   * before this call. Rejects if no quorum confirms that, unless `allowStale` is set. A guest fetches the state first.
   */
  backup(options: BackupCallOptions = {}): Promise<Backup> {
    const read = <R>(query: () => R, options: CallOptions) => this.read(query, options);
    const parts = { machine: this.#machine, replica: this.#replica, clock: this.#clock };
    return takeBackup({ ...parts, read, warn: this.#warn }, options);
  }

  /** Opens a client session, whose commands are applied exactly once however often they are retried. */
  session(options: SessionOptions = {}): SessionClient<CommandOf<M>, ResultOf<M>> {
    const isGated = this.#replica.versions !== undefined;
    const target = isGated
      ? versionGate(this.commands, this.#announcer, this.#clock)
      : this.commands;
    const encode = (command: CommandOf<M>) =>
      isGated ? this.#dataOf(command, this.#versionOf(command)) : this.encode(command);
    return new SessionClient(target, this.#clock, encode, options, this.commands.pending);
  }

  /**
   * Streams the commands that this node applies from now on, except refused ones. The stream ends when the node stops,
   * or throws READER_TOO_SLOW.
   */
  changes(
    options: { readonly bufferMax?: number } = {},
  ): AsyncIterableIterator<Change<CommandOf<M>, ResultOf<M>>, undefined> {
    if (this.#replica.client) throw statelessError();
    const stream = this.#changes.open(options.bufferMax ?? undefined);
    this.#replica.guest?.fetchState();
    return stream;
  }

  /** Returns the node's health, for liveness and readiness probes. */
  health(): Health {
    return healthOf(this.report(), this.#schedules.alarms, () => this.instances);
  }

  /** Returns the metrics as plain numbers; openMetrics(node) formats the same metrics as text. */
  metrics(): Metrics {
    return metricsOf(this.report(), this.#meter, this.#locks.counts, this.#timedBackups?.counts);
  }

  /** Returns the metrics of each schedule of the cluster. openMetrics(node) includes them. */
  scheduleMetrics(): ScheduleMetrics[] {
    return this.#scheduleMeter.metrics(supports(this.clusterFormat, 'jobRuns'));
  }

  report(): NodeReport {
    return this.#replica.report();
  }

  /** Calls the listener on every leader change. Returns a function that unsubscribes it. */
  onLeaderChange(listener: (change: LeaderChange) => void): () => void {
    this.#leaderListeners.set(listener, contextOf(this.#clock));
    return () => this.#leaderListeners.delete(listener);
  }

  /** Transfers leadership, and resolves once `to` is the leader. Call this on the current leader. */
  async transferLeadership(to: NodeId): Promise<void> {
    checkId('to', to);
    await call<void>({}, 'unknown', sink => this.driver.transferLeadership(to, sink));
  }

  /** The random id that the cluster got at bootstrap; 0 until this node has joined a cluster. */
  get cluster(): number {
    return this.#replica.membership.cluster;
  }

  /** The cluster format version in use, which rises when an upgrade is finished. Meaningful once the node is ready. */
  get clusterFormat(): number {
    return this.#replica.membership.formats;
  }

  /** The known instances and whether each votes, oldest first. Empty unless the node was created with `instances`. */
  get instances(): readonly InstanceInfo[] {
    return this.#replica.membership.instances ?? [];
  }

  /** Adds, replaces, moves and removes members; every call resolves once it is done. */
  get members(): MemberCalls {
    return this.#replica.membership.members;
  }

  /**
   * Low-level alternative to `members`: applies all changes as a single configuration change.
   *
   * Resolves to the new configuration once it is in effect. The changes are relative to the configuration that this
   * node knows now; if another change comes first, the call rejects with MEMBERSHIP_CONFLICT. A new member must already
   * be running.
   */
  changeMembership(changes: readonly MemberChange[]): Promise<Configuration> {
    return this.#replica.membership.change(changes);
  }

  /**
   * Begins a shutdown: no job takes another run, and the runs in progress drain together. Everything else keeps working
   * until close(). Never rejects, and may be called again.
   *
   * @internal
   */
  drainJobs(): Promise<void> {
    return this.#schedules.drain();
  }

  /** @internal Lets a module that is loaded again replace the jobs that it registered before. */
  allowReloads(onReplaced: (what: string) => void): void {
    this.#schedules.onReplaced = onReplaced;
  }

  /** @internal True from the call of close() on, and after a failure. */
  get isClosing(): boolean {
    return this.#closing !== null || this.#hasEnded;
  }

  /**
   * Shuts the node down gracefully. It first waits for scheduled runs in progress, as long as their `drainMs` allows,
   * and keeps working meanwhile. Then pending calls fail with STOPPED. A leader transfers leadership, so that the others
   * need not wait for an election timeout. Resolves when all resources are closed.
   */
  async close(): Promise<void> {
    const closeLocks = () => this.#locks.close();
    this.#closing ??= this.#schedules.close(closeLocks).then(() => {
      // Save now: a replica's thread closes its files before the service's thread learns that it has stopped.
      this.#announcer.saveChecksums();
      return this.#replica.close();
    });
    await this.#closing;
  }

  /** Simulates a crash: nothing more is sent or written. For tests. */
  async kill(): Promise<void> {
    this.#announcer.stop();
    this.#timedBackups?.stop();
    await this.#replica.kill();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /**
   * Waits for the log replay. Otherwise the first localRead() would see the last snapshot, and changes() old commands.
   */
  async #recovered(): Promise<void> {
    const { commitIndex, lacksState } = this.report().raft;
    // The state must come from a leader, and electing one may need this node, so do not wait.
    if (lacksState) return;
    try {
      await call<void>({}, 'unknown', sink => this.driver.whenApplied(commitIndex, sink));
    } catch (error) {
      throw this.report().error ?? error;
    }
  }

  /** Encodes a command as it is stored in the log. Throws a KontikiError if the command can't be accepted now. */
  encode(command: CommandOf<M>): Uint8Array {
    const version = this.#versionOf(command);
    this.#announcer.checkVersion(version);
    return this.#dataOf(command, version);
  }

  #versionOf(command: CommandOf<M>): number {
    return this.#machine.user.versionOf?.(command) ?? 1;
  }

  #dataOf(command: CommandOf<M>, version: number): Uint8Array {
    return commandData(encodeCommand(command, this.#command), version);
  }

  #createTimedBackups({
    backups,
    clock,
    createCalendar,
    log,
    failed,
    warn,
  }: Omit<
    NodeParts<AnyStateMachine>,
    'machine' | 'codecs' | 'createReplica'
  >): TimedBackups | null {
    const due = backups && dueTimes(backups, createCalendar, wallOf(clock));
    if (!due) return null;
    new CronWarnings({ clock, createCalendar, warn }).check(backups);
    const host = {
      ...{ clock, log, failed, maps: this.#machine.maps },
      isLeader: () => this.isLeader,
      catchUp: () => this.read(() => null),
      backup: () => this.backup(),
      lineage: () => this.#replica.membership.lineage,
      record: (key: string, value: number) => this.map(LAST_BACKUP.map).set(key, value),
    };
    return new TimedBackups(host, backups, due);
  }

  #createInspector(log: Inspector['log']): Inspector {
    const reader = this.#replica.guest ?? this.driver;
    return {
      clock: this.#clock,
      log,
      logError: this.#warn,
      internalProposals: this.#meter.internalProposals,
      maps: this.#machine.maps,
      appliedIndex: () => this.#machine.applied.index,
      statuses: scope => this.#replica.statuses.all(scope),
      syncTables: timeoutMs => this.#readOn(reader, () => {}, { timeoutMs }),
      locks: () => listLocks(this.#machine.locks),
      schedules: () => this.#schedules.details(),
      scheduleCount: () => this.#machine.schedules.size,
    };
  }

  #staggerHost(electionMs: number): StaggerHost {
    return {
      clock: this.#clock,
      electionMs,
      expectedMs: knownFromMs => this.#machine.state.expectedMs(knownFromMs),
      canTakeTurns: () =>
        supports(this.#replica.membership.formats, 'staggeredSnapshots') &&
        this.report().raft.config.voters.length > 2,
      isLeader: () => this.isLeader,
      handOver: () => handOver(this.driver),
      catchUp: () => this.read(() => null),
      lock: (name, options) => this.#locks.lock(name, options),
    };
  }

  #replicaEvents(log: NonNullable<DriverEvents['log']>): ReplicaEvents {
    return {
      joined: index => this.#announcer.divergenceCheck.joined(index),
      leaderChanged: (leader, term) => {
        this.#announcer.leaderChanged();
        this.#meter.leaderChanged(leader, term);
        for (const [listener, inContext] of [...this.#leaderListeners]) {
          try {
            inContext(() => listener({ leader, term }));
          } catch (error) {
            log('error', `a listener of onLeaderChange() threw: ${messageOf(error)}`);
          }
        }
      },
      applied: (commands, results) => {
        this.#announcer.applied();
        this.#changes.publish(commands, results, this.#replica.guest?.pastIndex() ?? 0);
      },
      restored: meta => {
        this.#staggeredSnapshots.endTurn();
        this.#changes.restored(meta.last.index);
      },
      displaced: why => {
        this.#locks.forfeit(why);
        this.#schedules.redefineAll();
      },
      stopped: error => this.#stopped(error),
    };
  }

  #stopped(error: KontikiError | null): void {
    if (error === null) this.#announcer.saveChecksums();
    this.#announcer.stop();
    this.#schedules.stop();
    this.#timedBackups?.stop();
    this.#machine.stopped();
    this.#locks.stop(error);
    this.#hasEnded = true;
    this.#machine.maps.end(error);
    this.#changes.end(error);
  }
}

function guestError(waitsFor: string | null): KontikiError {
  const why = waitsFor === null ? '' : ` For that it must first join a cluster: ${waitsFor}.`;
  const text = `this instance holds no state yet, and is fetching it.${why} Await one read() before localRead().`;
  return new KontikiError('NO_LEADER', 'not-applied', text);
}
