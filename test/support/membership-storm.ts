// Members are removed, added, killed and cut off, with no wait for one change to end before the next begins.

import type { NodeId } from '../../src/core/engine/raft/types.ts';
import type { KontikiNode } from '../../src/library/node/runtime/node.ts';
import { type Counter, NodeCluster, type Start } from './node-cluster.ts';
import { stormClock } from './storm-seeds.ts';
import { seededRandom } from './virtual-clock.ts';

const EVENTS = [
  'remove',
  'remove',
  'add',
  'add',
  'restart',
  'cut',
  'heal',
  'wipe',
  'restartLeader',
] as const;
/** A leader that is cut off appends a change that is never committed, and the next leader may remove it. */
const PARTITIONS = [
  ...EVENTS,
  'strand',
  'strand',
  'strand',
  'removeStranded',
  'removeStranded',
] as const;
/** From within one round trip, over the time that a removed node listens, to several elections. */
const PAUSES_MS = [1, 2, 3, 5, 8, 30, 260, 700];
const STEPS = 7;
const CALM_MS = 4000;

type Event = (typeof PARTITIONS)[number];
type Node = KontikiNode<Counter>;

const ignore = (): void => {};

export class MembershipStorm {
  readonly diary: string[] = [];
  readonly cluster: NodeCluster;
  readonly #random: () => number;
  readonly #ids: NodeId[];
  readonly #start: Start;
  /** The nodes whose removal was asked for, whatever came of it. */
  readonly #dismissed = new Set<NodeId>();
  readonly #events: readonly Event[];
  #stranded: NodeId | null = null;
  #acknowledged = 0;

  constructor(seed: number, kind: 'changes' | 'partitions') {
    this.#events = kind === 'changes' ? EVENTS : PARTITIONS;
    this.#random = seededRandom(seed * 7919);
    this.cluster = new NodeCluster({ clock: stormClock() }, seed);
    this.#ids = [1, 2, 3, 4, 5].slice(0, this.#pick(kind === 'changes' ? [2, 3, 3, 4] : [4, 5]));
    const options = this.#pick([{}, { snapshotCount: 1000, trailingEntries: 1000 }]);
    this.#start = { with: this.#ids, options };
  }

  /** Resolves to what is wrong after the storm and a calm. */
  async run(): Promise<string[]> {
    const { cluster } = this;
    for (const id of this.#ids) await cluster.start(id, this.#start);
    await cluster.leader();
    await cluster.clock.advance(500);
    for (let step = 0; step < STEPS; step++) await this.#step();
    cluster.network.healAll();
    await cluster.clock.advance(CALM_MS);
    return this.#problems().finally(() => cluster.close());
  }

  #pick<T>(among: readonly T[]): T {
    return among[Math.floor(this.#random() * among.length)]!;
  }

  get #leaders(): Node[] {
    return [...this.cluster.nodes.values()].filter(node => node.isLeader);
  }

  async #step(): Promise<void> {
    const id = this.#pick(this.#ids);
    const event = this.#pick(this.#events);
    const ms = this.#pick(PAUSES_MS);
    const [leader] = this.#leaders;
    for (let i = 0; i < 5; i++) leader?.propose(1).then(() => this.#acknowledged++, ignore);
    await this.#perform(event, id, leader);
    this.diary.push(`${event} ${id} under leader ${leader?.id ?? 'none'}, then ${ms} ms`);
    await this.cluster.clock.advance(ms);
  }

  async #perform(event: Event, id: NodeId, leader?: Node): Promise<void> {
    switch (event) {
      case 'remove':
        this.#dismissed.add(id);
        return void leader?.members.remove(id).catch(ignore);
      case 'add':
        return void leader?.members.add(id, { address: this.cluster.address(id) }).catch(ignore);
      case 'restart':
        return this.#restart(id);
      case 'restartLeader':
        return this.#restart(leader?.id ?? id);
      case 'cut':
        return this.cluster.network.isolate(id);
      case 'heal':
        return this.cluster.network.healAll();
      case 'strand':
        return leader && this.#strand(leader, id);
      case 'removeStranded':
        return this.#perform('remove', this.#stranded ?? id, leader);
      case 'wipe':
        if (this.#bearsWipe) await this.#wipe(id);
    }
  }

  async #strand(leader: Node, removed: NodeId): Promise<void> {
    const { network, clock } = this.cluster;
    this.#stranded = leader.id;
    network.isolate(leader.id);
    for (let i = this.#pick([0, 50]); i > 0; i--) leader.propose(1).catch(ignore);
    await clock.advance(2);
    await this.#perform('remove', removed, leader);
    await clock.advance(500);
  }

  /** The data of a node that has ended as removed is not opened again. */
  async #restart(id: NodeId): Promise<void> {
    await this.cluster.run(this.cluster.node(id).kill());
    await this.cluster.start(id, { ...this.#start, rejoin: true }).catch((error: Error) => {
      if (!error.message.includes('was removed from its cluster')) throw error;
    });
  }

  /** Only a whole cluster is sure to keep a majority with data. */
  get #bearsWipe(): boolean {
    const isWhole = !this.diary.some(line => /^(remove|cut|wipe|strand)/.test(line));
    return isWhole && this.#ids.length > 2 && this.diary.length < 2;
  }

  async #wipe(id: NodeId): Promise<void> {
    const { cluster } = this;
    await cluster.stop(id);
    cluster.wipe(id);
    const node = await cluster.start(id, { ...this.#start, rejoin: true });
    await cluster.clock.until(() => node.report().raft.commitIndex > 0);
  }

  async #problems(): Promise<string[]> {
    const [leader, rival] = this.#leaders;
    if (leader === undefined || rival !== undefined) return [`${this.#leaders.length} leaders`];
    const value = await this.cluster.run(leader.propose(0));
    if (value < this.#acknowledged) return ['acknowledged writes are lost'];
    return [...this.cluster.nodes.values()].flatMap(node => this.#problemOf(node, leader) ?? []);
  }

  #problemOf(node: Node, leader: Node): string | null {
    const { state, waitsFor, raft } = node.report();
    const isListed = leader.members.list().some(({ id }) => id === node.id);
    if (state === 'running') {
      if (!isListed && !/is not in it|is no longer a member/.test(waitsFor ?? ''))
        return `node ${node.id} was removed, and neither ends nor says so`;
      if (isListed && waitsFor?.includes('is no longer a member'))
        return `node ${node.id} is listed, and denies it`;
      const isSilent = waitsFor === null && raft.leader !== leader.id;
      return isSilent ? `node ${node.id} has no leader, and does not say why` : null;
    }
    if (!this.#dismissed.has(node.id)) return `node ${node.id} has ended without a removal`;
    return isListed ? `node ${node.id} has ended, and is listed` : null;
  }
}
