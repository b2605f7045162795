// Rule `own-watcher`: looks at the paths that have had an event, and changes the next batch to what is there now. An event only says
// where to look. A renamed file is recognized by its inode, and keeps its blocks.

import type { BigIntStats } from 'node:fs';
import {
  type Access,
  type Entry,
  type FileEntry,
  fileEntry,
  type Path,
  parentOf,
} from '../../run-format/folder-entries.ts';
import { accessIn, listAt, mtimeIn, statAt, targetAt } from '../copy/disk.ts';
import { hasStamp, type Item } from '../copy/tree.ts';
import { inodeOf } from '../system/inode.ts';
import type { ReadSteps } from './block-comparer.ts';
import { BLOCK_BYTES, type FileReader } from './file-reader.ts';
import type { NextBatch } from './next-batch.ts';
import type { OpenFiles } from './open-files.ts';
import type { Change, Watcher } from './watcher.ts';

/**
 * The greatest depth of folders that is replicated. Rule `rebuilt-copy`: every node must be able to go through the tree,
 * which takes stack. No path within the system's limit has more folders.
 */
export const DEPTH_MAX = 2048;

/** The files that only SQLite may open (rule `read-only-wal`). */
export interface Reserved {
  has(path: Path): boolean;
  /** Throws if the file is one of them under another name. */
  checkIsOther(path: Path, inode: bigint): void;
}

export interface SurveyorParts {
  readonly root: string;
  readonly batch: NextBatch;
  readonly watcher: Watcher;
  readonly files: FileReader;
  readonly open: OpenFiles;
  readonly reserved: Reserved;
  /** Takes the place of the folder's own. */
  readonly rootAccess: Access | undefined;
  isIgnored(path: Path): boolean;
}

export class Surveyor {
  readonly #parts: SurveyorParts;
  readonly #byInode = new Map<bigint, Item>();
  /** Only files with several names. */
  readonly #readInRound = new Set<Item>();

  constructor(parts: SurveyorParts) {
    this.#parts = parts;
    for (const item of parts.batch.tree.items.values())
      if (item.entry.kind === 'file' && item.inode !== null) this.#byInode.set(item.inode, item);
  }

  *readChanged(scans: boolean): ReadSteps {
    const { batch, watcher } = this.#parts;
    this.#readInRound.clear();
    const dirty = watcher.takeDirty();
    yield* this.#examineAll('', scans ? 'listed' : 'changed');
    for (const [path, change] of dirty)
      if (batch.tree.at(parentOf(path))?.entry.kind === 'folder')
        yield* this.#examineAll(path, change);
  }

