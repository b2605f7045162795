// Bugs in what tells two histories apart: see mutants.ts. Silence is looked for where disks are set back,
// false alarms in the runs that seeds draw.

import type { Mutant } from './mutant.ts';

function alarm(name: string, trap: string, file: string, find: string, replace: string): Mutant {
  return { name, trap, edits: [{ file: `src/${file}`, find, replace }], stack: 'core' };
}

function silence(...bug: Parameters<typeof alarm>): Mutant {
  return { ...alarm(...bug), plan: 'yesterday' };
}

export const HISTORY_MUTANTS: readonly Mutant[] = [
  silence(
    'histories-not-compared',
    'a member appends the other history behind its own',
    'core/engine/raft/extensions/divergence.ts',
    'if (hasSendersMark(log, theirs, m.term)) return null;',
    'return null;',
  ),
  silence(
    'mark-is-the-id',
    'a leader that was set back leads its term again, with the same mark',
    'core/engine/raft/extensions/divergence.ts',
    'core.mark = value;',
    'core.mark = core.id;',
  ),
  silence(
    'newest-mark-only',
    'a snapshot of the other history replaces acknowledged writes',
    'core/engine/raft/extensions/marks.ts',
    'return first <= 0 ? this.#all : this.#all.slice(first);',
    'return this.#newest;',
  ),
  silence(
    'marks-compacted-away',
    'a restart after a compaction forgets who wrote the log',
    'core/engine/wire/entry.ts',
    'meta.marks !== undefined && meta.marks.length > 0',
    'false',
  ),
  alarm(
    'truncated-marks-stay',
    'the mark of a replaced entry stops a healthy member',
    'core/engine/raft/log.ts',
    'this.#marks.truncate(index);',
    '',
  ),
  alarm(
    'uncommitted-is-diverged',
    'an end of the log that AE3 mends is taken for another history',
    'core/engine/raft/extensions/divergence.ts',
    'return log.commitIndex;',
    'return log.lastIndex;',
  ),
  alarm(
    'deposed-leader-believed',
    'a late append of a deposed leader stops a healthy member',
    'core/engine/raft/extensions/divergence.ts',
    'if (m.term >= currentTerm) return',
    'return',
  ),
];
