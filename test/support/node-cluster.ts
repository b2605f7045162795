// The nodes that users embed, in virtual time: each with a disk of its own that outlives it, and that a
// test may lose, an address that a test may change, and an event loop that a test may freeze.

import type { NodeId } from '../../src/core/engine/raft/types.ts';
import { MemoryDisk } from '../../src/core/engine/storage/memory/disk.ts';
import { storageOn } from '../../src/core/replica/system-storage.ts';
import { memoryTransport } from '../../src/core/replica/system-transport.ts';
import { MemoryNetwork } from '../../src/core/transport/memory.ts';
import type { AnyStateMachine } from '../../src/library/node/interfaces/state-machine.ts';
import {
  type OpenOptions,
  openNode,
  type Surroundings,
} from '../../src/library/node/open/open-node.ts';
import type { KontikiNode } from '../../src/library/node/runtime/node.ts';
import { systemCalendar } from '../../src/shared/coordination/system-calendar.ts';
import { FreezableClock } from './freezable-clock.ts';
import { runOn, seededRandom, VirtualClock } from './virtual-clock.ts';

export class Counter {
  value = 0;
  apply = (step: number): number => (this.value += step);
  snapshot = (): number => this.value;
  restore = (value: number): void => void (this.value = value);
}

/** Snapshots come often, so that new members get theirs from one. */
const SETTINGS = { heartbeatMs: 20, electionMs: 100, snapshotCount: 12, trailingEntries: 2 };

export interface Start<M extends AnyStateMachine = Counter> {
  /** The ids in `peers`; the node itself and those started before it when left out. */
  readonly with?: readonly NodeId[];
  readonly join?: boolean;
  readonly rejoin?: boolean;
  /** Where the node lives from now on. */
  readonly address?: string;
  readonly clusterId?: number;
  readonly options?: Partial<OpenOptions<M>>;
}

interface Place extends Partial<Pick<NodeCluster, 'clock' | 'network'>> {
  /** The time that a message takes. Default 1. */
  readonly messageMs?: () => number;
}

/** For another state machine than Counter, override defaults(). */
export class NodeCluster<M extends AnyStateMachine = Counter> {
  readonly clock: VirtualClock;
  readonly network: MemoryNetwork;
  readonly nodes = new Map<NodeId, KontikiNode<M>>();
  /** Every line of every node, as `id level text`. */
  readonly log: string[] = [];
  surroundings: Partial<Surroundings> = {};
  readonly #disks = new Map<NodeId, MemoryDisk>();
  readonly #addresses = new Map<NodeId, string>();
  readonly #clocks = new Map<NodeId, FreezableClock>();
  readonly #random: () => number;

  /** Other machines on the same network, when there is one already. */
  constructor(beside?: Place, seed = 7) {
    this.#random = seededRandom(seed);
    this.clock = beside?.clock ?? new VirtualClock();
    const schedule = (run: () => void) => void this.clock.after(beside?.messageMs?.() ?? 1, run);
    const now = () => this.clock.now();
    this.network = beside?.network ?? new MemoryNetwork({ schedule, encode: true, now });
  }

  start(id: NodeId, options: Start<M> = {}): Promise<KontikiNode<M>> {
    return this.run(this.launch(id, options), 40_000);
  }

