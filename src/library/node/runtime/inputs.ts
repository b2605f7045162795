// The settings and services from which a node is assembled.

import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { NodeReplica, ReplicaEvents } from '../../../core/replica/replica.ts';
import type { BackupSettings } from '../backups/options.ts';
import type { ConsistencyParts } from '../consistency/parts.ts';
import type { OpenedState } from '../durable/open-state.ts';
import type { AnyStateMachine, Codecs } from '../interfaces/state-machine.ts';
import type { TypedMachine } from '../machine/typed-machine.ts';
import type { CoordinationSettings } from '../parts/coordination.ts';
import type { NodeBasics } from '../parts/part.ts';

export interface NodeInputs<M extends AnyStateMachine> {
  readonly basics: NodeBasics;
  readonly machine: M;
  readonly codecs: Codecs<M>;
  /** @internal Set if `machine` is durable, and has been opened. */
  readonly durableState: OpenedState | undefined;
  readonly skipCommands: readonly LogIndex[];
  readonly createReplica: (machine: TypedMachine<M>, events: ReplicaEvents) => NodeReplica;
  readonly timing: Pick<ConsistencyParts, 'electionMs' | 'requestTimeoutMs'>;
  readonly checks: Pick<ConsistencyParts, 'compareMs' | 'devChecks' | 'sideFiles'>;
  readonly coordination: CoordinationSettings;
  readonly backups: BackupSettings | undefined;
}
