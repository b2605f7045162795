// Decides whether a node's stop, or its refusal to start, is an expected result of an injected fault.

import { causesOf, KontikiError } from '../../../core/base/errors.ts';
import { isRemoval } from '../../../core/engine/driver/errors.ts';
import { isRemovalReason } from '../../../core/engine/storage/data-loss-marker.ts';
import { StorageError } from '../../../core/engine/storage/log-store.ts';
import type { Member } from './member.ts';

/** An unfinished snapshot file. A node loses nothing without it. */
const BEGUN_SNAPSHOT = /snapshots\/(own|from)-/;

/** Returns the name of the expected failure, or null if the failure is unexpected. */
export function expectedFailureOf(member: Member, error: unknown): string | null {
  const { disk, shadow } = member;
  const code = codeOf(error);
  const corrupt = code === 'CORRUPT' || code === 'STORAGE_CORRUPT' || code === 'STORAGE_MISMATCH';
  if (member.isSettingAside && (corrupt || code === 'STORAGE_LOST')) return 'refusedDamage';
  if (corrupt && (shadow.lacksSome || needsDamagedFile(member))) return 'refusedDamage';
  if (code === 'STORAGE_LOST' && shadow.lostUpTo > 0) {
    // After a restart the node must detect the loss again by itself.
    return shadow.halted ? 'stoppedByLoss' : 'refusedLoss';
  }
  const hasLossMarker = code === 'LOST' || code === 'STORAGE_LOST';
  // A removed node's data-loss marker names the removal as its reason, but a crash may have left the marker empty.
  const isRemoved = hasLossMarker && (isRemoval(error) || isRemovalReason(shadow.condemnedFor));
  if (code === 'REMOVED' || isRemoved) return 'stoppedByRemoval';
  if (hasLossMarker && shadow.halted) return 'refusedCondemned';
  if (disk.syncFailed) return 'stoppedBySyncError';
  const full = code === 'FULL' || code === 'STORAGE_FULL';
  if (full && !causesOf(error).some(concernsBegunSnapshot)) return 'stoppedByFullDisk';
  return null;
}

/** A damaged snapshot file matters only if the state machine has to be restored from it. */
function needsDamagedFile({ shadow, incarnation, isRunning }: Member): boolean {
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
