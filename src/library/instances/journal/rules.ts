// The decisions about the journal (README.md): what a leader writes next, and what a successor
// reads from it. test/library/instances/journal-model.ts explores them together with the rules of the lease.

import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { RecordHeader } from './record.ts';

export interface WriterFacts {
  readonly cluster: number;
  /** The journal's last record when the leader last saw it; null if it has not, or a call has failed since. */
  readonly head: RecordHeader | null;
  /** The cluster has sent and won a renewal of the lease since it saw `head`. */
  readonly hasRenewedSinceHead: boolean;
  /** A quorum has the log up to this index. */
  readonly quorumIndex: LogIndex;
  /** This instance has saved or found a checkpoint of this cluster that reaches this index; 0 if it has not. */
  readonly checkpointIndex: LogIndex;
  hasEntry(index: LogIndex): boolean;
}

export type WriterStep =
  | { readonly kind: 'load' | 'awaitRenewal' | 'checkpoint' | 'none' }
  /** Append the entries above `after`, by compare-and-set on the sequence number of the head. */
  | { readonly kind: 'append'; readonly after: LogIndex };

export function nextStep(facts: WriterFacts): WriterStep {
  const { cluster, head, quorumIndex, checkpointIndex, hasEntry } = facts;
  if (head === null) return { kind: 'load' };
  // J2: a successor is named in the lease before it writes its fence, so a later renewal shows that there is none.
  if (head.cluster !== cluster && !facts.hasRenewedSinceHead) return { kind: 'awaitRenewal' };
  const stored = storedIndex(head, cluster);
  if (stored >= quorumIndex) return { kind: 'none' };
  if (stored > 0 && hasEntry(stored + 1)) return { kind: 'append', after: stored };
  // J3: the journal has no gap that a checkpoint does not cover.
  const isUsable =
    checkpointIndex > stored && (checkpointIndex === quorumIndex || hasEntry(checkpointIndex + 1));
  return isUsable ? { kind: 'append', after: checkpointIndex } : { kind: 'checkpoint' };
}

/** J1: every successor has the cluster's log up to this index. */
export function storedIndex(head: RecordHeader, cluster: number): LogIndex {
  return head.cluster === cluster ? head.last : 0;
}

/** The record that ends the appends of all earlier clusters. */
export function fenceAfter(head: RecordHeader, cluster: number): RecordHeader {
  return { ...head, sequence: head.sequence + 1, cluster, after: 0, last: 0 };
}

export interface Continuation<R> {
  /** In order. The first may begin before the position. */
  readonly records: readonly R[];
  readonly index: LogIndex;
  /** A damaged record that may have later entries, or one whose entries follow a gap; null if nothing is missing. */
  readonly obstacle: R | null;
}

/** The records that continue the state of a cluster at an index. */
export function continuationOf<R extends RecordHeader>(
  from: { readonly cluster: number; readonly index: LogIndex },
  journal: readonly R[],
): Continuation<R> {
  const records: R[] = [];
  let { index } = from;
  let obstacle: R | null = null;
  for (const record of journal) {
    const { cluster, after, last } = record;
    if (cluster === from.cluster && last > 0 && after <= index) {
      // The state reaches this record, so whatever came before is not needed.
      obstacle = null;
      if (last > index) records.push(record);
      index = Math.max(index, last);
    } else if (cluster === 0 || last > index) obstacle ??= record;
  }
  return { records, index, obstacle };
}
