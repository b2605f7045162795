// The outcomes of the user's recent commands: which of them apply() has refused. A leader of instances stores them in the
// journal, so that a replay can tell an old refusal from the loss of an acknowledged write.

import type { LogIndex } from '../../../core/engine/raft/types.ts';

const REFUSALS_KEPT = 8192;

/**
 * The outcomes of a range of commands. apply() has accepted all commands above `after`, up to `upTo`, except those in
 * `refused`.
 */
export interface Outcomes {
  readonly after: LogIndex;
  readonly upTo: LogIndex;
  /** In ascending order. Skipped commands count as refused. */
  readonly refused: readonly LogIndex[];
}

export class RecentOutcomes {
  /** The outcomes up to this index are unknown. */
  after: LogIndex = 0;
  #refused: LogIndex[] = [];

  refused(index: LogIndex): void {
    if (this.#refused.push(index) < 2 * REFUSALS_KEPT) return;
    this.after = this.#refused.splice(0, REFUSALS_KEPT).at(-1)!;
  }

  restored(index: LogIndex): void {
    this.after = index;
    this.#refused = [];
  }

  /** The known part of the range. `upTo` must have been applied. */
  between(from: LogIndex, upTo: LogIndex): Outcomes {
    const after = Math.min(Math.max(from, this.after), upTo);
    const first = this.#refused.findLastIndex(index => index <= after) + 1;
    return { after, upTo, refused: this.#refused.slice(first).filter(index => index <= upTo) };
  }
}
