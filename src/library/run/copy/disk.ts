// The system calls on the paths of a folder that another process may change at any time.

import * as fs from 'node:fs';
import { hasCode } from '../../../core/base/files.ts';
import {
  type Access,
  childOf,
  type FolderEntry,
  locate,
  type Path,
  parentOf,
  setAccess,
} from '../../run-format/folder-entries.ts';
import type { Steps } from './steps.ts';

/** The permission bits that let the launcher change a folder that it owns. */
export const OWNER_BITS = 0o700;

/** Runs a file system call. Returns null if the path has gone, or has become something else. */
export function unlessGone<T>(call: () => T): T | null {
  try {
    return call();
  } catch (error) {
    if (hasCode(error, 'ENOENT', 'ENOTDIR', 'ELOOP', 'EINVAL', 'ENXIO')) return null;
    throw error;
  }
}

/** The attributes of a path, or null if it has gone. Follows no link. */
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

/** The mode, owner and group in a path's attributes. A file loses the bits that would let it run as its owner. */
export function accessIn(stat: fs.BigIntStats): Access {
  const mode = Number(stat.mode) & (stat.isDirectory() ? 0o3777 : 0o777);
  return { mode, uid: Number(stat.uid), gid: Number(stat.gid) };
}

export function mtimeIn({ mtimeNs }: fs.BigIntStats): number {
  return Number(mtimeNs / 1000n) / 1000;
}

/** Yields each path below the folder in the order of their names, a folder before its contents. It takes any depth. */
export function* walk(
  root: string,
  skips: (path: Path) => boolean,
  folder: Path = '',
): Generator<[Path, fs.BigIntStats], void> {
  const rest = listAt(root, folder).sort().reverse();
  for (let path = rest.pop(); path !== undefined; path = rest.pop()) {
    const stat = skips(path) ? null : statAt(root, path);
    if (stat === null) continue;
    yield [path, stat];
    if (stat.isDirectory())
      for (const child of listAt(root, path).sort().reverse()) rest.push(child);
  }
}

/**
 * Removes a path with its contents. Unlike rm(), it takes any name and depth, and folders that the application has made
 * read-only.
 * @param attempt Makes each call. By default, the first error ends the removal.
 */
export function* removeAt(
  root: string,
  path: Path = '',
  attempt: (call: () => void) => void = call => call(),
): Steps {
  const rest = [path];
  const folders: Path[] = [];
  const removeOrList = (one: Path): void => {
    const stat = statAt(root, one);
    if (stat === null) return;
    if (!stat.isDirectory()) return fs.unlinkSync(locate(root, one));
    folders.push(one);
    unlock(root, one, stat);
    for (const child of listAt(root, one)) rest.push(child);
  };
  while (rest.length > 0) {
    attempt(() => removeOrList(rest.pop()!));
    yield;
  }
  for (const folder of folders.reverse()) {
    attempt(() => fs.rmdirSync(locate(root, folder)));
    yield;
  }
}

/** Removes a folder as far as the launcher can. The files in a folder of another user stay, for example. */
export function removeWhatCan(root: string): Steps {
  return removeAt(root, '', call => {
    try {
      call();
    } catch {
      // The rest still gives its room back.
    }
  });
}

/** Renames a path. overlayfs refuses that for a folder of a lower layer, as in a container's image, which then moves name by name. */
export function* moveAt(from: string, to: string, path: Path = ''): Steps {
  const stat = statAt(from, path);
  if (stat === null) return;
  yield;
  if (stat.isDirectory()) unlock(from, path, stat);
  try {
    return fs.renameSync(locate(from, path), locate(to, path));
  } catch (error) {
    if (!hasCode(error, 'EXDEV') || !stat.isDirectory()) throw error;
  }
  yield* makeFolder(to, { kind: 'folder', paths: [path], ...accessIn(stat) });
  for (const child of listAt(from, path)) yield* moveAt(from, to, child);
  fs.rmdirSync(locate(from, path));
}

/** Moves a path to the same place in another folder, where it replaces what is in its way. */
export function* moveInto(from: string, to: string, path: Path): Steps {
  yield* makeParents(to, parentOf(path));
  yield* removeAt(to, path);
  yield* moveAt(from, to, path);
}

export function* makeParents(root: string, folder: Path): Steps {
  if (folder !== '') yield* makeParents(root, parentOf(folder));
  const stat = statAt(root, folder);
  if (stat?.isDirectory()) return unlock(root, folder, stat);
  yield* removeAt(root, folder);
  fs.mkdirSync(locate(root, folder));
}

export function unlock(root: string, folder: Path, { mode }: fs.BigIntStats): void {
  if ((Number(mode) & OWNER_BITS) !== OWNER_BITS)
    fs.chmodSync(locate(root, folder), Number(mode) | OWNER_BITS);
}

/**
 * Creates the folder of an entry. Keeps a folder that is there, with its contents. The launcher can change it whatever its
 * mode.
 */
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
