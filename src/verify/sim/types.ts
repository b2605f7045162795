// The inputs and results of a simulation. They are plain data, so a plan can be printed, edited and replayed, and a
// result can be sent between threads.

import type { TraceEvent } from '../../core/engine/raft/trace.ts';
import type { NodeId } from '../../core/engine/raft/types.ts';
import type { Explanation } from '../check/explain.ts';
import type { Theme } from './faults/themes.ts';

/**
 * The fault classes. Each seed draws a subset, because leaving some out finds more bugs (swarm testing).
 * - links that lose or delay messages: `loss`, `delay`, `partition`, `flap`, `clog`, `reset` (drops all in flight);
 * - links worse than TCP: `duplicate`, `reorder`, `corrupt`;
 * - `held`: messages sent to a dead process reach its successor;
 * - processes: `crash`, `crashAtOperation`, `pause`, `starve`, and `clock` (drift and jumps);
 * - time: `suspend` (a machine is paused with its clock), `settings` (different election timeouts), `slowApply`
 *   (commands that block the process);
 * - disks: `tornWrites` (a crash keeps any subset), `slowDisk`, `fsyncError`, `fullDisk`, `bitRot`, `staleSector`,
 *   `misdirected`, `lostDisk`; the rollbacks `oldImage` and `fsyncLie`; and `lostState` (snapshots and database are
 *   damaged, but the log is intact);
 * - `ambush`: one of these faults, targeted at a critical Raft event;
 * - operators: `membership`, `transfer`, `snapshot` (frequent snapshots), `campaign`.
 */
export const FAULT_CLASSES = [
  'loss',
  'delay',
  'partition',
  'flap',
  'clog',
  'reset',
  'duplicate',
  'reorder',
  'corrupt',
  'held',
  'crash',
  'crashAtOperation',
  'pause',
  'starve',
  'clock',
  'suspend',
  'settings',
  'slowApply',
  'tornWrites',
  'slowDisk',
  'fsyncError',
  'fullDisk',
  'bitRot',
  'staleSector',
  'misdirected',
  'lostDisk',
  'oldImage',
  'fsyncLie',
  'lostState',
  'ambush',
  'membership',
  'transfer',
  'snapshot',
  'campaign',
] as const;

/**
 * Fault classes of the `node` stack only:
 * - `close`: a node is closed gracefully while in use, and restarted;
 * - `move`: a node restarts at another address;
 * - `narrow`: links have limited bandwidth;
 * - `founders`: one initial member starts with a wrong peer list, until the operator corrects it.
 */
export const NODE_FAULT_CLASSES = ['close', 'move', 'narrow', 'founders'] as const;

/** A fault class of the plan `read-leases`, which no seed draws: a node with a valid lease is cut off or stopped. */
export const LEASE_FAULT_CLASSES = ['leaseHolder'] as const;

/**
 * Backup mistakes, which may lose acknowledged writes. No seed draws them; a plan that names one gets a special kind of
 * run (past/past-run.ts):
 * - `disksSetBack`: one disk, or those of a majority, are rolled back to an earlier copy;
 * - `partsSetBack`: some of log, snapshots, identity and state are older than the rest;
 * - `disksSwapped`: two nodes get each other's disks;
 * - `foreignBackup`: a node gets another node's copy, or parts of it.
 */
export const PAST_FAULT_CLASSES = [
  'disksSetBack',
  'partsSetBack',
  'disksSwapped',
  'foreignBackup',
] as const;
export type PastFaultClass = (typeof PAST_FAULT_CLASSES)[number];

/**
 * Fault classes for interchangeable instances. No seed draws them; a plan that names one gets a special kind of run
 * (instances/episodes.ts). With `wrongList`, discovery lags, fails and returns stale answers. With `refusingAddress`,
 * it lists pods that have not started. With `checkpointFault`, the checkpoint store fails or is slow. The last three
 * need a store (instances/lease-episodes.ts).
 */
export const INSTANCE_FAULT_CLASSES = [
  'roughStart',
  'wrongList',
  'scale',
  'rollOut',
  'vanish',
  'cutOff',
  'totalLoss',
  'splitList',
  'refusingAddress',
  'fewReplicas',
  'scaleToZero',
  'checkpointFault',
  'rejectedPort',
  'isolatedReplicas',
  'pausedHolder',
] as const;
export type InstanceFaultClass = (typeof INSTANCE_FAULT_CLASSES)[number];

/**
 * Fault classes for servers with automatic membership. With `resize` a StatefulSet changes its size, and `rollBack`
 * undoes that in mid-rollout.
 */
