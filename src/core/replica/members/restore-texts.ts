// The operator's messages for empty initial members that wait because of a backup (members/restore.ts).

import { type Advice, type Explanation, explain } from '../../base/advice/advice.ts';
import type { Wording } from '../../base/advice/wording.ts';
import { escapeControls } from '../../base/escape.ts';
import { unreachable } from '../../engine/raft/assert.ts';
import { IMPORT } from '../../members/empty-node-status.ts';
import { historyOf } from '../../members/histories.ts';
import type { Lineage } from '../../members/lineage.ts';
import type { RestoreWait } from '../../members/notices.ts';
import type { NoChoice, StoredBackup } from '../../members/start/choose-backup.ts';

export function explainRestoreWait(wait: RestoreWait, words: Wording): Explanation {
  const { nameOf, refuseEmpty } = words;
  const say = (problem: string, ...advice: Advice[]) => explain(problem, advice, words);
  switch (wait.code) {
    case 'checkingBackup':
      return say(
        `all initial members are empty, and ${nameOf(wait.node)} is reading its backup location`,
      );
    case 'backupUnreadable':
      return {
        text: `all initial members are empty, and the backup can't be restored: ${wait.problem.replace(/\.$/, '')}. No cluster starts until that is fixed; this node keeps trying`,
        advice: wait.advice ?? [],
      };
    case 'backupUndecided':
      return explainUndecided(wait, words);
    case 'votersSilent':
      return say(
        `all initial members are empty, but the backup has more voters, which do not answer and may run with newer data: ${wait.voters.map(({ name, address }) => `${name} at ${address}`).join(', ')}`,
        { action: 'declareVoters' },
        { when: 'votersGone', action: 'restoreFrom', backup: wait.backup },
      );
    case 'peerBackupUnreadable':
      return say(
        `all initial members are empty, and ${nameOf(wait.peer)} can't restore from its backup location. Its log says why`,
      );
    case 'backupsDiffer':
      return say(
        `all initial members are empty, and they disagree on the backup to restore: ${nameOf(wait.peer)} has ${describe(wait.theirs)}, this node has ${describe(wait.own)}`,
        { action: 'shareBackups' },
      );
    case 'emptyRefused':
      return say(
        `all initial members are empty, there is no backup, and ${nameOf(wait.node)} has ${refuseEmpty} set`,
        { action: 'supplyData', restores: wait.restores },
        { when: 'meantToBeEmpty', action: 'allowEmptyOnce' },
      );
    case 'importFailed':
      return say(
        `all initial members are empty, and the file of importFrom can't be imported: ${wait.problem.replace(/\.$/, '')}. No cluster starts until that is fixed; this node keeps trying`,
      );
    case 'peerImportFailed':
      return say(
        `all initial members are empty, and ${nameOf(wait.peer)} can't read its backup location or import its file. Its log says why`,
      );
    case 'importsDiffer':
      return say(
        `all initial members are empty, and only one of this node and ${nameOf(wait.peer)} would import a file. Give all of them the same importFrom and ${refuseEmpty}`,
      );
    case 'restoring':
      return say(`${nameOf(wait.founder)} is restoring ${wait.backup}`);
    default:
      return unreachable(wait);
  }
}

export const UNDECIDED: Record<NoChoice['why'], string> = {
  foreign: 'the backup location holds only backups of other clusters',
  ambiguous:
    'the backup location holds backups of several clusters that could be this one, or of a copy of it',
  contested:
    'the backup location records that a copy of this cluster was restored while the original was running',
  forked:
    'the backup location has several histories of this cluster, because its disks were cloned or rolled back',
  missing: 'the chosen backup is not in the backup location',
};

const ONLY_NEWEST =
  'store has only save() and load(), so only its newest backup can be restored. To restore another, let load() return that one, or use backupBucket() or backupDirectory()';

