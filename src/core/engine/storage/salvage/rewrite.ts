// Replaces the log of a damaged directory with a new one, and keeps the old files in `salvaged-N/`. The segments go to
// `log/salvaged-N/`, because the log may be on another file system.
//
// A data-loss marker keeps the node from starting until the last step. The new log is complete before any old file is
// moved, and a scan reads both. So a salvage that was interrupted at any point can be repeated, and loses no more.

import type { LogId, PersistentState } from '../../raft/types.ts';
import { type Disk, type Path, readSmallFile } from '../disk.ts';
import { replaceFile, writeIdentity } from '../identity.ts';
import { LOG_DIR, segmentNumbers, segmentPath } from '../log/segment.ts';
import { Wal } from '../log/wal.ts';
import type { Identity } from '../log-store.ts';
import { LOG_DEFAULTS } from '../open.ts';
import { DATABASE_DIR } from '../set-aside.ts';
import { nameOf, SNAPSHOT_DIR } from '../snapshots/files.ts';

const PREFIX = 'salvaged-';
const KEPT = /^salvaged-(\d{1,9})$/;
const MARKER = 'condemned';
/** These files describe the old log, and would mislead the node about the new one. */
const OBSOLETE_FILES = ['followed', 'diverged', 'answers'];
/** The content of the marker during a salvage. It is a stored format: a later start compares it. */
const UNFINISHED =
  'a recovery of this directory was interrupted; run `kontiki recover` or recoverCluster() again.';
const APPEND_BYTES_TARGET = 4 * 1024 * 1024;

export async function isSalvageUnfinished(disk: Disk): Promise<boolean> {
  if (!(await disk.list('')).includes(MARKER)) return false;
  return new TextDecoder().decode(await readSmallFile(disk, MARKER)) === UNFINISHED;
}

/** The directory in which the next salvage keeps the old files. */
export async function nextKeptDirectory(disk: Disk): Promise<Path> {
  const names = [...(await disk.list('')), ...(await disk.list(LOG_DIR))];
  return PREFIX + (Math.max(0, ...names.map(name => Number(KEPT.exec(name)?.[1] ?? 0))) + 1);
}

/** Copies the small files that will be overwritten, and blocks the directory until finishSalvage() is done. */
export async function beginSalvage(disk: Disk, kept: Path): Promise<void> {
  const names = await disk.list('');
  await disk.makeDir(kept);
  for (const name of ['identity', MARKER].filter(name => names.includes(name))) {
    const copy = await disk.open(`${kept}/${name}`, 'ifMissing');
    await copy.write(0, await readSmallFile(disk, name));
    await copy.sync();
    await copy.close();
  }
  for (const dir of [kept, '']) await disk.syncDir(dir);
  await replaceFile(disk, MARKER, UNFINISHED);
}

/** Moves a library's database to the old files. */
export function moveDatabase(disk: Disk, kept: Path): Promise<void> {
  return moveAll(disk, [DATABASE_DIR], { from: '', to: kept });
}

export interface SalvagedData {
  readonly identity: Identity;
  readonly state: PersistentState;
  /** The snapshot file that the new log depends on; null if there is none. */
  readonly snapshot: LogId | null;
}

export async function finishSalvage(disk: Disk, kept: Path, data: SalvagedData): Promise<void> {
  for (const dir of [LOG_DIR, SNAPSHOT_DIR]) await disk.makeDir(dir);
  await writeIdentity(disk, { ...data.identity, begun: true });
  const old = await segmentNumbers(disk);
  await writeLog(disk, data, (old.at(-1) ?? 0) + 1);
  const segments = old.map(number => segmentPath(number).slice(LOG_DIR.length + 1));
  await moveAll(disk, segments, { from: LOG_DIR, to: `${LOG_DIR}/${kept}` });
  const needed = data.snapshot === null ? null : nameOf(data.snapshot);
  const snapshots = (await disk.list(SNAPSHOT_DIR)).filter(name => name !== needed);
  await moveAll(disk, snapshots, { from: SNAPSHOT_DIR, to: kept });
  const obsolete = (await disk.list('')).filter(name => OBSOLETE_FILES.includes(name));
  await moveAll(disk, obsolete, { from: '', to: kept });
  await disk.remove(MARKER);
  await disk.syncDir('');
}

async function writeLog(
  disk: Disk,
  { identity, state }: SalvagedData,
  nextNumber: number,
): Promise<void> {
  const empty = { state: null, shape: null, segments: [], warnings: [] };
  const chain = { nextNumber, nextSequence: 1, previousCrc: 0 };
  const wal = new Wal(disk, identity, LOG_DEFAULTS, { ...empty, ...chain });
  try {
    await wal.bootstrap(state.hardState, state.snapshot, []);
    for (const entries of inPortions(state.entries)) {
      await new Promise<void>((resolve, reject) => {
        const batch = { hardState: null, snapshot: null, entries };
        wal.append(batch, error => (error === null ? resolve() : reject(error)));
      });
    }
  } finally {
    await wal.close();
  }
}

/** Splits the entries, so that few bytes wait in memory for the disk. */
function* inPortions(entries: PersistentState['entries']): Iterable<PersistentState['entries']> {
  let from = 0;
  let bytes = 0;
  for (const [i, { data }] of entries.entries()) {
    bytes += data.length;
    if (bytes < APPEND_BYTES_TARGET && i < entries.length - 1) continue;
    yield entries.slice(from, i + 1);
    from = i + 1;
    bytes = 0;
  }
}

async function moveAll(
  disk: Disk,
  names: readonly string[],
  { from, to }: { readonly from: Path; readonly to: Path },
): Promise<void> {
  if (names.length === 0) return;
  await disk.makeDir(to);
  await disk.syncDir(from);
  const prefix = from === '' ? '' : `${from}/`;
  for (const name of names) await disk.rename(prefix + name, `${to}/${name}`);
  await disk.syncDir(to);
  await disk.syncDir(from);
}
