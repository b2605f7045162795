// The calls by which a state machine reports its results to the divergence check of consistency/results.

import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { Announcement } from '../formats/envelope.ts';
import type { Outcomes } from '../formats/outcomes.ts';

export interface ResultRecorder {
  recordResult(index: LogIndex, reply: Uint8Array): void;
  recordCrash(index: LogIndex, reply: Uint8Array): void;
  applyAnnouncement(index: LogIndex, announcement: Announcement): void;
  restored(index: LogIndex): void;
  replayingJournal(end: LogIndex): void;
  /** Compares the results of a replay with those that were recorded earlier. */
  readonly replay: {
    compareOutcomes(records: readonly Outcomes[]): void;
    endJournal(): { readonly accepted: LogIndex[]; readonly unrecorded: LogIndex[] };
    journalDiffers(index: LogIndex): void;
    accept(index: LogIndex): void;
    forget(): void;
  };
}
