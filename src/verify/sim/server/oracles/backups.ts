// The invariants of retention: a cluster keeps as many backups as it was told to, no server deletes the last good one,
// and older ones make room on a full volume.

import { basename } from '../../../../core/base/path.ts';
import type { KnownBackup } from '../platform/backup-volume.ts';
import type { Platform } from '../platform/platform.ts';
import type { Pod } from '../platform/pod.ts';
import { START_MS } from './exceptions.ts';

export function watchBackups(platform: Platform): void {
  const { backups, context } = platform;
  backups.onVerified = backup => checkPruned(platform, backup);
  backups.volume.onRemove = path => {
    const good = backups.good();
    const removed = good.find(({ name }) => name === basename(path));
    // A backup that was verified just now takes the place of a file of the same name.
    if (removed === undefined || backups.isReplacing(removed.name)) return;
    const last = good.findLast(one => isOfSameCluster(one, removed));
    context.judge.check('lastBackup', 0, last !== removed, () => {
      return `${removed.name} is deleted, the last good backup of its cluster in ${removed.owner}`;
    });
    checkEnoughLeft(platform, removed);
  };
}

/** Only a full volume is a reason to keep fewer. */
function checkEnoughLeft(platform: Platform, removed: KnownBackup): void {
  const { backups, context } = platform;
  if (platform.hadOutage('backups', context.world.nowMs - START_MS)) return;
  const left = backups.all().filter(one => one !== removed && isOfSameCluster(one, removed));
  const keep = keepOf(platform, removed);
  context.judge.check('retention', 0, left.length >= keep, () => {
    return `${removed.name} is deleted, which leaves ${left.length} of ${keep} backups`;
  });
}

/** Before a backup is added, the one before must have pruned, unless a fault can have interrupted it. */
function checkPruned(platform: Platform, added: KnownBackup): void {
  const { backups, context } = platform;
  if (Object.keys(context.judge.faults).length > 0) return;
  const { length } = backups.all().filter(one => one !== added && isOfSameCluster(one, added));
  const keep = keepOf(platform, added);
  context.judge.check('retention', 0, length <= keep, () => {
    return `${length} backups are kept instead of ${keep}`;
  });
}

function isOfSameCluster(one: KnownBackup, other: KnownBackup): boolean {
  return one.owner === other.owner && one.cluster === other.cluster;
}

function keepOf({ deployments }: Platform, { owner }: KnownBackup): number {
  return deployments.find(({ namespace }) => namespace === owner)!.values.config.backup!.keep;
}

/**
 * Returns a check of the backups on a full volume. Call it when the volume becomes full, and its result before the volume
 * has room again.
 */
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
