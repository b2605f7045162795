// The fault `reusedId`: a follower is removed, emptied and added again under its id, a few times in a row, while the
// leader receives copies of its earlier replies (tikv/raft-rs#571). After each removal the checks treat it as a new node,
// which has lost nothing and so must not halt.
//
// Earlier requests never reach the emptied node. The built-in transports drop them with their connection, and a leader
// that has missed the removal refuses the new replica id (docs/adr/0013).

import type { Message } from '../../../core/engine/raft/messages.ts';
import { membersOf } from '../../../core/engine/raft/quorum.ts';
import type { ConfigChange, NodeId } from '../../../core/engine/raft/types.ts';
import type { Member } from '../cluster/member.ts';
import type { SimNetwork } from '../environment/sim-network.ts';
import type { Prng } from '../time/prng.ts';
import type { Operator, OperatorParts } from './operator.ts';

const POLL_US = 5000;
/** The interval at which a membership change is requested again. */
const RETRY_US = 200_000;
const COPIES_MAX = 20;

interface ReusedIdParts extends Omit<OperatorParts, 'hands'> {
  readonly network: SimNetwork;
  readonly operator: Operator;
  readonly hasBirths: boolean;
  wipe(member: Member): void;
}

export class ReusedIds {
  readonly #parts: ReusedIdParts;
  #victim: Member | null = null;
  /** The victim's last reply of each kind. */
  readonly #replies = new Map<string, Message>();

  constructor(parts: ReusedIdParts) {
    this.#parts = parts;
  }

  /** Returns a description, or null if no follower can be spared now. */
  begin(chance: Prng): string | null {
    const { cluster, plan, hasBirths } = this.#parts;
    const leader = cluster.leader();
    const deliversLateRequests = plan.classes.some(name => name === 'held' || name === 'clog');
    if (hasBirths || deliversLateRequests || leader === null || this.#victim !== null) return null;
    const { voters } = leader.driver!.report().raft.config;
    if (voters.length < 3) return null;
    const victim = cluster.member(chance.pick(voters.filter(id => id !== leader.id)))!;
    const times = chance.between(1, 4);
    this.#victim = victim;
    this.#replies.clear();
    this.#replace(victim, times, chance);
    return `node ${victim.id}, ${times} times`;
  }

  sent(message: Message): void {
    if (message.from !== this.#victim?.id) return;
    const { kind } = message;
    if (kind === 'appendAccepted' || kind === 'appendRejected' || kind === 'snapshotReply')
      this.#replies.set(kind, message);
  }

  #replace(victim: Member, times: number, chance: Prng): void {
    const { cluster, judge, wipe } = this.#parts;
    const node = victim.id;
    const finish = () => {
      if (times > 1) this.#replace(victim, times - 1, chance);
      else this.#victim = null;
    };
    const promote = () => {
      const isVoter = () => this.#leaderConfig()?.voters.includes(node) === true;
      this.#propose({ kind: 'addVoter', node }, isVoter, finish);
    };
    const add = () => {
      const replies = [...this.#replies.values()];
      const isLearner = () => this.#leaderConfig()?.learners.includes(node) === true;
      wipe(victim);
      victim.shadow.forgetLoss();
      cluster.start(victim);
      this.#propose({ kind: 'addLearner', node }, isLearner, () => {
        if (replies.some(({ term }) => term === cluster.leader()?.shadow.term))
          judge.mark('addedAgainInTerm');
        this.#repeat(replies, chance);
        this.#when(() => victim.shadow.durable.lastIndex > 0, promote);
      });
    };
    this.#propose({ kind: 'remove', node }, () => this.#isRemoved(node), add);
  }

  /** Delivers copies of the replies while the new node catches up. */
  #repeat(replies: readonly Message[], chance: Prng): void {
    const { world, network, plan } = this.#parts;
    const meanUs = 1000 * chance.logUniform(plan.delayMs + 1, plan.tickMs * plan.electionTicks);
    for (const reply of replies) {
      for (let left = chance.below(COPIES_MAX); left > 0; left--)
        world.after(chance.heavyTail(meanUs), 'fault', null, () => network.repeat(reply));
    }
  }

  /** Whether the removal is committed, and no earlier leader still counts on the node. */
  #isRemoved(id: NodeId): boolean {
    const { cluster, shadow } = this.#parts;
    const configs = shadow.liveConfigurations(cluster.founding);
    for (const { driver } of cluster.running())
      if (driver!.isLeader) configs.push(driver!.report().raft.config);
    return configs.every(config => !membersOf(config).includes(id));
  }

  #leaderConfig() {
    return this.#parts.cluster.leader()?.driver?.report().raft.config;
  }

  /** Requests the change until `isDone`, and then calls `next`. */
  #propose(change: ConfigChange, isDone: () => boolean, next: () => void): void {
    const { world, cluster, operator } = this.#parts;
    let retryAt = 0;
    const poll = () => {
      if (isDone()) return true;
      const leader = cluster.leader();
      if (leader === null || world.now < retryAt) return false;
      retryAt = world.now + RETRY_US;
      operator.propose(leader, [change]);
      return false;
    };
    this.#when(poll, next);
  }

  #when(holds: () => boolean, next: () => void): void {
    const { world, operator } = this.#parts;
    world.after(POLL_US, 'fault', null, () => {
      if (operator.ended || !this.#victim!.isUsable) this.#victim = null;
      else if (holds()) next();
      else this.#when(holds, next);
    });
  }
}
