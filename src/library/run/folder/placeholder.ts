// Rule 28: what a standby has at the path of --dir. It is a read-only folder with an empty folder at each of the cluster's
// first paths. So `mkdir -p` works, and even root can't open the files that a command would look for.

import * as fs from 'node:fs';
import { locate, type Path, parentOf } from '../../sqlite/import-export/folder-entries.ts';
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

export function isPlaceholder(root: string, path: Path = ''): boolean {
  const stat = statAt(root, path);
  return stat?.isDirectory() === true && (Number(stat.mode) & 0o777) === MODE;
}

export function makePlaceholder(root: string, paths: readonly Path[]): void {
  for (const path of paths) fs.mkdirSync(locate(root, path));
  for (const path of paths) fs.chmodSync(locate(root, path), MODE);
}

/** Leaves a writable folder, with whatever else is in it. */
export function removePlaceholder(root: string, path: Path = ''): void {
  if (!isPlaceholder(root, path)) return;
  unlock(root, path, statAt(root, path)!);
  for (const child of listAt(root, path)) removePlaceholder(root, child);
  if (path !== '' && listAt(root, path).length === 0) fs.rmdirSync(locate(root, path));
}
