// The simulated operator: adds and removes nodes, replaces dead ones and transfers leadership. It acts on a leader's
// report, which may be stale.

import type { ProposalSink, ReadSink } from '../../../core/engine/driver/driver-types.ts';
import {
  type ConfigChange,
  type Configuration,
  NO_DATA,
  type NodeId,
} from '../../../core/engine/raft/types.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Member } from '../cluster/member.ts';
import type { Judge } from '../oracles/judge.ts';
import type { Shadow } from '../oracles/shadow.ts';
import type { Prng } from '../time/prng.ts';
import type { World } from '../time/world.ts';
import type { FaultClass, Plan } from '../types.ts';
import type { OperatorAccess } from '../workloads/workload.ts';

const VOTERS_MAX = 7;
const MEMBERS_MAX = 40;
/** The fault classes that destroy nodes, which the operator then replaces. */
const REPAIRED: readonly FaultClass[] = [
  'membership',
  'bitRot',
  'staleSector',
  'misdirected',
  'lostDisk',
  'oldImage',
  'fsyncLie',
];
const NOBODY: ReadonlySet<number> = new Set();
const REPAIR_US = 1_500_000;
/** A removed node's machine is switched off after this. */
const SWITCH_OFF_US = 5_000_000;

export interface OperatorParts {
  readonly world: World;
  readonly plan: Plan;
  readonly judge: Judge;
  readonly cluster: Cluster;
  readonly shadow: Shadow;
  readonly hands: OperatorAccess;
}

/** Performs the operator's actions directly on a node's driver. A node that was paused may stop before it takes them. */
export const DRIVER_ACCESS: OperatorAccess = {
  changeMembership: ({ driver }, changes, sink) => {
    driver?.changeMembership(changes, NO_DATA, -1, sink);
  },
  transferLeadership: ({ driver }, to, sink) => driver?.transferLeadership(to, sink),
};

export class Operator implements ProposalSink, ReadSink {
  /** Changes that were applied. */
  changes = 0;
  ended = false;
  /** When a node was last asked for a change, in microseconds. The node retries until its request timeout. */
  lastAskedAt = Number.NEGATIVE_INFINITY;
  readonly #parts: OperatorParts;
  /** Nodes that were once voters. One that is no longer a member has been removed. */
  readonly #wasMember = new Set<number>();

  constructor(parts: OperatorParts) {
    this.#parts = parts;
  }

  start(): void {
    const { classes } = this.#parts.plan;
    if (REPAIRED.some(name => classes.includes(name))) this.#repairLater();
  }

  /** Requests a random membership change. Returns null if there is no leader to ask. */
  changeMembership(chance: Prng): string | null {
    const leader = this.#parts.cluster.leader();
    if (leader === null) return null;
    const changes = this.#draw(leader, chance);
    if (changes === null) return null;
    const running = this.#parts.cluster.running();
    const asked = chance.chance(0.8) ? leader : chance.pick(running);
    return this.propose(asked, changes);
  }

  /** A change at this node, leader or not. */
  changeAt(member: Member, chance: Prng): void {
    if (member.driver === null || this.ended) return;
    const changes = this.#draw(member, chance);
    if (changes !== null) this.propose(member, changes);
  }

  /** @param avoided The target is another voter than these, if there is one. */
  transfer(chance: Prng, avoided: readonly NodeId[] = []): string | null {
    const leader = this.#parts.cluster.leader();
    if (leader === null) return null;
    const { voters } = leader.driver!.report().raft.config;
    const others = voters.filter(id => !avoided.includes(id));
    const to = chance.pick(others.length > 0 ? others : voters);
    leader.incarnation!.process.enter(() => {
      this.#parts.hands.transferLeadership(leader, to, this);
    });
    return `${leader.id} to ${to}`;
  }

  campaign(chance: Prng): string | null {
    const running = this.#parts.cluster.running();
    if (running.length === 0) return null;
    const member = chance.pick(running);
    const { driver, incarnation } = member;
    incarnation!.process.enter(() => driver!.campaign());
    return `node ${member.id}`;
  }

  applied(): void {
    this.changes += 1;
    this.#parts.judge.mark('membershipChanged');
  }

  ready(): void {
    this.#parts.judge.mark('leadershipTransferred');
  }

  /** Ignores a failed change; the next repair round checks again. */
  failed(): void {}

