// Rule `ready-copy`: makes a copy that may hold anything equal to its tree. That also takes back what a failed start has changed.

import * as fs from 'node:fs';
import { type FileEntry, locate, type Path } from '../../run-format/folder-entries.ts';
import type { StoredPages } from '../launcher/site.ts';
import { inodeOf } from '../system/inode.ts';
import { listAt, makeFolder, removeAt, statAt, targetAt } from './disk.ts';
import { compareFile, createFile, finishFile } from './file-bytes.ts';
import { checkRoom, roomOf, usedRoom } from './room.ts';
import type { Steps } from './steps.ts';
import { hasStamp, type Item, stamp, type Tree } from './tree.ts';

export interface Copy {
  readonly root: string;
  readonly tree: Tree;
  /** Gets each path of the copy that the tree lacks. */
  onStray(path: Path): Steps;
}

interface Unchecked {
  readonly path: Path;
  readonly item: Item;
  /** A file with a stamp, whose folder lacks no name. Once the time for the stamps has passed, it is not looked at. */
  readonly mayTrust: boolean;
}

interface Findings {
  /** The files without their stamp. */
  readonly doubted: Set<Item>;
  /** The files with several names, each with the one that was checked first. */
  readonly linked: Map<Item, Path>;
  growth: number;
}

/**
 * Compares the copy on the disk with the cluster's data. A file that has its stamp is not read.
 * @param stampsMs How long it compares stamps.
 * @param onProgress Gets the share of the comparison that is done.
 */
export function* checkCopy(
  copy: Copy,
  stored: StoredPages,
  stampsMs: number,
  onProgress: (share: number) => void,
): Steps {
  const trustsFrom = performance.now() + stampsMs;
  const findings: Findings = { doubted: new Set(), linked: new Map(), growth: 0 };
  const rest: Unchecked[] = [{ path: '', item: copy.tree.at('')!, mayTrust: false }];
  for (let next = rest.pop(); next !== undefined; next = rest.pop())
    if (!next.mayTrust || performance.now() < trustsFrom)
      yield* checkPath(copy, next, findings, rest);
  checkRoom(copy.root, findings.growth);
  const total = findings.doubted.values().reduce((sum, item) => sum + sizeOf(item), 0);
  let done = 0;
  for (const item of findings.doubted) {
    for (const bytes of compareFile(copy.root, item, stored)) {
      done += bytes;
      onProgress(done / total);
      yield;
    }
    yield* finishFile(copy.root, item);
  }
}

/** @param rest Gets a folder's contents. */
function* checkPath(
  copy: Copy,
  { path, item }: Unchecked,
  findings: Findings,
  rest: Unchecked[],
): Steps {
  const { root, tree } = copy;
  const { entry } = item;
  yield;
  if (entry.kind === 'file') return yield* checkFile(root, path, item, findings);
  if (entry.kind === 'link') return yield* makeLink(root, path, entry.target);
  item.inode = inodeOf(yield* makeFolder(root, entry));
  const children = tree.childrenOf(path);
  let missing = children.size;
  for (const child of listAt(root, path))
    if (children.has(child)) missing--;
    else yield* copy.onStray(child);
  for (const [child, one] of children) {
    const isPlain = one.entry.kind === 'file' && one.entry.paths.length === 1;
    const mayTrust = missing === 0 && isPlain && one.changedNs !== null;
    rest.push({ path: child, item: one, mayTrust });
  }
}

function* checkFile(root: string, path: Path, item: Item, findings: Findings): Steps {
  const stat = statAt(root, path);
  const first = findings.linked.get(item);
  if (first !== undefined) {
    if (stat !== null && inodeOf(stat) === inodeOf(statAt(root, first)!)) return;
    yield* removeAt(root, path);
    fs.linkSync(locate(root, first), locate(root, path));
    if (!findings.doubted.has(item)) stamp(item, statAt(root, path)!);
    return;
  }
  if (item.entry.paths.length > 1) findings.linked.set(item, path);
  if (hasStamp(item, stat)) return;
  item.changedNs = null;
  findings.doubted.add(item);
  // A second name may be another file of the tree, or somebody's own copy.
  const isReused = stat?.isFile() === true && stat.nlink === 1n;
  findings.growth += roomOf(item.entry) - (isReused ? usedRoom(stat) : 0);
  if (isReused) return;
  yield* removeAt(root, path);
  createFile(locate(root, path));
}

export function* makeLink(root: string, path: Path, target: Path): Steps {
  if (targetAt(root, path) === target) return;
  yield* removeAt(root, path);
  fs.symlinkSync(Buffer.from(target, 'latin1'), locate(root, path));
}

function sizeOf({ entry }: Item): number {
  return (entry as FileEntry).size;
}
