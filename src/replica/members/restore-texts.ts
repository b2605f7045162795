// The operator's messages for empty initial members that wait because of a backup (members/restore.ts).

import type { RestoreWait } from '../../members/notices.ts';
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

function describe(checksum: string | null): string {
  return checksum === null ? 'no backup' : `one with the checksum ${checksum}`;
}
