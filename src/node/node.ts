// One node of a replicated state machine, as an application holds it: typed commands in, results
// out. The driver below works on bytes and callbacks; here they become values and promises.

import { type CallOptions, call } from '../base/call.ts';
import { checkId, checkNames } from '../base/check-options.ts';
import type { Clock, Random } from '../base/clock.ts';
import { KontikiError, messageOf } from '../base/errors.ts';
import type { Codec } from '../base/json-codec.ts';
import type { ElectOptions } from '../coordination/locks/election.ts';
import type { Lock, LockOptions } from '../coordination/locks/lock.ts';
import type { Fence } from '../coordination/locks/lock-table.ts';
import { Locks, userLockName } from '../coordination/locks/log-locks.ts';
import { logMap } from '../coordination/maps/log-map.ts';
import { SharedMap } from '../coordination/maps/shared-map.ts';
import type { CreateCalendar } from '../coordination/schedules/calendar.ts';
import type {
  ScheduledRun,
  ScheduleHandle,
  ScheduleOptions,
} from '../coordination/schedules/definition.ts';
import { type ScheduleControl, Schedules } from '../coordination/schedules/log-schedules.ts';
import type { Configuration, Entry, LogIndex, NodeId } from '../raft/types.ts';
import type { DriverEvents } from '../replica/driver/driver-types.ts';
import { handOver } from '../replica/hand-over.ts';
import type { MemberChange } from '../replica/members/changes.ts';
import type { MemberCalls } from '../replica/members/members.ts';
import { explained } from '../replica/members/membership.ts';
import type {
  InstanceInfo,
  NodeDriver,
  NodeReplica,
  NodeReport,
  ReplicaEvents,
} from '../replica/replica.ts';
import { type Change, ChangeStream } from './calls/changes.ts';
import { SessionClient, type SessionOptions } from './calls/session-client.ts';
import { encodeCommand, giveTo, TypedDriver, timeTeller } from './calls/typed-driver.ts';
import { versionGate } from './calls/version-gate.ts';
import { Announcer } from './consistency/announcer.ts';
import type { DevChecksParts } from './machine/dev-checks.ts';
import {
  commandData,
  contentOf,
  fencedData,
  type TraceContext,
  tracedData,
  type Written,
} from './machine/envelope.ts';
import { resultOf, tookEffect } from './machine/reply.ts';
import { StaggeredSnapshots, type TurnHost } from './machine/staggered-snapshots.ts';
import {
  type AnyStateMachine,
  type Codecs,
  type CommandOf,
  jsonCodec,
  type ResultOf,
} from './machine/state-machine.ts';
import { TypedMachine } from './machine/typed-machine.ts';
import { type Health, healthOf } from './observed/health.ts';
import type { Meter } from './observed/meter.ts';
import { type Metrics, metricsOf } from './observed/metrics.ts';

export interface LeaderChange {
  /** 0 while none is known. */
  readonly leader: NodeId;
  readonly term: number;
}

export interface ProposeOptions extends CallOptions {
  /** A Lock, or its name and token: rejects as LOCK_LOST, and changes nothing, when that is no longer held. */
  readonly lock?: Fence;
  /** Goes with the command to apply(), changes() and diagnostics: the carrier of OpenTelemetry's inject(), say. */
  readonly trace?: TraceContext;
}

export interface NodeParts<M extends AnyStateMachine> {
  readonly id: NodeId;
  readonly machine: M;
  readonly codecs: Codecs<M>;
  readonly clock: Clock;
  readonly random: Random;
  readonly createReplica: (machine: TypedMachine<M>, events: ReplicaEvents) => NodeReplica;
  /** False when the replica itself tells the others how time passes while it leads. */
  readonly tellsTime: boolean;
  readonly skipCommands: readonly LogIndex[];
  /** How often the nodes compare their answers. */
  readonly compareMs: number;
  readonly electionMs: number;
  readonly proof?: DevChecksParts | undefined;
  readonly log: NonNullable<DriverEvents['log']>;
  readonly createCalendar: CreateCalendar;
  readonly meter: Meter;
  /** Logs errors of the user's functions that no caller receives. */
  readonly failed: (text: string) => void;
}

