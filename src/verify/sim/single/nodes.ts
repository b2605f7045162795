// One fault in a healthy cluster of nodes with fixed ids. Every node writes all the time, and competes for a lock. At the
// end each must read all that was acknowledged.

import { KontikiError } from '../../../core/base/errors.ts';
import type { Incarnation, Member } from '../cluster/member.ts';
import { LEADER_SHARE } from '../faults/single-plan.ts';
import { type ClusterParts, simulateCluster } from '../library-run.ts';
import { Prng } from '../time/prng.ts';
import type { SimResult, SimulateOptions } from '../types.ts';
import { type JournalNode, NodeWorkload } from '../workloads/node-workload.ts';
import { OutageOracle, PROBE_MS, type SingleFault } from './outage.ts';

interface SingleNodeParts extends ClusterParts {
  readonly workload: NodeWorkload;
}

const HEALTHY_MS_MAX = 60_000;
/** The calls go on for this long after the fault has ended, because a member that returns may disturb the others. */
const AFTERWARDS_MS = 6000;
const LOCK_TTL_MS = 2000;
/** The next waiter gets the lock of a crashed holder this much after its time (docs/guide/locks.md). */
const LOCK_EXPIRY_MS = 1000;
const HOLD_MS = 150;
/** The one member of the oracle for locks: a grant at any node counts. */
const ANY_NODE = 0;

export function runSingleNodeFault(options: SimulateOptions): Promise<SimResult> {
  const strikes = options.only?.faults?.includes(1) !== false;
  return simulateCluster(
    options,
    parts => new NodeWorkload(parts),
    parts => new SingleNodeFault(parts as SingleNodeParts).run(strikes),
  );
}

class SingleNodeFault {
  readonly #parts: SingleNodeParts;
  readonly #random: Prng;
  readonly #locking = new WeakSet<Incarnation>();

  constructor(parts: SingleNodeParts) {
    this.#parts = parts;
    this.#random = Prng.stream(parts.seed, 'fault', 1);
  }

  /** @param strikes False if the shrinker has left the fault out. */
  async run(strikes: boolean): Promise<void> {
    const { cluster, plan, judge } = this.#parts;
    await this.#readEverywhere('before the fault');
    const ids = cluster.members.map(({ id }) => id);
    const writes = new OutageOracle(this.#parts, 'writes', ids);
    const locks = new OutageOracle(this.#parts, 'requests for a lock', [ANY_NODE]);
    await this.#callFor(plan.durationMs, writes, locks);
    const [name] = plan.classes;
    const leader = cluster.leader();
    if (judge.violation !== null || name === undefined || !strikes) return;
    if (leader === null) return judge.fail('outage', 0, 'the leader is lost without a fault');
    const { term } = leader.shadow;
    const isAtLeader = name === 'transfer' || this.#random.chance(LEADER_SHARE);
    const victim = isAtLeader ? leader : this.#otherThan(leader);
    const lastsMs = this.#random.pick([1, 300, 3000, 12_000]) * (0.5 + this.#random.float());
    const fault = this.#inject({ class: name, victim: victim.id, isLeader: isAtLeader }, lastsMs);
    await this.#callFor(lastsMs + AFTERWARDS_MS, writes, locks);
    const terms = Math.max(...cluster.members.map(({ shadow }) => shadow.term)) - term;
    writes.check(fault, terms);
    locks.check(fault, terms, fault.class === 'transfer' ? 0 : LOCK_TTL_MS + LOCK_EXPIRY_MS);
    await this.#readEverywhere('after the fault');
  }

  #inject(fault: SingleFault, lastsMs: number): SingleFault {
    const { cluster, network, world, faults, plan } = this.#parts;
    const victim = cluster.member(fault.victim)!;
    const { mood } = victim.disk;
    const other = this.#otherThan(victim);
    const untilUs = world.now + Math.round(1000 * lastsMs);
    const atTheEnd = (run: () => void) => world.after(untilUs - world.now, 'fault', null, run);
    const record = (what: string) => {
      const role = fault.isLeader ? 'leader' : 'follower';
      faults.record(1, fault.class, `${role} ${victim.id} ${what}, for ${Math.round(lastsMs)} ms`);
      return fault;
    };
    switch (fault.class) {
      case 'crash': {
        const loss = this.#random.pick([null, 'lost', 'torn'] as const);
        cluster.kill(victim, loss);
        victim.restartAt = untilUs;
        const isGone = loss === null && plan.crashHints === true && !plan.leaseReads;
        return { ...record(loss === null ? 'is killed' : 'loses power'), isGone };
      }
      case 'lostDisk':
        faults.replaceDisk(victim);
        victim.restartAt = untilUs;
        return record('is down, and gets an empty disk');
      case 'close':
        cluster.close(victim);
        victim.restartAt = untilUs;
        return record('is closed');
      case 'pause':
        cluster.pause(victim, untilUs);
        return record('is paused');
      case 'partition': {
        const way = this.#random.pick(['both', 'both', 'incoming', 'outgoing']);
        for (const { id } of cluster.members.filter(member => member !== victim)) {
          if (way !== 'outgoing') network.cut(id, victim.id);
          if (way !== 'incoming') network.cut(victim.id, id);
        }
        atTheEnd(() => network.healAll());
        return { ...record(`is cut off (${way})`), isDeaf: way === 'incoming' };
      }
      case 'reset':
        for (const { id } of cluster.members) if (id !== victim.id) network.reset(id, victim.id);
        return record('has its connections reset');
      case 'transfer':
        this.#call(victim, node => node.transferLeadership(other.id));
        return record(`hands over to ${other.id}`);
      case 'slowDisk':
        mood.slowness = this.#random.pick([200, 2000, 20_000]);
        atTheEnd(() => (mood.slowness = 1));
        return record(`has a disk that is ${mood.slowness} times slower`);
      case 'fsyncError':
        mood.failNextSync = true;
        return record('fails a sync');
      case 'fullDisk':
        mood.full = '';
        atTheEnd(() => (mood.full = null));
        return record('has a full disk');
      default:
        throw new Error(`${fault.class} is no single fault of nodes`);
    }
  }

  #otherThan(member: Member): Member {
    return this.#random.pick(this.#parts.cluster.members.filter(one => one !== member)) ?? member;
  }

