// The leader's commit rule, Lead4 (§5.3, §5.4.2).
//
// An entry is committed once no later leader can lack it. Being on a majority is not enough for that, because voters compare
// logs by the term of their *last* entry. Figure 8 shows what can happen with five nodes:
//
// 1. In term 2, S1 leads and writes entry 2, which only S2 gets.
// 2. In term 3, S5 leads and writes another entry 2, which nobody gets.
// 3. In term 4, S1 leads again and copies its old entry to S3. It is now on a majority.
// 4. S1 crashes. The log of S5 ends in term 3, and those of S2 and S3 in term 2, so they elect S5. It overwrites entry 2.
//
// Had S1 committed the entry in step 3, an acknowledged write would be lost. So a leader counts replicas only for entries of its
// own term. Once such an entry is on a majority, a candidate without it can't win: its log ends in an earlier term, or is
// shorter, or comes from a later leader, which had the entry by the same argument. The entries before it are in the same
// logs (append-entries.ts), and so commit with it.

import type { Core, LeaderRole } from './core.ts';
import { limitedCommit } from './extensions/commit-limit.ts';
import { entryBytes } from './log.ts';
import { quorumIndex } from './quorum.ts';
import type { LogIndex } from './types.ts';

/** Advances the commit index as far as Lead4 allows. Returns true if it has moved. */
export function maybeCommit(core: Core, role: LeaderRole): boolean {
  const { log } = core;
  if (log.commitIndex === log.lastIndex) return false;
  const n = matchedByQuorum(core, role);
  if (n <= log.commitIndex) return false;
  // Lead4: a majority holds N, and log[N] is of this term (§5.4.2).
  if (log.term(n) !== core.currentTerm) {
    core.cite(
      'Lead4',
      `not committed: entry term ${log.term(n)}, current term ${core.currentTerm}`,
    );
    return false;
  }
  const upTo = limitedCommit(core, n);
  if (upTo <= log.commitIndex) return false;
  core.cite('Lead4');
  for (let index = log.commitIndex + 1; index <= upTo; index++) {
    role.uncommittedBytes -= entryBytes(log.entry(index)!);
  }
  log.commitTo(upTo);
  return true;
}

/** The highest index that a majority has on its disks. */
function matchedByQuorum(core: Core, role: LeaderRole): LogIndex {
  // The leader sends entries while it still writes them (§10.2.1), so its own log counts only as far as it is durable.
  return quorumIndex(core.membership, id =>
    id === core.id ? core.log.stableIndex : (role.progress.get(id)?.matchIndex ?? 0),
  );
}

/** The size of the uncommitted entries that a new leader inherits, which count towards its limit. */
export function uncommittedBytes(core: Core): number {
  let bytes = 0;
  for (let index = core.log.commitIndex + 1; index <= core.log.lastIndex; index++) {
    bytes += entryBytes(core.log.entry(index)!);
  }
  return bytes;
}
