// The services that the replicated tables and a durable machine need from their node.

import type { DriverEvents } from '../../../core/engine/driver/driver-types.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { ComparisonCommand } from '../formats/table-commands.ts';
import type { ResultRecorder } from '../interfaces/result-recorder.ts';

export interface TableSettings {
  /** Times the user's methods, to warn when they block the event loop. */
  now(): number;
  /** Yields to the event loop during long work. */
  readonly endOfTurn?: (run: () => void) => void;
  readonly log: NonNullable<DriverEvents['log']>;
  readonly onCompared?: (index: LogIndex, command: ComparisonCommand) => void;
  /** Called with the age of an idempotency key that is dropped for room. */
  readonly onKeyEvicted?: (ageMs: number, count: number) => void;
  readonly divergenceCheck?: ResultRecorder;
}
