// Rule `audit`: looks for a change of which the system has given no event. The next batch replicates what it finds, and the verdict
// names it, because answers have passed without it.

import type { BigIntStats } from 'node:fs';
import type { FileEntry, Path } from '../../run-format/folder-entries.ts';
import { listAt, mtimeIn, statAt } from '../copy/disk.ts';
import { hasStamp, type Item, type Tree } from '../copy/tree.ts';
import { inodeOf } from '../system/inode.ts';
import type { FileReader } from './file-reader.ts';
import type { OpenFiles } from './open-files.ts';
import type { Reserved } from './surveyor.ts';
import type { Watcher } from './watcher.ts';

export interface AuditParts {
  readonly root: string;
  readonly tree: Tree;
  readonly watcher: Watcher;
  readonly open: OpenFiles;
  readonly files: FileReader;
  readonly reserved: Reserved;
  isIgnored(path: Path): boolean;
  onUnreported(path: Path): void;
}

/**
 * Checks one file or folder for changes that no event has reported. Call it between batches, when the tree has every change
 * for which no event is pending.
 */
export function audit(item: Item, parts: AuditParts): void {
  const [path] = item.entry.paths;
  if (path === undefined || parts.reserved.has(path) || parts.isIgnored(path)) return;
  if (item.entry.kind === 'folder') auditFolder(path, parts);
  else if (item.entry.kind === 'file' && !parts.files.isLockTable(item))
    auditFile(item, path, parts);
}

function auditFile(item: Item, path: Path, parts: AuditParts): void {
  const { root, watcher, open, files } = parts;
  const stat = statAt(root, path);
  if (hasStamp(item, stat)) return;
  watcher.read();
  const isExpected =
    item.changedNs === null || open.has(item) || item.entry.paths.some(one => watcher.covers(one));
  if (!isExpected && watcher.hasEvents && wasWritten(item, stat)) {
    open.pin(item);
    parts.onUnreported(path);
  }
  files.suspects.add(item);
  watcher.mark(path, 'changed');
}

/** A new hard link changes only the time of change. The copy's times of modification are rounded. */
function wasWritten(item: Item, stat: BigIntStats | null): boolean {
  const { size, mtimeMs } = item.entry as FileEntry;
  if (stat === null || inodeOf(stat) !== item.inode) return true;
  return Number(stat.size) !== size || Math.abs(mtimeIn(stat) - mtimeMs) >= 0.01;
}

function auditFolder(folder: Path, parts: AuditParts): void {
  const { root, tree, watcher, reserved, isIgnored } = parts;
  const known = new Set(tree.childrenOf(folder).keys());
  const differing = known.symmetricDifference(new Set(listAt(root, folder)));
  for (const path of differing) {
    if (reserved.has(path) || isIgnored(path)) continue;
    if (!known.has(path) && !holdsData(statAt(root, path))) continue;
    watcher.read();
    if (watcher.hasEvents && !watcher.covers(path)) parts.onUnreported(path);
    watcher.mark(path, 'renamed');
  }
}

function holdsData(stat: BigIntStats | null): boolean {
  return stat !== null && (stat.isFile() || stat.isDirectory() || stat.isSymbolicLink());
}
