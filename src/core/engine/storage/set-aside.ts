// Sets the files of a damaged replica aside, so that its data directory can hold a new replica. They move into
// `damaged-N/` with their layout unchanged, and are never deleted. Those of a removed replica move into `removed-N/`.
//
// A data-loss marker exists throughout the move. After a crash the directory is therefore refused as damaged again, and
// the next repair continues in the same `damaged-N/`, whose README is written last.
//
// The empty file `UNVERIFIED` marks a folder that may hold acknowledged writes which the cluster lacks. The node reports a
// problem until an operator deletes that file, or the folder.

import type { PartialHistory } from '../raft/types.ts';
import {
  checkNoDataLossMarker,
  MARKER_FILE,
  RemovedError,
  removeDataLossMarker,
  writeDataLossMarker,
} from './data-loss-marker.ts';
import { type Disk, type Path, readSmallFile } from './disk.ts';
import { IDENTITY_FILE, readIdentity, replaceFile, writeIdentity } from './identity.ts';
import { LOG_DIR } from './log/segment.ts';
import { type Identity, StorageError } from './log-store.ts';
import { readNotes, writeNote } from './notes.ts';
import { readCommittedHistory } from './salvage/committed-history.ts';
import { SNAPSHOT_DIR } from './snapshots/files.ts';

const SET_ASIDE = /^(?:damaged|removed)-(\d{1,9})$/;
const README = 'README';
export const UNVERIFIED = 'UNVERIFIED';
/** The files of a state machine that keeps its state on disk. */
export const DATABASE_DIR = 'db';
const MARKER_REASON =
  'STORAGE_LOST: this replica was replaced, and its files were being set aside when the node stopped.';

/** The only files and directories that move. Anything else, such as a peer key or a user's file, stays in place. */
const REPLICA_FILES = [LOG_DIR, SNAPSHOT_DIR, DATABASE_DIR, 'followed', 'diverged', 'answers'];

/** A locked data directory that could not be opened. */
export interface DamagedStore {
  /** Null if the identity file is missing or damaged. */
  readonly identity: Identity | null;
  /** Why the replica's history conflicts with its cluster's, if it has stopped for that reason. */
  readonly diverged?: string | undefined;
  /** What the intact parts of the log and the snapshot files have committed. */
  readHistory?(): Promise<PartialHistory>;
  /** Stores `diverged` for the next start. */
  markDiverged?(reason: string): Promise<void>;
  /** Moves the files aside and gives the directory a new identity. Resolves to the path of the moved files. */
  setAside(next: Identity, reason: string): Promise<string>;
  close(): Promise<void>;
}

export interface SetAsideFacts {
  readonly isRemoved: boolean;
  /** The cluster is known to have every write in the files. */
  readonly isVerified: boolean;
}

export interface RepairableStore extends DamagedStore {
  setAside(next: Identity, reason: string, facts?: SetAsideFacts): Promise<string>;
}

/** Lists the folders that were set aside without verification. A store on a disk implements it. */
export interface UnverifiedFolders {
  /** The paths of the folders that had the file `UNVERIFIED` when the store was opened. */
  readonly unverified: readonly string[];
  findUnverified(): Promise<string[]>;
}

/** The folders that were set aside, and an estimate of the room that the new replica needs beside them. */
export interface SetAsideRoom {
  readonly folders: readonly string[];
  readonly neededBytes: number;
  readonly freeBytes: number;
}

