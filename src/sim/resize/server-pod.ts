// One pod of a StatefulSet: a Replica with automatic membership, run as `kontiki serve --auto-members` runs it. The pod
// keeps its list for life, and its process is restarted when it dies.

import { randomId } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import { EMPTY_CONFIG } from '../../members/address-book.ts';
import { NO_NODE, type NodeId } from '../../raft/types.ts';
import { IGNORING_SINK } from '../../replica/driver/driver-types.ts';
import { isRemoval } from '../../replica/driver/errors.ts';
import { LIBRARY_WORDING } from '../../replica/members/texts.ts';
import type { RepairLinks } from '../../replica/repair.ts';
import { Replica } from '../../replica/replica.ts';
import { startMember } from '../../replica/start.ts';
import { openLogStore } from '../../storage/open.ts';
import { openDamagedStore } from '../../storage/set-aside.ts';
import type { GuardedTransport } from '../../transport/transport.ts';
import { CLUSTER_ID } from '../cluster/launch.ts';
import { settingsOf } from '../cluster/traits.ts';
import type { AddressedNetwork } from '../environment/addressed-network.ts';
import type { SimDisk } from '../environment/sim-disk.ts';
import type { Judge } from '../oracles/judge.ts';
import type { Prng } from '../time/prng.ts';
import { Process } from '../time/process.ts';
import { SimClock } from '../time/sim-clock.ts';
import type { World } from '../time/world.ts';
import type { Plan } from '../types.ts';
import { APPEND, encodeRegisterCommand, RegisterMachine } from '../workloads/register-machine.ts';
import type { ResizeChecker } from './resize-checker.ts';

export interface ServerPodParts {
  readonly world: World;
  readonly plan: Plan;
  readonly judge: Judge;
  readonly wires: AddressedNetwork;
  readonly checker: ResizeChecker;
  readonly chance: Prng;
}

/** The writes are compared at the end of each episode instead. */
const NO_TABLE = { state() {}, command() {} };
const KEY = 0;

export function podAddress(id: NodeId): string {
  return `pod-${id}`;
}

/** The ids of the pods of a StatefulSet of this size. */
export function podIds(replicas: number): NodeId[] {
  return Array.from({ length: replicas }, (_, i) => i + 1);
}

export class ServerPod {
  readonly id: NodeId;
  /** The length of the pod's list. */
  readonly replicas: number;
  /** Null while the process is down, starts, or waits to be declared again. */
  replica: Replica | null = null;
  /** The result of the last readiness probe. */
  isReady = false;
  /** The last time at which the process was started, or answered a liveness probe. */
  liveAtMs = 0;
  readonly #parts: ServerPodParts;
  readonly #disk: SimDisk;
  #process: Process | null = null;
  #transport: GuardedTransport | null = null;
  #machine: RegisterMachine | null = null;
  #hasServed = false;

  constructor(id: NodeId, replicas: number, disk: SimDisk, parts: ServerPodParts) {
    this.id = id;
    this.replicas = replicas;
    this.#disk = disk;
    this.#parts = parts;
  }

  get isRunning(): boolean {
    return this.#process !== null;
  }

  start(): void {
    const { world, judge, checker } = this.#parts;
    const process = new Process(world, this.id, 0);
    // Nothing counts the replica's promises here, so the world looks for them after each event.
    process.requests = 1;
    this.#process = process;
    this.#hasServed = false;
    this.liveAtMs = world.nowMs;
    checker.counts.restarts += 1;
    this.#disk.attach(process);
    const failed = (error: unknown) =>
      process.isDead || judge.fail('A-53', this.id, messageOf(error));
    world.after(0, 'fault', process, () => void this.#serve(process).catch(failed));
  }

  kill(): void {
    if (this.#process === null) return;
    this.replica?.driver.kill();
    void this.#transport?.close();
    this.#process.die();
    this.#disk.release('lost');
    this.#process = null;
    this.replica = null;
    this.isReady = false;
  }

  /** Runs `call` in the process, if that has a replica. */
  enter(call: (replica: Replica) => void): void {
    const { replica } = this;
    if (replica !== null) this.#process?.enter(() => call(replica));
  }

  /** The checks of the server's /livez and /readyz. */
  probe(): void {
    this.enter(replica => {
      const { driver, membership } = replica;
      this.liveAtMs = this.#parts.world.nowMs;
      if (this.isReady || driver.leader === NO_NODE) return;
      const ready = () => {
        if (this.replica !== replica || membership.isComing) return;
        this.#hasServed = true;
        this.isReady = membership.rolloutWait === null;
      };
      driver.read({ ready, failed() {} });
    });
  }

  write(operation: number, acknowledged: () => void): void {
    const command = { kind: APPEND, operation, key: KEY, value: operation, from: 0 } as const;
    const sink = { ...IGNORING_SINK, applied: acknowledged };
    this.enter(({ driver }) => driver.propose(encodeRegisterCommand(command), sink));
  }

  /** Calls `found` with all writes after a linearizable read, if that succeeds. */
  read(found: (operations: number[]) => void): void {
    const ready = () => found(this.#machine!.text(KEY).split(',').map(Number));
    this.enter(({ driver }) => driver.read({ ready, failed() {} }));
  }

  async #serve(process: Process): Promise<void> {
    while (!process.isDead) {
      const replica = await this.#open(process);
      await replica.start();
      if (process.isDead) return;
      this.replica = replica;
      const error = await replica.driver.closed;
      if (process.isDead) return;
      if (!isRemoval(error)) throw error;
      this.replica = null;
      this.isReady = false;
    }
  }

  async #open(process: Process): Promise<Replica> {
    const { plan, chance, checker } = this.#parts;
    const { tickMs, snapshotCount, requestTimeoutMs } = plan;
    const clock = new SimClock(process, 0);
    const random = () => chance.float();
    const identity = { clusterId: CLUSTER_ID, nodeId: this.id, birth: randomId(random) };
    const connect = () => this.#connect(process);
    const openDamaged = () => openDamagedStore(this.#disk);
    const store = await startMember({
      ...{ clock, random, log() {}, openDamaged, connect },
      ...{ autoRepair: true, autoMembers: true, hasServed: this.#hasServed },
      openStore: () => openLogStore({ disk: this.#disk, identity, options: plan }),
      configuredIds: () => identity,
      launch: opened => opened,
    });
    if (store.hasSetAside === true) this.#parts.judge.mark('rejoinedWithVolume');
    this.#machine = new RegisterMachine(process, NO_TABLE, null);
    const raft = { ...settingsOf(plan), id: this.id, random };
    const limits = { snapshotCount, requestTimeoutMs };
    const replica: Replica = new Replica(
      {
        ...connect(),
        store,
        clock,
        random,
        requestTimeoutMs,
        driver: { raft, tickMs, limits, initialConfig: EMPTY_CONFIG },
        join: false,
        returns: true,
        finishesUpgrades: false,
        log() {},
        words: LIBRARY_WORDING,
      },
      this.#machine,
      { configApplied: () => checker.committed(replica.membership.committedVersion()) },
    );
    return replica;
  }

  #connect(process: Process): RepairLinks {
    const identity = { clusterId: CLUSTER_ID, nodeId: this.id };
    const address = podAddress(this.id);
    // A start that was in progress when the process died must not take the address of the next one.
    if (process.isDead) throw new Error('the process has died');
    this.#transport = this.#parts.wires.transportFor(process, { ...identity, address });
    const peers = podIds(this.replicas).map(id => ({ id, address: podAddress(id) }));
    const declares = peers.map(peer => peer.address);
    return { identity, address, peers, declares, transport: this.#transport };
  }
}
