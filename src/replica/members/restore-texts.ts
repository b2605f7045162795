// The operator's messages for empty initial members that wait because of a backup (members/restore.ts).

import { escapeControls } from '../../base/escape.ts';
import type { RestoreWait } from '../../members/notices.ts';
import type { NoChoice } from '../../members/start/choose-backup.ts';
import { unreachable } from '../../raft/assert.ts';
import type { Wording } from './texts.ts';

/** What the node waits for and what the operator can do, without a full stop. */
export function restoreWaitText(wait: RestoreWait, words: Wording): string {
  const { nameOf, backups, refuseEmpty } = words;
  switch (wait.code) {
    case 'checkingBackup':
      return `all initial members are empty, and ${nameOf(wait.node)} is reading its backup location`;
    case 'backupUnreadable':
      return `all initial members are empty, and the backup can't be restored: ${wait.problem.replace(/\.$/, '')}. No cluster starts until that is fixed; this node keeps trying`;
    case 'backupUndecided':
      return undecidedText(wait, words);
    case 'votersSilent':
      return `all initial members are empty, but the backup has more voters, which do not answer and may run with newer data: ${wait.voters.map(({ name, address }) => `${name} at ${address}`).join(', ')}. Start them, and list all members in ${words.list}. If they are gone for good, start all members with ${words.restoreFrom(wait.backup)}`;
    case 'peerBackupUnreadable':
      return `all initial members are empty, and ${nameOf(wait.peer)} can't restore from its backup location. Its log says why`;
    case 'backupsDiffer':
      return `all initial members are empty, and they disagree on the backup to restore: ${nameOf(wait.peer)} has ${describe(wait.theirs)}, this node has ${describe(wait.own)}. Set ${backups} on all of them, to a shared location or to copies with the same newest backup`;
    case 'emptyRefused':
      return `all initial members are empty, there is no backup, and ${nameOf(wait.node)} has ${refuseEmpty} set. Bring back the members' data, or ${wait.restores ? 'put a backup into the backup location' : `set ${backups} to a location with a backup`}. If this is meant to be a new, empty cluster, start it once without ${refuseEmpty}`;
    case 'restoring':
      return `${nameOf(wait.founder)} is restoring ${wait.backup}`;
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

function undecidedText({ why, candidates }: NoChoice, words: Wording): string {
  const listed = candidates.map(({ id, lineage }) => {
    const voters = lineage?.voters.map(({ name, address }) => `${name} at ${address}`).join(', ');
    return `${id} (${voters ?? 'members unknown'})`;
  });
  const ifNew = `. If this is a new cluster, give it a backup location of its own, or start it with ${words.ignoreClusters(candidates.map(({ cluster }) => cluster))}`;
  return `all initial members are empty, and ${UNDECIDED[why]}. The newest backup of each cluster: ${escapeControls(listed.join('; ')) || 'none'}. To restore one, start all members with ${words.restoreFrom('NAME')}${why === 'foreign' ? ifNew : ''}`;
}

function describe(checksum: string | null): string {
  return checksum === null ? 'no backup' : `one with the checksum ${checksum}`;
}
