// One window of the divergence check: this node's result checksums between two marks, and the other nodes' reports
// about the same commands.

import type { LogIndex, NodeId } from '../../../../core/engine/raft/types.ts';
import { firstDifference, type ResultChecksums } from './result-checksums.ts';

/** Another node's list of checksums, and the first index at which it differs from this node's. */
export interface Mismatch {
  readonly node: NodeId;
  readonly index: LogIndex;
  readonly answers: ResultChecksums;
}

export class ChecksumWindow {
  readonly answers: ResultChecksums;
  /** Whether the checksums were saved by an earlier process of this node. */
  readonly isKept: boolean;
  /**
   * The index of the mark that ended the window; 0 unless this process computed every result since the previous mark.
   */
  mark: LogIndex = 0;
  digest = 0;
  /** The progress of this node's own list of checksums into the log. */
  list: 'unsaid' | 'said' | 'heard' = 'unsaid';
  isReported = false;
  isOutvoted = false;
  /** The number of ticks for which a difference has been known. */
  undecidedTicks = 0;
  readonly #sameDigest = new Set<NodeId>();
  readonly #agreeing = new Map<NodeId, ResultChecksums>();
  readonly #mismatches = new Map<NodeId, Mismatch>();
  #hasOtherDigest = false;

  constructor(answers: ResultChecksums, isKept = false) {
    this.answers = answers;
    this.isKept = isKept;
  }

  get size(): number {
    return this.answers.indexes.length;
  }

  get isDisputed(): boolean {
    return this.#hasOtherDigest || this.#mismatches.size > 0;
  }

  get mismatches(): Mismatch[] {
    return [...this.#mismatches.values()];
  }

  compareDigest(node: NodeId, digest: number): void {
    if (digest === this.digest) this.#sameDigest.add(node);
    else this.#hasOtherDigest = true;
  }

  /**
   * Whether this window's process and the other list's process overlapped in time. The latter ran up to index `until`.
   */
  ranConcurrently({ since }: ResultChecksums, until: LogIndex): boolean {
    return this.answers.since < until && (!this.isKept || since < this.answers.indexes.at(-1)!);
  }

  compareList(node: NodeId, answers: ResultChecksums): void {
    if (!overlap(this.answers, answers)) return;
    const index = firstDifference(this.answers, answers);
    if (index === undefined) this.#agreeing.set(node, answers);
    else if (!this.#mismatches.has(node)) this.#mismatches.set(node, { node, index, answers });
  }

  isConfirmedBy(node: NodeId): boolean {
    return this.#sameDigest.has(node);
  }

  agreesAt(node: NodeId, index: LogIndex): boolean {
    return this.isConfirmedBy(node) || this.#agreeing.get(node)?.indexes.includes(index) === true;
  }

  /** A majority of the voters that contradict this node while agreeing with each other, if there is one. */
  outvotedBy(voters: readonly NodeId[]): Mismatch[] | undefined {
    const votes = this.mismatches.filter(({ node }) => voters.includes(node));
    return votes
      .map(vote => agreeingLists(vote, votes))
      .find(group => 2 * group.length > voters.length);
  }
}

function overlap({ indexes: a }: ResultChecksums, { indexes: b }: ResultChecksums): boolean {
  return a.length > 0 && b.length > 0 && a[0]! <= b.at(-1)! && b[0]! <= a.at(-1)!;
}

/** The lists that include the disputed command of `first`, and that agree with `first` and with each other. */
function agreeingLists(first: Mismatch, all: readonly Mismatch[]): Mismatch[] {
  const agreeing = [first];
  for (const one of all) {
    if (one === first || !one.answers.indexes.includes(first.index)) continue;
    if (agreeing.every(other => firstDifference(other.answers, one.answers) === undefined))
      agreeing.push(one);
  }
  return agreeing;
}
