// Detects violations of Raft's assumptions: that a disk keeps what it has confirmed, and that a node votes once per
// term. Each append carries the highest index that the receiver has acknowledged to that leader. A node that has less
// has lost data and must not vote again (§3.8), because its vote could elect a leader that lacks committed entries. A
// node that finds such evidence halts.

import type { Core } from './core.ts';
import { divergenceOf } from './divergence.ts';
import type { Halt } from './io.ts';
import type { AppendRequest, SnapshotRequest } from './messages.ts';
import type { Rule } from './trace.ts';

/** Halts the replica and returns true if this message from a leader proves that it must stop. */
export function halts(core: Core, m: AppendRequest | SnapshotRequest): boolean {
  // Check this before the term: a diverged member that returns with a higher term would depose a working leader.
  const divergence = divergenceOf(core, m);
  if (divergence !== null) {
    return stop(core, divergence, '§3.8', `${m.from} has another entry ${divergence.index}`);
  }
  if (m.term < core.currentTerm) return false;
  if (isSecondLeader(core, m)) {
    const { term, from: leader } = m;
    const { id: other } = core.knownLeader;
    const halt: Halt = { kind: 'twoLeaders', leader, other, term };
    return stop(core, halt, '§3.4', `${other} and ${leader} both lead term ${term}`);
  }
  return m.kind === 'append' && m.acknowledged > 0 && hasLost(core, m);
}

/** At most one leader is elected per term. With two, this node would mix the entries of both. */
function isSecondLeader({ knownLeader }: Core, m: AppendRequest | SnapshotRequest): boolean {
  return knownLeader.term === m.term && knownLeader.id !== m.from;
}

/**
 * Halts if this node lacks what it has acknowledged. Entries acknowledged in a term were durable together with that
 * term, and its leader never truncates them, so a late or duplicate append can't cause a false alarm.
 */
function hasLost(core: Core, m: AppendRequest): boolean {
  const { term, from: leader, acknowledged } = m;
  if (term > core.currentTerm) {
    const { currentTerm: ownTerm } = core;
    const halt: Halt = { kind: 'lostTerm', leader, term, acknowledged, ownTerm };
    return stop(core, halt, '§3.8', `${counted(m)}, this node is in term ${ownTerm}`);
  }
  if (core.log.lastIndex >= acknowledged && !isOtherAt(core, m)) return false;
  const { last } = core.log;
  const halt: Halt = { kind: 'lostEntries', leader, term, acknowledged, last };
  return stop(core, halt, '§3.8', `${counted(m)}, the log ends at ${last.index}/${last.term}`);
}

function counted({ from, acknowledged, term }: AppendRequest): string {
  return `${from} has counted acknowledgements up to ${acknowledged} in term ${term}`;
}

/** Whether the log is long enough, but holds different entries from those that were acknowledged. */
function isOtherAt({ log }: Core, { prev, acknowledged }: AppendRequest): boolean {
  // Below the commit index `prev` may be compacted, and is the same in every log anyway.
  if (prev.index > acknowledged || prev.index < log.commitIndex) return false;
  return !log.matches(prev);
}

function stop(core: Core, halt: Halt, rule: Rule, note: string): true {
  core.cite(rule, note);
  core.halt = halt;
  core.outbox.take();
  return true;
}
