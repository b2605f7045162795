// People who lost a majority, and try everything: they recover one member or several, start others with their
// old data, wipe some, stop all of them again. Same seed, same day.

import type { NodeId } from '../../src/core/engine/raft/types.ts';
import { recoverCluster } from '../../src/library/entry/recover-cluster.ts';
import { NodeCluster } from './node-cluster.ts';
import { stormClock } from './storm-seeds.ts';
import { seededRandom } from './virtual-clock.ts';

const STEPS = 14;
const PAUSES_MS = [100, 1000, 5000];
const SETTLED_MS = 20_000;
/** What a person has to know is repeated within that time. */
const REMINDED_MS = 70_000;

export interface Aftermath {
  /** What people did, for a failure's message. */
  readonly diary: readonly string[];
  /** Clusters that work beside another one without a word. */
  readonly silent: readonly (readonly NodeId[])[];
  /** Nodes that follow nobody, and don't say why. */
  readonly unexplained: readonly NodeId[];
  /** Nodes that follow a leader, and can't answer a read. */
  readonly behind: readonly NodeId[];
}

export async function recoverAtRandom(seed: number, size: number): Promise<Aftermath> {
  const people = new People(seed, size);
  await people.found();
  for (let step = 0; step < STEPS; step++) await people.act();
  return people.leaveAlone();
}

class People {
  readonly #diary: string[] = [];
  readonly #random: () => number;
  readonly #ids: readonly NodeId[];
  readonly #cluster: NodeCluster;

  constructor(seed: number, size: number) {
    this.#random = seededRandom(seed);
    this.#ids = Array.from({ length: size }, (_, i) => i + 1);
    this.#cluster = new NodeCluster({ clock: stormClock() }, seed);
  }

  async found(): Promise<void> {
    await this.#cluster.found(...this.#ids);
    await this.#cluster.run((await this.#cluster.leader()).propose(1));
  }

  async act(): Promise<void> {
    const { nodes, clock } = this.#cluster;
    const down = this.#ids.filter(id => !nodes.has(id));
    const dice = this.#random();
    if (dice < 0.15 || down.length === 0) await this.#stop([...nodes.keys()]);
    else if (dice < 0.25 && nodes.size > 0) await this.#stop([this.#pick([...nodes.keys()])]);
    else if (dice < 0.6) await this.#start(this.#pick(down));
    else if (dice < 0.95) await this.#recover(this.#pick(down));
    else this.#wipe(this.#pick(down));
    await clock.advance(this.#pick(PAUSES_MS));
  }

  /** All run, and are told what to do. */
  async leaveAlone(): Promise<Aftermath> {
    const { nodes, clock, log } = this.#cluster;
    for (const id of this.#ids) if (!nodes.has(id)) await this.#start(id);
    await clock.advance(SETTLED_MS);
    const from = log.length;
    await clock.advance(REMINDED_MS);
    const said = log.slice(from);
    const warns = (id: NodeId) => said.some(line => line.startsWith(`${id} error there are two`));
    const led = [...nodes.values()].filter(({ leader }) => leader !== 0);
    const clusters = [...new Set(led.map(({ cluster }) => cluster))].map(identity =>
      led.filter(({ cluster }) => cluster === identity).map(({ id }) => id),
    );
    const lost = [...nodes.values()].filter(({ leader }) => leader === 0);
    const unexplained = lost.filter(node => node.report().waitsFor === null).map(({ id }) => id);
    const behind = await this.#behind(led.map(({ id }) => id));
    await this.#cluster.close();
    const silent = clusters.length > 1 ? clusters.filter(members => !members.some(warns)) : [];
    return { diary: this.#diary, silent, unexplained, behind };
  }

  async #behind(ids: readonly NodeId[]): Promise<NodeId[]> {
    const reads = ids.map(id => this.#cluster.node(id).read(({ value }) => value));
    const answers = await this.#cluster.run(Promise.allSettled(reads));
    return ids.filter((_, i) => answers[i]!.status === 'rejected');
  }

  async #stop(ids: readonly NodeId[]): Promise<void> {
    this.#diary.push(`stop ${ids}`);
    await this.#cluster.stop(...ids);
  }

  async #start(id: NodeId): Promise<void> {
    this.#diary.push(`start ${id}`);
    await this.#cluster.start(id, { with: this.#ids, rejoin: true });
  }

  #wipe(id: NodeId): void {
    this.#diary.push(`wipe ${id}`);
    this.#cluster.wipe(id);
  }

  async #recover(id: NodeId): Promise<void> {
    const settings = this.#cluster.settings(id, this.#ids);
    const answer = await this.#cluster.run(recoverCluster(settings, () => true)).catch(String);
    this.#diary.push(`recover ${id}: ${answer}`);
  }

  #pick<T>(list: readonly T[]): T {
    return list[Math.floor(this.#random() * list.length)]!;
  }
}
