// Rule `ready-copy`: applies the rows of later batches to a copy. Afterwards each block is that of the last of these batches, or has a
// row of a still later one. So the copy is exact if no batch has come meanwhile.

import * as fs from 'node:fs';
import {
  blockCountOf,
  type Entry,
  type FileEntry,
  locate,
  type Path,
} from '../../run-format/folder-entries.ts';
import { BLOCKS_MAX, LAST_NUMBER, ROWS_MAX, type RowKey } from '../../run-format/page-tables.ts';
import type { StoredPages } from '../launcher/site.ts';
import { inodeOf } from '../system/inode.ts';
import { type Copy, makeLink } from './check-copy.ts';
import { makeFolder, removeAt, statAt } from './disk.ts';
import { compareFile, createFile, finishFile, openFile, writeAt } from './file-bytes.ts';
import { checkRoom, roomOf } from './room.ts';
import type { Steps } from './steps.ts';
import { hasStamp, type Item } from './tree.ts';

/** The entries that have changed, by their ids. */
export type News = ReadonlyMap<number, Entry | null>;

/** The files that the update changes, each with whether it had its stamp before. */
type Changed = Map<Item, boolean>;

/** Updates the copy from the batch `from` to that of `stored`. `news` has the entries that have changed between the two. */
export function* updateCopy(copy: Copy, from: number, news: News, stored: StoredPages): Steps {
  const { root, tree } = copy;
  const changed: Changed = new Map();
  let growth = 0;
  for (const [id, entry] of news) growth += roomOf(entry) - roomOf(tree.items.get(id)?.entry);
  checkRoom(root, growth);
  const doubted = [...news].filter(([id, entry]) =>
    hasOtherHoles(entry, tree.items.get(id)?.entry),
  );
  yield* changeNames(copy, news, changed);
  yield* writeBlocks(copy, from, stored, changed);
  for (const [id] of doubted) for (const _ of compareFile(root, tree.items.get(id)!, stored)) yield;
  for (const [item, wasStamped] of changed) {
    yield* finishFile(root, item);
    if (!wasStamped) item.changedNs = null;
  }
}

/** A renamed file waits in a folder beside the copy, because its new name may not be free yet. */
function* changeNames({ root, tree }: Copy, news: News, changed: Changed): Steps {
  const pool = `${root}-moving`;
  const placed: number[] = [];
  const pooled = new Set<number>();
  const leftFolders: Path[] = [];
  for (const [id, entry] of news) {
    const item = tree.items.get(id);
    const old = item?.entry;
    const staysFile = old?.kind === 'file' && entry?.kind === 'file';
    if (staysFile) noteChange(root, item!, changed);
    if (staysFile && old.paths.join('\0') === entry.paths.join('\0')) continue;
    if (entry !== null) placed.push(id);
    if (old?.kind === 'folder') leftFolders.push(...old.paths);
    else
      for (const path of old?.paths ?? []) {
        if (!staysFile || pooled.has(id)) yield* removeAt(root, path);
        else {
          if (pooled.add(id).size === 1) fs.mkdirSync(pool, { recursive: true });
          fs.renameSync(locate(root, path), `${pool}/${id}`);
          yield;
        }
      }
  }
  for (const [id, entry] of news) tree.set(id, entry);
  for (const path of leftFolders)
    if (tree.at(path)?.entry.kind !== 'folder') yield* removeAt(root, path);
  const items = placed.map(id => tree.items.get(id)!);
  // A folder's path is shorter than those of its contents.
  const rankOf = ({ entry }: Item) => (entry.kind === 'folder' ? entry.paths[0]!.length : 2 ** 30);
  for (const item of items.sort((a, b) => rankOf(a) - rankOf(b))) {
    const { id, entry } = item;
    const [first, ...others] = entry.paths as [Path, ...Path[]];
    if (entry.kind === 'folder') item.inode = inodeOf(yield* makeFolder(root, entry));
    else if (entry.kind === 'link') yield* makeLink(root, first, entry.target);
    else {
      // This node may ignore a path that the active one does not.
      for (const path of entry.paths) yield* removeAt(root, path);
      if (pooled.has(id)) fs.renameSync(`${pool}/${id}`, locate(root, first));
      else createFile(locate(root, first));
      for (const path of others) fs.linkSync(locate(root, first), locate(root, path));
      changed.getOrInsert(item, true);
    }
    yield;
  }
  if (pooled.size > 0) yield* removeAt(pool);
}

function* writeBlocks(copy: Copy, from: number, stored: StoredPages, changed: Changed): Steps {
  const { root, tree } = copy;
  let open = null as { readonly item: Item; readonly file: number } | null;
  try {
    for (let key: RowKey = { batch: from, number: LAST_NUMBER }; ;) {
      const rows = stored.rowsAfter(key);
      for (const { number, bytes } of rows) {
        const item = tree.items.get(Math.floor(number / BLOCKS_MAX));
        const block = number % BLOCKS_MAX;
        // Such a row is about to be deleted.
        if (item === undefined || block > blockCountOf(item.entry)) continue;
        const entry = item.entry as FileEntry;
        if (bytes.length > entry.block) continue;
        if (open?.item !== item) {
          if (open !== null) fs.closeSync(open.file);
          open = null;
          noteChange(root, item, changed);
          open = { item, file: openFile(root, item) };
        }
        // finishFile() cuts off the zeros beyond the end.
        const content = bytes.length === 0 ? Buffer.alloc(entry.block) : bytes;
        if (entry.holes !== undefined) checkRoom(root, content.length);
        writeAt(open.file, content, (block - 1) * entry.block);
      }
      if (rows.length < ROWS_MAX.blocks) return;
      key = rows.at(-1)!;
      yield;
    }
  } finally {
    if (open !== null) fs.closeSync(open.file);
  }
}

/** Whether the copy may have old bytes where the file has no rows. */
function hasOtherHoles(entry: Entry | null, old: Entry | undefined): boolean {
  if (entry?.kind !== 'file' || old?.kind !== 'file') return false;
  return entry.holes !== undefined && entry.holes !== old.holes;
}

function noteChange(root: string, item: Item, changed: Changed): void {
  changed.getOrInsertComputed(item, () => hasStamp(item, statAt(root, item.entry.paths[0]!)));
}
