// The liveness phase of a run. A random quorum is healed while all other nodes stay broken. Within bounded time that
// quorum must elect a leader, commit client requests and converge to equal states.

import type { DriverReport, ProposalSink } from '../../core/engine/driver/driver-types.ts';
import type { LogIndex, NodeId } from '../../core/engine/raft/types.ts';
import type { Cluster } from './cluster/cluster.ts';
import type { Member } from './cluster/member.ts';
import type { SimNetwork } from './environment/sim-network.ts';
import type { Operator } from './faults/operator.ts';
import type { Judge } from './oracles/judge.ts';
import { isQuorum } from './oracles/quorums.ts';
import type { Shadow } from './oracles/shadow.ts';
import type { Prng } from './time/prng.ts';
import type { World } from './time/world.ts';
import type { Plan } from './types.ts';
import type { ClientPool } from './workloads/clients.ts';
import type { Workload } from './workloads/workload.ts';

export interface LivenessParts {
  readonly world: World;
  readonly plan: Plan;
  readonly judge: Judge;
  readonly cluster: Cluster;
  readonly network: SimNetwork;
  readonly shadow: Shadow;
  readonly workload: Workload;
  readonly chance: Prng;
  readonly clients: ClientPool;
  readonly operator: Operator;
}

/**
 * The bound for an election, in election timeouts from when all nodes run and no disk stalls. The first candidate needs
 * at most two; the rest allows for split votes and candidates with short logs.
 */
const ELECT_TIMEOUTS = 10;
/** The bound without pre-vote, where candidates that cannot win disrupt the elections of others. */
const ELECT_WITHOUT_PREVOTE_TIMEOUTS = 60;
/** Generous, since snapshots take their time. */
const CONVERGE_TIMEOUTS = 60;
/** A write in flight for longer than this began while the disk still had a fault. */
const WRITE_MS_MAX = 20;
const SLACK_US = 20_000_000;
const POLL_US = 20_000;
const PROPOSE_US = 500_000;
/** After this pause, any change that was in flight has reached a log or is lost. */
const FREEZE_US = 100_000;

/**
 * Whether a node runs, and its disk is fast enough for an election. A node that has failed closes its files before it is
 * started again, which a slow disk holds up.
 */
export function canElect(report?: Pick<DriverReport, 'state' | 'persistOldestMs'>): boolean {
  return report?.state === 'running' && report.persistOldestMs < WRITE_MS_MAX;
}

export class Liveness implements ProposalSink {
  readonly #parts: LivenessParts;
  readonly #quorum = new Set<NodeId>();
  #served = false;

  constructor(parts: LivenessParts) {
    this.#parts = parts;
  }

  applied(): void {
    this.#served = true;
  }

  failed(): void {}

