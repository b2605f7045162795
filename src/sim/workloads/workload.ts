// What clients do to a cluster and how their history is judged. The cluster around it does not know
// which state machine it runs: the register machine, the key-value store, or a user's own.

import type { ConfigChange, NodeId } from '../../raft/types.ts';
import type { ProposalSink, ReadSink, ReplyCodec } from '../../replica/driver/driver-types.ts';
import type { Machine } from '../../replica/driver/machine.ts';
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
import type { ClientParts, Crowd } from './clients.ts';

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
  /** The workload's own. */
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

/** How the operator gets at a node: its driver, or what users have. Called within the node's process. */
export interface OperatorHands {
  changeMembership(member: Member, changes: readonly ConfigChange[], sink: ProposalSink): void;
  transferLeadership(member: Member, to: NodeId, sink: ReadSink): void;
}

/** For what goes on beside the clients' calls. */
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
  /** Whether a node can take part by itself when it is started; all can when left out. */
  hasPlace?(member: Member): boolean;
  /** Its nodes tell a replica from the one that had its id before, and take it back. */
  readonly hasBirths?: boolean;
  /** The address at which a node is started from now on; null when it has to stay. */
  move?(member: Member): string | null;
  /** Closes a node in good order. */
  close?(member: Member): Promise<void>;
  /** What the operator uses; the driver when left out. */
  readonly hands?: OperatorHands;
  /** The workload's own clients, in place of the common ones. */
  createClients?(parts: ClientParts): Crowd;
  /** The next thing that a client does. */
  next(number: number, client: number, chance: Prng): Operation;
  /** Reads from a machine that is up to date. */
  read(machine: Machine, operation: Operation): unknown;
  /** Client `process` calls; the result names the call. */
  called(process: number, operation: Operation): number;
  ok(call: number, result: unknown): void;
  failed(call: number): void;
  unknown(call: number): void;
  /** The nodes have work of their own, so that no time without clients is idle. */
  readonly isBusy?: boolean;
  /** Before the first node starts. */
  begin?(surroundings: Surroundings): void;
  /** Whether everything has arrived that these nodes owe, from now on the only ones that count. */
  caughtUp?(nodes: ReadonlySet<NodeId>): boolean;
  /** How long that may take beyond the cluster's own time, because the run has slowed the nodes down. */
  catchUpUs?(): number;
  /** Judges the history, at the end of a run. */
  finish(): void;
}

export type CreateWorkload = (parts: WorkloadParts) => Workload;
