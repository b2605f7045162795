// The invariant that no server deletes a cluster's last good backup.

import { basename } from '../../../base/path.ts';
import type { Platform } from '../platform/platform.ts';

export function watchBackups({ backups, context }: Platform): void {
  backups.volume.onRemove = path => {
    const good = backups.good();
    const removed = good.find(({ name }) => name === basename(path));
    // A backup that was verified just now takes the place of a file of the same name.
    if (removed === undefined || backups.isReplacing(removed.name)) return;
    const last = good.findLast(
      one => one.owner === removed.owner && one.cluster === removed.cluster,
    );
    context.judge.check('lastBackup', 0, last !== removed, () => {
      return `${removed.name} is deleted, the last good backup of its cluster in ${removed.owner}`;
    });
  };
}
