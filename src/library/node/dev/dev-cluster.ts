// A whole cluster in one process, for getting started, for tests, and for trying out failover.

import { join } from 'node:path';
import type { CallOptions } from '../../../core/base/call.ts';
import { invalid } from '../../../core/base/check-options.ts';
import { pause } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { clockInContext } from '../../../core/base/system-context.ts';
import { checkNodeVersion } from '../../../core/base/system-node-version.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { StorageKind } from '../../../core/replica/kinds.ts';
import type { Settings } from '../../../core/replica/settings.ts';
import { fileStorage, memoryStorage } from '../../../core/replica/system-storage.ts';
import { memoryTransport } from '../../../core/replica/system-transport.ts';
import { MemoryNetwork, memoryAddress } from '../../../core/transport/memory.ts';
import { SessionClient } from '../calls/session-client.ts';
import { type NoMachine, noMachine } from '../interfaces/no-machine.ts';
import type {
  AnyStateMachine,
  Codecs,
  CommandOf,
  NotPromised,
  OfType,
  ResultFor,
  ResultOf,
  Synchronous,
} from '../interfaces/state-machine.ts';
import { SharedStates } from '../machine/dev-checks.ts';
import { openNode, type Surroundings } from '../open/open-node.ts';
import { systemSurroundings } from '../open/system-surroundings.ts';
import type { KontikiNode } from '../runtime/node.ts';
import { Failover } from './dev-failover.ts';

export interface DevClusterOptions<M extends AnyStateMachine> extends Settings {
  /**
   * Creates the state machine of one node. It is called again at each restart, and for determinism checks: while the
   * state is small, it must be the same on all nodes after each command, and in a copy restored from its snapshot.
   * Locks, elections, schedules and maps need none.
   */
  readonly machine: () => M;
  /** As in createNode(). */
  readonly codecs?: Codecs<M>;
  /** As in createNode(). */
  readonly skipCommands?: readonly LogIndex[];
  /** Stores real files, in one subdirectory per node. Default: memory. */
  readonly dir?: string;
}

/** The process-level dependencies that all nodes of the cluster share. */
interface ClusterProcess extends Surroundings {
  /** Schedules the delivery of a message between nodes. */
  schedule(run: () => void): void;
  /** @internal Lets tests run the nodes as with `thread`. */
  readonly open?: typeof openNode;
}

const systemProcess: ClusterProcess = { ...systemSurroundings, schedule: systemClock.endOfTurn };
/** Quick elections: all nodes share one event loop and no network. */
const TIMING = { heartbeatMs: 30, electionMs: 150, compareMs: 500 };
const NODES_MAX = 9;
const RETRY_MS = 10;

/** Starts a development cluster without a state machine, for locks, elections and maps alone. */
export function devCluster(
  size: number,
  options?: WithoutMachine<DevClusterOptions<NoMachine>>,
): Promise<DevCluster<NoMachine>>;
export function devCluster<M extends AnyStateMachine, Promised = NotPromised>(
  size: number,
  options: DevClusterOptions<M> & { readonly machine: () => Synchronous<Promised> },
): Promise<DevCluster<M>>;
export async function devCluster(
  size: number,
  options: Partial<DevClusterOptions<AnyStateMachine>> = {},
): Promise<DevCluster<AnyStateMachine>> {
  checkNodeVersion();
  if (!Number.isInteger(size) || size < 1 || size > NODES_MAX) {
    throw invalid(`a devCluster has 1 to ${NODES_MAX} nodes, not ${size}.`);
  }
  const cluster = new DevCluster(size, withMachine(options));
  await cluster.start();
  return cluster;
}

export type WithoutMachine<Options> = Omit<Options, 'machine'> & { readonly machine?: never };

/** Adds the empty state machine to options that have none. `machine: undefined` is probably a wrong import. */
export function withMachine<Options extends Partial<DevClusterOptions<AnyStateMachine>>>(
  options: Options,
): Options & DevClusterOptions<AnyStateMachine> {
  const all = { machine: noMachine, ...options };
  const isOptions = typeof options === 'object' && options !== null && !('apply' in options);
  if (isOptions && typeof all.machine === 'function') return all;
  throw invalid(
    'machine must be a function that creates a state machine: { machine: () => new Counter() }.',
  );
}

export class DevCluster<M extends AnyStateMachine = NoMachine> {
  /** The in-memory network. Use it to cut and heal links. */
  readonly network: MemoryNetwork;
  readonly #options: DevClusterOptions<M>;
  readonly #process: ClusterProcess;
  readonly #requestTimeoutMs: number;
  readonly #peers: Record<number, string> = {};
  readonly #storage = new Map<NodeId, StorageKind>();
  readonly #states = new SharedStates();
  readonly #nodes = new Map<NodeId, KontikiNode<M>>();
  readonly #failover: Failover<M>;
  readonly #session: SessionClient<CommandOf<M>, ResultOf<M>>;

