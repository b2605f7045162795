// Notices that a replica has entries to apply and applies none, whatever the cause is.

import type { LocalProblem } from '../../base/member-status.ts';
import type { NodeReport } from '../replica.ts';

/** Just below the interval of the periodic statuses, so that two of them in a row decide. */
const STALLED_MS = 4500;

export class ProgressCheck {
  /** The first observation of the present wait. */
  #wait: { readonly term: number; readonly index: number; readonly since: number } | null = null;
  readonly #hasThread: boolean;

  /** @param hasThread The state machine runs in another thread, so a leader commits for the others without it. */
  constructor(hasThread = false) {
    this.#hasThread = hasThread;
  }

  problems({ state, raft, stalled, unfinishedIndex }: NodeReport, now: number): LocalProblem[] {
    const { role, currentTerm: term, appliedIndex: index, commitIndex, last } = raft;
    const isWaiting = state === 'running' && index < (role === 'leader' ? last.index : commitIndex);
    if (!isWaiting) this.#wait = null;
    else if (this.#wait?.term !== term || this.#wait.index !== index)
      this.#wait = { term, index, since: now };
    if (this.#wait === null || now - this.#wait.since < STALLED_MS) return [];
    const detail =
      index < commitIndex
        ? `It has not finished applying the committed entry ${unfinishedIndex ?? index + 1}.`
        : 'No majority of the voters stores its entries. Check their disks and links.';
    if (this.#hasThread && index < commitIndex && !stalled) {
      const withCause = `${detail} Its main thread may be blocked.`;
      return [{ name: 'MEMBER_LAGGING', detail: withCause, impact: 'degraded' }];
    }
    if (role === 'leader') return [{ name: 'WRITES_STALLED', detail }];
    // A stalled disk is reported under its own name.
    return stalled ? [] : [{ name: 'MEMBER_LAGGING', detail, impact: 'degraded' }];
  }
}
