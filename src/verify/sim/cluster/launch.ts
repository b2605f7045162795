// Starts a node on its simulated machine. The `core` stack runs a bare driver with a state machine; other workloads
// start a Replica or a whole node (`Workload.launch`).

import type { KontikiError } from '../../../core/base/errors.ts';
import { Driver } from '../../../core/engine/driver/driver.ts';
import type { CreateCore } from '../../../core/engine/driver/driver-types.ts';
import type { RaftConfig } from '../../../core/engine/raft/config.ts';
import type { Configuration } from '../../../core/engine/raft/types.ts';
import type { Identity, LogStore } from '../../../core/engine/storage/log-store.ts';
import type { DamagedStore } from '../../../core/engine/storage/set-aside.ts';
import type { ReplicaParts } from '../../../core/replica/replica.ts';
import type { SimNetwork } from '../environment/sim-network.ts';
import type { Plan } from '../types.ts';
import type { Workload } from '../workloads/workload.ts';
import type { Incarnation, Member } from './member.ts';

/** The subset of a driver's events that the simulator needs. */
export interface LaunchEvents {
  restored(): void;
  stopped(error: KontikiError | null): void;
}

/** One start of one node. */
export interface Launch {
  readonly member: Member;
  readonly incarnation: Incarnation;
  readonly plan: Plan;
  readonly network: SimNetwork;
  readonly workload: Workload;
  readonly raft: RaftConfig;
  /** The configuration with which an empty store is bootstrapped. */
  readonly initialConfig: Configuration;
  readonly events: LaunchEvents;
  /** Creates a Raft core that all checks observe. */
  readonly createCore: CreateCore;
  /** Opens the log on the node's disk. Never resolves once the process is dead. */
  openStore(identity: Identity): Promise<LogStore>;
  openDamaged(): Promise<DamagedStore>;
}

export const CLUSTER_ID = 1;
const STARTS_MAX = 1_000_000;

/** Resolves once the node runs; then `incarnation.driver` is set. */
export async function launchDriver(launch: Launch): Promise<void> {
  const { member, incarnation, plan, network, workload, events, openStore } = launch;
  const { process, clock } = incarnation;
  const transport = network.transport(process);
  incarnation.transport = transport;
  const store = await openStore({ clusterId: CLUSTER_ID, nodeId: member.id });
  const machine = workload.createMachine(process, member.id, member.cell);
  const driver = new Driver({
    ...driverOptionsOf(launch),
    clock,
    store,
    transport,
    machine,
    events,
  });
  incarnation.machine = machine;
  incarnation.driver = driver;
  await driver.start();
  if (plan.marksLeaderships === true) driver.useMark(member.id * STARTS_MAX + member.starts);
}

export function driverOptionsOf(launch: Launch): ReplicaParts['driver'] {
  const { raft, plan, initialConfig, createCore, workload } = launch;
  const { tickMs, requestTimeoutMs, snapshotCount, snapshotChunkBytes, sessionsMax } = plan;
  const limits = { requestTimeoutMs, snapshotCount, snapshotChunkBytes, sessionsMax };
  return { raft, tickMs, initialConfig, limits, replies: workload.replies, createCore };
}
