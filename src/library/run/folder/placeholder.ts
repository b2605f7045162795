// Rule `folder-limits`: what a standby has at the path of --dir. It is a read-only folder with an empty folder at each of the cluster's
// first paths. So `mkdir -p` works, and even root can't open the files that a command would look for.
//
// The record lists its paths before the first is made, and until the last is removed. So neither a kill nor a `chmod` turns a
// part of it into folders of the user.

import * as fs from 'node:fs';
import { locate, type Path, parentOf } from '../../run-format/folder-entries.ts';
import { listAt, statAt, unlock } from '../copy/disk.ts';
import type { Tree } from '../copy/tree.ts';

const MODE = 0o555;
const PATHS_MAX = 256;

/** The paths that are nearest to the root, and those of the databases. A folder comes before its contents. */
export function placeholdersOf(tree: Tree, databases: readonly Path[]): Path[] {
  const paths = new Set<Path>(['']);
  for (const folder of paths)
    for (const child of tree
      .childrenOf(folder)
      .keys()
      .take(PATHS_MAX - paths.size))
      paths.add(child);
  const add = (path: Path): void => {
    if (paths.has(path)) return;
    add(parentOf(path));
    paths.add(path);
  };
  for (const database of databases) add(database);
  return [...paths];
}

export function makePlaceholder(root: string, paths: readonly Path[]): void {
  for (const path of paths) fs.mkdirSync(locate(root, path));
  for (const path of paths) fs.chmodSync(locate(root, path), MODE);
}

/** Leaves a writable folder, with whatever else is in it. */
export function removePlaceholder(root: string, paths: readonly Path[]): void {
  const folders = new Set<Path>();
  for (const path of paths) {
    // A link in a folder's place would lead elsewhere.
    const stat = path === '' || folders.has(parentOf(path)) ? statAt(root, path) : null;
    if (!stat?.isDirectory()) continue;
    unlock(root, path, stat);
    folders.add(path);
  }
  for (const path of [...folders].reverse())
    if (path !== '' && listAt(root, path).length === 0) fs.rmdirSync(locate(root, path));
}

export function isReadOnly(root: string, path: Path = ''): boolean {
  const stat = statAt(root, path);
  return stat?.isDirectory() === true && (Number(stat.mode) & 0o777) === MODE;
}

/** The paths of a placeholder that 0.13 has left. That release did not record them, so only their mode shows them. */
export function unrecordedPlaceholder(root: string, path: Path = ''): Path[] {
  if (!isReadOnly(root, path)) return [];
  return [path, ...listAt(root, path).flatMap(child => unrecordedPlaceholder(root, child))];
}
