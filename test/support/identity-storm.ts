// Random days of a small cluster whose machines are exchanged, moved, cut off and wiped, never more of them
// at a time than it can bear. Same seed, same day.

import type { NodeId } from '../../src/core/engine/raft/types.ts';
import { type Counter, NodeCluster } from './node-cluster.ts';
import { stormClock } from './storm-seeds.ts';
import { seededRandom } from './virtual-clock.ts';

const STEPS = 120;
const PAUSE_MS_MAX = 800;
const SETTLED_MS = 60_000;

export interface Day {
  /** What was asked for and answered, in order; for a failure's message. */
  readonly diary: readonly string[];
  readonly acknowledged: number;
  /** Commands with an unknown outcome may count as well. */
  readonly attempted: number;
  readonly value: number;
  /** The identities of the cluster that nodes speak of at the end. */
  readonly clusters: number;
}

export async function liveThrough(seed: number, size: number): Promise<Day> {
  const storm = new Storm(seed, size);
  try {
    return await storm.run();
  } catch (error) {
    throw new Error(`seed ${seed}: ${String(error)}\n${storm.diary.join('\n')}`, { cause: error });
  }
}

class Storm {
  readonly diary: string[] = [];
  readonly #random: () => number;
  readonly #ids: readonly NodeId[];
  readonly #cluster: NodeCluster;
  /** Without their data, and not voting again yet. */
  readonly #wiped = new Set<NodeId>();
  #acknowledged = 0;
  #attempted = 0;

  constructor(seed: number, size: number) {
    this.#random = seededRandom(seed);
    this.#ids = Array.from({ length: size }, (_, i) => i + 1);
    this.#cluster = new NodeCluster({ clock: stormClock() }, seed);
  }

  async run(): Promise<Day> {
    // The founders come one after the other, and some fall again before the last is there.
    for (const id of this.#ids) {
      await this.#start(id);
      if (this.#random() < 0.3) await this.#lose(this.#pick(this.#ids.slice(0, id)));
    }
    for (let step = 0; step < STEPS; step++) {
      await this.#act();
      await this.#cluster.clock.advance(this.#random() * PAUSE_MS_MAX);
      this.#lookWhoIsBack();
    }
    return this.#settle();
  }

  #act(): Promise<void> | void {
    const id = this.#pick(this.#ids);
    const isRunning = this.#cluster.nodes.has(id);
    const dice = this.#random();
    if (dice < 0.4) return this.#propose(id);
    // What is down is started soon, so that the next loss is borne as well.
    if (dice < 0.75) return this.#startAny();
    if (dice < 0.82) return isRunning ? this.#stop(id) : this.#start(id);
    if (dice < 0.9) return this.#lose(id);
    if (dice < 0.93) return this.#cut(id);
    this.#note('all links heal');
    this.#cluster.network.healAll();
  }

  async #startAny(): Promise<void> {
    const down = this.#ids.filter(id => !this.#cluster.nodes.has(id));
    if (down.length > 0) await this.#start(this.#pick(down));
  }

  #propose(id: NodeId): void {
    const node = this.#cluster.nodes.get(id);
    if (node === undefined) return;
    this.#attempted += 1;
    node.propose(1).then(
      () => {
        this.#acknowledged += 1;
      },
      error => {
        if (error.outcome === 'not-applied') this.#attempted -= 1;
      },
    );
  }

  async #start(id: NodeId): Promise<void> {
    if (this.#cluster.nodes.has(id)) return;
    if (this.#random() < 0.2)
      this.#cluster.move(id, `host-${id}:${Math.floor(this.#random() * 9)}`);
    this.#note(`start ${id} at ${this.#cluster.address(id)}`);
    await this.#cluster.start(id, { with: this.#ids, rejoin: true });
  }

  async #stop(id: NodeId): Promise<void> {
    this.#note(`stop ${id}`);
    await this.#cluster.stop(id);
  }

  /** A new disk, for no more than a minority at a time. */
  async #lose(id: NodeId): Promise<void> {
    const bearable = Math.floor((this.#ids.length - 1) / 2);
    if (!this.#wiped.has(id) && this.#wiped.size >= bearable) return;
    if (this.#cluster.nodes.has(id)) await this.#stop(id);
    this.#note(`wipe ${id}`);
    this.#wiped.add(id);
    this.#cluster.wipe(id);
  }

  #cut(id: NodeId): void {
    const other = this.#pick(this.#ids);
    this.#note(`cut ${id} from ${other}`);
    this.#cluster.network.cut(id, other);
  }

  /** By the word of a leader that a majority has followed. */
  #lookWhoIsBack(): void {
    for (const id of [...this.#wiped]) {
      const node = this.#cluster.nodes.get(id);
      if (node === undefined || node.report().waitsFor !== null) continue;
      const votes = node.members.list().some(m => m.id === id && m.votes && !m.isComing);
      if (!votes || node.leader === 0) continue;
      this.#wiped.delete(id);
      this.#note(`${id} is back`);
    }
  }

  async #settle(): Promise<Day> {
    this.#note('the storm is over');
    this.#cluster.network.healAll();
    for (const id of this.#ids) await this.#start(id);
    const { clock, nodes } = this.#cluster;
    const isWhole = () =>
      [...nodes.values()].every(({ leader, members }) => {
        const list = members.list();
        return (
          leader !== 0 && list.length === nodes.size && list.every(m => m.votes && !m.isComing)
        );
      });
    await clock.until(isWhole, SETTLED_MS);
    await clock.advance(6000); // calls under way have their answer or their time limit
    const leader = await this.#cluster.leader();
    const value = await this.#cluster.run(leader.read((counter: Counter) => counter.value));
    const clusters = new Set([...nodes.values()].map(node => node.cluster)).size;
    await this.#cluster.close();
    const { diary } = this;
    return {
      diary,
      value,
      clusters,
      acknowledged: this.#acknowledged,
      attempted: this.#attempted,
    };
  }

  #pick<T>(list: readonly T[]): T {
    return list[Math.floor(this.#random() * list.length)]!;
  }

  #note(text: string): void {
    this.diary.push(`${Math.round(this.#cluster.clock.now())} ms: ${text}`);
  }
}