type Changes<M extends AnyStateMachine> = ChangeStream<Change<CommandOf<M>, ResultOf<M>>>;

const CHANGES_BUFFER_MAX = 1024;
const PROPOSE_OPTIONS = ['lock', 'trace', 'timeoutMs', 'signal'];
/** Keeps locks and schedules from telling the time where the replica does so itself. */
const FOLLOWER = { isLeader: false, term: 0, tell() {} };

export class KontikiNode<M extends AnyStateMachine> {
  readonly id: NodeId;
  /** Resolves after close(); rejects with the KontikiError that made the node fail. */
  readonly closed: Promise<void>;
  readonly #machine: TypedMachine<M>;
  /** The layer below: bytes and callbacks, for tools and tests. */
  readonly driver: NodeDriver;
  /** The driver with results in place of bytes, for sessions. */
  readonly commands: TypedDriver;
  readonly #clock: Clock;
  readonly #replica: NodeReplica;
  readonly #tellsTime: boolean;
  readonly #herald: Announcer;
  readonly #locks: Locks;
  readonly #schedules: Schedules;
  readonly #snapshotTurn: StaggeredSnapshots;
  readonly #meter: Meter;
  readonly #warn: (text: string) => void;
  readonly #command: Codec<unknown>;
  readonly #result: Codec<unknown>;
  #closing: Promise<void> | null = null;
  /** Null until the node has ended. */
  #end: { readonly error: KontikiError | null } | null = null;
  readonly #streams = new Set<Changes<M>>();
  readonly #leaderListeners = new Set<(change: LeaderChange) => void>();