  /** Runs the phase. Nothing is checked if the cluster has lost its quorum for good. */
  async run(): Promise<void> {
    const { judge } = this.#parts;
    await this.#freeze();
    if (!this.#chooseQuorum()) {
      judge.mark('noQuorumLeft');
      return;
    }
    this.#heal();
    const electionUs = this.#electionUs;
    const boundUs = SLACK_US + CONVERGE_TIMEOUTS * electionUs;
    await this.#elect(electionUs, boundUs);
    let nextProposal = 0;
    const serves = () => {
      if (this.#parts.world.now >= nextProposal) {
        nextProposal = this.#parts.world.now + PROPOSE_US;
        this.#propose();
      }
      return this.#served;
    };
    await this.#until('A-47', boundUs, serves, 'commits nothing');
    const convergeUs = SLACK_US + CONVERGE_TIMEOUTS * electionUs;
    // Clients keep writing during this first check, so a lagging node must catch up under load.
    const { commitIndex } = this.#parts.shadow;
    const caughtUp = () => this.#haveApplied(commitIndex);
    await this.#until(
      'A-48',
      convergeUs,
      caughtUp,
      `does not apply entry ${commitIndex} everywhere`,
    );
    this.#parts.clients.stop();
    await this.#until('A-48', convergeUs, () => this.#converged(), 'does not converge');
    await this.#restart(boundUs);
    const tellUs = convergeUs + (this.#parts.workload.catchUpUs?.() ?? 0);
    await this.#until(
      'A-40',
      tellUs,
      () => this.#haveWatchersCaughtUp(),
      'leaves its watchers waiting',
    );
  }

  /** The longest election timeout in the quorum, since nodes may have different settings. */
  get #electionUs(): number {
    const { cluster, plan } = this.#parts;
    const ticks = [...this.#quorum].map(id => cluster.electionTicksOf(id));
    return plan.tickMs * Math.max(...ticks) * 1000;
  }

  async #elect(electionUs: number, boundUs: number): Promise<void> {
    const { world, plan } = this.#parts;
    const timeouts = plan.preVoteShare === 1 ? ELECT_TIMEOUTS : ELECT_WITHOUT_PREVOTE_TIMEOUTS;
    let since = world.now;
    const elects = () => {
      if (!this.#isQuorumRunning()) since = world.now;
      return this.#leader() !== null || world.now - since > timeouts * electionUs;
    };
    await this.#until('A-46', boundUs, elects, 'elects no leader');
    if (this.#leader() !== null) return;
    const text = `elects no leader within ${timeouts} election timeouts`;
    this.#parts.judge.fail('A-46', 0, `the healed quorum ${text}: ${this.#describe()}`);
  }

  /** Whether all nodes of the quorum run, and their disks write. */
  #isQuorumRunning(): boolean {
    return [...this.#quorum].every(id =>
      canElect(this.#parts.cluster.member(id)!.driver?.report()),
    );
  }

  /** Lets pending membership changes finish or fail, so that none can invalidate the quorum that is chosen next. */
  async #freeze(): Promise<void> {
    const { cluster, network, world, plan, operator } = this.#parts;
    network.behaviour.takesChanges = false;
    for (const member of cluster.members) cluster.pause(member, world.now);
    // A node that was asked keeps trying for as long as any request may take; clocks differ.
    const tries = operator.lastAskedAt + 1100 * plan.requestTimeoutMs;
    await world.runUntil(Math.max(world.now, tries) + FREEZE_US);
  }

  /** Cuts the power of all nodes and restarts them. All committed entries must come back without any new proposal. */
  async #restart(boundUs: number): Promise<void> {
    const { cluster, shadow, judge } = this.#parts;
    if (judge.violation !== null) return;
    const { commitIndex } = shadow;
    for (const id of this.#quorum) {
      const member = cluster.member(id)!;
      cluster.kill(member, 'lost');
      member.restartAt = 0;
    }
    const isBack = () => this.#leader() !== null && this.#haveApplied(commitIndex);
    const what = `does not come back with its entry ${commitIndex} after a power loss`;
    await this.#until('A-48', boundUs, isBack, what);
  }

  /** Picks nodes with intact disks at random, until they form a quorum of every configuration that may be in effect. */
  #chooseQuorum(): boolean {
    const { cluster, shadow, chance, workload } = this.#parts;
    const configs = shadow.liveConfigurations(cluster.founding);
    const usable = cluster.members
      .filter(m => m.isUsable && m.shadow.isWhole && (workload.hasPlace?.(m) ?? true))
      .map(({ id }) => id);
    for (const id of chance.shuffle(usable)) {
      if (configs.every(config => isQuorum(config, [...this.#quorum]))) break;
      const counts = configs.some(c => c.voters.includes(id) || c.outgoing.includes(id));
      if (counts) this.#quorum.add(id);
    }
    if (!this.#isQuorum()) return false;
    // The leader promotes a repaired learner by itself, possibly before it notices that the learner was cut off.
    if (this.#parts.plan.autoRepair) {
      for (const id of usable) if (configs.some(c => c.learners.includes(id))) this.#quorum.add(id);
    }
    // A node that lost only its state fetches it from that quorum, unless a node may use the old wire version, which
    // cannot request it.
    if (this.#parts.plan.encode) return true;
    for (const { id, isUsable, shadow: own } of cluster.members) {
      if (isUsable && own.lacksState && own.hasWholeLog) this.#quorum.add(id);
    }
    return true;
  }

  #isQuorum(): boolean {
    const { cluster, shadow } = this.#parts;
    const configs = shadow.liveConfigurations(cluster.founding);
    return configs.every(config => isQuorum(config, [...this.#quorum]));
  }

  #heal(): void {
    const { cluster, network, world, chance } = this.#parts;
    network.healAll();
    Object.assign(network.behaviour, {
      delayUs: 500,
      bytesPerMs: 0,
      lossRate: 0,
      duplicateRate: 0,
      reorderRate: 0,
      corruptRate: 0,
      queueMessagesMax: 4096,
    });
    for (const member of cluster.members) {
      if (this.#quorum.has(member.id)) continue;
      // A node outside the quorum is dead, or running but cut off from incoming and perhaps outgoing messages.
      if (chance.chance(0.5)) cluster.kill(member, 'lost');
      for (const id of this.#quorum) {
        network.cut(id, member.id);
        network.cut(member.id, id);
      }
      if (member.isUsable) member.state = member.state === 'down' ? 'gone' : member.state;
    }
    for (const id of this.#quorum) {
      // Delayed messages still in flight would block all later ones.
      for (const other of this.#quorum) if (id < other) network.reset(id, other);
      const member = cluster.member(id)!;
      Object.assign(member.disk.mood, { slowness: 1, full: null, failNextSync: false, dieAt: 0 });
      member.applyUs = 0;
      member.disk.mood.syncUs = Math.min(member.disk.mood.syncUs, 5000);
      cluster.pause(member, world.now);
    }
  }

  async #until(property: string, us: number, holds: () => boolean, what: string): Promise<void> {
    const { world, judge } = this.#parts;
    const end = world.now + us;
    while (judge.violation === null && !holds()) {
      if (world.now >= end) {
        const seconds = Math.round(us / 1e6);
        const text = `the healed quorum {${[...this.#quorum]}} ${what} within ${seconds} s`;
        judge.fail(property, 0, `${text}: ${this.#describe()}`);
        return;
      }
      this.#startAll();
      await world.runUntil(Math.min(end, world.now + POLL_US));
    }
    judge.count(property);
  }

  #startAll(): void {
    const { cluster, world } = this.#parts;
    for (const id of this.#quorum) {
      const member = cluster.member(id)!;
      if (member.state === 'down' && member.restartAt <= world.now) cluster.start(member);
      // A node that stopped during a fault is killed a moment later.
      if (member.state === 'down' && member.restartAt > world.now + 1e6) member.restartAt = 0;
    }
  }

  #leader(): Member | null {
    const { cluster } = this.#parts;
    const leader = cluster.leader();
    return leader !== null && this.#quorum.has(leader.id) ? leader : null;
  }

  #propose(): void {
    const { workload, chance, clients } = this.#parts;
    const leader = this.#leader();
    if (leader === null) return;
    let operation = workload.next(clients.takeNumber(), 0, chance);
    while (operation.isRead) operation = workload.next(clients.takeNumber(), 0, chance);
    workload.unknown(workload.called(-operation.number, operation));
    const { driver, incarnation } = leader;
    incarnation!.process.enter(() => driver!.propose(operation.data, this));
  }

  /**
   * Every node of the quorum has applied all that is committed, and no membership change is left
   * half done; equal states are A-13.
   */
  #converged(): boolean {
    const report = this.#leader()?.driver?.report().raft;
    if (report === undefined || report.commitIndex < report.last.index) return false;
    if (report.config.outgoing.length > 0) return false;
    return this.#haveApplied(report.commitIndex);
  }

  /** Whether every watcher on a node of the quorum has received all events. */
  #haveWatchersCaughtUp(): boolean {
    const config = this.#leader()?.driver?.report().raft.config;
    if (config === undefined) return false;
    const { voters, learners } = config;
    const nodes = [...this.#quorum].filter(id => voters.includes(id) || learners.includes(id));
    return this.#parts.workload.caughtUp?.(new Set(nodes)) ?? true;
  }

  #haveApplied(index: LogIndex): boolean {
    const config = this.#leader()?.driver?.report().raft.config;
    if (config === undefined) return false;
    return [...this.#quorum].every(id => {
      const member = this.#parts.cluster.member(id)!;
      // A node that was removed in the meantime receives no more entries.
      if (!config.voters.includes(id) && !config.learners.includes(id)) return true;
      return (member.driver?.appliedIndex ?? 0) >= index;
    });
  }

  #describe(): string {
    const nodes = [...this.#quorum].map(id => {
      const member = this.#parts.cluster.member(id)!;
      if (member.driver === null) return `node ${id} is ${member.state} (${member.error?.message})`;
      const { role, currentTerm, commitIndex, appliedIndex, last, config } =
        member.driver.report().raft;
      const places = `applied ${appliedIndex} committed ${commitIndex} last ${last.index}`;
      const joint = config.outgoing.length > 0 ? ` and {${config.outgoing}}` : '';
      return `node ${id} ${role} term ${currentTerm} ${places} voters {${config.voters}}${joint}`;
    });
    return nodes.join('; ');
  }
}
