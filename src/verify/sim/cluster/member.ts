// One node of the simulated cluster: the state that lasts as long as its disk, and its current incarnation. It runs
// production code, with a simulated clock, disk, network and random source.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { Driver } from '../../../core/engine/driver/driver.ts';
import type { Machine } from '../../../core/engine/driver/machine.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { Transport } from '../../../core/engine/wire/transport.ts';
import type { SimDisk } from '../environment/sim-disk.ts';
import type { NodeShadow } from '../oracles/node-shadow.ts';
import type { Process } from '../time/process.ts';
import type { SimClock } from '../time/sim-clock.ts';
import type { MachineCell } from '../workloads/workload.ts';

/**
 * The state of a simulated member.
 * - `down`: no process; may be started.
 * - `starting`, `running`: has a process.
 * - `broken`: its data is damaged and it refuses to start; it is replaced, never started again.
 * - `gone`: removed, or its disk is lost.
 */
export type MemberState = 'down' | 'starting' | 'running' | 'broken' | 'gone';

/** The objects that one start of a node creates, and that a kill destroys. */
export interface Incarnation {
  readonly process: Process;
  readonly clock: SimClock;
  transport: Transport | null;
  machine: Machine | null;
  driver: Driver | null;
}

export class Member {
  readonly id: NodeId;
  readonly disk: SimDisk;
  readonly shadow: NodeShadow;
  readonly driftPpm: number;
  /** Null for a state machine in memory. */
  readonly cell: MachineCell | null;
  /** Whether the node is an initial member, which bootstraps the cluster from an empty disk. */
  readonly isFounder: boolean;
  /** The time for which each applied command blocks the process, in microseconds. */
  applyUs = 0;
  state: MemberState = 'down';
  incarnation: Incarnation | null = null;
  starts = 0;
  /** Its disk was replaced by an empty one at some time. */
  wasWiped?: boolean;
  /** An automatic repair has begun to move the node's files, and the node has not opened its new store yet. */
  isSettingAside?: boolean;
  /** When the last start began, in microseconds. */
  startedAt = 0;
  /** The delay before the last restart of a node that had stopped by itself. */
  restartUs = 0;
  /** The error with which the node last stopped by itself. */
  error: KontikiError | null = null;
  /** Started again at this time, in microseconds; 0: not planned. */
  restartAt = 0;

  constructor(
    id: NodeId,
    disk: SimDisk,
    shadow: NodeShadow,
    options: { driftPpm: number; cell: MachineCell | null; isFounder: boolean },
  ) {
    this.id = id;
    this.disk = disk;
    this.shadow = shadow;
    this.driftPpm = options.driftPpm;
    this.cell = options.cell;
    this.isFounder = options.isFounder;
  }

  get isRunning(): boolean {
    return this.state === 'running';
  }

  get driver(): Driver | null {
    return this.state === 'running' ? (this.incarnation?.driver ?? null) : null;
  }

  /** The index at which the node's lease lets it read now; Infinity without a valid lease. */
  get leaseIndex(): LogIndex {
    return this.incarnation?.driver?.leaseCell?.readIndex ?? Number.POSITIVE_INFINITY;
  }

  get machine(): Machine | null {
    return this.incarnation?.machine ?? null;
  }

  /** Whether the node still has its disk and data, running or not. */
  get isUsable(): boolean {
    return this.state !== 'broken' && this.state !== 'gone';
  }

  isPaused(now: number): boolean {
    return (this.incarnation?.process.pausedUntil ?? 0) > now;
  }
}
