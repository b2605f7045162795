// A cluster of production nodes in one process. This file starts, kills and observes the nodes; faults.ts and
// clients.ts decide when.

import { KontikiError } from '../../../core/base/errors.ts';
import type { CreateCore } from '../../../core/engine/driver/driver-types.ts';
import type { RaftConfig } from '../../../core/engine/raft/config.ts';
import type { Input } from '../../../core/engine/raft/io.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type { Configuration, NodeId } from '../../../core/engine/raft/types.ts';
import type { Identity, LogStore } from '../../../core/engine/storage/log-store.ts';
import type { Loss } from '../../../core/engine/storage/memory/inode.ts';
import { openLogStore } from '../../../core/engine/storage/open.ts';
import { SimDisk } from '../environment/sim-disk.ts';
import type { SimNetwork } from '../environment/sim-network.ts';
import type { Judge } from '../oracles/judge.ts';
import type { Shadow } from '../oracles/shadow.ts';
import {
  type CoreObserver,
  tracked,
  type WatchableCore,
  WatchedCore,
  WatchedStore,
} from '../oracles/watched.ts';
import { Prng } from '../time/prng.ts';
import { Process } from '../time/process.ts';
import { SimClock } from '../time/sim-clock.ts';
import type { World } from '../time/world.ts';
import type { Plan } from '../types.ts';
import type { Workload } from '../workloads/workload.ts';
import type { AppliedTable } from './applied.ts';
import { expectedFailureOf } from './expected-failures.ts';
import { CLUSTER_ID, type Launch, type LaunchEvents, launchDriver } from './launch.ts';
import { type Incarnation, Member } from './member.ts';
import { finishRepair, openObservedDamagedStore } from './repairs.ts';
import { drawApplyUs, drawDrift, drawSlowness, settingsOf } from './traits.ts';

const NO_CONFIG: Configuration = { voters: [], outgoing: [], learners: [], learnersNext: [] };
/** Delay before the process of a node that stopped itself is killed. */
const KILL_DELAY_US = 20_000;
/** The longest backoff before restarting a node that keeps stopping. */
const RESTART_US_MAX = 2_000_000;
/** A node that halts has stopped within this time. */
const STOPPED_US = 1_000_000;

export interface ClusterParts {
  readonly world: World;
  readonly seed: number;
  readonly plan: Plan;
  readonly judge: Judge;
  readonly shadow: Shadow;
  readonly applied: AppliedTable;
  readonly network: SimNetwork;
  readonly workload: Workload;
  readonly onTrace: ((event: TraceEvent, input: Input) => void) | null;
}

export class Cluster {
  readonly members: Member[] = [];
  readonly founding: Configuration;
  steps = 0;
  restarts = 0;
  snapshotsInstalled = 0;
  snapshotsTaken = 0;
  readonly #parts: ClusterParts;
  readonly #settings: Omit<RaftConfig, 'id' | 'random'>;

  constructor(parts: ClusterParts) {
    this.#parts = parts;
    this.#settings = settingsOf(parts.plan);
    const voters = Array.from({ length: parts.plan.nodes }, (_, i) => i + 1);
    this.founding = { ...NO_CONFIG, voters };
    for (const id of voters) this.add(id, true);
  }

