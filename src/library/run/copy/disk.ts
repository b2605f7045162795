// The system calls on the paths of a folder that another process may change at any time.

import * as fs from 'node:fs';
import { hasCode } from '../../../core/base/files.ts';
import {
  type Access,
  childOf,
  type FolderEntry,
  locate,
  type Path,
  setAccess,
} from '../../sqlite/import-export/folder-entries.ts';
import type { Steps } from './steps.ts';

/** The launcher can change a folder with these bits. */
export const OWNER_BITS = 0o700;

/** Null if the path has gone, or has become something else. */
export function unlessGone<T>(call: () => T): T | null {
  try {
    return call();
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR', 'ELOOP', 'EINVAL', 'ENXIO')) return null;
    throw error;
  }
}

/** Follows no link. */
export function statAt(root: string, path: Path): fs.BigIntStats | null {
  const options = { bigint: true, throwIfNoEntry: false } as const;
  return unlessGone(() => fs.lstatSync(locate(root, path), options) ?? null);
}

export function listAt(root: string, folder: Path): Path[] {
  const names = unlessGone(() => fs.readdirSync(locate(root, folder), 'latin1')) ?? [];
  return names.map(name => childOf(folder, name));
}

export function targetAt(root: string, path: Path): Path | null {
  return unlessGone(() => fs.readlinkSync(locate(root, path), 'latin1'));
}

/** A file loses the bits that would let it run as its owner. */
export function accessIn(stat: fs.BigIntStats): Access {
  const mode = Number(stat.mode) & (stat.isDirectory() ? 0o3777 : 0o777);
  return { mode, uid: Number(stat.uid), gid: Number(stat.gid) };
}

export function mtimeIn({ mtimeNs }: fs.BigIntStats): number {
  return Number(mtimeNs / 1000n) / 1000;
}

/** Yields each path below the folder in the order of their names, a folder before its contents. */
export function* walk(
  root: string,
  skips: (path: Path) => boolean,
  folder: Path = '',
): Generator<[Path, fs.BigIntStats], void> {
  for (const path of listAt(root, folder).sort()) {
    const stat = skips(path) ? null : statAt(root, path);
    if (stat === null) continue;
    yield [path, stat];
    if (stat.isDirectory()) yield* walk(root, skips, path);
  }
}

/** Unlike rm(), it takes any name, and folders that the application has made read-only. */
export function* removeAt(root: string, path: Path = ''): Steps {
  const stat = statAt(root, path);
  if (stat === null) return;
  yield;
  if (!stat.isDirectory()) return fs.unlinkSync(locate(root, path));
  unlock(root, path, stat);
  for (const child of listAt(root, path)) yield* removeAt(root, child);
  fs.rmdirSync(locate(root, path));
}

export function unlock(root: string, folder: Path, { mode }: fs.BigIntStats): void {
  if ((Number(mode) & OWNER_BITS) !== OWNER_BITS)
    fs.chmodSync(locate(root, folder), Number(mode) | OWNER_BITS);
}

/** Keeps a folder that is there, with its contents. The launcher can change it whatever its mode. */
export function* makeFolder(root: string, entry: FolderEntry): Steps<fs.BigIntStats> {
  const [path] = entry.paths as [Path];
  let stat = statAt(root, path);
  if (!stat?.isDirectory()) {
    yield* removeAt(root, path);
    fs.mkdirSync(locate(root, path), OWNER_BITS);
    stat = statAt(root, path)!;
  }
  setAccess(locate(root, path), { ...entry, mode: entry.mode | OWNER_BITS }, accessIn(stat));
  return stat;
}
