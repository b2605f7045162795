// What a launcher knows of its copy of the data: the cluster's entries, and the files on its disk that have their bytes. A
// single file is a tree whose root is that file. The ready copy hands its tree to the reader of an epoch, and gets it back.

import type { BigIntStats } from 'node:fs';
import { type Entry, type Path, parentOf } from '../../run-format/folder-entries.ts';
import { inodeOf } from '../system/inode.ts';

export interface Item {
  readonly id: number;
  entry: Entry;
  /** Null until the launcher has seen it on its disk. */
  inode: bigint | null;
  /** The file has the stored bytes while this is its time of change. Null if that is not known. */
  changedNs: bigint | null;
}

export function stamp(item: Item, stat: BigIntStats): void {
  const inode = inodeOf(stat);
  // An equal bigint would be a second object beside the key of the surveyor's map.
  if (item.inode !== inode) item.inode = inode;
  item.changedNs = stat.ctimeNs;
}

export function hasStamp({ entry, inode, changedNs }: Item, stat: BigIntStats | null): boolean {
  if (entry.kind !== 'file' || stat === null) return false;
  return changedNs === stat.ctimeNs && inode === inodeOf(stat) && entry.size === Number(stat.size);
}

const NO_CHILDREN: ReadonlyMap<Path, Item> = new Map();

export class Tree {
  readonly items = new Map<number, Item>();
  /** The root is the only child of null. */
  readonly #children = new Map<Path | null, Map<Path, Item>>();

  at(path: Path): Item | undefined {
    return this.#children.get(keyOf(path))?.get(path);
  }

  childrenOf(folder: Path): ReadonlyMap<Path, Item> {
    return this.#children.get(folder) ?? NO_CHILDREN;
  }

  /** The entries of one batch may be put in any order. */
  put(id: number, entry: Entry): Item {
    const item = this.items.get(id) ?? { id, entry, inode: null, changedNs: null };
    if (this.items.has(id) && item.entry.paths === entry.paths)
      return Object.assign(item, { entry });
    this.#unlink(item);
    item.entry = entry;
    this.items.set(id, item);
    for (const path of entry.paths)
      this.#children.getOrInsertComputed(keyOf(path), () => new Map()).set(path, item);
    return item;
  }

  set(id: number, entry: Entry | null): void {
    const item = this.items.get(id);
    if (entry !== null) this.put(id, entry);
    else if (item !== undefined) {
      this.#unlink(item);
      this.items.delete(id);
    }
  }

  #unlink(item: Item): void {
    for (const path of item.entry.paths) {
      const siblings = this.#children.get(keyOf(path));
      if (siblings?.get(path) !== item) continue;
      siblings.delete(path);
      if (siblings.size === 0) this.#children.delete(keyOf(path));
    }
  }
}

function keyOf(path: Path): Path | null {
  return path === '' ? null : parentOf(path);
}
