// How long a cluster is without a leader when its leader dies: cores with the production settings, over
// links and disks that take time, on a virtual clock. Thousands of deaths take a second.

import type { Message } from '../../src/core/engine/raft/messages.ts';
import { Raft } from '../../src/core/engine/raft/raft.ts';
import { type NodeId, ORIGIN } from '../../src/core/engine/raft/types.ts';
import { driverSettings } from '../../src/core/replica/settings.ts';
import { EventQueue } from '../../src/verify/sim/time/event-queue.ts';
import { Prng } from '../../src/verify/sim/time/prng.ts';

export interface Circumstances {
  readonly nodes: number;
  /** The leader among them. */
  readonly deaths: number;
  /** Mean one-way delay of a message; each takes from half to one and a half of it, a few much more. */
  readonly delayMs: number;
  readonly syncMs: number;
}

interface Node {
  readonly id: NodeId;
  readonly raft: Raft;
  isUp: boolean;
  /** Its disk is busy until then. */
  diskFreeAt: number;
}

const GIVES_UP_US = 60_000_000;

class Trial {
  readonly #how: Circumstances;
  readonly #chance: Prng;
  readonly #queue = new EventQueue();
  readonly #nodes: Node[];
  readonly #tickUs: number;
  /** Nothing overtakes on a connection. */
  readonly #arrivals = new Map<number, number>();
  #now = 0;

  constructor(seed: number, how: Circumstances) {
    this.#how = how;
    this.#chance = Prng.stream(seed, 'deaths');
    const voters = Array.from({ length: how.nodes }, (_, i) => i + 1);
    const random = () => this.#chance.float();
    const snapshot = {
      last: ORIGIN,
      config: { voters, outgoing: [], learners: [], learnersNext: [] },
      configIndex: 0,
    };
    const hardState = { currentTerm: 0, votedFor: 0, commitIndex: 0 };
    let tickMs = 0;
    this.#nodes = voters.map(id => {
      const settings = driverSettings({}, { id, voters, random });
      tickMs = settings.tickMs;
      const raft = new Raft(settings.raft, { hardState, snapshot, entries: [] }, 0);
      return { id, raft, isUp: true, diskFreeAt: 0 };
    });
    this.#tickUs = tickMs * 1000;
    for (const node of this.#nodes) this.#after(this.#chance.float() * this.#tickUs, node, 'tick');
  }

  /** Milliseconds from the start of all nodes to the first commit. */
  start(): number {
    this.#runUntil(() => this.#leaderBeyond(0));
    return this.#now / 1000;
  }

  /** Milliseconds from the death of the leader to the first commit of the next one. */
  run(): number {
    const first = this.#runUntil(() => this.#leaderBeyond(0));
    const settledAt = this.#now + 300_000 + this.#chance.float() * 200_000;
    this.#runUntil(() => (this.#now >= settledAt ? first : undefined));
    const leader = this.#leaderBeyond(0)!;
    const others = this.#nodes.filter(node => node !== leader);
    for (const node of [leader, ...others].slice(0, this.#how.deaths)) node.isUp = false;
    const diedAt = this.#now;
    const { commitIndex } = leader.raft.report();
    this.#runUntil(() => this.#leaderBeyond(commitIndex));
    return (this.#now - diedAt) / 1000;
  }

  #runUntil(find: () => Node | undefined): Node {
    const end = this.#now + GIVES_UP_US;
    for (;;) {
      const found = find();
      if (found !== undefined) return found;
      const event = this.#queue.pop()!;
      this.#now = event.time;
      if (this.#now > end) throw new Error('no leader in a minute');
      event.run?.();
    }
  }

  #leaderBeyond(index: number): Node | undefined {
    return this.#nodes.find(
      ({ isUp, raft }) => isUp && raft.isLeader && raft.report().commitIndex > index,
    );
  }

  #after(us: number, node: Node, what: 'tick' | (() => void)): void {
    this.#queue.push(Math.round(this.#now + us), 'timer', null, () => {
      if (!node.isUp) return;
      if (what === 'tick') {
        node.raft.step({ kind: 'tick' });
        this.#after(this.#tickUs, node, 'tick');
      } else what();
      this.#drain(node);
    });
  }

  #drain(node: Node): void {
    const { raft } = node;
    for (let ready = raft.ready(); ready !== null; ready = raft.ready()) {
      for (const message of ready.messages) this.#send(message);
      const { number, afterPersist, mustPersist, committed } = ready;
      const sync = mustPersist ? this.#how.syncMs * 1000 * (0.5 + this.#chance.float()) : 0;
      node.diskFreeAt = Math.max(this.#now, node.diskFreeAt) + sync;
      this.#after(node.diskFreeAt - this.#now, node, () => {
        for (const message of afterPersist) this.#send(message);
        if (mustPersist) raft.step({ kind: 'persisted', ready: number });
      });
      const last = committed.at(-1);
      if (last !== undefined) raft.step({ kind: 'applied', index: last.index });
    }
  }

  #send(message: Message): void {
    const chance = this.#chance;
    const late = chance.chance(0.05) ? 5 * chance.float() : 0;
    const delay = this.#how.delayMs * 1000 * (0.5 + chance.float() + late);
    const link = message.from * 1024 + message.to;
    const arrival = Math.max(this.#arrivals.get(link) ?? 0, this.#now + delay);
    this.#arrivals.set(link, arrival);
    const to = this.#nodes[message.to - 1]!;
    this.#after(arrival - this.#now, to, () => to.raft.step({ kind: 'receive', message }));
  }
}

/** The times to the first commit after all nodes have started at once, shortest first. */
export function coldStarts(count: number, how: Circumstances): number[] {
  const times = Array.from({ length: count }, (_, seed) => new Trial(seed + 1, how).start());
  return times.sort((a, b) => a - b);
}

/** How long each of so many leader deaths was felt, shortest first. */
export function leaderDeaths(count: number, how: Circumstances): number[] {
  const times = Array.from({ length: count }, (_, seed) => new Trial(seed + 1, how).run());
  return times.sort((a, b) => a - b);
}
