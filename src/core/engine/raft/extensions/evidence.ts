// Halts a replica that has evidence of lost data.
//
// The problem: Raft assumes that a disk keeps what it has confirmed. A node that has lost acknowledged entries could vote for
// a leader that lacks them (§3.8), and nothing in Figure 2 would notice. So each append carries the highest index that the
// receiver has acknowledged to that leader, and a node that has less halts. So does one that meets two leaders of a term.
//
// Why it is safe: to the others, a halt is a crash. It needs proof, so no delayed or repeated message can cause one.

import type { Core } from '../core.ts';
import type { Halt } from '../io.ts';
import type { AppendRequest, SnapshotRequest } from '../messages.ts';
import type { Rule } from '../trace.ts';
import { divergenceOf } from './divergence.ts';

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
