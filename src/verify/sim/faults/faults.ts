// Injects the scheduled faults, and records and counts each one that happened. A fault that would destroy the last good
// copy of committed data is skipped.

import type { Message } from '../../../core/engine/raft/messages.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Loss } from '../../../core/engine/storage/memory/inode.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Member } from '../cluster/member.ts';
import type { SimNetwork } from '../environment/sim-network.ts';
import type { Judge } from '../oracles/judge.ts';
import { isQuorum } from '../oracles/quorums.ts';
import type { Shadow } from '../oracles/shadow.ts';
import { Prng } from '../time/prng.ts';
import type { World } from '../time/world.ts';
import type { FaultClass, FaultRecord, Plan } from '../types.ts';
import { DiskRollbacks } from './disk-rollbacks.ts';
import { strikeHolder } from './holder-faults.ts';
import { allPairs, drawPartition, NetworkFaults } from './network-faults.ts';
import type { Operator } from './operator.ts';
import { ReusedIds } from './reused-ids.ts';
import type { ScheduledFault } from './schedule.ts';
import { TargetedActions } from './targeted-actions.ts';
import { type TargetedFault, TargetedFaults } from './targeted-faults.ts';
import { drawTargetedFault } from './themes.ts';

export interface FaultParts {
  readonly world: World;
  readonly seed: number;
  readonly plan: Plan;
  readonly judge: Judge;
  readonly cluster: Cluster;
  readonly network: SimNetwork;
  readonly shadow: Shadow;
  readonly operator: Operator;
  /** Whether nodes use replica ids to tell a new replica from an earlier one with the same node id. */
  readonly hasBirths: boolean;
  /** Proposes this many commands at once at one node. */
  readonly flood: (member: Member, count: number, chance: Prng) => void;
}

const POLL_US = 100_000;
/** The probability that a snapshot file is damaged after one of its chunks is sent. */
const SENT_SNAPSHOT_DAMAGE_RATE = 0.2;
/** A delay above this counts as an occurrence of the `delay` fault. */
const SLOW_US = 20_000;

export class Faults {
  readonly records: FaultRecord[] = [];
  #ended = false;
  readonly #parts: FaultParts;
  readonly #network: NetworkFaults;
  readonly #restarts: Prng;
  /** The mean time until a crashed node is started again. */
  readonly #downUs: number;
  readonly #electionUs: number;
  readonly #hasDelay: boolean;
  readonly #strikes: TargetedActions;
  readonly #rollbacks: DiskRollbacks;
  readonly #reusedIds: ReusedIds;
  readonly #copies: Prng;
  readonly #targeted = new TargetedFaults((ambush, id) => this.#strike(ambush, id));