export const RESIZE_FAULT_CLASSES = ['resize', 'rollBack'] as const;
/**
 * Fault classes of the platform below servers (server/faults). A plan that names one, or `resize`, runs servers.
 * - volumes: `lostVolumes` (any number), `lateVolume` (missing for one start), `wrongStore` (with valid checksums);
 * - the backup location: `backupsMissing` (unmounted or hanging), `backupsFull`, `backupsShared`, `backupDamaged`;
 * - `clusterCopy` (in another namespace), `clockAhead`, `stalledRollout`, `staleList` (at one member), `lostMachines`.
 */
export const PLATFORM_FAULT_CLASSES = [
  'lostVolumes',
  'lateVolume',
  'wrongStore',
  'backupsMissing',
  'backupsFull',
  'backupsShared',
  'backupDamaged',
  'clusterCopy',
  'clockAhead',
  'stalledRollout',
  'staleList',
  'lostMachines',
] as const;
/**
 * The operator's fault class, which runs servers too. Between two episodes, the operator restores earlier backups, twice and
 * out of order.
 */
export const OPERATOR_FAULT_CLASSES = ['restoreOnPurpose'] as const;
/** Adds clients to a run of instances. They start, exit, crash, pause and are cut off (instances/scripts.ts). */
export const CLIENT_FAULT_CLASSES = ['clientChurn'] as const;
/**
 * A fault class for membership changes. With `reusedId` a follower is removed, emptied and added again under its id, while
 * its earlier replies arrive late (faults/reused-ids.ts). No seed draws it. It needs the stack `core`, and a plan without
 * `held` and `clog`.
 */
export const MEMBER_FAULT_CLASSES = ['reusedId'] as const;
export type FaultClass =
  | (typeof MEMBER_FAULT_CLASSES)[number]
  | (typeof PLATFORM_FAULT_CLASSES)[number]
  | 'restoreOnPurpose'
  | (typeof CLIENT_FAULT_CLASSES)[number]
  | (typeof RESIZE_FAULT_CLASSES)[number]
  | InstanceFaultClass
  | PastFaultClass
  | (typeof FAULT_CLASSES)[number]
  | (typeof LEASE_FAULT_CLASSES)[number]
  | (typeof NODE_FAULT_CLASSES)[number];

/**
 * The layers that a run simulates. `core`: a small register machine over the driver. `kv`: the store on a Replica. `node`:
 * KontikiNode as users embed it, through its own API.
 */
export type Stack = 'core' | 'kv' | 'node' | 'own';

/** Everything that a seed decides before the run begins. Times in virtual milliseconds. */
export interface Plan {
  /** The risky area on which this plan concentrates; null for most plans (themes.ts). */
  readonly theme: Theme | null;
  readonly nodes: number;
  readonly durationMs: number;
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly appendEntriesMax: number;
  readonly inflightMessagesMax: number;
  readonly trailingEntries: number;
  readonly leaseReads: boolean;
  /** The share of nodes that use pre-vote (§9.6). */
  readonly preVoteShare: number;
  /** A new commit index is sent with the next append, not at once. */
  readonly commitsTravelAlong: boolean;
  /** A read asks only a quorum at first, as whole nodes always do. */
  readonly readsAskQuorum?: boolean;
  /** Bare drivers give each leadership a unique mark, as whole nodes always do (raft/extensions/marks.ts). */
  readonly marksLeaderships?: boolean;
  /** The most bytes of uncommitted entries that a leader accepts. */
  readonly uncommittedBytesMax: number;
  /** The most client sessions kept; the least recently used one is evicted first. */
  readonly sessionsMax: number;
  readonly snapshotCount: number;
  readonly snapshotChunkBytes: number;
  readonly requestTimeoutMs: number;
  readonly segmentBytes: number;
  readonly alignBytes: number;
  /** What waits for the log is written in parts of about this size, each with a sync of its own. */
  readonly batchBytesTarget: number;
  readonly durableMachine: boolean;
  /** Messages pass through the wire codec, byte by byte. */
  readonly encode: boolean;
  /** The end of a turn comes this much after its first input; 0: at once. */
  readonly turnUs: number;
  readonly delayMs: number;
  /** Bytes a millisecond on each link and in each direction; 0: without a bound. */
  readonly bytesPerMs: number;
  readonly lossRate: number;
  readonly duplicateRate: number;
  readonly reorderRate: number;
  readonly corruptRate: number;
  readonly queueMessagesMax: number;
  readonly syncMs: number;
  readonly driftPpm: number;
  /** Mean time between two faults. */
  readonly faultEveryMs: number;
  readonly classes: readonly FaultClass[];
  /**
   * Damage may hit a majority of the disks. The cluster may then stop, and liveness is not checked, but acknowledged
   * writes must still never change or vanish silently.
   */
  readonly beyondAtlas: boolean;
  /** The share of lost disks that are replaced by an empty one under the old id, where that is safe. */
  readonly emptyDiskShare: number;
  /** Nodes of the stacks `kv` and `node` repair damaged data automatically. No seed draws this. */
  readonly autoRepair?: boolean;
  /** Nodes of the stack `node` create and run stored schedules. No seed draws this. */
  readonly storedSchedules?: boolean;
  /** The durable machines of the stack `node` get migrations in rolling updates. No seed draws this. */
  readonly migrations?: boolean;
  /** The nodes of the stack `node` compare their states, and most seeds deploy releases with mistakes. No seed draws this. */
  readonly careless?: boolean;
  /** The durable machines of the stack `node` are written through transactions under the write lock. No seed draws this. */
  readonly transactions?: boolean;
  /** With `transactions`: the nodes have read leases, most have the thread, and most calls read. No seed draws this. */
  readonly readLeases?: boolean;
  /** Nodes follow a declared list of members through resizes, while retired machines return. No seed draws this. */
  readonly declared?: boolean;
  /** Links tell a crashed process from a silent machine, as TCP does, and are sometimes wrong about it. No seed draws this. */
  readonly crashHints?: boolean;
  /** With `crashHints`: no dial to a crashed process is refused, because its address vanishes or a proxy accepts the dial. */
  readonly noRefusals?: boolean;
  /** Runs whole servers on a simulated platform, whatever the stack. */
  readonly servers?: boolean;
  /**
   * Exactly one fault of `classes` strikes a healthy cluster after `durationMs`, and the outage is bounded. Without
   * `servers`, the run has nodes with fixed ids, whatever the stack, or a service with a store if the fault is one of instances.
   */
  readonly singleFault?: boolean;
  readonly clients: number;
  /** Operations of all clients together. */
  readonly operationsPerSecond: number;
  readonly sessionShare: number;
  readonly readShare: number;
  /** Of the store's operations, the share that grants, uses and revokes leases. */
  readonly leaseShare: number;
  readonly keys: number;
  readonly clientTimeoutMs: number;
  /** Mean time between two checks of a disk's durable contents. */
  readonly probeEveryMs: number;
  readonly liveness: boolean;
}

