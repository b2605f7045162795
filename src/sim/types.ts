// What goes into a simulation and what comes out. Plain data: a plan can be printed, changed and
// replayed, and a result can cross a thread.

import type { Explanation } from '../check/explain.ts';
import type { TraceEvent } from '../raft/trace.ts';
import type { NodeId } from '../raft/types.ts';
import type { Theme } from './faults/themes.ts';

/**
 * Kinds of trouble. A seed draws a subset (swarm testing: leaving some out finds more).
 * - links that only lose: `loss`, `delay`, `partition`, `flap`, `clog`, `reset` (all in flight);
 * - links worse than TCP can be: `duplicate`, `reorder`; bytes that change on the way: `corrupt`;
 * - what is in flight when a process ends, and reaches the next one: `held`;
 * - processes: `crash`, `crashAtOperation`, `pause`, `starve`, and `clock` (drift and steps);
 * - time: `suspend` (a machine is paused with its clock), `settings` (nodes with other election
 *   timeouts), `slowApply` (commands that hold up the process);
 * - disks: `tornWrites` (a crash keeps any subset), `slowDisk`, `fsyncError`, `fullDisk`, `bitRot`,
 *   `staleSector`, `misdirected`, `lostDisk`; and those that forget what they confirmed (amnesia.ts):
 *   `oldImage`, `fsyncLie`; and `lostState`: snapshots and database are damaged, and the log is whole;
 * - `ambush`: one of these, at the moment at which it does most harm (ambush.ts);
 * - operators: `membership`, `transfer`, `snapshot` (frequent ones), `campaign`.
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
 * Trouble that only the stack `node` can meet, for it is about the API of a node:
 * - `close`: a node is closed in good order while it is used, and started again;
 * - `move`: a node starts again at another address, and only its own settings know;
 * - `narrow`: links carry so many bytes a second and no more;
 * - `founders`: one founder is started with another list of members, until a person corrects it.
 */
export const NODE_FAULT_CLASSES = ['close', 'move', 'narrow', 'founders'] as const;

/**
 * Mistakes with backups, which may lose acknowledged writes. No seed draws them; a plan that names one gets a run
 * of another kind (past/past-run.ts):
 * - `disksSetBack`: one whole disk, or those of a majority, are as on an earlier day;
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
 * What happens to interchangeable instances. No seed draws these; a plan that names one makes a run of its own kind
 * (instances/episodes.ts). `wrongList`: the source of addresses lags, fails and goes back in time.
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
] as const;
export type InstanceFaultClass = (typeof INSTANCE_FAULT_CLASSES)[number];
export type FaultClass =
  | InstanceFaultClass
  | PastFaultClass
  | (typeof FAULT_CLASSES)[number]
  | (typeof NODE_FAULT_CLASSES)[number];

/**
 * `core`: a small register machine over the driver. `kv`: the store on a Replica. `node`: KontikiNode as
 * users embed it, through its own API.
 */
export type Stack = 'core' | 'kv' | 'node' | 'own';

/** Everything that a seed decides before the run begins. Times in virtual milliseconds. */
export interface Plan {
  /** The corner that this plan goes to; null for most (themes.ts). */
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
  /** The share of nodes that ask before they raise the term (§9.6). */
  readonly preVoteShare: number;
  /** A commit goes with the next append instead of at once. */
  readonly commitsTravelAlong: boolean;
  /** Bare drivers sign their leaderships, as whole nodes always do (raft/marks.ts). */
  readonly marksLeaderships?: boolean;
  /** Bytes of entries that a leader takes beyond its commit. */
  readonly uncommittedBytesMax: number;
  /** Sessions of clients that are remembered; the one used longest ago goes first. */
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
   * Damage spares nothing: no quorum of whole disks need be left. The cluster may stop then, and is
   * not asked to live; what was acknowledged must not change or vanish all the same.
   */
  readonly beyondAtlas: boolean;
  /**
   * Of the disks that are lost, the share that an empty one replaces under the old id, if the
   * cluster can bear that.
   */
  readonly emptyDiskShare: number;
  readonly clients: number;
  /** Operations of all clients together. */
  readonly operationsPerSecond: number;
  readonly sessionShare: number;
  readonly readShare: number;
  /** Of the store's operations, the share that grants, uses and revokes leases. */
  readonly leaseShare: number;
  readonly keys: number;
  readonly clientTimeoutMs: number;
  /** Mean time between two looks at the durable image of a disk. */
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
  /** Only these properties count: what would one check alone have found? */
  readonly properties?: readonly string[];
  /** Called with every step of every core; `sentMs`: when the message that it received was sent, or null. */
  readonly onTrace?: (
    timeMs: number,
    event: TraceEvent,
    sentMs: number | null,
    /** The other nodes that do not run at this moment. */
    down?: readonly number[],
  ) => void;
  /** Steps of the trace kept for the report. */
  readonly traceMax?: number;
}

/** A fact that must hold and did not. */
export interface Violation {
  /** The property's id: `A-01` and the like, see properties.ts. */
  readonly property: string;
  readonly message: string;
  readonly timeMs: number;
  readonly node: NodeId;
  /** Of a history that no order explains: what clients saw, the contradiction marked. */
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
  /** Times each invariant was looked at. */
  readonly checks: Readonly<Record<string, number>>;
  /** Times each class of fault really happened. */
  readonly faults: Readonly<Partial<Record<FaultClass, number>>>;
  /** What should happen now and then in a sweep; the tests of sweeps ask for each mark. */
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
}
