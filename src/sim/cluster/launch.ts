// How a node begins to run on its simulated machine. Most stacks have a driver with a state machine in
// it; a workload may bring another assembly of production code (`Workload.launch`).

import type { KontikiError } from '../../base/errors.ts';
import type { LogLevel } from '../../base/log.ts';
import type { RaftConfig } from '../../raft/config.ts';
import type { Configuration } from '../../raft/types.ts';
import { Driver } from '../../replica/driver/driver.ts';
import type { CreateCore } from '../../replica/driver/driver-types.ts';
import type { Identity, LogStore } from '../../storage/log-store.ts';
import type { SimNetwork } from '../environment/sim-network.ts';
import type { Plan } from '../types.ts';
import type { Workload } from '../workloads/workload.ts';
import type { Incarnation, Member } from './member.ts';

/** The events that the simulator has to hear of; a driver calls more than these. */
export interface LaunchEvents {
  restored(): void;
  log(level: LogLevel, text: string): void;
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
  /** Used once, in an empty store. */
  readonly initialConfig: Configuration;
  readonly events: LaunchEvents;
  /** A core under the eyes of all checks. */
  readonly createCore: CreateCore;
  /** Opens the log on the node's disk. Never resolves once the process is dead. */
  openStore(identity: Identity): Promise<LogStore>;
}

export const CLUSTER_ID = 1;
const STARTS_MAX = 1_000_000;

/** Resolves once the node runs; then `incarnation.driver` is set. */
export async function launchDriver(launch: Launch): Promise<void> {
  const { member, incarnation, plan, network, workload, openStore } = launch;
  const { process, clock } = incarnation;
  const transport = network.transport(process);
  incarnation.transport = transport;
  const store = await openStore({ clusterId: CLUSTER_ID, nodeId: member.id });
  const machine = workload.createMachine(process, member.id, member.cell);
  const driver = new Driver({
    raft: launch.raft,
    tickMs: plan.tickMs,
    clock,
    store,
    transport,
    machine,
    initialConfig: launch.initialConfig,
    limits: {
      requestTimeoutMs: plan.requestTimeoutMs,
      snapshotCount: plan.snapshotCount,
      snapshotChunkBytes: plan.snapshotChunkBytes,
      sessionsMax: plan.sessionsMax,
    },
    replies: workload.replies,
    events: launch.events,
    createCore: launch.createCore,
  });
  incarnation.machine = machine;
  incarnation.driver = driver;
  await driver.start();
  if (plan.marksLeaderships === true) driver.useMark(member.id * STARTS_MAX + member.starts);
}
