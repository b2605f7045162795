// Sampled checks of a replica's whole state: the leader's view of its followers, and resource bounds.

import type { RaftConfig } from '../../../core/engine/raft/config.ts';
import type { ProgressReport, RaftReport } from '../../../core/engine/raft/report.ts';
import type { LogIndex, NodeId, Term } from '../../../core/engine/raft/types.ts';
import type { Judge } from './judge.ts';
import type { NodeShadow } from './node-shadow.ts';

/** tracks a leader's matchIndex for each follower within one term. */
export class Matches {
  #term: Term = 0;
  #configIndex: LogIndex = 0;
  readonly #match = new Map<NodeId, LogIndex>();

  /** Returns what is wrong with a leader's view of its followers, or null. */
  fault(report: RaftReport, leader: NodeShadow, node: (id: NodeId) => NodeShadow): string | null {
    const { currentTerm, configIndex } = report;
    // A node may have been removed and added again since the last sample, which resets its matchIndex.
    const isSame = currentTerm === this.#term && configIndex === this.#configIndex;
    if (!isSame) this.#match.clear();
    this.#term = currentTerm;
    this.#configIndex = configIndex;
    for (const progress of report.progress) {
      const fault = this.#faultOf(progress, leader, node(progress.id));
      if (fault !== null) return fault;
      this.#match.set(progress.id, progress.matchIndex);
    }
    return null;
  }

  #faultOf(p: ProgressReport, leader: NodeShadow, follower: NodeShadow): string | null {
    const { id, matchIndex, nextIndex } = p;
    const name = `matchIndex ${matchIndex} of node ${id}`;
    if (nextIndex <= matchIndex) return `${name} is not below its nextIndex ${nextIndex}`;
    const before = this.#match.get(id) ?? 0;
    if (matchIndex < before) return `${name} was ${before} in this term`;
    // In a newer term the follower may have been told to drop what it acknowledged.
    if (follower.term > leader.term) return null;
    const { durable, lostUpTo, lostEarlierUpTo } = follower;
    // The follower may have acknowledged entries that its disk later lost, but no more than those.
    const heldOnce = Math.max(durable.lastIndex, lostUpTo, lostEarlierUpTo);
    if (matchIndex > heldOnce) return `${name} is beyond its disk's ${durable.lastIndex}`;
    const theirs = durable.chainAt(matchIndex);
    const ours = leader.handed.chainAt(matchIndex);
    const differs = theirs !== undefined && ours !== undefined && theirs !== ours;
    return differs ? `${name} is where their logs differ` : null;
  }
}

/** returns the quantity that exceeds its configured bound, or null. */
export function exceededBound(
  report: RaftReport,
  config: RaftConfig,
  largestEntryBytes = 0,
): string | null {
  const { uncommittedBytes, progress, snapshotIndex, compacted } = report;
  // One batch is let through when nothing is in flight.
  const uncommittedMax = config.uncommittedBytesMax + config.entryBytesMax;
  if (uncommittedBytes > uncommittedMax) return `${uncommittedBytes} bytes are not committed`;
  const held = snapshotIndex - compacted.index;
  const heldMax = Math.max(config.trailingEntries, config.heldEntriesMax);
  if (held > heldMax)
    return `${held} entries are kept before the snapshot, but the limit is ${heldMax}`;
  // An append has at least one entry, however large.
  const appendMax = Math.max(config.appendBytesMax, largestEntryBytes);
  for (const p of progress) {
    if (p.inflightMessages > config.inflightMessagesMax) {
      return `${p.inflightMessages} appends are in flight to node ${p.id}`;
    }
    if (p.inflightBytes > config.inflightBytesMax + appendMax) {
      return `${p.inflightBytes} bytes are in flight to node ${p.id}`;
    }
  }
  return null;
}

/** Counts a check, and reports `fault` unless it is null. */
export function checkSample(
  judge: Judge,
  property: string,
  node: NodeId,
  fault: string | null,
): void {
  judge.check(property, node, fault === null, () => `node ${node}: ${fault}`);
}
