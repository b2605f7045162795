// The settings and services that a node passes to its TypedMachine.

import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { NewerState } from '../tables/state-version.ts';
import type { TableSettings } from '../tables/table-settings.ts';
import type { ApplyProgress } from './apply-progress.ts';
import type { DevChecksParts } from './dev-checks.ts';

export interface MachineSettings extends TableSettings {
  /** The indexes of commands to skip because apply() failed on them; see OpenOptions. */
  readonly skipCommands?: readonly LogIndex[];
  /** Enables the development checks (dev-checks.ts). */
  readonly devChecks?: DevChecksParts | undefined;
  /** Called after each restore, with null unless the state comes from a newer version of the state machine. */
  readonly onRestored?: (newer: NewerState | null, recentChanges?: Uint8Array) => void;
  /** The history of changes(), if a snapshot should include it. */
  readonly recentChanges?: (isAsked: boolean) => Uint8Array | null;
  readonly progress?: ApplyProgress | undefined;
}