  /** Adds a node with an empty disk. Unless it is an initial member, the operator must add it to the configuration. */
  add(id: NodeId, isFounder = false): Member {
    const { world, seed, plan, shadow } = this.#parts;
    const chance = Prng.stream(seed, 'node', id);
    const syncUs = plan.syncMs * 1000 * drawSlowness(plan, Prng.stream(seed, 'slowness', id));
    const disk = new SimDisk(`node-${id}`, Prng.stream(seed, 'disk', id), syncUs);
    const driftPpm = drawDrift(plan.driftPpm, chance);
    const cell = plan.durableMachine ? { bytes: null } : null;
    const member = new Member(id, disk, shadow.node(id), { driftPpm, cell, isFounder });
    // V8 allocates a function literal that is assigned directly to a property in the old generation, where it would
    // retain the whole run until the next full collection. Naming it first avoids that.
    const died = () => {
      world.after(0, 'fault', null, () => this.kill(member, this.#anyLoss(chance)));
    };
    const syncFailed = () => {
      member.shadow.syncFailed = true;
    };
    disk.onDeath = died;
    disk.onSyncError = syncFailed;
    member.applyUs = drawApplyUs(plan, Prng.stream(seed, 'apply', id));
    this.members.push(member);
    return member;
  }

  get nextId(): NodeId {
    return Math.max(...this.members.map(({ id }) => id)) + 1;
  }

  member(id: NodeId): Member | undefined {
    return this.members.find(member => member.id === id);
  }

  /** Nodes may have different election timeouts, as during a rolling change of that setting. */
  electionTicksOf(id: NodeId): number {
    const { seed, plan } = this.#parts;
    const factor = Prng.stream(seed, 'settings', id).pick([1, 1, 2, 5]);
    return plan.classes.includes('settings') ? factor * plan.electionTicks : plan.electionTicks;
  }

  running(): Member[] {
    return this.members.filter(({ isRunning }) => isRunning);
  }

  /** The running node that believes it leads in the highest term. */
  leader(): Member | null {
    let best: Member | null = null;
    for (const member of this.running()) {
      if (member.driver?.isLeader !== true) continue;
      if (best === null || member.shadow.term > best.shadow.term) best = member;
    }
    return best;
  }

  start(member: Member): void {
    if (member.state !== 'down') return;
    const { world, plan } = this.#parts;
    const process = new Process(world, member.id, plan.turnUs);
    member.state = 'starting';
    member.starts += 1;
    member.startedAt = world.now;
    member.restartAt = 0;
    if (member.starts > 1) this.restarts += 1;
    member.disk.attach(process);
    const clock = new SimClock(process, member.driftPpm);
    const incarnation = { process, clock, transport: null, machine: null, driver: null };
    member.incarnation = incarnation;
    process.enter(() => {
      tracked(process, this.#boot(member, incarnation)).catch(error => {
        // A driver that fails to start also reports that through its `stopped` event.
        if (!process.isDead && incarnation.driver === null) this.#handleStop(member, error);
      });
    });
  }

  /** Kills the node so that it restarts at another address. Returns that address, or null if it cannot move. */
  move(member: Member): string | null {
    const address = this.#parts.workload.move?.(member) ?? null;
    if (address !== null) this.kill(member, null);
    return address;
  }

  /** Closes a node gracefully, and then ends its process. */
  close(member: Member): void {
    const { incarnation } = member;
    const { workload } = this.#parts;
    if (incarnation === null || workload.close === undefined) return;
    const { process } = incarnation;
    process.enter(() => {
      void tracked(process, workload.close!(member)).then(() => {
        if (member.incarnation === incarnation) this.kill(member, null);
      });
    });
  }

  /**
   * With `loss` null only the process dies. Otherwise the machine loses power, and unsynced writes are treated as
   * `loss` says.
   */
  kill(member: Member, loss: Loss | null): void {
    const { incarnation } = member;
    if (incarnation === null) return;
    member.incarnation = null;
    member.state = 'down';
    incarnation.process.hasLostPower = loss !== null;
    incarnation.driver?.kill();
    void incarnation.transport?.close();
    incarnation.process.die();
    const { disk } = member;
    const { judge } = this.#parts;
    const { renamesLost, keptSome, toreSome } = disk.release(loss);
    if (renamesLost > 0) judge.mark('renameLost');
    if (keptSome) judge.happened('tornWrites');
    if (toreSome) judge.mark('writeTorn');
    if (disk.shortWrites > 0) judge.mark('shortWrite');
    disk.shortWrites = 0;
  }

  pause(member: Member, untilUs: number): void {
    const { incarnation } = member;
    if (incarnation !== null) this.#parts.world.pause(incarnation.process, untilUs);
  }

  /** Recovers a copy of the node's durable files, and compares the result with what the node has acknowledged. */
  probe(member: Member): void {
    const { world, judge, seed } = this.#parts;
    const { damaged, halted } = member.shadow;
    if (!member.isUsable || damaged || halted || member.incarnation === null) return;
    const compare = member.shadow.comparer();
    const process = new Process(world, member.id, 0);
    const disk = member.disk.cloneDurable(process, Prng.stream(seed, 'probe', world.events));
    const identity = { clusterId: CLUSTER_ID, nodeId: member.id };
    const isNew = !member.shadow.bootstrapped;
    const opened = openLogStore({ disk, identity, options: this.#storeOptions() }).then(
      ({ recovered }) => compare(recovered),
      error => (isNew ? null : String(error)),
    );
    process.enter(() => {
      void tracked(process, opened).then(problem => {
        process.die();
        judge.check('A-28', member.id, problem === null, () => {
          return `the durable image of node ${member.id} differs from what it acknowledged: ${problem}`;
        });
      });
    });
  }

  // -------------------------------------------------------------------------- starting

  async #boot(member: Member, incarnation: Incarnation): Promise<void> {
    const { plan, network, workload } = this.#parts;
    const launch: Launch = {
      member,
      incarnation,
      plan,
      network,
      workload,
      raft: this.#raftConfig(member),
      initialConfig: member.isFounder ? this.founding : NO_CONFIG,
      events: this.#events(member, incarnation),
      createCore: this.#coreFor(member, incarnation),
      openDamaged: () =>
        openObservedDamagedStore(member, incarnation.process, {
          shadow: this.#parts.shadow,
          founding: this.founding,
        }),
      openStore: identity => this.#openStore(member, incarnation, identity),
    };
    await (workload.launch?.(launch) ?? launchDriver(launch));
    const { process, driver } = incarnation;
    if (process.isDead || driver?.report().state !== 'running') return;
    member.state = 'running';
    this.#parts.world.activity += 1;
  }

  async #openStore(
    member: Member,
    { process }: Incarnation,
    identity: Identity,
  ): Promise<LogStore> {
    const options = this.#storeOptions();
    const store = await openLogStore({ disk: member.disk, identity, options });
    if (process.isDead) return new Promise(() => {});
    finishRepair(member);
    member.shadow.recovered(store.recovered);
    return new WatchedStore(store, process, member.shadow, () => {
      this.snapshotsTaken += 1;
    });
  }