  constructor(parts: NodeParts<M>) {
    const { machine, codecs, clock } = parts;
    this.id = parts.id;
    this.#clock = clock;
    this.#meter = parts.meter;
    this.#warn = parts.failed;
    this.#tellsTime = parts.tellsTime;
    this.#command = (codecs.command as Codec<unknown> | undefined) ?? jsonCodec;
    this.#result = (codecs.result as Codec<unknown> | undefined) ?? jsonCodec;
    const { log, skipCommands, proof } = parts;
    const now = () => clock.now();
    const version = machine.commandVersion ?? 1;
    this.#herald = new Announcer({ ...parts, version });
    const { audit } = this.#herald;
    const settings = {
      now,
      endOfTurn: (run: () => void) => clock.endOfTurn(run),
      log,
      skipCommands,
      proof,
      audit,
    };
    this.#machine = new TypedMachine(machine, codecs, settings);
    this.#replica = parts.createReplica(this.#machine, this.#replicaEvents(log));
    this.driver = this.#replica.driver;
    this.commands = new TypedDriver(this.driver, this.#result, clock);
    const give = giveTo(this.commands);
    const isUpgraded = () => this.#replica.membership.compares;
    this.#locks = new Locks({ ...parts, give, isUpgraded, table: this.#machine.locks });
    const table = this.#machine.schedules;
    const read = <R>(query: () => R) => this.#readOn(this.#replica.guest ?? this.driver, query, {});
    this.#schedules = new Schedules({ ...parts, give, table, locks: this.#locks, read });
    this.#snapshotTurn = new StaggeredSnapshots(this.#turnHost(parts.electionMs));
    this.#machine.isReadyForSnapshot = () => this.#snapshotTurn.isNow();
    this.closed = this.driver.closed.then(error => {
      if (error !== null) throw error;
    });
    // Nobody has to wait for it: a failure also fails every call, and is logged.
    this.closed.catch(() => {});
  }

  /**
   * Recovers and takes part; resolves once the state is what this node knew to be committed when it
   * ended, unless it is lost and comes from the leader. createNode() and devCluster() have called it already.
   */
  async start(): Promise<void> {
    await this.#replica.start();
    if (this.#end === null) this.#beginTimers();
    await this.#recovered();
  }

  /** Not on a node that has failed while it started: nothing would stop them, and its process would not end. */
  #beginTimers(): void {
    this.#herald.begin(this.driver, this.#machine, this.#replica);
    const leader = this.#tellsTime ? timeTeller(this.driver) : FOLLOWER;
    this.#locks.begin(leader);
    this.#schedules.begin(leader);
  }

  /**
   * Resolves once this node belongs to a cluster that has a leader, and knows its members. A new cluster
   * begins when all its founders are there; what a node waits for stands in report() and,
   * now and then, in the log.
   */
  get ready(): Promise<void> {
    return this.#replica.membership.ready;
  }

  /** 0 while none is known. */
  get leader(): NodeId {
    return this.driver.leader;
  }

  get isLeader(): boolean {
    return this.driver.isLeader;
  }

  /**
   * Applies a command on every node and resolves to its result, which is the caller's own. Any node
   * takes it and hands it to the leader. What apply() throws comes as a RefusedError. Otherwise it
   * rejects with a KontikiError whose `outcome` is 'not-applied' (safe to try again) or 'unknown' (it
   * may take effect; use session() where repeating it would matter).
   */
  propose(command: CommandOf<M>, options: ProposeOptions = {}): Promise<ResultOf<M>> {
    const { lock, trace, timeoutMs } = options;
    const answer = call<ResultOf<M>>(options, 'unknown', sink => {
      // A lock in the place of `{ lock }` would bind the command to nothing.
      checkNames(options, PROPOSE_OPTIONS);
      const data = this.encode(command);
      const bound = lock === undefined ? data : fencedData(data, lock);
      const watched = this.#meter.watched(sink, trace);
      this.commands.propose(tracedData(bound, trace), watched, timeoutMs);
    });
    return explained(this.#replica.membership, answer);
  }

  /**
   * Resolves once this caller, of all on all nodes, holds the lock of that name. It is renewed until it is
   * released: `await using lock = await node.lock('invoices')`.
   */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.#locks.lock(userLockName(name), options);
  }

  /**
   * Runs `run` on one node at a time, of all that stand for election under this name. When it loses the
   * election its signal is aborted, and this node stands again once `run` has ended. Resolves to what `run`
   * returns while elected, or to undefined once `options.signal` or close() has ended it.
   */
  elect<T>(
    name: string,
    run: (leadership: Lock) => T | Promise<T>,
    options: ElectOptions = {},
  ): Promise<T | undefined> {
    return this.#locks.elect(name, run, options);
  }

  /**
   * Runs `run` at each of the set times on one node of all that call this; see `schedules` for the rest.
   * Throws a KontikiError for options that make no schedule, and needs no waiting for.
   */
  schedule(
    name: string,
    options: ScheduleOptions,
    run: (run: ScheduledRun) => unknown,
  ): ScheduleHandle {
    return this.#schedules.add(name, options, run);
  }

  /** What schedule() has made on any node, and what became of it. */
  get schedules(): ScheduleControl {
    return this.#schedules.control;
  }

  /** The map of that name, shared by all nodes: for settings and other small things. */
  map<T>(name: string): SharedMap<T> {
    const host = { table: this.#machine.maps, give: giveTo(this.commands), clock: this.#clock };
    const encode = (value: unknown) => encodeCommand(value, jsonCodec);
    const read = <R>(query: () => R, options: CallOptions) => this.read(query, options);
    const isFetching = () => this.#end === null && this.#replica.guest?.fetchState() === true;
    const store = logMap({ ...host, encode, read, isFetching, warn: this.#warn }, name);
    return new SharedMap<T>(store, name);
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
    const answer = call<T>(options, 'not-applied', sink => {
      const ready = () => {
        try {
          sink.applied(query(this.#machine.user), 0, 0);
        } catch (error) {
          sink.failed(error);
        }
      };
      reader.read({ ready, failed: error => sink.failed(error) }, options.timeoutMs);
    });
    return explained(this.#replica.membership, answer);
  }

  /**
   * What this node has applied so far: at once, without the others, perhaps out of date. An instance needs one
   * read() first: it throws NO_LEADER while it is a guest, or fetches the state.
   */
  localRead<T>(query: (machine: M) => T): T {
    if (this.#replica.guest?.fetchState()) throw guestError();
    return query(this.#machine.user);
  }

  /** A client identity whose commands are applied exactly once, however often they are repeated. */
  session(options: SessionOptions = {}): SessionClient<CommandOf<M>, ResultOf<M>> {
    const isGated = this.#replica.versions !== undefined;
    const target = isGated ? versionGate(this.commands, this.#herald, this.#clock) : this.commands;
    const encode = (command: CommandOf<M>) =>
      isGated ? this.#dataOf(command, this.#versionOf(command)) : this.encode(command);
    return new SessionClient(target, this.#clock, encode, options, this.commands.pending);
  }

  /** The commands that this node applies from now on, without refused ones, until it ends or throws READER_TOO_SLOW. */
  changes(
    options: { readonly bufferMax?: number } = {},
  ): AsyncIterableIterator<Change<CommandOf<M>, ResultOf<M>>, undefined> {
    const stream: Changes<M> = new ChangeStream(options.bufferMax ?? CHANGES_BUFFER_MAX, ended =>
      this.#streams.delete(ended),
    );
    this.#streams.add(stream);
    this.#replica.guest?.fetchState();
    if (this.#end !== null) stream.endWith(this.#end.error);
    return stream;
  }

  /** For the probes of orchestrators. */
  health(): Health {
    return healthOf(this.report());
  }

  /** Plain numbers; openMetrics(node) is the same as text. */
  metrics(): Metrics {
    return metricsOf(this.report(), this.#meter);
  }

  report(): NodeReport {
    return this.#replica.report();
  }

  /** Calls back at every change of leadership; returns the function that ends it. */
  onLeaderChange(listener: (change: LeaderChange) => void): () => void {
    this.#leaderListeners.add(listener);
    return () => this.#leaderListeners.delete(listener);
  }

  /** Resolves once `to` leads. Ask the leader. */
  async transferLeadership(to: NodeId): Promise<void> {
    checkId('to', to);
    await call<void>({}, 'unknown', sink => this.driver.transferLeadership(to, sink));
  }

  /** The random identity that the cluster got when it was founded; 0 until this node has joined one. */
  get cluster(): number {
    return this.#replica.membership.cluster;
  }

  /** Who is there and who votes, the oldest first. Empty unless the node was made with `instances`. */
  get instances(): readonly InstanceInfo[] {
    return this.#replica.membership.instances ?? [];
  }

  /** Adds, replaces, moves and removes members; every call resolves once it is done. */
  get members(): MemberCalls {
    return this.#replica.membership.members;
  }

  /**
   * The step below `members`: one configuration takes the place of another, at once.
   *
   * Resolves to the new configuration once it is in force. It replaces the one that this node knows now;
   * if another change comes first, it rejects with MEMBERSHIP_CONFLICT. A new member must run already.
   */
  changeMembership(changes: readonly MemberChange[]): Promise<Configuration> {
    return this.#replica.membership.change(changes);
  }

  /**
   * Stops taking part; waiting calls fail as STOPPED. A leader hands over first, so that the others go
   * on without an election. Resolves when nothing is left open.
   */
  async close(): Promise<void> {
    this.#closing ??= this.#locks.close().then(() => {
      // A replica's thread has closed its files before the service's thread hears of the end.
      this.#herald.keep();
      return this.#replica.close();
    });
    await this.#closing;
  }

  /** Ends as a crash would: nothing more is sent or written. For tests. */
  async kill(): Promise<void> {
    this.#herald.stop();
    await this.#replica.kill();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Without this the first localRead() would see the last snapshot, and changes() old commands. */
  async #recovered(): Promise<void> {
    const { commitIndex, lacksState } = this.report().raft;
    // The state comes from a leader, which there may not be without this node.
    if (lacksState) return;
    try {
      await call<void>({}, 'unknown', sink => this.driver.whenApplied(commitIndex, sink));
    } catch (error) {
      throw this.report().error ?? error;
    }
  }

  /** The command as it stands in the log. Throws a KontikiError for one that can't be taken now. */
  encode(command: CommandOf<M>): Uint8Array {
    const version = this.#versionOf(command);
    this.#herald.checkVersion(version);
    return this.#dataOf(command, version);
  }

  #versionOf(command: CommandOf<M>): number {
    return this.#machine.user.versionOf?.(command) ?? 1;
  }

  #dataOf(command: CommandOf<M>, version: number): Uint8Array {
    return commandData(encodeCommand(command, this.#command), version);
  }

  #turnHost(electionMs: number): TurnHost {
    return {
      clock: this.#clock,
      electionMs,
      expectedMs: knownFromMs => this.#machine.state.expectedMs(knownFromMs),
      canTakeTurns: () =>
        this.#replica.membership.compares && this.report().raft.config.voters.length > 2,
      isLeader: () => this.isLeader,
      handOver: () => handOver(this.driver),
      catchUp: () => this.read(() => null),
      lock: (name, options) => this.#locks.lock(name, options),
    };
  }

  #replicaEvents(log: NonNullable<DriverEvents['log']>): ReplicaEvents {
    return {
      joined: index => this.#herald.audit.joined(index),
      leaderChanged: (leader, term) => {
        this.#herald.leaderChanged();
        this.#meter.leaderChanged(leader, term);
        for (const listener of [...this.#leaderListeners]) {
          try {
            listener({ leader, term });
          } catch (error) {
            log('error', `a listener of onLeaderChange() threw: ${messageOf(error)}`);
          }
        }
      },
      applied: (commands, results) => {
        this.#herald.applied();
        this.#publish(commands, results);
      },
      restored: meta => {
        this.#snapshotTurn.passOn();
        for (const stream of [...this.#streams]) stream.fail(skipped(meta.last.index));
      },
      displaced: why => {
        this.#locks.forfeit(why);
        this.#schedules.carryOver();
      },
      stopped: error => this.#stopped(error),
    };
  }

  #publish(commands: readonly Entry[], replies: readonly unknown[]): void {
    if (this.#streams.size === 0) return;
    const pastIndex = this.#replica.guest?.pastIndex() ?? 0;
    for (let i = 0; i < commands.length; i++) {
      const reply = replies[i] as Uint8Array;
      if (!tookEffect(reply) || commands[i]!.index <= pastIndex) continue;
      // Each reader gets its own decoded command, because it may change it.
      for (const stream of [...this.#streams]) this.#push(stream, commands[i]!, reply);
    }
  }

  #push(stream: Changes<M>, { index, term, data }: Entry, reply: Uint8Array): void {
    try {
      const { command: written, trace } = contentOf(data) as Written;
      const command = this.#command.decode(written) as CommandOf<M>;
      const result = resultOf(reply, this.#result) as ResultOf<M>;
      const change = { index, term, command, result };
      stream.push(trace === undefined ? change : { ...change, trace });
    } catch (error) {
      const text = `the result at index ${index} can't be decoded: ${messageOf(error)}.`;
      stream.fail(new KontikiError('INVALID_RESULT', 'unknown', text, { cause: error }));
    }
  }

  #stopped(error: KontikiError | null): void {
    if (error === null) this.#herald.keep();
    this.#herald.stop();
    this.#schedules.stop();
    this.#locks.stop(error);
    this.#end = { error };
    this.#machine.maps.end(error);
    for (const stream of [...this.#streams]) stream.endWith(error);
  }
}

function guestError(): KontikiError {
  const text =
    'this instance holds no state yet, and is fetching it. Await one read() before localRead().';
  return new KontikiError('NO_LEADER', 'not-applied', text);
}

function skipped(index: LogIndex): KontikiError {
  const text = `the node took over a snapshot at index ${index}; changes before it were not seen.`;
  const next = 'Read the state anew, then begin a new stream.';
  return new KontikiError('READER_TOO_SLOW', 'not-applied', `${text} ${next}`);
}
