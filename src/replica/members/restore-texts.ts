// The operator's messages for empty initial members that wait because of a backup (members/restore.ts).

import { type Advice, type Explanation, explain } from '../../base/advice/advice.ts';
import type { Wording } from '../../base/advice/wording.ts';
import { escapeControls } from '../../base/escape.ts';
import type { RestoreWait } from '../../members/notices.ts';
import type { NoChoice } from '../../members/start/choose-backup.ts';
import { unreachable } from '../../raft/assert.ts';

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
    case 'restoring':
      return say(`${nameOf(wait.founder)} is restoring ${wait.backup}`);
    default:
      return unreachable(wait);
  }
}

const UNDECIDED = {
  foreign: 'the backup location holds only backups of other clusters',
  ambiguous:
    'the backup location holds backups of several clusters that could be this one, or of a copy of it',
  missing: 'the chosen backup is not in the backup location',
};

function explainUndecided({ why, candidates, toIgnore }: NoChoice, words: Wording): Explanation {
  const listed = candidates.map(({ id, lineage }) => {
    const voters = lineage?.voters.map(({ name, address }) => `${name} at ${address}`).join(', ');
    return `${id} (${voters ?? 'members unknown'})`;
  });
  const advice: Advice[] = [{ when: 'restoreOne', action: 'chooseBackup' }];
  if (why === 'missing') advice.push({ when: 'restoreNewest', action: 'unsetRestoreFrom' });
  else advice.push({ when: 'newCluster', action: 'ignoreForeign', clusters: toIgnore });
  return explain(
    `all initial members are empty, and ${UNDECIDED[why]}. The newest backup of each cluster: ${escapeControls(listed.join('; ')) || 'none'}`,
    advice,
    words,
  );
}

function describe(checksum: string | null): string {
  return checksum === null ? 'no backup' : `one with the checksum ${checksum}`;
}
