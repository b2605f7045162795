// The settings and services from which a node is built.

import type { LogIndex } from '../../../core/raft/types.ts';
import type { NodeReplica, ReplicaEvents } from '../../../core/replica/replica.ts';
import type { CreateCalendar } from '../../../shared/coordination/schedules/calendar.ts';
import type { BackupSettings } from '../backups/options.ts';
import type { ConsistencyParts } from '../consistency/parts.ts';
import type { OpenedState } from '../durable/open-state.ts';
import type { AnyStateMachine, Codecs } from '../interfaces/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';
import type { Channel } from '../observed/meter.ts';

export interface NodeParts<M extends AnyStateMachine> extends ConsistencyParts {
  readonly machine: M;
  readonly codecs: Codecs<M>;
  /** @internal Set if `machine` is durable, and has been opened. */
  readonly durableState?: OpenedState | undefined;
  readonly createReplica: (machine: TypedMachine<M>, events: ReplicaEvents) => NodeReplica;
  /** False if the replica itself, while it leads, proposes the commands that advance the replicated clock. */
  readonly advancesClock: boolean;
  readonly skipCommands: readonly LogIndex[];
  readonly createCalendar: CreateCalendar;
  /** Returns the diagnostics channel with this name. */
  readonly channel: (name: string) => Channel;
  readonly backups?: BackupSettings | undefined;
  readonly name: string;
  readonly scheduledRunsMax: number | null;
  readonly runJobs?: boolean;
  readonly drainMs?: number | undefined;
}
