// Planted bugs in restores that an operator chooses, in the report of set-aside files, and in the revision after a recovery.

import type { Mutant } from './mutant.ts';

const SCENARIOS = 'test/verify/sim/server-restores.long.test.ts';
const BY_SEEDS = { stack: 'core', plan: 'production', needs: 'triesBackups' } as const;
const inScene = (title: string) => ({ stack: 'core', scene: [SCENARIOS, title] }) as const;

export const RESTORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'ignored-choice-unreported',
    trap: '--restore-from has no effect, and nothing says so',
    edits: [
      {
        file: 'src/core/replica/members/restore-from-check.ts',
        find: 'if (isSource && !this.#hadData) return;',
        replace: 'return;',
      },
    ],
    ...BY_SEEDS,
  },
  {
    name: 'advice-omits-running-cluster',
    trap: 'the advice to repeat a restore is outdated by the cluster that gives it',
    edits: [
      {
        file: 'src/core/members/start/choose-backup.ts',
        find: 'one.lineage ?? []), running]',
        replace: 'one.lineage ?? [])]',
      },
    ],
    ...BY_SEEDS,
  },
  {
    name: 'other-token-passed-over',
    trap: 'an old backup is restored although the same members have a later one',
    edits: [
      {
        file: 'src/core/members/start/choose-backup.ts',
        find: 'last.some(one => mayContinue(',
        replace: 'last.some(one => false && mayContinue(',
      },
    ],
    ...BY_SEEDS,
  },
  {
    name: 'restored-data-waits',
    trap: 'data that was just restored by hand counts as replaced',
    edits: [
      {
        file: 'src/core/members/start/plan.ts',
        find: 'if (isJustRestored) return OPEN;',
        replace: '',
      },
    ],
    ...inScene('tried one after another'),
  },
  {
    name: 'no-evidence-is-agreement',
    trap: 'a repair sets the only copy of acknowledged writes aside in silence',
    edits: [
      {
        file: 'src/core/members/fork.ts',
        find: "const UNKNOWN: Comparison = { kind: 'unknown' };",
        replace: 'const UNKNOWN = SAME;',
      },
    ],
    ...inScene('damage hides a fork'),
  },
  {
    name: 'recovery-repeats-revisions',
    trap: 'two recoveries of one copy skip to the same revision',
    edits: [
      {
        file: 'src/etcd/server/startup/salvage-database.ts',
        find: 'restoredRevision(revision, host.clock.wall()) - revision',
        replace: '1e9',
      },
    ],
    ...inScene('no revision is used twice'),
  },
];
