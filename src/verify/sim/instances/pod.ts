// One instance of a service: a production node that runs a schedule, competes for a lock and writes in a session.

import { type Clock, pause } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Logger } from '../../../core/base/log.ts';
import type { Answer, GuardedTransport } from '../../../core/engine/wire/transport.ts';
import type { TransportRequest } from '../../../core/replica/kinds.ts';
import type { InstanceOptions } from '../../../library/instances/base/options.ts';
import { openInstance } from '../../../library/instances/open/open-instance.ts';
import type {
  AnyStateMachine,
  ApplyContext,
} from '../../../library/node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../../library/node/runtime/node.ts';
import type { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import { Process } from '../time/process.ts';
import { SimClock } from '../time/sim-clock.ts';
import type { World } from '../time/world.ts';
import type { Plan } from '../types.ts';
import { plainCalendar } from '../workloads/plain-calendar.ts';
import type { BatchedNetwork } from './batched-network.ts';
import { DUE_EVERY_MS, type ServiceInvariants } from './service-invariants.ts';
import type { SimCheckpoints } from './sim-checkpoints.ts';
import { LAG_MS_MAX, type SimDiscovery } from './sim-discovery.ts';

/** Replaces the options and the calls of a pod. */
export interface Application {
  options(pod: Pod): Partial<InstanceOptions<Writes>>;
  /** Replaces the state machine, and with it the writes with idempotency keys. */
  machine?(pod: Pod): AnyStateMachine;
  mayFail?(pod: Pod): boolean;
  run(pod: Pod, node: KontikiNode<Writes>, clock: Clock): Promise<void>;
}

export interface PodParts {
  readonly application?: Application;
  readonly seed: number;
  readonly plan: Plan;
  readonly voters: 3 | 5;
  readonly anyReplicaCount: boolean;
  readonly checkpoints: SimCheckpoints | null;
  /** Connections are reset instead of refused. */
  readonly hasMesh: boolean;
  /** The addresses of running instances whose cut links refuse connections. */
  readonly rejecting: Set<string>;
  /** The listed addresses at which no process listens. Others without a process are silent. */
  readonly refusing: Set<string>;
  /** Each pod blocks its event loop for up to this long, again and again. */
  readonly busyMsMax?: number;
  /** In place of LEASE_MS, for runs without faults. */
  readonly leaseMs?: number;
  readonly logger?: Logger;
  readonly world: World;
  readonly wires: BatchedNetwork;
  readonly listing: SimDiscovery;
  readonly judge: Judge;
  readonly watch: ServiceInvariants;
}

export const LOST_AFTER_MS = LAG_MS_MAX + 1000;
export const TTL_MS = 3000;
export const LEASE_MS = 4000;
/** A lock's TTL that is longer than a takeover, so that only the TTL in the lease prevents a second holder. */
export const LONG_TTL_MS = 14_000;
const READ_EVERY_MS = 700;
export const CHECKPOINT_MS = { everyMs: 2000, timeoutMs: 5000 };

/** Refuses negative operations. Each answer has the entry's index, so that a second application shows. */
export class Writes {
  all: number[] = [];
  readonly #applied: (operation: number, index: number) => void;
  constructor(applied: (operation: number, index: number) => void = () => {}) {
    this.#applied = applied;
  }
  apply(operation: number, { index }: ApplyContext): number {
    if (operation < 0) throw new Error(`refused at entry ${index}`);
    this.all.push(operation);
    this.#applied(operation, index);
    return index;
  }
  snapshot(): number[] {
    return this.all;
  }
  restore(all: number[]): void {
    this.all = all;
  }
}

export class Pod {
  readonly id: number;
  readonly address: string;
  readonly zone: string;
  readonly process: Process;
  node: KontikiNode<Writes> | null = null;
  /** When its process started. */
  startedMs = Number.POSITIVE_INFINITY;
  isStopping = false;
  readonly #parts: PodParts;
  readonly #chance: Prng;
  readonly #clock: SimClock;
  readonly #ended: () => void;
  #transport: GuardedTransport | null = null;

  constructor(place: Pick<Pod, 'id' | 'address' | 'zone'>, parts: PodParts, ended: () => void) {
    ({ id: this.id, address: this.address, zone: this.zone } = place);
    this.#parts = parts;
    this.#ended = ended;
    this.#chance = Prng.stream(parts.seed, 'pod', this.id);
    this.process = new Process(parts.world, this.id, 0);
    // Nothing counts the node's promises here, so the world looks for them after each event.
    this.process.requests = 1;
    this.#clock = new SimClock(this.process, 0);
    const failed = (error: unknown) => {
      if (this.process.isDead) return;
      if (parts.application?.mayFail?.(this)) this.kill();
      else parts.judge.fail('A-53', this.id, messageOf(error));
    };
    this.#clock.after(this.#chance.below(500), () => void this.#live().catch(failed));
    if (parts.busyMsMax !== undefined) this.#keepBusy(parts.busyMsMax);
  }

  get isReady(): boolean {
    return this.node?.health().isReady === true;
  }

  stop(): void {
    this.isStopping = true;
    this.process.enter(() => void (this.node === null ? this.kill() : this.node.close()));
  }

  kill(): void {
    void this.#transport?.close();
    this.process.die();
    this.#parts.watch.ended(this.id);
    this.#ended();
  }

  /** @param isSuspended The monotonic clock stops too, as in a virtual machine that is suspended. */
  pause(ms: number, isSuspended: boolean): void {
    const { world } = this.#parts;
    if (this.process.pausedUntil > world.now) return;
    if (isSuspended) this.#clock.standStill();
    world.pause(this.process, world.now + ms * 1000);
  }

  #keepBusy(msMax: number): void {
    const { world } = this.#parts;
    const us = this.#chance.between(1, msMax) * 1000;
    world.pause(this.process, world.now + us);
    world.after(us + 100, 'check', null, () => this.process.isDead || this.#keepBusy(msMax));
  }

  async #live(): Promise<void> {
    this.#parts.refusing.delete(this.address);
    this.startedMs = this.#parts.world.nowMs;
    if (this.#parts.application !== undefined) this.#keepSettling();
    const node = await this.#open();
    this.node = node;
    if (this.#parts.application === undefined) this.#use(node);
    else void this.#parts.application.run(this, node, this.#clock);
    if (this.#parts.application?.machine === undefined)
      void this.#parts.watch.keyed.run(this.#parts.seed, node, this.#clock);
    await node.closed;
    this.kill();
  }

  /** A long chain of promises advances only with the events of its process, and that delay must not count as an outage. */
  #keepSettling(): void {
    this.#clock.after(this.node?.leader ? 200 : 10, () => this.#keepSettling());
  }

  #use(node: KontikiNode<Writes>): void {
    const options = { cron: `every ${DUE_EVERY_MS}`, missed: 'run-all', ttlMs: TTL_MS } as const;
    node.schedule('job', options, run => this.#parts.watch.ran(this.id, run));
    void this.#work(node);
    if (this.#parts.checkpoints !== null) void this.#keepReading(node);
  }

  /** Short times, so that a run has many events. */
  #drawnOptions(): Partial<InstanceOptions<Writes>> {
    const { plan, voters, anyReplicaCount, checkpoints } = this.#parts;
    return {
      voters,
      lostAfterMs: LOST_AFTER_MS,
      anyReplicaCount,
      ...(checkpoints && {
        checkpoint: {
          store: checkpoints.for(this.process),
          ...CHECKPOINT_MS,
          leaseMs: this.#parts.leaseMs ?? LEASE_MS,
        },
      }),
      heartbeatMs: plan.tickMs * plan.heartbeatTicks,
      electionMs: plan.tickMs * plan.electionTicks,
      snapshotCount: plan.snapshotCount,
      trailingEntries: plan.trailingEntries,
    };
  }

  #open(): Promise<KontikiNode<Writes>> {
    const { listing, logger, application, watch } = this.#parts;
    const options = {
      ...(application?.options(this) ?? this.#drawnOptions()),
      instances: () => listing.seenBy(this.address),
      transport: { create: (request: TransportRequest) => this.#connect(request) },
      machine:
        (application?.machine?.(this) as Writes | undefined) ??
        new Writes((operation, index) =>
          watch.applied.command(this.id, { session: 0, sequence: 0, index }, operation),
        ),
      zone: this.zone,
      ...(logger && { logger }),
    };
    const system = {
      clock: this.#clock,
      random: () => this.#chance.float(),
      createCalendar: plainCalendar,
      onSplitBrain: () => void this.#parts.watch.alarmed.add(this.node!.cluster),
    };
    return openInstance(options, [this.address], system, this.id);
  }

  /** Delays answers at random, so that status messages arrive out of order. */
  #connect({ clusterId, nodeId, address }: TransportRequest): GuardedTransport {
    const own = this.process.isDead ? `ended-${this.id}` : address;
    const transport = this.#parts.wires.transportFor(this.process, {
      clusterId,
      nodeId,
      address: own,
    });
    const ask = transport.ask.bind(transport);
    const later = (run: () => void) => void this.#clock.after(this.#chance.logUniform(1, 300), run);
    // A handshake takes a busy process several turns of its event loop.
    const slowly =
      this.#parts.busyMsMax === undefined ? later : (run: () => void) => later(() => later(run));
    transport.ask = (to, answered) =>
      slowly(() => {
        const { refusing, rejecting, hasMesh } = this.#parts;
        const isClosed = refusing.has(to) || rejecting.has(to) || rejecting.has(this.address);
        const withRefusal = (answer: Answer) =>
          answer.problem === null
            ? answer
            : { ...answer, [hasMesh ? 'isReset' : 'isRefused']: isClosed };
        ask(to, answer => slowly(() => answered(withRefusal(answer))));
      });
    // Connections must end with their transport, and never carry over to the instance's next replica.
    const close = transport.close.bind(transport);
    transport.close = () => {
      const closed = close();
      this.#parts.wires.refreshNow();
      return closed;
    };
    this.#transport = transport;
    return transport;
  }

  async #work(node: KontikiNode<Writes>): Promise<void> {
    const { watch } = this.#parts;
    const session = node.session();
    while (!this.isStopping) {
      await pause(this.#clock, this.#chance.below(8000));
      const operation = ++watch.counts.operations;
      if (node.cluster === 0) watch.operationsOutside += 1;
      session.propose(operation).then(
        () => {
          recordAnswer(this.#parts, node);
          watch.wrote(operation, this.#parts.checkpoints !== null);
        },
        error => watch.applied.failed(operation, error),
      );
      await this.#takeTurn(node).catch(() => {});
    }
  }

  async #takeTurn(node: KontikiNode<Writes>): Promise<void> {
    const { watch } = this.#parts;
    const isLong = watch.readsOften && this.#chance.chance(0.5);
    const lock = await node.lock('turn', { ttlMs: isLong ? LONG_TTL_MS : TTL_MS });
    recordAnswer(this.#parts, node);
    watch.granted(this.id, lock);
    await pause(this.#clock, isLong ? LONG_TTL_MS : this.#chance.logUniform(10, 3000));
    await lock.release();
  }

  /** With a store, writes outlast every takeover and no read is stale, so they are checked in the middle of one too. */
  #writeAndRead(node: KontikiNode<Writes>): void {
    const { watch } = this.#parts;
    const operation = ++watch.counts.operations;
    // A write that no member has received does not show that the cluster is unavailable.
    watch.operationsOutside += Number(node.cluster === 0);
    node.propose(operation).then(
      () => watch.wrote(operation, true),
      error => watch.applied.failed(operation, error),
    );
    const check = watch.beginRead(this.id);
    node.read(({ all }) => check(all)).catch(() => {});
  }

  async #keepReading(node: KontikiNode<Writes>): Promise<void> {
    while (!this.isStopping) {
      await pause(this.#clock, this.#chance.below(2 * READ_EVERY_MS));
      if (!this.#parts.watch.readsOften) continue;
      if (this.#chance.chance(0.3)) this.#writeAndRead(node);
      node.locks.list().then(
        () => recordAnswer(this.#parts, node),
        () => {},
      );
    }
  }
}

export function recordAnswer(
  { checkpoints, watch }: PodParts,
  { id: node, cluster }: KontikiNode<Writes>,
): void {
  // A standby is in no cluster, and the leader has checked the lease for it.
  if (checkpoints !== null && cluster !== 0) watch.answered(node, cluster);
}