  /** As start(), for a caller that lets the time pass itself. */
  async launch(id: NodeId, options: Start<M> = {}): Promise<KontikiNode<M>> {
    this.#clocks.set(id, new FreezableClock(this.clock));
    if (options.address !== undefined) this.#addresses.set(id, options.address);
    const ids = options.with ?? [...new Set([...this.#disks.keys(), id])];
    const { join = false, rejoin = false, clusterId = 1 } = options;
    const settings = { ...this.settings(id, ids), join, rejoin, clusterId };
    const node = await this.open(
      { ...settings, ...this.defaults(id), ...options.options },
      {
        clock: this.clockOf(id),
        random: this.#random,
        createCalendar: systemCalendar,
        ...this.surroundings,
      },
    );
    this.nodes.set(id, node);
    return node;
  }

  protected defaults(_id: NodeId): Partial<OpenOptions<M>> & { readonly machine: M } {
    return { ...SETTINGS, machine: new Counter() as AnyStateMachine as M };
  }

  /** The event loop of the node that was started last with this id. */
  clockOf(id: NodeId): FreezableClock {
    return this.#clocks.get(id)!;
  }

  /** As createNode() does, but for time and chance. */
  protected open(options: OpenOptions<M>, surroundings: Surroundings) {
    return openNode(options, surroundings);
  }

  /** What belongs to a node whether it runs or not. */
  settings(id: NodeId, ids: readonly NodeId[]) {
    const peers = Object.fromEntries(ids.map(peer => [peer, this.address(peer)]));
    const disk = this.#disks.get(id) ?? new MemoryDisk();
    this.#disks.set(id, disk);
    const log = (level: string) => (text: string) => void this.log.push(`${id} ${level} ${text}`);
    const logger = { info: log('info'), warn: log('warn'), error: log('error') };
    const transport = memoryTransport(this.network);
    return { id, peers, storage: storageOn(disk), transport, logger };
  }

  /** Founders, up to the first leader. */
  async found(...ids: NodeId[]): Promise<void> {
    for (const id of ids) await this.start(id, { with: ids });
    await this.leader();
  }

  async stop(...ids: NodeId[]): Promise<void> {
    for (const id of ids) {
      const node = this.node(id);
      this.nodes.delete(id);
      await this.run(node.close());
    }
  }

  /** The disk of a node that does not run is gone, with all that was on it. */
  wipe(...ids: NodeId[]): void {
    for (const id of ids) this.#disks.set(id, new MemoryDisk());
  }

  /** The disk of a node that does not run has changed a byte near the end of each of its snapshots. */
  async damageSnapshots(id: NodeId): Promise<void> {
    const disk = this.#disks.get(id)!;
    const paths = disk.files().filter(path => path.endsWith('.snap'));
    if (paths.length === 0) throw new Error(`node ${id} has no snapshot`);
    for (const path of paths) {
      const file = await this.run(disk.open(path, 'never'));
      const size = await this.run(file.size());
      await this.run(file.close());
      disk.poke(path, size - 6, new Uint8Array([0xa5]));
    }
  }

  disk(id: NodeId): MemoryDisk {
    return this.#disks.get(id)!;
  }

  /** A copy of the disk of a node that does not run. */
  backup(id: NodeId): MemoryDisk {
    return this.#disks.get(id)!.clone();
  }

  putBack(id: NodeId, backup: MemoryDisk): void {
    this.#disks.set(id, backup.clone());
  }

  /** Takes over a copy of another machine's disk. */
  copyDisk(of: NodeCluster<M>, id: NodeId): void {
    this.#disks.set(id, of.#disks.get(id)!.clone());
  }

  /** The next start of this node is elsewhere, and nodes started from now on know it. */
  move(id: NodeId, address: string): void {
    this.#addresses.set(id, address);
  }

  /** Under which a node was started last, or will be. */
  address(id: NodeId): string {
    return this.#addresses.get(id) ?? `host-${id}:1`;
  }

  node(id: NodeId): KontikiNode<M> {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`node ${id} does not run`);
    return node;
  }

  async leader(): Promise<KontikiNode<M>> {
    const find = () => [...this.nodes.values()].find(node => node.isLeader);
    await this.clock.until(() => find() !== undefined);
    return find()!;
  }

  /** Lets time pass until the promise settles. */
  run<T>(promise: Promise<T>, withinMs?: number): Promise<T> {
    return runOn(this.clock, promise, withinMs);
  }

  /** Changes the members at the leader, and tries again while the cluster is busy with itself. */
  async change(...changes: Parameters<KontikiNode<M>['changeMembership']>[0]): Promise<void> {
    for (;;) {
      const leader = await this.leader();
      try {
        return void (await this.run(leader.changeMembership(changes)));
      } catch (error) {
        if (!/MEMBERSHIP_(IN_PROGRESS|NOT_READY|LEARNER_BEHIND)/.test(String(error))) throw error;
        await this.clock.advance(50);
      }
    }
  }

  async close(): Promise<void> {
    await this.stop(...this.nodes.keys());
  }
}