  async #callFor(ms: number, writes: OutageOracle, locks: OutageOracle): Promise<void> {
    const { world, judge, cluster, clients, workload, applied } = this.#parts;
    for (const end = world.nowMs + ms; world.nowMs < end && judge.violation === null;) {
      for (const member of cluster.running()) {
        this.#call(member, async node => {
          const operation = clients.takeNumber();
          const floor = workload.model.seen;
          const place = await applied.observe(
            operation,
            node.propose({ operation, text: 'probe' }),
          );
          workload.model.wrote(member.id, operation, place, floor);
          writes.succeeded(member.id);
        });
        this.#takeLock(member, locks);
      }
      await world.runUntil(world.now + 1000 * PROBE_MS);
    }
  }

  /** Each process has one request at a time. */
  #takeLock(member: Member, locks: OutageOracle): void {
    const incarnation = member.incarnation!;
    if (this.#locking.has(incarnation)) return;
    this.#locking.add(incarnation);
    this.#call(member, async node => {
      try {
        const lock = await node.lock('probe', { ttlMs: LOCK_TTL_MS });
        locks.succeeded(ANY_NODE);
        await new Promise<void>(resolve => incarnation.clock.after(HOLD_MS, resolve));
        await lock.release();
      } finally {
        this.#locking.delete(incarnation);
      }
    });
  }

  /** A linearizable read at each node, which the model compares with all that clients have seen. */
  async #readEverywhere(when: string): Promise<void> {
    const { world, judge, cluster, workload } = this.#parts;
    const waiting = new Set(cluster.members);
    const end = world.nowMs + HEALTHY_MS_MAX;
    while (waiting.size > 0 && world.nowMs < end && judge.violation === null) {
      for (const member of waiting) {
        this.#call(member, async node => {
          const floor = workload.model.seen;
          workload.model.read(member.id, await node.read(({ place }) => place), floor);
          if (node.health().isReady) waiting.delete(member);
        });
      }
      await world.runUntil(world.now + 5000 * PROBE_MS);
    }
    judge.check('heals', 0, waiting.size === 0, () => {
      const nodes = [...waiting].map(
        ({ id, state, error }) => `${id} (${error?.message ?? state})`,
      );
      return `${when}, these nodes do not serve: ${nodes.join(', ')}`;
    });
  }

  /** Makes a call in the node's process, if the node runs. The call may fail with a KontikiError. */
  #call(member: Member, run: (node: JournalNode) => Promise<unknown>): void {
    const { workload, judge } = this.#parts;
    const node = workload.nodeOf(member);
    const process = member.incarnation?.process;
    if (node === null || process === undefined) return;
    process.enter(() => {
      process.requests += 1;
      process.stir();
      run(node)
        .catch(error => {
          if (!(error instanceof KontikiError)) judge.fail('answer', member.id, String(error));
        })
        .finally(() => process.requests--);
    });
  }
}
