// The invariants of retention: no server deletes a cluster's last good backup, and older ones make room on a full volume.

import { basename } from '../../../base/path.ts';
import type { KnownBackup } from '../platform/backup-volume.ts';
import type { Platform } from '../platform/platform.ts';
import type { Pod } from '../platform/pod.ts';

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

/** Call it when the volume becomes full, and its result before the volume has room again. */
export function watchFullVolume({ backups, main, context }: Platform): () => void {
  const sinceMs = context.world.nowMs;
  const cluster = main.leader?.member?.membership.cluster;
  const isOwn = (one: KnownBackup) => one.owner === main.namespace && one.cluster === cluster;
  const own = () => backups.good().filter(isOwn);
  const [oldest, second] = own();
  // Removing an even older backup that is damaged makes room too.
  const [oldestFile] = backups.all().filter(isOwn);
  const hasFoundItFull = ({ member, container, log }: Pod) =>
    member?.membership.cluster === cluster &&
    log.some(
      ({ timeMs, fields }) =>
        timeMs > Math.max(sinceMs, container!.startedAtMs) &&
        fields.dir !== undefined &&
        /ENOSPC/.test(`${fields.error}`),
    );
  return () => {
    if (!own().includes(second!) || !main.pods.some(hasFoundItFull)) return;
    context.judge.check(
      'heals',
      0,
      own()[0] !== oldest || !backups.all().includes(oldestFile!),
      () => `${oldest!.name} keeps the backup volume full`,
    );
  };
}