  /** @param process Supplies the nodes' clock and random source. */
  constructor(size: number, options: DevClusterOptions<M>, process = systemProcess) {
    this.#options = options;
    this.#process = { ...process, clock: clockInContext(process.clock) };
    this.#requestTimeoutMs = options.requestTimeoutMs ?? 5000;
    const { clock, schedule } = this.#process;
    this.network = new MemoryNetwork({ schedule, now: () => clock.now(), encode: true });
    for (let id = 1; id <= size; id++) {
      const { dir } = options;
      this.#peers[id] = memoryAddress(id);
      this.#storage.set(id, dir === undefined ? memoryStorage() : fileStorage(join(dir, `${id}`)));
    }
    const encode = (command: CommandOf<M>) => this.#anyNode().encode(command);
    this.#failover = new Failover(clock, {
      pick: () => this.#anyNode(),
      isCutOff: node => this.#isCutOff(node),
      problem: () => this.#brokenMachine(),
    });
    const timeoutMs = this.#requestTimeoutMs;
    this.#session = new SessionClient(this.#failover, clock, encode, { timeoutMs });
  }

  async start(): Promise<void> {
    try {
      for (const id of this.#storage.keys()) await this.restart(id);
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** The nodes, except those that kill() has stopped. */
  get nodes(): KontikiNode<M>[] {
    return [...this.#nodes.values()];
  }

  /** The running node of this id; throws a KontikiError when there is none. */
  node(id: NodeId): KontikiNode<M> {
    const node = this.#nodes.get(id);
    if (node === undefined) {
      throw new KontikiError(
        'STOPPED',
        'not-applied',
        `node ${id} is not running. Call restart(${id}).`,
      );
    }
    return node;
  }

  /** Resolves to the leader once there is one; rejects as NO_LEADER after the request timeout. */
  async leader(): Promise<KontikiNode<M>> {
    const { clock } = this.#process;
    const deadline = clock.now() + this.#requestTimeoutMs;
    for (;;) {
      const leader = this.#newestLeader();
      if (leader !== undefined) return leader;
      if (clock.now() >= deadline) throw this.#noLeader();
      await pause(clock, RETRY_MS);
    }
  }

  /** Proposes a command through a node of the majority. It is applied exactly once, even across a failover. */
  propose<Type extends string = string>(
    command: OfType<CommandOf<M>, Type>,
  ): Promise<ResultFor<CommandOf<M>, ResultOf<M>, Type>> {
    return this.#session.propose<Type>(command);
  }

  /** Performs a linearizable read through a node of the majority; see KontikiNode.read(). */
  async read<T>(query: (machine: M) => T, options: CallOptions = {}): Promise<T> {
    try {
      return await this.#failover.read(query, options, this.#requestTimeoutMs);
    } catch (error) {
      throw this.#brokenMachine() ?? error;
    }
  }

  /** Simulates a crash of a node: nothing more is sent or written. Its disk is kept. */
  async kill(node: NodeId | KontikiNode<M>): Promise<void> {
    const id = typeof node === 'number' ? node : node.id;
    const running = this.node(id);
    this.#nodes.delete(id);
    await running.kill();
  }

  /** Restarts a killed, closed or failed node from its storage. */
  async restart(id: NodeId): Promise<KontikiNode<M>> {
    const storage = this.#storage.get(id);
    if (storage === undefined) throw invalid(`the cluster has no node ${id}.`);
    const previous = this.#nodes.get(id);
    if (previous !== undefined) {
      if (!previous.isClosing) return previous;
      await previous.close();
    }
    const { machine, dir, ...settings } = this.#options;
    const transport = memoryTransport(this.network);
    const where = { id, peers: this.#peers, storage, transport, machine: machine() };
    const devChecks = { create: machine, states: this.#states };
    const surroundings = { ...this.#process, devChecks };
    const { open = openNode } = this.#process;
    const node = await open<M>({ ...TIMING, ...settings, ...where }, surroundings);
    this.#nodes.set(id, node);
    return node;
  }

  async close(): Promise<void> {
    const nodes = this.nodes;
    this.#nodes.clear();
    // All nodes stop at once, so there is no point in transferring leadership.
    await Promise.all(nodes.map(node => node.driver.stop()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** The leader with the highest term: a partitioned leader may briefly still consider itself the leader. */
  #newestLeader(): KontikiNode<M> | undefined {
    const leaders = this.nodes.filter(node => node.isLeader);
    const term = (node: KontikiNode<M>) => node.report().raft.currentTerm;
    return leaders.sort((a, b) => term(b) - term(a))[0];
  }

  /** @internal The node that a call should use now. */
  pickNode(): KontikiNode<M> {
    return this.#anyNode();
  }

  #anyNode(): KontikiNode<M> {
    const usable = this.nodes.filter(node => !node.isClosing && !this.#isCutOff(node));
    const node = usable.find(({ leader }) => leader !== 0) ?? usable[0] ?? this.nodes[0];
    if (node !== undefined) return node;
    throw new KontikiError('STOPPED', 'not-applied', 'no node is running: restart() one.');
  }

  /** Whether the network separates this node from the newest leader, in either direction. */
  #isCutOff({ id }: KontikiNode<M>): boolean {
    const leader = this.#newestLeader()?.id ?? id;
    const isDown = (from: NodeId, to: NodeId) =>
      this.network.isCut(from, to) || this.network.isStalled(from, to, 'messages');
    return leader !== id && (isDown(id, leader) || isDown(leader, id));
  }

  /**
   * The state machine's failure on any node. All nodes run the same machine, so the others stop too or lack a quorum.
   */
  #brokenMachine(): KontikiError | null {
    const errors = this.nodes.map(node => node.report().error);
    return errors.find(error => error?.code === 'MACHINE_FAILED') ?? null;
  }

  #noLeader(): KontikiError {
    const ids = this.nodes.filter(node => !node.isClosing).map(({ id }) => id);
    const running = ids.join(', ') || 'none';
    const text = `no leader within ${this.#requestTimeoutMs} ms, with nodes ${running} of ${this.#storage.size} running. A majority must be running and connected.`;
    return new KontikiError('NO_LEADER', 'not-applied', text);
  }
}
