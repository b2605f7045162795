// Planted bugs in start-up, restore, repair, backups and the verdict, which random seeds of the plan `production` find,
// or a scenario where such seeds are rare.

import type { Mutant } from './mutant.ts';

type Change = readonly [file: string, find: string, replace: string];

const SCENARIOS = 'test/verify/sim/server-startup.long.test.ts';

/** @param found The `needs` of a hunt, or a part of the title of a scenario. */
function mutant(
  name: string,
  trap: string,
  found: string | { scene: string },
  ...changes: Change[]
): Mutant {
  const edits = changes.map(([file, find, replace]) => ({ file: `src/${file}`, find, replace }));
  if (typeof found !== 'string')
    return { name, trap, edits, stack: 'core', scene: [SCENARIOS, found.scene] };
  return { name, trap, edits, needs: found, stack: 'core', plan: 'production' };
}

export const STARTUP_MUTANTS: readonly Mutant[] = [
  mutant(
    'replaced-data-serves',
    'volumes that were mounted late serve again after a restore',
    'lateVolume',
    ['core/members/start/plan.ts', 'return successors.length === 0', 'return true'],
  ),
  mutant(
    'recovers-twice',
    '--recover-from acts again on an old copy of the volume',
    { scene: 'does not act again' },
    [
      'core/members/start/plan.ts',
      '(facts.isAccepted && facts.successors.length === 0)',
      'facts.isAccepted',
    ],
    ['core/members/other-clusters.ts', 'if (isExpectedThere && !mayReplaceIt &&', 'if (false &&'],
  ),
  mutant(
    'restores-foreign-backup',
    "another cluster's backup is restored from a shared location",
    'backupsShared.*lostVolumes',
    ['etcd/server/backup/location.ts', 'found?.cluster === cluster ? found : null', 'null'],
  ),
  mutant(
    'bootstraps-after-growing',
    'the first member of a grown cluster starts a second one',
    { scene: 'first member of a grown cluster' },
    [
      'core/members/start/empty.ts',
      'const LATER_MEMBERS_WAIT_MS = 2000;',
      'const LATER_MEMBERS_WAIT_MS = 0;',
    ],
    [
      'core/members/start/choose-backup.ts',
      'const voters = replaces ? lineage.voters : [];',
      'const voters = [];',
    ],
  ),
  mutant('scope-ignored', "a copy in another namespace takes a member's place", 'clusterCopy', [
    'core/transport/tcp/scope.ts',
    'if (theirs === null || theirs.scope === self.scope) return null;',
    'return null;',
  ]),
  mutant(
    'rotates-foreign-backups',
    "a cluster's retention deletes the backups of another",
    'backupsShared|lostVolumes',
    [
      'core/replica/backup-store.ts',
      'if (await backup.isOwn(name)) own.push(name);',
      'own.push(name);',
    ],
  ),
  mutant(
    'backups-ordered-by-clock',
    'a backup with a future date outranks all later ones',
    'clockAhead.*lostVolumes',
    ['core/replica/backup-order.ts', 'if (keys.has(name)) keys.set(name, key);', ''],
    ['core/replica/backup-order.ts', 'time > wall + SKEW_MS_MAX', 'false'],
  ),
  mutant(
    'future-backup-suspends',
    'no backup is made after a clock was far ahead once',
    'clockAhead',
    ['core/replica/backup-policy.ts', ' || isFromFuture(last, wall, times)', ''],
  ),
  mutant(
    'full-volume-not-pruned',
    'old backups stay on a full volume, so no new one fits',
    'backupsFull',
    ['core/replica/backup-store.ts', 'Math.min(backup.keep, own.length - 1)', 'Infinity'],
  ),
  mutant('full-volume-loses-last', 'the last good backup is deleted to make room', 'backupsFull', [
    'core/replica/backup-store.ts',
    'prune(folder, backup, atLeastOne)',
    'prune(folder, backup, async own => own.slice(0, 1))',
  ]),
  mutant('retention-keeps-one-fewer', 'retention deletes one backup too many', '', [
    'core/replica/backup-policy.ts',
    'own.length - keep,',
    'own.length - keep + 1,',
  ]),
  mutant('restore-drops-deletions', 'a restore drops deletions and empty values', '', [
    'etcd/server/backup/restore.ts',
    'if (change.kv.key.length > 0)',
    'if (change.kv.value.length > 0)',
  ]),
  mutant(
    'outvoted-store-spreads',
    'an outvoted member leads, and sends its store',
    { scene: 'an outvoted leader' },
    ['etcd/server/corruption/quarantine.ts', 'driver.quarantine(outvoted.has(driver.id));', ''],
    [
      'etcd/server/corruption/quarantine.ts',
      'if (!this.#parts.autoRepair || driver.isLeader) return;',
      'return;',
    ],
  ),
  mutant(
    'position-unchecked',
    'a flipped bit in the applied position goes unnoticed',
    'bitRot.*bitRot',
    ['etcd/kv/lmdb/journal.ts', 'if (checksum !== undefined &&', 'if (false &&'],
  ),
  mutant(
    'first-identity-stays',
    'a member that never joined keeps the ids of its wrong settings',
    'founders',
    ['core/members/start/plan.ts', 'return facts.hasOtherIdentity ?', 'return false ?'],
  ),
  mutant(
    'lost-members-stay',
    'a recovered cluster keeps expecting members that are not declared',
    '^[235].*lostMachines',
    ['core/members/auto-members.ts', '.filter(isUndeclared)', '.filter(() => false)'],
  ),
  mutant(
    'stale-list-removes',
    'one member with a stale list has others removed',
    { scene: 'a stale list' },
    [
      'core/members/auto-members.ts',
      'if (declared === undefined || isConfirmed(declared)) return gone;',
      'return gone;',
    ],
  ),
  mutant(
    'recovery-hides-backup',
    'the loss report does not name a newer backup',
    { scene: 'names a newer backup' },
    ['core/replica/lost-quorum.ts', 'newerBackup(parts.backups ?? [],', 'newerBackup([],'],
  ),
  mutant(
    'empty-cluster-not-refused',
    'a release that has had data starts empty',
    'no-restore bootstrapOnce.*lostVolumes',
    [
      'etcd/server/startup/open-member.ts',
      'refusesEmpty: config.refuseEmptyCluster',
      'refusesEmpty: false',
    ],
  ),
  mutant(
    'healthy-with-stalled-disks',
    'a cluster that commits nothing is called healthy',
    'slowDisk',
    ['shared/health/verdict.ts', "  impaired: 'degraded',", "  impaired: 'healthy',"],
  ),
  mutant('stall-never-ends', 'a healed member keeps its problem', 'slowDisk', [
    'core/replica/status/progress-check.ts',
    'if (!isWaiting) this.#wait = null;',
    'if (this.#wait !== null || !isWaiting) void now;',
  ]),
];
