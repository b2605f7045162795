// Configurations that peers report and the local log lacks. A higher index does not prove that a configuration is
// newer: a partitioned leader may have appended it, never to be committed. A read barrier settles this: afterwards, the
// local log has everything that was committed when the report arrived.

import { type LogIndex, NO_NODE } from '../engine/raft/types.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import type { Context } from './context.ts';

export class ReportedConfigs {
  /** The handshake with the highest index, as long as that is beyond every configuration in this node's log. */
  newest: Introduction | null = null;
  readonly #node: Context;
  /** The report for which a barrier is in progress. */
  #checking: Introduction | null = null;
  /**
   * Configurations that this leader knows will never be committed, keyed by the replica id of the peer that has them.
   */
  readonly #neverCommitted = new Map<number, LogIndex>();

  constructor(node: Context) {
    this.#node = node;
  }

  isNeverCommitted({ birth, index }: Introduction): boolean {
    return this.#neverCommitted.get(birth) === index;
  }

  recordHandshake(theirs: Introduction): void {
    if (this.isNeverCommitted(theirs)) return;
    if (theirs.index > (this.newest ?? this.#node.book.newest).index) this.newest = theirs;
  }

  bookChanged(): void {
    if (this.newest !== null && this.newest.index <= this.#node.book.newest.index)
      this.newest = null;
  }

  tick(): void {
    const { isLeader, leader } = this.#node.facts;
    if (!isLeader) this.#neverCommitted.clear();
    if (this.newest === null || this.#checking !== null) return;
    if (leader === NO_NODE || !this.#isMember) return;
    this.#checking = this.newest;
    this.#node.emit({ kind: 'barrier' });
  }

  /**
   * Handles the end of the read barrier. A follower only forgets the report, because the configuration may still
   * arrive. A leader would have the configuration by now, so it records that it will never be committed.
   */
  barrierEnded(passed: boolean): void {
    const report = this.#checking;
    this.#checking = null;
    if (!passed || report === null || report !== this.newest || !this.#isMember) return;
    this.newest = null;
    if (this.#node.facts.isLeader) this.#neverCommitted.set(report.birth, report.index);
  }

  /** A node that is being added needs the report that lists it, committed or not. */
  get #isMember(): boolean {
    return this.#node.isListedIn(this.#node.book.committed);
  }
}
