// The settings and services that a node passes to its TypedMachine.

import type { LogIndex } from '../../../core/raft/types.ts';
import type { DriverEvents } from '../../../core/replica/driver/driver-types.ts';
import type { DivergenceCheck } from '../consistency/results/divergence-check.ts';
import type { ComparisonCommand } from '../consistency/verdict/comparison-table.ts';
import type { ApplyProgress } from './apply-progress.ts';
import type { DevChecksParts } from './dev-checks.ts';
import type { NewerState } from './state-version.ts';

export interface MachineSettings {
  /** Times the user's methods, to warn when they block the event loop. */
  now(): number;
  /** Yields to the event loop during long work. */
  readonly endOfTurn?: (run: () => void) => void;
  readonly log: NonNullable<DriverEvents['log']>;
  /** The indexes of commands to skip because apply() failed on them; see OpenOptions. */
  readonly skipCommands?: readonly LogIndex[];
  /** Enables the development checks (dev-checks.ts). */
  readonly devChecks?: DevChecksParts | undefined;
  /** Called after each restore, with null unless the state comes from a newer version of the state machine. */
  readonly onRestored?: (newer: NewerState | null, recentChanges?: Uint8Array) => void;
  /** The history of changes(), if a snapshot should include it. */
  readonly recentChanges?: (isAsked: boolean) => Uint8Array | null;
  readonly onCompared?: (index: LogIndex, command: ComparisonCommand) => void;
  readonly progress?: ApplyProgress | undefined;
  /** Called with the age of an idempotency key that is dropped for room. */
  readonly onKeyEvicted?: (ageMs: number) => void;
  readonly divergenceCheck?: Pick<
    DivergenceCheck,
    | 'recordResult'
    | 'applyAnnouncement'
    | 'restored'
    | 'recordCrash'
    | 'replay'
    | 'replayingJournal'
  >;
}