  /** Gives the path to the file with this inode. If the inode was used again instead, all its blocks will differ. */
  fileFor(path: Path, stat: BigIntStats): Item {
    const { batch } = this.#parts;
    const inode = inodeOf(stat);
    const present = batch.tree.at(path);
    // A tree that was made from the rows has no inodes.
    const unseen = present?.inode === null && present.entry.kind === 'file' ? present : undefined;
    let item = this.#byInode.get(inode) ?? unseen;
    if (item !== present) this.unname(path);
    if (item === undefined) {
      const content = { size: 0, block: BLOCK_BYTES, mtimeMs: mtimeIn(stat) };
      item = batch.add(fileEntry([path], accessIn(stat), content));
    } else if (item !== present) {
      // The new name of a rename can be seen before the event of the old one is queued.
      if (item.entry.paths.length >= stat.nlink)
        for (const old of item.entry.paths) if (!this.#hasInode(old, inode)) this.unname(old);
      batch.set(item.id, { ...(item.entry as FileEntry), paths: [...item.entry.paths, path] });
    }
    item.inode = inode;
    this.#byInode.set(inode, item);
    return item;
  }

  /** Takes the path out of the tree, and a folder's contents too. */
  unname(path: Path): void {
    const { batch, watcher } = this.#parts;
    const item = batch.tree.at(path);
    if (item === undefined) return;
    if (item.entry.kind === 'folder') {
      for (const child of [...batch.tree.childrenOf(path).keys()]) this.unname(child);
      watcher.retire(path);
    }
    const paths = item.entry.paths.filter(one => one !== path);
    // A write under this name has changed the file's other names too.
    if (paths.length > 0 && !this.#readInRound.has(item)) watcher.mark(paths[0]!, 'changed');
    batch.set(item.id, { ...item.entry, paths });
  }

  /** Only SQLite may open the file from now on. */
  release(item: Item): void {
    this.#parts.watcher.retire(item);
    this.#parts.files.forget(item);
  }

  forget(item: Item): void {
    this.release(item);
    if (item.inode !== null && this.#byInode.get(item.inode) === item)
      this.#byInode.delete(item.inode);
  }

  #hasInode(path: Path, inode: bigint): boolean {
    const stat = statAt(this.#parts.root, path);
    return stat !== null && inodeOf(stat) === inode;
  }

  /** A folder comes before its contents. Nested generators would overflow the stack in a deep tree. */
  *#examineAll(path: Path, why: Change | 'listed'): ReadSteps {
    const rest: Path[] = [];
    yield* this.#examine(path, why, rest);
    while (rest.length > 0) yield* this.#examine(rest.pop()!, 'listed', rest);
  }

  /** @param rest Gets the contents of a folder that must be examined too, the first one last. */
  *#examine(path: Path, why: Change | 'listed', rest: Path[]): ReadSteps {
    const { root, reserved, files, open, watcher, isIgnored } = this.#parts;
    if (reserved.has(path)) return;
    yield;
    const stat = statAt(root, path);
    if (stat?.isDirectory()) return this.#examineFolder(path, stat, why, rest);
    if (path === '') throw replacedError(root);
    if (stat === null || isIgnored(path)) return this.unname(path);
    if (stat.isFile()) {
      reserved.checkIsOther(path, inodeOf(stat));
      const item = this.fileFor(path, stat);
      // A write under a name that is ignored or outside the folder makes no event in any watched folder.
      if (stat.nlink > item.entry.paths.length) watcher.watchFile(item, path);
      else watcher.retire(item);
      // No event has shown who has opened the file before it got this name, or before its folder was watched.
      if (why !== 'changed') files.opened(item);
      const isKnown = hasStamp(item, stat) && open.isOld(stat.ctimeNs) && open.isTrusted(item);
      if (why === 'listed' && isKnown) return open.closeIfUnused(item);
      const hasOtherNames = stat.nlink > 1 || item.entry.paths.length > 1;
      if ((yield* files.read(path, item, stat)) && hasOtherNames) this.#readInRound.add(item);
      return;
    }
    const target = stat.isSymbolicLink() ? targetAt(root, path) : null;
    // Sockets, pipes and devices hold no data.
    if (target === null) this.unname(path);
    else this.#name(path, { kind: 'link', paths: [path], target });
  }

  /** An ignored folder stays as an empty one, because applications expect their folders. */
  #examineFolder(path: Path, stat: BigIntStats, why: Change | 'listed', rest: Path[]): void {
    const { root, batch, watcher, isIgnored } = this.#parts;
    if (isIgnored(parentOf(path))) return this.unname(path);
    if (path.length > DEPTH_MAX && path.split('/').length > DEPTH_MAX)
      throw new Error(
        `${root} has more than ${DEPTH_MAX} folders within each other, which the launcher can't replicate. Let the application limit that`,
      );
    const access = (path === '' && this.#parts.rootAccess) || accessIn(stat);
    const item = this.#name(path, { kind: 'folder', paths: [path], ...access });
    const hasSameInode = item.inode === inodeOf(stat);
    if (path === '' && item.inode !== null && !hasSameInode) throw replacedError(root);
    item.inode = inodeOf(stat);
    // A folder that was renamed, even there and back, has had events under another path.
    if (why === 'changed' && hasSameInode && (watcher.has(path) || !watcher.hasEvents)) return;
    const known = [...batch.tree.childrenOf(path).keys()];
    if (isIgnored(path)) {
      for (const child of known) this.unname(child);
      return;
    }
    watcher.watch(path);
    for (const child of [...new Set([...listAt(root, path), ...known])].reverse()) rest.push(child);
  }

  #name(path: Path, entry: Entry): Item {
    const { batch } = this.#parts;
    const present = batch.tree.at(path);
    if (present?.entry.kind === entry.kind) return batch.set(present.id, entry);
    this.unname(path);
    return batch.add(entry);
  }
}

function replacedError(root: string): Error {
  return new Error(
    `${root} itself was moved, deleted or replaced. The cluster keeps its own copy. To load another folder, use \`kontiki replace\``,
  );
}