  #coreFor(member: Member, { process }: Incarnation): CreateCore {
    const { shadow } = this.#parts;
    return (config, state, appliedIndex) => {
      const watch: CoreObserver = {
        begins: (settings, found, cursors) => member.shadow.begins(settings, found, cursors),
        step: (event, input, raft) => this.#step(event, input, raft),
        ready: member.shadow.watchReady(shadow),
        sample: (before, after) => member.shadow.sample(before, after),
      };
      return new WatchedCore(process, watch, config, state, appliedIndex);
    };
  }

  #storeOptions() {
    const { segmentBytes, alignBytes, trailingEntries, batchBytesTarget } = this.#parts.plan;
    return { segmentBytes, alignBytes, trailingEntries, batchBytesTarget };
  }

  #raftConfig({ id, starts }: Member): RaftConfig {
    const { seed, plan, judge } = this.#parts;
    const chance = Prng.stream(seed, 'raft', id, starts);
    // Drawn per node, not per start, because a setting survives restarts.
    const preVote = Prng.stream(seed, 'asks', id).chance(plan.preVoteShare);
    const electionTicks = this.electionTicksOf(id);
    if (electionTicks !== plan.electionTicks) judge.happened('settings');
    return { ...this.#settings, id, preVote, electionTicks, random: () => chance.float() };
  }

  #events(member: Member, { process }: Incarnation): LaunchEvents {
    const { judge } = this.#parts;
    return {
      restored: () => {
        this.snapshotsInstalled += 1;
        member.shadow.lacksState = false;
        judge.mark('snapshotInstalled');
      },
      stopped: error => {
        if (error === null || process.isDead || member.incarnation?.process !== process) return;
        this.#handleStop(member, error);
      },
    };
  }

  #step(event: TraceEvent, input: Input, core: WatchableCore): void {
    const { world, shadow, onTrace } = this.#parts;
    this.steps += 1;
    const { now } = event;
    world.digest((now.term << 20) ^ now.commitIndex ^ (now.role.length << 28));
    world.digest(now.stableIndex ^ (now.votedFor << 24));
    onTrace?.(event, input);
    shadow.step(event, input, core);
    if (event.halt !== null) this.#expectStop(event.node);
    if (input.kind === 'applied') this.#pauseForSlowApply(event);
  }

  /** Simulates slow commands by pausing the process for the time that they took. */
  #pauseForSlowApply({ node, was, now }: TraceEvent): void {
    const { world, judge } = this.#parts;
    const member = this.member(node);
    const process = member?.incarnation?.process;
    const us = (now.appliedIndex - was.appliedIndex) * (member?.applyUs ?? 0);
    if (process === undefined || us === 0) return;
    judge.happened('slowApply');
    world.pause(process, Math.max(process.pausedUntil, world.now + us));
  }

  // -------------------------------------------------------------------------- stopping

  /** Checks that a node whose core has halted stops with an error soon after. */
  #expectStop(id: NodeId): void {
    const { world, judge } = this.#parts;
    const incarnation = this.member(id)?.incarnation;
    world.after(STOPPED_US, 'check', incarnation?.process ?? null, () => {
      // A node that has stopped by itself may still be closing what it has open.
      if (incarnation?.driver?.report().state === 'failed') return;
      judge.fail('loss', id, `node ${id} detected that it lost data, but has not stopped`);
    });
  }

  /** Handles a node that stopped by itself. That is a violation unless an injected fault explains it. */
  #handleStop(member: Member, error: unknown): void {
    const { world, judge } = this.#parts;
    const failure = error instanceof KontikiError ? error : null;
    const reason = expectedFailureOf(member, error);
    member.error = failure;
    if (reason === null) {
      judge.fail('A-53', member.id, `node ${member.id} stopped without cause: ${textOf(error)}`);
      return;
    }
    judge.mark(reason);
    if (reason === 'stoppedByRemoval') this.#checkRemoved(member);
    member.state = 'starting';
    const { incarnation } = member;
    // Let the node's remaining promises run, such as the one that writes its data-loss marker.
    incarnation?.process.stir();
    // Usually, but not always, the node has time to write its data-loss marker before it is killed.
    const clearUs =
      reason === 'stoppedByLoss' ? KILL_DELAY_US * (1 + (world.now % 20)) : KILL_DELAY_US;
    world.after(clearUs, 'fault', null, () => {
      if (member.incarnation !== incarnation) return;
      this.kill(member, reason === 'stoppedBySyncError' ? this.#lossAfterError(member) : 'lost');
      const isRepairable =
        this.#parts.plan.autoRepair === true && REPAIRABLE_FAILURES.includes(reason);
      if (PERMANENT_FAILURES.includes(reason) && !isRepairable) member.state = 'broken';
      else member.restartAt = world.now + this.#restartDelayUs(member);
    });
  }

  #checkRemoved({ id }: Member): void {
    const [newest] = this.#parts.shadow.liveConfigurations(this.founding);
    const { voters, outgoing, learners } = newest!;
    const isMember = [...voters, ...outgoing, ...learners].includes(id);
    this.#parts.judge.check('answer', id, !isMember, () => {
      return `node ${id} reports that it was removed, but is still a member`;
    });
  }

  /** The restart delay, with exponential backoff as a process supervisor applies it. */
  #restartDelayUs(member: Member): number {
    const { now } = this.#parts.world;
    const again = now - member.startedAt < RESTART_US_MAX;
    const longer = Math.min(RESTART_US_MAX, 2 * member.restartUs);
    member.restartUs = again ? Math.max(KILL_DELAY_US, longer) : KILL_DELAY_US;
    return member.restartUs;
  }

  /** After a failed sync the process may restart without a power loss, and then still sees the unsynced data. */
  #lossAfterError({ id, starts }: Member): Loss | null {
    return Prng.stream(this.#parts.seed, 'syncError', id, starts).pick([null, 'lost']);
  }

  #anyLoss(chance: Prng): Loss | null {
    const torn = this.#parts.plan.classes.includes('tornWrites');
    return chance.pick(torn ? [null, 'lost', 'torn', 'torn'] : [null, 'lost', 'kept']);
  }
}

/** Reasons after which a node is never started again. */
const PERMANENT_FAILURES: readonly string[] = [
  'refusedDamage',
  'refusedLoss',
  'refusedCondemned',
  'stoppedByRemoval',
];

/** With automatic repair a node that failed for these reasons tries again at its next start. */
const REPAIRABLE_FAILURES: readonly string[] = ['refusedDamage', 'refusedCondemned'];

function textOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause instanceof Error ? ` (${error.cause.stack})` : '';
  return `${error.stack ?? error.message}${cause}`;
}
