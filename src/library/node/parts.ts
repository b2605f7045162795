import type { Clock, Random } from '../../core/base/clock.ts';
import type { LogIndex, NodeId } from '../../core/raft/types.ts';
import type { DriverEvents } from '../../core/replica/driver/driver-types.ts';
import type { NodeReplica, ReplicaEvents } from '../../core/replica/replica.ts';
import type { CreateCalendar } from '../../shared/coordination/schedules/calendar.ts';
import type { Backup, BackupSettings } from './backups/options.ts';
import type { OpenedState } from './durable/open-state.ts';
import type { ProgressFile } from './machine/apply-progress.ts';
import type { DevChecksParts } from './machine/dev-checks.ts';
import type { AnyStateMachine, Codecs } from './machine/state-machine.ts';
import type { TypedMachine } from './machine/typed-machine.ts';
import type { Channel } from './observed/meter.ts';

/** The files of a node besides its log and its state. */
export interface SideFiles {
  readonly progress?: ProgressFile;
  /** Durably saves a state that is about to be replaced, and resolves to the path. */
  setAside(capture: () => Promise<Backup>): Promise<string>;
}

export interface NodeParts<M extends AnyStateMachine> {
  readonly id: NodeId;
  readonly machine: M;
  readonly codecs: Codecs<M>;
  /** @internal Set if `machine` is durable, and has been opened. */
  readonly durableState?: OpenedState | undefined;
  /** @internal Missing without a directory. */
  readonly sideFiles?: SideFiles | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly createReplica: (machine: TypedMachine<M>, events: ReplicaEvents) => NodeReplica;
  /** False if the replica itself, while it leads, proposes the commands that advance the replicated clock. */
  readonly advancesClock: boolean;
  readonly skipCommands: readonly LogIndex[];
  /** The interval of the divergence check, in which the nodes compare checksums of their results. */
  readonly compareMs: number;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  readonly devChecks?: DevChecksParts | undefined;
  readonly log: NonNullable<DriverEvents['log']>;
  readonly createCalendar: CreateCalendar;
  /** Returns the diagnostics channel with this name. */
  readonly channel: (name: string) => Channel;
  readonly backups?: BackupSettings | undefined;
  /** Logs errors of the user's functions that no caller receives. */
  readonly failed: (text: string) => void;
  /** Logs warnings that must not go unnoticed when there is no logger. */
  readonly warn: (text: string) => void;
  readonly name: string;
  readonly scheduledRunsMax: number | null;
  readonly runJobs?: boolean;
  readonly drainMs?: number | undefined;
}