  #draw(leader: Member, chance: Prng): ConfigChange[] | null {
    const { cluster } = this.#parts;
    const { voters, learners } = leader.driver!.report().raft.config;
    const members = [...voters, ...learners];
    const promotable = chance.shuffle(learners)[0];
    const canAdd = voters.length < VOTERS_MAX && cluster.members.length < MEMBERS_MAX;
    switch (chance.below(7)) {
      case 0:
        if (!canAdd) return null;
        return [{ kind: 'addLearner', node: this.#fresh() }];
      case 1:
        if (promotable === undefined) return null;
        return [{ kind: 'addVoter', node: promotable }];
      case 2:
        if (voters.length < 2) return null;
        return [{ kind: 'remove', node: chance.pick(members) }];
      case 3:
        if (!canAdd || voters.length < 2) return null;
        return this.#drawJoint(voters, chance);
      case 4:
        // A voter becomes a learner.
        if (voters.length < 3) return null;
        return [{ kind: 'addLearner', node: chance.pick(voters) }];
      default:
        if (!canAdd) return null;
        return [{ kind: 'addVoter', node: this.#returning(members, chance) ?? this.#fresh() }];
    }
  }

  /** Two voters or more at once: a joint configuration, whose halves may have little in common. */
  #drawJoint(voters: readonly number[], chance: Prng): ConfigChange[] {
    const leaving = chance.shuffle(voters).slice(0, chance.between(1, voters.length - 1));
    const coming = chance.between(leaving.length === 1 ? 1 : 0, Math.min(2, leaving.length));
    const changes: ConfigChange[] = leaving.map(node => ({ kind: 'remove', node }));
    const fresh = new Set<number>();
    for (let i = 0; i < coming; i++) fresh.add(this.#fresh(fresh));
    return [...changes, ...[...fresh].map((node): ConfigChange => ({ kind: 'addVoter', node }))];
  }

  /** A node that was removed, is not switched off yet and comes back with its old log. */
  #returning(members: readonly number[], chance: Prng): number | null {
    const { cluster } = this.#parts;
    const removed = cluster.members.filter(
      m => this.#wasMember.has(m.id) && m.isUsable && m.shadow.isWhole && !members.includes(m.id),
    );
    return removed.length > 0 && chance.chance(0.5) ? chance.pick(removed).id : null;
  }

  #fresh(but: ReadonlySet<number> = NOBODY): number {
    const { cluster } = this.#parts;
    const waiting = cluster.members.find(
      m => !m.isFounder && m.isUsable && !this.#wasMember.has(m.id) && !but.has(m.id),
    );
    if (waiting !== undefined) return waiting.id;
    const member = cluster.add(cluster.nextId);
    cluster.start(member);
    return member.id;
  }

  /** Requests the changes at this node, and returns their description. */
  propose(asked: Member, changes: readonly ConfigChange[]): string {
    this.lastAskedAt = this.#parts.world.now;
    // A paused node takes the request when it goes on, unless that is too late.
    asked.incarnation!.process.enter(() => {
      if (!this.ended) this.#parts.hands.changeMembership(asked, changes, this);
    });
    return changes.map(({ kind, node }) => `${kind} ${node}`).join(', ');
  }

  // -------------------------------------------------------------------------- repair

  #repairLater(): void {
    this.#parts.world.after(REPAIR_US, 'check', null, () => {
      if (this.ended) return;
      this.#repair();
      this.#repairLater();
    });
  }

  /** Dead nodes are removed, new ones take their place, removed ones are switched off. */
  #repair(): void {
    const { cluster, plan } = this.#parts;
    const leader = cluster.leader();
    if (leader === null) return;
    const { voters, learners, outgoing } = leader.driver!.report().raft.config;
    const members = new Set([...voters, ...learners, ...outgoing]);
    for (const id of members) this.#wasMember.add(id);
    this.#switchOff(members);
    const dead = [...members].find(id => cluster.member(id)?.isUsable === false);
    if (dead !== undefined && (voters.length > 1 || learners.includes(dead))) {
      this.propose(leader, [{ kind: 'remove', node: dead }]);
    } else if (learners.length > 0) {
      this.propose(leader, [{ kind: 'addVoter', node: learners[0]! }]);
    } else if (voters.length < plan.nodes && cluster.members.length < MEMBERS_MAX) {
      this.propose(leader, [{ kind: 'addLearner', node: this.#fresh() }]);
    }
  }

  #switchOff(members: ReadonlySet<number>): void {
    const { cluster, world, shadow } = this.#parts;
    for (const member of cluster.members) {
      const { id } = member;
      if (!this.#wasMember.has(id) || members.has(id) || member.state === 'gone') continue;
      world.after(SWITCH_OFF_US, 'fault', null, () => {
        // A node counts as removed only once no possible configuration contains it.
        const configs = shadow.liveConfigurations(cluster.founding);
        const isMember = configs.some(config => isIn(config, id));
        if (isMember || member.state === 'gone' || this.ended) return;
        cluster.kill(member, 'lost');
        member.state = 'gone';
      });
    }
  }
}

function isIn({ voters, learners, outgoing }: Configuration, id: number): boolean {
  return [voters, learners, outgoing].some(ids => ids.includes(id));
}
