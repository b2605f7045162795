// The rules for the content of an AppendEntries request, and for detecting data loss from one.

import { sameEntry } from './log.ts';
import { place, type Server } from './server.ts';
import type { Append, SpecMessage } from './types.ts';

/** Describes what is wrong with an AppendEntries that this server sends; null if it is valid. */
export function appendFault(s: Server, m: Append, ledTerm: boolean): string | null {
  const { prev, entries } = m;
  if (!ledTerm) return `does not lead term ${m.term}`;
  if (m.leaderCommit > s.commitIndex) return 'announces a commit index beyond its own';
  // A newer leader may have replaced entries of a deposed one before its last message left.
  const leads = s.role === 'leader' && s.term === m.term;
  if (leads && s.log.termAt(prev.index) !== prev.term)
    return `sends the wrong previous entry ${place(prev)}`;
  const atLeast = s.match.get(m.to) ?? 0;
  const atMost = s.matchOf(m.to);
  if (leads && (m.acknowledged < atLeast || m.acknowledged > atMost)) {
    return `tells ${m.to} that it has acknowledged ${m.acknowledged} instead of ${atMost}`;
  }
  for (let i = 0; i < entries.length; i++) {
    const entry = s.log.entries[prev.index + i];
    if (entry !== undefined && sameEntry(entry, entries[i]!)) continue;
    if (!leads && entry?.term !== entries[i]!.term) return null;
    return `sends an entry ${prev.index + 1 + i} that differs from its log`;
  }
  return null;
}

/** [loss] Describes acknowledged data that a leader has counted and this server lacks; null if nothing is missing. */
export function detectDataLoss({ term, log }: Server, m: SpecMessage): string | null {
  if (m.kind !== 'append') return null;
  const { acknowledged, prev } = m;
  if (m.term < term || acknowledged === 0) return null;
  if (m.term > term) return `${describeAck(m)}, and is in term ${term}`;
  if (acknowledged > log.lastIndex)
    return `${describeAck(m)}, and has a log up to ${log.lastIndex}`;
  const isOther = prev.index <= acknowledged && log.termAt(prev.index) !== prev.term;
  return isOther ? `${describeAck(m)}, and has a different entry at ${prev.index}` : null;
}

function describeAck({ acknowledged, term }: Append): string {
  return `is told that it acknowledged ${acknowledged} in term ${term}`;
}