/** Locks the directory, and changes nothing in it. */
export async function openDamagedStore(disk: Disk): Promise<RepairableStore> {
  const lock = await disk.lock('lock');
  try {
    const names = await disk.list('');
    const { diverged } = names.includes('diverged') ? await readNotes(disk, ['diverged']) : {};
    const identity = await readableIdentity(disk, names);
    return {
      identity,
      diverged,
      readHistory: () => readCommittedHistory(disk, identity),
      markDiverged: reason => markDiverged(disk, reason),
      setAside: (next, reason, facts) => setAside(disk, next, reason, facts),
      close: () => lock.release(),
    };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Whether a data directory with these entries holds the files of a former replica. */
export function hasSetAside(names: readonly string[]): boolean {
  return names.some(name => SET_ASIDE.test(name));
}

/** The paths of the folders that were set aside and have the file `UNVERIFIED`. `names` lists the data directory. */
export async function findUnverified(disk: Disk, names: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  for (const name of names.filter(name => SET_ASIDE.test(name))) {
    // A folder that can't be read stops no node, and proves nothing.
    const files = await disk.list(name).catch(() => [UNVERIFIED]);
    if (files.includes(UNVERIFIED)) found.push(disk.describe(name));
  }
  return found;
}

/** The removal came from the other history, and its marker would keep `kontiki recover` from using these files. */
async function markDiverged(disk: Disk, reason: string): Promise<void> {
  await writeNote(disk, 'diverged', reason);
  const failure = await checkNoDataLossMarker(disk, await disk.list('')).catch(error => error);
  if (failure instanceof RemovedError) await removeDataLossMarker(disk);
}

async function readableIdentity(disk: Disk, names: readonly string[]): Promise<Identity | null> {
  try {
    return await readIdentity(disk, names);
  } catch (error) {
    if (error instanceof StorageError && error.code === 'CORRUPT') return null;
    throw error;
  }
}

async function setAside(
  disk: Disk,
  next: Identity,
  reason: string,
  { isRemoved, isVerified }: SetAsideFacts = { isRemoved: false, isVerified: false },
): Promise<string> {
  const names = await disk.list('');
  if (!names.includes(MARKER_FILE)) await writeDataLossMarker(disk, MARKER_REASON);
  const target = await targetDirectory(disk, names, isRemoved ? 'removed-' : 'damaged-');
  await disk.makeDir(target);
  await disk.syncDir('');
  // First, because after a crash the next repair compares only the files that have not moved yet.
  if (!isVerified) await markUnverified(disk, target);
  for (const name of REPLICA_FILES.filter(name => names.includes(name))) {
    await move(disk, name, target);
  }
  // Copied, not moved: after a crash the node still needs its id.
  if (names.includes(IDENTITY_FILE)) await copyIdentity(disk, target);
  await disk.syncDir(target);
  await disk.syncDir('');
  await replaceFile(disk, `${target}/${README}`, readme(reason));
  await disk.syncDir(target);
  await writeIdentity(disk, { ...next, begun: false });
  await removeDataLossMarker(disk);
  return disk.describe(target);
}

async function markUnverified(disk: Disk, target: Path): Promise<void> {
  const file = await disk.open(`${target}/${UNVERIFIED}`, 'ifMissing');
  await file.sync();
  await file.close();
  await disk.syncDir(target);
}

/** The directory of an interrupted move, or else a new one. */
async function targetDirectory(
  disk: Disk,
  names: readonly string[],
  prefix: string,
): Promise<Path> {
  const earlier = names.filter(name => name.startsWith(prefix));
  const last = Math.max(0, ...earlier.map(name => Number(SET_ASIDE.exec(name)?.[1] ?? 0)));
  const isInterrupted = last > 0 && !(await disk.list(prefix + last)).includes(README);
  return prefix + (isInterrupted ? last : last + 1);
}

async function move(disk: Disk, from: Path, target: Path): Promise<void> {
  const to = `${target}/${from}`;
  const isDirectory = from === LOG_DIR || from === SNAPSHOT_DIR;
  if (!isDirectory || disk.renamesDirectories === true) return disk.rename(from, to);
  // A file whose creation is not durable yet could otherwise reappear under its old name after a power loss.
  await disk.syncDir(from);
  await disk.makeDir(to);
  await disk.syncDir(target);
  for (const name of await disk.list(from)) await disk.rename(`${from}/${name}`, `${to}/${name}`);
  await disk.syncDir(to);
  await disk.syncDir(from);
}

async function copyIdentity(disk: Disk, target: Path): Promise<void> {
  const bytes = await readSmallFile(disk, IDENTITY_FILE);
  const copy = await disk.open(`${target}/${IDENTITY_FILE}`, 'ifMissing');
  await copy.write(0, bytes);
  await copy.sync();
  await copy.close();
}

function readme(reason: string): string {
  return (
    `These files belonged to a replica that its cluster has replaced. Delete this folder once the node is healthy, unless it has the file ${UNVERIFIED}: it may then hold acknowledged writes that the cluster lacks.\n` +
    `They were set aside because of this error: ${reason}\n`
  );
}
