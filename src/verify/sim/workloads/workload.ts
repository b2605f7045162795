// The interface of a workload: what clients do, and how their history is checked. The simulated cluster is independent
// of the state machine, which may be the register machine, the key-value store or a user's own.

import type {
  ProposalSink,
  ReadSink,
  ReplyCodec,
} from '../../../core/engine/driver/driver-types.ts';
import type { Machine } from '../../../core/engine/driver/machine.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type { ConfigChange, NodeId } from '../../../core/engine/raft/types.ts';
import type { AppliedTable } from '../cluster/applied.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Launch } from '../cluster/launch.ts';
import type { Member } from '../cluster/member.ts';
import type { SimNetwork } from '../environment/sim-network.ts';
import type { Judge } from '../oracles/judge.ts';
import type { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import type { World } from '../time/world.ts';
import type { Plan } from '../types.ts';
import type { ClientParts, ClientPool } from './clients.ts';

/** What survives a crash of a machine that keeps its state on a disk of its own. */
export interface MachineCell {
  bytes: Uint8Array | null;
}

export interface Operation {
  /** Unique in the run, from 1. */
  readonly number: number;
  readonly isRead: boolean;
  /** The command; empty for a read. */
  readonly data: Uint8Array;
  /** Data for the workload's own use. */
  readonly input: unknown;
}

export interface WorkloadParts {
  readonly seed: number;
  readonly judge: Judge;
  readonly applied: AppliedTable;
  readonly keys: number;
  readonly readShare: number;
  /** Of the store's commands, those that are about leases. */
  readonly leaseShare: number;
}

/** The operator's access to a node, through its driver or its public API. Called within the node's process. */
export interface OperatorAccess {
  changeMembership(member: Member, changes: readonly ConfigChange[], sink: ProposalSink): void;
  transferLeadership(member: Member, to: NodeId, sink: ReadSink): void;
}

/** The parts of the simulation that a workload's background activity needs. */
export interface Surroundings {
  readonly world: World;
  readonly seed: number;
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly network: SimNetwork;
}

export interface Workload {
  readonly replies: ReplyCodec;
  /** `cell` is null for a machine in memory. */
  createMachine(process: Process, node: NodeId, cell: MachineCell | null): Machine;
  /** Starts what runs in a node; a driver with the machine when left out. */
  launch?(launch: Launch): Promise<void>;
  /** Whether a node can take part as soon as it starts. Defaults to true. */
  hasPlace?(member: Member): boolean;
  /** Whether nodes use replica ids to recognise and readmit a member that lost its disk. */
  readonly hasBirths?: boolean;
  /** The address at which a node is started from now on; null when it has to stay. */
  move?(member: Member): string | null;
  /** Closes a node gracefully. */
  close?(member: Member): Promise<void>;
  /** The operator's access to nodes. Defaults to their drivers. */
  readonly hands?: OperatorAccess;
  /** The workload's own clients, in place of the common ones. */
  createClients?(parts: ClientParts): ClientPool;
  /** The next thing that a client does. */
  next(number: number, client: number, chance: Prng): Operation;
  /** Reads from a machine that is up to date. */
  read(machine: Machine, operation: Operation): unknown;
  /** Records that client `process` starts an operation, and returns an id for the call. */
  called(process: number, operation: Operation): number;
  ok(call: number, result: unknown): void;
  failed(call: number): void;
  unknown(call: number): void;
  /** Whether nodes write without clients, so that the cluster is never idle. */
  readonly isBusy?: boolean;
  /** Before the first node starts. */
  begin?(surroundings: Surroundings): void;
  /** Whether these nodes, the only ones that count from now on, have delivered everything they owe to clients. */
  caughtUp?(nodes: ReadonlySet<NodeId>): boolean;
  /** Extra time to wait for caughtUp(), because the run has slowed the nodes down. */
  catchUpUs?(): number;
  /** Called after every step of every core. */
  afterStep?(event: TraceEvent): void;
  /** Judges the history, at the end of a run. */
  finish(): void;
}

export type CreateWorkload = (parts: WorkloadParts) => Workload;
