// Rule `compare-first`: finds out whether a folder whose times have changed has other bytes too. A start script's `chown -R` changes the
// time of change of every file, and must not cost a whole copy with each restart.

import * as fs from 'node:fs';
import { locate, type Path, parentOf } from '../../run-format/folder-entries.ts';
import { mtimeIn, statAt, targetAt, walk } from '../copy/disk.ts';
import { comparedChunks } from '../copy/file-bytes.ts';
import { treeOf } from '../copy/ready-copy.ts';
import type { Steps } from '../copy/steps.ts';
import type { Item } from '../copy/tree.ts';
import type { StoredPages } from '../launcher/site.ts';
import type { Layout } from './layout.ts';

/** The beginning and end of an epoch, in milliseconds since 1970. */
export interface EpochTimes {
  readonly from: number;
  readonly until: number;
}

/** Whether the folder has each of the cluster's files and links, so that its adoption loses none. */
export function* hasAllOf(root: string, stored: StoredPages): Steps<boolean> {
  for (const item of (yield* treeOf(stored)).items.values())
    for (const path of item.entry.kind === 'folder' ? [] : item.entry.paths)
      if (!(yield* isStored(root, path, item, stored))) return false;
  return true;
}

/**
 * The origin of a folder's contents. `stored`: each file and link of the folder is the cluster's. `ofEpoch`: the others were
 * last written during the epoch, as far as their times show. A copy with `cp -a` from that same epoch looks alike.
 */
export type Origin = 'stored' | 'ofEpoch' | 'unknown';

export function* originOf(layout: Layout, stored: StoredPages, epoch: EpochTimes): Steps<Origin> {
  const { path: root, isIgnored } = layout;
  const tree = yield* treeOf(stored);
  let origin: Origin = 'stored';
  for (const [path, stat] of walk(root, isIgnored)) {
    yield;
    if (!stat.isFile() && !stat.isSymbolicLink()) continue;
    const item = tree.at(path);
    if (item !== undefined && (yield* isStored(root, path, item, stored))) continue;
    if (!isOfEpoch(root, path, stat, epoch)) return 'unknown';
    origin = 'ofEpoch';
  }
  return origin;
}

/** A copy that keeps the time of its source is born later, and a file that was moved here changes its folder. */
function isOfEpoch(root: string, path: Path, stat: fs.BigIntStats, epoch: EpochTimes): boolean {
  const written = mtimeIn(stat);
  const born = Number(stat.birthtimeMs);
  if (written < epoch.from || written > epoch.until || born === 0 || born > epoch.until)
    return false;
  for (let folder = path; folder !== '';) {
    folder = parentOf(folder);
    if (mtimeIn(statAt(root, folder)!) > epoch.until) return false;
  }
  return true;
}

function* isStored(root: string, path: Path, item: Item, stored: StoredPages): Steps<boolean> {
  const { entry } = item;
  yield;
  if (entry.kind === 'link') return targetAt(root, path) === entry.target;
  const stat = statAt(root, path);
  if (entry.kind !== 'file' || !stat?.isFile() || Number(stat.size) !== entry.size) return false;
  const file = fs.openSync(locate(root, path), 'r');
  try {
    for (const { isEqual } of comparedChunks(file, item, stored)) {
      if (!isEqual) return false;
      yield;
    }
    return true;
  } finally {
    fs.closeSync(file);
  }
}
