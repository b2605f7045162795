// A node that stops by itself, or refuses to start, must have a good reason: something that we broke
// and that it can't do without.

import { causesOf, KontikiError } from '../../base/errors.ts';
import { isRemoval } from '../../replica/driver/errors.ts';
import { isRemovalReason } from '../../storage/data-loss-marker.ts';
import { StorageError } from '../../storage/log-store.ts';
import type { Member } from './member.ts';

/** A snapshot that was no more than begun. Without it a node has all that it had before. */
const BEGUN_SNAPSHOT = /snapshots\/(own|from)-/;

/** The mark of the reason; null when there is none. */
export function excuseOf(member: Member, error: unknown): string | null {
  const { disk, shadow } = member;
  const code = codeOf(error);
  const corrupt = code === 'CORRUPT' || code === 'STORAGE_CORRUPT' || code === 'STORAGE_MISMATCH';
  if (corrupt && (shadow.lacksSome || missesDamaged(member))) return 'refusedDamage';
  if (code === 'STORAGE_LOST' && shadow.lostUpTo > 0) {
    // Started again, the node is to refuse by itself.
    return shadow.halted ? 'stoppedByLoss' : 'refusedLoss';
  }
  const isCondemned = code === 'LOST' || code === 'STORAGE_LOST';
  // The data of a removed node says so as well when the node is started again.
  // A crash may have left the mark without its reason.
  const isRemoved = isCondemned && (isRemoval(error) || isRemovalReason(shadow.condemnedFor));
  if (code === 'REMOVED' || isRemoved) return 'stoppedByRemoval';
  if (isCondemned && shadow.halted) return 'refusedCondemned';
  if (disk.syncFailed) return 'stoppedBySyncError';
  const full = code === 'FULL' || code === 'STORAGE_FULL';
  if (full && !causesOf(error).some(concernsBegunSnapshot)) return 'stoppedByFullDisk';
  return null;
}

/** A damaged snapshot file is missed only by a state machine that has to begin with it. */
function missesDamaged({ shadow, incarnation, isRunning }: Member): boolean {
  const file = /^snapshots\/(\d+)-/.exec(shadow.damagedAt ?? '');
  if (!shadow.damaged || file === null || isRunning) return shadow.damaged;
  const has = incarnation?.machine?.applied.index ?? 0;
  return has < shadow.beginsAt && Number(file[1]) === shadow.beginsAt;
}

function concernsBegunSnapshot(error: Error): boolean {
  return error instanceof StorageError && BEGUN_SNAPSHOT.test(error.path ?? '');
}

function codeOf(error: unknown): string {
  if (error instanceof KontikiError || error instanceof StorageError) return error.code;
  return '';
}