  constructor(parts: FaultParts) {
    this.#parts = parts;
    const { plan, seed } = parts;
    this.#network = new NetworkFaults(parts.world, parts.network);
    this.#restarts = Prng.stream(seed, 'restarts');
    this.#copies = Prng.stream(seed, 'copies');
    this.#hasDelay = plan.classes.includes('delay');
    this.#electionUs = plan.tickMs * plan.electionTicks * 1000;
    this.#downUs = this.#electionUs * this.#restarts.logUniform(0.05, 8);
    this.#rollbacks = new DiskRollbacks({ ...parts, electionUs: this.#electionUs });
    this.#reusedIds = new ReusedIds({ ...parts, wipe: member => this.#rollbacks.wipe(member) });
    this.#strikes = new TargetedActions({
      ...parts,
      links: this.#network,
      electionUs: this.#electionUs,
      loss: chance => this.#loss(chance),
      arm: ambush => this.#targeted.arm(ambush),
    });
  }

  /** `only`: the numbers of the faults to inject; null: all. */
  start(schedule: readonly ScheduledFault[], only: ReadonlySet<number> | null): void {
    const { world } = this.#parts;
    for (const fault of schedule) {
      if (only !== null && !only.has(fault.number)) continue;
      world.after(fault.atUs - world.now, 'fault', null, () => this.#inject(fault));
    }
    this.#supervise();
  }

  /** Stops injecting faults. */
  end(): void {
    this.#ended = true;
    this.#network.ended = true;
    this.#targeted.end();
    this.#rollbacks.ended = true;
  }

  /** Called after every step of every core. */
  onStep(event: TraceEvent): void {
    this.#targeted.onStep(event);
    if (event.input === 'snapshotChunk') this.#corruptSentSnapshot(event.node);
  }

  /** Called for every message that leaves a node. */
  onSent(message: Message): void {
    this.#reusedIds.sent(message);
  }

  /**
   * Damages the snapshot that a durable state machine is sending to a follower. The sender does not depend on that
   * file, so it must keep running and send a new one.
   */
  #corruptSentSnapshot(id: NodeId): void {
    const { cluster, judge, plan } = this.#parts;
    const member = cluster.member(id);
    if (this.#ended || member?.cell == null || !plan.classes.includes('bitRot')) return;
    const report = member.driver?.report().raft;
    // Otherwise the file may be a received snapshot that the machine has not restored yet.
    if (report === undefined || report.appliedIndex < report.snapshotIndex) return;
    if (!this.#copies.chance(SENT_SNAPSHOT_DAMAGE_RATE)) return;
    if (member.disk.rot(this.#copies, 'snapshots/') !== null) judge.mark('copyRotted');
  }

  /** Restarts crashed nodes after a random delay, and counts slow links. */
  #supervise(): void {
    const { world, cluster, network, judge } = this.#parts;
    if (this.#hasDelay && network.isSlow(SLOW_US)) judge.happened('delay');
    for (const member of cluster.members) {
      if (member.state !== 'down') continue;
      if (member.restartAt === 0) {
        member.restartAt = world.now + this.#restarts.heavyTail(this.#downUs);
      } else if (world.now >= member.restartAt) cluster.start(member);
    }
    world.after(POLL_US, 'check', null, () => {
      if (!this.#ended) this.#supervise();
    });
  }

  #inject(fault: ScheduledFault): void {
    if (this.#ended) return;
    const chance = Prng.stream(this.#parts.seed, 'fault', fault.number);
    if (fault.class === 'ambush') return this.#armTargeted(fault.number, chance);
    if (fault.class === 'oldImage' || fault.class === 'fsyncLie') {
      const { number, class: name } = fault;
      return this.#rollbacks.begin(name, chance, what => this.record(number, name, what));
    }
    const what = this.#perform(fault.class, chance);
    if (what !== null) this.record(fault.number, fault.class, what);
  }

  record(number: number, name: FaultClass, what: string): void {
    this.#parts.judge.happened(name);
    this.records.push({ number, timeMs: this.#parts.world.nowMs, class: name, what });
  }

  #armTargeted(number: number, chance: Prng): void {
    const drawn = drawTargetedFault(this.#parts.plan.theme, chance);
    this.#targeted.arm({ number, ...drawn, chance, skip: chance.below(3) });
  }

  #strike(ambush: TargetedFault, id: NodeId): void {
    const what = this.#strikes.strike(ambush, id);
    if (what === null) return;
    this.record(ambush.number, 'ambush', `node ${id}, just ${ambush.trigger}: ${what}`);
  }

  /** Injects one fault. Returns its description, or null if it was not possible. */
  #perform(name: FaultClass, chance: Prng): string | null {
    switch (name) {
      case 'partition':
      case 'flap':
      case 'clog':
        return this.#breakLinks(name, chance);
      case 'reset':
        return this.#resetLink(chance);
      case 'crash':
      case 'crashAtOperation':
      case 'pause':
      case 'starve':
      case 'suspend':
        return this.#stopProcess(name, chance);
      case 'fsyncError':
      case 'fullDisk':
        return this.#failDisk(name, chance);
      case 'slowDisk':
        return this.#stallDisk(chance);
      case 'clock':
        return this.#stepClock(chance);
      case 'bitRot':
      case 'staleSector':
      case 'misdirected':
      case 'lostDisk':
        return this.#damage(name, chance);
      case 'lostState':
        return this.#loseState(chance);
      case 'membership':
        return this.#parts.operator.changeMembership(chance);
      case 'reusedId':
        return this.#reusedIds.begin(chance);
      case 'transfer':
        return this.#transfer(chance);
      case 'campaign':
        return this.#parts.operator.campaign(chance);
      case 'close':
        return this.#close(chance);
      case 'leaseHolder':
        return strikeHolder(this.#parts, this.#network, chance);
      case 'move':
        return this.#move(chance);
      default:
        return null;
    }
  }

  #breakLinks(name: 'partition' | 'flap' | 'clog', chance: Prng): string | null {
    const ids = this.#parts.cluster.members.filter(m => m.state !== 'gone').map(({ id }) => id);
    const durationUs = chance.heavyTail(3 * this.#electionUs);
    if (name === 'clog') {
      if (ids.length < 2) return null;
      const all = allPairs(ids);
      const pairs = chance.shuffle(all).slice(0, chance.between(1, all.length));
      this.#network.swizzle(pairs, durationUs / (4 * pairs.length), durationUs, chance);
      return `${pairs.length} links, ${ms(durationUs)}`;
    }
    const fault = drawPartition(ids, chance);
    if (fault === null) return null;
    if (name === 'flap') {
      const times = chance.between(2, 10);
      this.#network.flap(fault, times, chance.heavyTail(this.#electionUs / 2));
      return `${fault.what}, ${times} times`;
    }
    this.#network.partition(fault, durationUs);
    return `${fault.what}, ${ms(durationUs)}`;
  }

  /** Resets a connection, usually one of the leader's, which carry entries and snapshot chunks. */
  #resetLink(chance: Prng): string | null {
    const { network } = this.#parts;
    const a = this.#pickLiving(chance);
    const b = this.#pickLiving(chance);
    if (a === null || b === null || a === b) return null;
    network.reset(a.id, b.id);
    return `between ${a.id} and ${b.id}`;
  }

  #move(chance: Prng): string | null {
    const { cluster } = this.#parts;
    const member = this.#pickLiving(chance);
    const address = member && cluster.move(member);
    return address && `node ${member!.id} to ${address}`;
  }

  /** Closes a node gracefully, as a supervisor does before it ends a process. */
  #close(chance: Prng): string | null {
    const member = this.#pickLiving(chance);
    if (member?.driver == null) return null;
    this.#parts.cluster.close(member);
    return `node ${member.id}`;
  }

  #stopProcess(
    name: 'crash' | 'crashAtOperation' | 'pause' | 'starve' | 'suspend',
    chance: Prng,
  ): string | null {
    const { cluster, world } = this.#parts;
    const member = this.#pickLiving(chance);
    if (member === null) return null;
    if (name === 'crash') {
      const all = chance.chance(0.15);
      const victims = all ? cluster.members.filter(m => m.incarnation !== null) : [member];
      const loss = this.#loss(chance);
      for (const victim of victims) cluster.kill(victim, loss);
      return `${all ? 'all nodes' : `node ${member.id}`}, ${loss ?? 'kill'}`;
    }
    if (name === 'crashAtOperation') {
      member.disk.mood.dieAt = chance.between(1, 12);
      return `node ${member.id}, ${member.disk.mood.dieAt} operations on`;
    }
    const mean = name === 'starve' ? this.#electionUs / 8 : 2 * this.#electionUs;
    const us = chance.heavyTail(mean);
    if (name === 'suspend') member.incarnation!.clock.standStill();
    cluster.pause(member, world.now + Math.round(us));
    return `node ${member.id}, ${ms(us)}`;
  }

  /**
   * Transfers leadership. Sometimes the old leader then receives no messages, and so does not learn of its successor.
   */
  #transfer(chance: Prng): string | null {
    const { cluster, world, operator } = this.#parts;
    const old = cluster.leader();
    const what = operator.transfer(chance);
    if (old === null || what === null || chance.chance(0.5)) return what;
    const pairs = cluster.members
      .filter(({ id, state }) => id !== old.id && state !== 'gone')
      .map(({ id }) => [id, old.id] as const);
    const deafUs = chance.heavyTail(this.#electionUs);
    world.after(chance.heavyTail(this.#electionUs / 20), 'fault', null, () => {
      this.#network.partition({ what, pairs }, deafUs);
    });
    return `${what}, then ${old.id} deaf for ${ms(deafUs)}`;
  }

  #failDisk(name: 'fsyncError' | 'fullDisk', chance: Prng): string | null {
    const member = this.#pickLiving(chance);
    if (member === null) return null;
    const { mood } = member.disk;
    if (name === 'fsyncError') {
      mood.failNextSync = true;
      return `node ${member.id}`;
    }
    const us = chance.heavyTail(4 * this.#electionUs);
    // A disk usually runs out of space for a snapshot before it does for the log.
    mood.full = chance.chance(0.5) ? 'snapshots/' : '';
    this.#parts.world.after(us, 'fault', null, () => {
      mood.full = null;
    });
    return `node ${member.id}, ${mood.full || 'all'}, ${ms(us)}`;
  }

  #stallDisk(chance: Prng): string | null {
    const member = this.#pickLiving(chance);
    return member && `node ${member.id}: ${this.#strikes.stall(member, chance)}`;
  }

  /** Makes a monotonic clock jump ahead. Skipped with lease reads, which assume that clocks do not jump. */
  #stepClock(chance: Prng): string | null {
    const member = this.#pickLiving(chance);
    const { leaseReads, readLeases } = this.#parts.plan;
    if (member === null || leaseReads || readLeases) return null;
    const us = chance.heavyTail(2 * this.#electionUs);
    member.incarnation!.clock.step(us / 1000);
    return `node ${member.id} jumps ${ms(us)}`;
  }

  /**
   * Damages a node's data, but only while a quorum of the other nodes has intact disks, unless the plan says otherwise.
   */
  #damage(
    name: 'bitRot' | 'staleSector' | 'misdirected' | 'lostDisk',
    chance: Prng,
  ): string | null {
    const { cluster } = this.#parts;
    const victims = cluster.members.filter(m => m.isUsable && m.shadow.isWhole);
    if (victims.length === 0) return null;
    const member = chance.pick(victims);
    if (!this.canLose(member.id)) {
      if (!this.#parts.plan.beyondAtlas) return null;
      this.#parts.judge.mark('beyondAtlas');
    }
    if (name === 'lostDisk') return this.#loseDisk(member);
    member.shadow.damaged = true;
    switch (name) {
      case 'bitRot':
        return this.#rot(member, chance);
      case 'staleSector':
        member.disk.plant('stale');
        return `node ${member.id}`;
      case 'misdirected':
        member.disk.plant('misdirected');
        return `node ${member.id}`;
    }
  }

  /**
   * Damages a node's snapshot and state machine, but not its log. The node must start and fetch the state from the
   * others.
   */
  #loseState(chance: Prng): string | null {
    const victims = this.#parts.cluster.members.filter(m => m.isUsable && m.shadow.isWhole);
    const able = victims.filter(({ id }) => this.canLose(id));
    if (able.length === 0) return null;
    const member = chance.pick(able);
    this.#parts.cluster.kill(member, this.#loss(chance));
    if (member.cell !== null) member.cell.bytes = null;
    const place = member.disk.rot(chance, 'snapshots/');
    if (place === null && member.cell === null) return null;
    member.shadow.lacksState = true;
    member.shadow.damagedStates = member.shadow.newestFile()?.last.index ?? 0;
    return `node ${member.id}: ${place ?? 'its database'}`;
  }

  /** The node is either gone for good, or gets an empty disk. */
  #loseDisk(member: Member): string {
    const { cluster, judge, seed, plan } = this.#parts;
    const isReplaced = Prng.stream(seed, 'empty disk', member.id).chance(plan.emptyDiskShare);
    if (isReplaced && this.#rollbacks.replaceDisk(member, this.#parts.hasBirths)) {
      member.wasWiped = true;
      judge.mark('startedEmpty');
      return `node ${member.id}, which gets an empty one`;
    }
    member.shadow.damaged = true;
    cluster.kill(member, 'lost');
    member.state = 'gone';
    return `node ${member.id}`;
  }

  /** Gives a node an empty disk, whatever the others hold. */
  replaceDisk(member: Member): void {
    this.#rollbacks.wipe(member);
    member.wasWiped = true;
  }

  /** Flips a bit. The node finds the damage at its next start, unless it has been overwritten by then. */
  #rot(member: Member, chance: Prng): string {
    const place = member.disk.rot(chance) ?? 'nothing there';
    member.shadow.damagedAt = place;
    const crashes = chance.chance(0.5);
    if (crashes) this.#parts.cluster.kill(member, this.#loss(chance));
    return `node ${member.id}: ${place}${crashes ? ', and it crashes' : ''}`;
  }

  /** Whether every configuration that may be in effect would keep a quorum of intact disks without this node. */
  canLose(id: NodeId): boolean {
    const { cluster, shadow } = this.#parts;
    const whole = cluster.members
      .filter(m => m.isUsable && m.shadow.isWhole && m.id !== id)
      .map(m => m.id);
    const configs = shadow.liveConfigurations(cluster.founding);
    return configs.every(config => isQuorum(config, whole));
  }

  #pickLiving(chance: Prng): Member | null {
    const { cluster } = this.#parts;
    const living = cluster.members.filter(m => m.incarnation !== null);
    if (living.length === 0) return null;
    // Faults on the leader reveal more bugs.
    const leader = cluster.leader();
    return leader !== null && chance.chance(0.4) ? leader : chance.pick(living);
  }

  #loss(chance: Prng): Loss | null {
    const torn = this.#parts.plan.classes.includes('tornWrites');
    return chance.pick<Loss | null>(torn ? [null, 'lost', 'torn', 'torn'] : [null, 'lost', 'kept']);
  }
}

function ms(us: number): string {
  return `${Math.round(us / 1000)} ms`;
}
