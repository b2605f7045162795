// A whole cluster with the state machine under test, in virtual time: minutes pass in a moment, and the same
// seed gives the same run.

import type { NodeId } from '../../core/engine/raft/types.ts';
import type { NodeReport } from '../../core/replica/replica.ts';
import {
  DevCluster,
  type DevClusterOptions,
  type WithoutMachine,
  withMachine,
} from '../../library/node/dev/dev-cluster.ts';
import type { NoMachine } from '../../library/node/interfaces/no-machine.ts';
import type {
  AnyStateMachine,
  CommandOf,
  NotPromised,
  OfType,
  ResultFor,
  ResultOf,
  Synchronous,
} from '../../library/node/interfaces/state-machine.ts';
import { systemSurroundings } from '../../library/node/open/system-surroundings.ts';
import type { KontikiNode } from '../../library/node/runtime/node.ts';
import { seedOfRun } from './seeds.ts';
import { seededRandom, VirtualClock } from './virtual-clock.ts';

export interface TestClusterOptions<M extends AnyStateMachine>
  extends Omit<DevClusterOptions<M>, 'dir'> {
  /** Decides who is elected, and how long messages take. Default: KONTIKI_SEED, or 1. */
  readonly seed?: number;
  /** The time at which the test begins, for schedules. Default: 2026-01-01 in UTC. */
  readonly startAt?: Date;
}

const START_AT = new Date('2026-01-01T00:00:00Z');
const DELAY_MS_MAX = 5;
/** Slow timers, because every tick of every node costs real time, even in an idle cluster. */
const TIMING = { heartbeatMs: 200, electionMs: 1000 };
const CALL_MS_MAX = 60_000;
/** How long a call may wait in real time, with virtual time stopped, before a warning is emitted. */
const STALL_WARN_MS = 1000;

/** Starts a test cluster without a state machine, for locks, elections, schedules and maps alone. */
export function testCluster(
  size: number,
  options?: WithoutMachine<TestClusterOptions<NoMachine>>,
): Promise<TestCluster<NoMachine>>;
/** Starts a cluster in virtual time, and resolves once the nodes have a leader. */
export function testCluster<M extends AnyStateMachine, Promised = NotPromised>(
  size: number,
  options: TestClusterOptions<M> & { readonly machine: () => Synchronous<Promised> },
): Promise<TestCluster<M>>;
export async function testCluster(
  size: number,
  options: Partial<TestClusterOptions<AnyStateMachine>> = {},
): Promise<TestCluster<AnyStateMachine>> {
  const cluster = new TestCluster(size, withMachine(options));
  await cluster.leader();
  return cluster;
}

/** A cluster in virtual time. Time advances only during calls to its methods. */
export class TestCluster<M extends AnyStateMachine = NoMachine> {
  readonly #clock: VirtualClock;
  readonly #cluster: DevCluster<M>;
  readonly #size: number;
  #starting: Promise<void> | null = null;
  #stallTimer: NodeJS.Timeout | undefined;

  constructor(size: number, options: TestClusterOptions<M>) {
    const { seed = seedOfRun() ?? 1, startAt = START_AT, ...rest } = options;
    const clock = new VirtualClock(startAt.getTime());
    const random = seededRandom(seed);
    const outside = { ...systemSurroundings, clock, random };
    const schedule = (run: () => void) => void clock.after(random() * DELAY_MS_MAX, run);
    this.#size = size;
    this.#clock = clock;
    this.#cluster = new DevCluster(size, { ...TIMING, ...rest }, { ...outside, schedule });
  }

  /** The virtual wall-clock time. */
  get now(): Date {
    return new Date(this.#clock.wall());
  }

  /** The nodes that crash() has not stopped. Their calls complete only while time advances: `cluster.run(node.lock('a'))`. */
  get nodes(): KontikiNode<M>[] {
    return this.#cluster.nodes;
  }

  /** @internal For the SQL drivers, whose calls must not advance time themselves. */
  get devCluster(): DevCluster<M> {
    return this.#cluster;
  }

  node(id: NodeId): KontikiNode<M> {
    return this.#cluster.node(id);
  }

  async leader(): Promise<KontikiNode<M>> {
    this.#starting ??= this.#cluster.start();
    await this.run(this.#starting);
    return this.run(this.#cluster.leader());
  }

  /** Proposes a command through a node of the majority. It is applied exactly once. */
  propose<Type extends string = string>(
    command: OfType<CommandOf<M>, Type>,
  ): Promise<ResultFor<CommandOf<M>, ResultOf<M>, Type>> {
    return this.run(this.#cluster.propose<Type>(command));
  }

  /** Performs a linearizable read through a node of the majority. */
  read<T>(query: (machine: M) => T): Promise<T> {
    return this.run(this.#cluster.read(query));
  }

  /** Advances virtual time until the promise settles. */
  async run<T>(call: Promise<T> | PromiseLike<T>): Promise<T> {
    // A query of an ORM runs again at each call of its then().
    const promise = Promise.resolve(call);
    let isSettled = false;
    const settled = () => {
      isSettled = true;
    };
    promise.then(settled, settled);
    await this.until(() => isSettled, CALL_MS_MAX);
    return promise;
  }

  /** Advances virtual time by `ms`. */
  tick(ms: number): Promise<void> {
    return this.#advancing(this.#clock.advance(ms));
  }

  /** Advances virtual time until the condition is true. */
  until(condition: () => boolean, withinMs = 20_000): Promise<void> {
    return this.#advancing(this.#clock.until(condition, withinMs));
  }

  /** Watches for stalled time afterwards: a test that awaits a node's call directly would hang silently. */
  async #advancing(time: Promise<void>): Promise<void> {
    try {
      await time;
    } finally {
      clearTimeout(this.#stallTimer);
      this.#stallTimer = setTimeout(this.#warnIfStalled, STALL_WARN_MS, this.#clock.now());
    }
  }

  readonly #warnIfStalled = (since: number): void => {
    const waits = ({ pendingProposals, pendingReads }: NodeReport) =>
      pendingProposals + pendingReads > 0;
    if (this.#clock.now() > since || !this.nodes.some(node => waits(node.report()))) return;
    process.emitWarning(
      'a call on a node of this testCluster() is waiting, but virtual time is not advancing. Wrap the call: `cluster.run(node.propose(...))`.',
      'KontikiWarning',
    );
  };

  /**
   * Partitions the network: `partition([1], [2, 3])`. Only nodes in the same group can communicate, and a node in no
   * group is isolated. Replaces any previous partition.
   */
  partition(...groups: readonly NodeId[][]): void {
    const { network } = this.#cluster;
    const groupOf = (id: NodeId) => groups.findIndex(group => group.includes(id));
    network.healAll();
    for (let from = 1; from <= this.#size; from++) {
      for (let to = 1; to <= this.#size; to++) {
        const isTogether = groupOf(from) !== -1 && groupOf(from) === groupOf(to);
        if (from !== to && !isTogether) network.cut(from, to);
      }
    }
  }

  heal(): void {
    this.#cluster.network.healAll();
  }

  /** Simulates a crash of the node's process. Its disk is kept. */
  crash(node: NodeId | KontikiNode<M>): Promise<void> {
    return this.run(this.#cluster.kill(node));
  }

  /** Starts a node again, with a new state machine, from its disk. */
  restart(id: NodeId): Promise<KontikiNode<M>> {
    return this.run(this.#cluster.restart(id));
  }

  async close(): Promise<void> {
    await this.run(this.#cluster.close());
    clearTimeout(this.#stallTimer);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