export interface SimulateOptions {
  readonly seed: number;
  readonly stack?: Stack;
  /** Replaces what the seed would have drawn. */
  readonly plan?: Partial<Plan>;
  /** Only the faults and operations of these numbers: how the shrinker makes a run smaller. */
  readonly only?: {
    readonly faults?: readonly number[];
    readonly operations?: readonly number[];
  };
  /** Only violations of these properties count. This shows what one check finds on its own. */
  readonly properties?: readonly string[];
  /** Called with every step of every core; `sentMs`: when the message that it received was sent, or null. */
  readonly onTrace?: (
    timeMs: number,
    event: TraceEvent,
    sentMs: number | null,
    /** The other nodes that do not run at this moment. */
    down?: readonly number[],
  ) => void;
  /** In a run of servers: called with each line of their logs, each fault and each action of the operator. */
  readonly onLog?: (line: string) => void;
  /** Steps of the trace kept for the report. */
  readonly traceMax?: number;
}

/** A violated invariant. */
export interface Violation {
  /** The property's id: `A-01` and the like, see properties.ts. */
  readonly property: string;
  readonly message: string;
  readonly timeMs: number;
  readonly node: NodeId;
  /** For a history that is not linearizable: the clients' operations, with the contradiction marked. */
  readonly explanation?: Explanation;
}

export interface FaultRecord {
  readonly number: number;
  readonly timeMs: number;
  readonly class: FaultClass;
  readonly what: string;
}

export interface SimStats {
  readonly simulatedMs: number;
  readonly events: number;
  readonly steps: number;
  readonly messages: number;
  readonly committed: number;
  readonly elections: number;
  readonly operations: number;
  readonly acknowledged: number;
  readonly failed: number;
  readonly unknown: number;
  readonly restarts: number;
  readonly snapshotsTaken: number;
  readonly snapshotsInstalled: number;
  readonly membershipChanges: number;
  /** How often each invariant was checked. */
  readonly checks: Readonly<Record<string, number>>;
  /** Times each class of fault really happened. */
  readonly faults: Readonly<Partial<Record<FaultClass, number>>>;
  /** How often each coverage event occurred. */
  readonly marks: Readonly<Record<string, number>>;
}

export interface SimResult {
  readonly ok: boolean;
  readonly seed: number;
  readonly stack: Stack;
  readonly plan: Plan;
  readonly violation: Violation | null;
  /** The rolling hash over every event: equal for equal seeds. */
  readonly hash: string;
  readonly stats: SimStats;
  /** The faults that happened, in order. */
  readonly faults: readonly FaultRecord[];
  /** The numbers of the operations that clients called. */
  readonly operations: readonly number[];
  /** The last steps of all cores, oldest first. */
  readonly trace: readonly { readonly timeMs: number; readonly event: TraceEvent }[];
  /** In a run of servers: the last lines for `onLog`. */
  readonly log?: readonly string[];
}