function explainUndecided({ why, candidates, toIgnore }: NoChoice, words: Wording): Explanation {
  const listed = candidates.map(one =>
    describeBackup(one, [
      ...(one.hasOtherToken ? [`with another ${words.token}`] : []),
      ...(why === 'contested' ? [originOf(one, words)] : []),
      ...(why === 'forked' ? [`history ${words.clusterName(historyOf(one))}`] : []),
      ...(one.toIgnore.length > 0
        ? [`restored before, so it also needs ${words.ignoreClusters(one.toIgnore)}`]
        : []),
    ]),
  );
  const advice: Advice[] = [{ when: 'restoreOne', action: 'chooseBackup' }];
  if (why === 'contested') advice.unshift({ when: 'rehearsal', action: 'markRehearsal' });
  if (why === 'missing') advice.push({ when: 'restoreNewest', action: 'unsetRestoreFrom' });
  else advice.push({ when: 'newCluster', action: 'ignoreForeign', clusters: toIgnore });
  const isHidden = why === 'missing' && candidates.some(one => one.hidesOlder);
  const problem = isHidden ? `the ${ONLY_NEWEST}` : UNDECIDED[why];
  return explain(
    `all initial members are empty, and ${problem}. The newest backup of each ${why === 'forked' ? 'history' : 'cluster'}: ${listed.join('; ') || 'none'}`,
    advice,
    words,
  );
}

/** A copy has the members and addresses of its original, so only this tells them apart. */
function originOf({ cluster, lineage }: StoredBackup, { clusterName }: Wording): string {
  const source = lineage?.predecessors[0];
  return `cluster ${clusterName(cluster)}${source ? `, which began with the data of ${clusterName(source.cluster)}` : ''}`;
}

export function describeBackup({ id, lineage, time }: StoredBackup, more: string[] = []): string {
  const voters = lineage?.voters.map(({ name, address }) => `${name} at ${address}`).join(', ');
  // A file's name may hold an impossible date.
  const made = `made ${new Date(time).toJSON() ?? 'at an unknown time'}`;
  const facts = [voters ?? 'members unknown', made, ...more];
  return escapeControls(`${id} (${facts.join('; ')})`);
}

export function explainRestoredBefore(
  backup: string,
  clusters: readonly number[],
  words: Wording,
): Explanation {
  return explain(
    `${words.restoreFrom(backup)} has no effect, because that backup was restored before`,
    [{ when: 'restoreAgain', action: 'restoreOnPurpose', backup, clusters }],
    words,
  );
}

export interface IgnoredRestore {
  readonly backup: string;
  /** The member has started with data. */
  readonly hadData: boolean;
  readonly own: Lineage;
  /** Undefined if the location has not answered. */
  readonly isInLocation: boolean | undefined;
  readonly hidesOlder?: boolean | undefined;
  readonly toIgnore: readonly number[];
}

export function explainIgnoredRestore(facts: IgnoredRestore, words: Wording): Explanation {
  const { backup, own, isInLocation, toIgnore: clusters } = facts;
  const source = own.predecessors[0]?.backup;
  const origin = source === undefined ? '' : `, which was restored from ${escapeControls(source)}`;
  const problem = `${words.restoreFrom(backup)} has no effect, because ${whyIgnored(facts)}. This member belongs to the cluster ${words.clusterName(own.cluster)}${origin}`;
  const unset: Advice = { when: 'keepPresentData', action: 'unsetRestoreFrom' };
  if (isInLocation === undefined)
    return explain(`${problem}. The backup location can't be read, or is slow`, [unset], words);
  if (!isInLocation && facts.hidesOlder)
    return explain(`${problem}. The ${ONLY_NEWEST}`, [unset], words);
  if (!isInLocation)
    return explain(`${problem}. The backup location has no such backup`, [unset], words);
  const restore: Advice = { when: 'restoreAgain', action: 'restoreOnPurpose', backup, clusters };
  return explain(problem, [restore, unset], words);
}

function whyIgnored({ hadData, backup, own }: IgnoredRestore): string {
  if (hadData) return 'this member has data';
  return own.predecessors.some(one => one.backup === backup)
    ? 'that backup was restored before'
    : 'only a start with all members empty restores a backup, and only once';
}

function describe(checksum: string | null): string {
  return checksum === null || checksum === IMPORT
    ? 'no backup'
    : `one with the checksum ${checksum}`;
}
