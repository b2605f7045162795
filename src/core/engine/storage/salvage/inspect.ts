// Examines a data directory that may be damaged: takes its lock, lists the damage, and reads whatever is intact.
// Nothing in the directory changes.

import type { PersistentState, SnapshotMeta } from '../../raft/types.ts';
import { derivedBirth } from '../../wire/derived-identity.ts';
import { checkNoDataLossMarker, RemovedError } from '../data-loss-marker.ts';
import type { Disk } from '../disk.ts';
import { readIdentity, type StoredIdentity } from '../identity.ts';
import { recoverLog } from '../log/recovery.ts';
import { LOG_DIR, segmentNumbers } from '../log/segment.ts';
import { type Identity, type SnapshotReader, StorageError } from '../log-store.ts';
import { readRecoveryRecord } from '../recovery-record.ts';
import { SnapshotFiles } from '../snapshots/files.ts';
import { readOnlyDisk } from './read-only-disk.ts';
import { isSalvageUnfinished } from './rewrite.ts';
import { type ScannedLog, scanLog } from './scan-log.ts';

export interface Inspection {
  readonly disk: Disk;
  /** Null if the identity file is missing or damaged, or the directory has never had a log. */
  readonly identity: Identity | null;
  /** One sentence for each problem that keeps the log from being opened. */
  readonly damage: readonly string[];
  /** The directory has a data-loss marker, so it is known to lack acknowledged entries. */
  readonly isMarked: boolean;
  /** An accepted salvage was interrupted. */
  readonly isUnfinished: boolean;
  /** The log as a normal start would read it; null if it is empty or damaged. */
  readonly recovered: PersistentState | null;
  readonly log: ScannedLog;
  /** The snapshots whose whole content is intact, newest first. */
  readonly snapshots: readonly SnapshotMeta[];
  /** One sentence for each other snapshot file. */
  readonly snapshotDamage: readonly string[];
  openSnapshot(meta: SnapshotMeta): Promise<SnapshotReader | null>;
  /** Releases the lock. */
  close(): Promise<void>;
}

/**
 * Locks a data directory, and reads what is intact in it. Rejects with a StorageError if the directory is locked, of a newer
 * format, or belongs to a removed node.
 */
export async function inspectDirectory(disk: Disk): Promise<Inspection> {
  const lock = await disk.lock('lock');
  try {
    return { disk, ...(await inspect(readOnlyDisk(disk))), close: () => lock.release() };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

async function inspect(disk: Disk): Promise<Omit<Inspection, 'disk' | 'close'>> {
  const damage: string[] = [];
  const names = await disk.list('');
  await orDamage(checkNoDataLossMarker(disk, names), damage);
  const isMarked = damage.length > 0;
  const stored = await orDamage(readIdentity(disk, names), damage);
  const heir = await orDamage(readRecoveryRecord(disk, names), damage);
  const hasLog = (await segmentNumbers(disk)).length > 0;
  if (hasLog && !names.includes('identity')) damage.push(`${disk.describe('identity')} is missing`);
  const isUsed = stored !== null && (stored.begun || hasLog);
  const identity = isUsed ? { ...identityOf(stored), heir } : null;
  const log = await scanLog(disk, identity);
  const read = await orDamage(recoverLog(disk, log.owner, 0), damage);
  if (read?.state === null && stored?.begun === true) {
    damage.push(`${disk.describe(LOG_DIR)} is missing or empty`);
  }
  return {
    identity,
    damage,
    isMarked,
    isUnfinished: await isSalvageUnfinished(disk),
    recovered: read?.state ?? null,
    log,
    ...(await inspectSnapshots(disk, log.owner?.clusterId ?? 0)),
  };
}

function identityOf({ begun: _, ...identity }: StoredIdentity): Identity {
  return { birth: derivedBirth(identity.clusterId, identity.nodeId), ...identity };
}

async function inspectSnapshots(
  disk: Disk,
  clusterId: number,
): Promise<Pick<Inspection, 'snapshots' | 'snapshotDamage' | 'openSnapshot'>> {
  const files = new SnapshotFiles(disk, clusterId);
  await files.open();
  const snapshotDamage = [...files.warnings];
  const snapshots: SnapshotMeta[] = [];
  for (const meta of files.all) {
    const reader = (await files.openReader(meta))!;
    if (await orDamage(readToEnd(reader), snapshotDamage)) snapshots.push(meta);
  }
  snapshots.sort((a, b) => b.last.index - a.last.index);
  return { snapshots, snapshotDamage, openSnapshot: meta => files.openReader(meta) };
}

async function readToEnd(reader: SnapshotReader): Promise<true> {
  try {
    for await (const _ of reader.content());
    return true;
  } finally {
    await reader.close();
  }
}

/** Resolves to null if the check finds damage, and records the finding without the advice that follows it. */
async function orDamage<T>(check: Promise<T>, damage: string[]): Promise<T | null> {
  try {
    return await check;
  } catch (error) {
    const isDamage =
      error instanceof StorageError && (error.code === 'CORRUPT' || error.code === 'LOST');
    if (!isDamage || error instanceof RemovedError) throw error;
    damage.push(error.message.split(/\. (?=[A-Z])/)[0]!);
    return null;
  }
}
