// Validates the structure of a database's trees, which LMDB trusts blindly. A wrong count or page number hides records
// without an error, or leads out of the file, which ends the process. So each tree must have as many records as its
// descriptor says, and each page may have only one use. Record contents are verified when read (checksum.ts).

import { outOfOrder } from '../bounds.ts';
import { damaged } from '../checksum.ts';
import { type File, Kind, PageMap, readNumber } from './page-map.ts';

/** The number of meta pages at the start of the file. */
export const META_PAGES = 2;
const TREE_BYTES = 48;
const FLAGS_AT = 4;
const DEPTH_AT = 6;
const RECORDS_AT = 32;
const ROOT_AT = 40;
const WORD_BYTES = 8;

export interface Tree {
  /** -1 when it is empty. */
  readonly root: number;
  /** Levels of pages; 0 when it is empty. */
  readonly depth: number;
  readonly records: number;
  /** They select another order of keys, or several values for a key. */
  readonly flags: number;
}

/** Decodes a tree descriptor, as found in a meta page or in the node of a named tree. */
export function treeAt(bytes: DataView, at: number): Tree {
  return {
    root: Number(bytes.getBigInt64(at + ROOT_AT, true)),
    depth: bytes.getUint16(at + DEPTH_AT, true),
    records: readNumber(bytes, at + RECORDS_AT),
    flags: bytes.getUint16(at + FLAGS_AT, true),
  };
}

/** Throws if a page of any tree is missing or invalid. The `main` tree lists the named trees. */
export function checkPages(file: File, free: Tree, main: Tree): void {
  const map = new PageMap(file);
  const check = new PageCheck(map);
  if (main.flags !== 0) throw invalid('list of tables');
  for (const { isTree, value } of check.tree(main, true).flatMap(leaf => map.records(leaf))) {
    const named = isTree && value.byteLength === TREE_BYTES ? treeAt(value, 0) : null;
    if (named?.flags !== 0) throw invalid('list of tables');
    check.tree(named);
  }
  for (const leaf of check.tree(free)) {
    for (const { value } of map.records(leaf)) check.freePages(value);
  }
}

class PageCheck {
  readonly #map: PageMap;
  readonly #isUsed: Uint8Array;

  constructor(map: PageMap) {
    this.#map = map;
    this.#isUsed = new Uint8Array(map.kinds.length).fill(1, 0, META_PAGES);
  }

  /** Returns its leaves. */
  tree({ root, depth, records, flags }: Tree, isMain = false): number[] {
    const { counts, links, withTrees, unordered } = this.#map;
    const use = (page: number, kind: number) => {
      this.#use(page, 1, kind);
      // A key that is out of order may have misled the last write, which a crash kept from being read back.
      if (flags === 0 && unordered.has(page)) throw outOfOrder();
    };
    if (depth === 0 && root !== -1) throw invalid('list of tables');
    let level = depth === 0 ? [] : [root];
    for (let above = depth - 1; above > 0; above--) {
      for (const branch of level) use(branch, Kind.BRANCH);
      level = level.flatMap(branch => links.get(branch)!);
    }
    let found = 0;
    for (const leaf of level) {
      use(leaf, Kind.LEAF);
      if (withTrees.has(leaf) !== isMain) throw lost(leaf);
      found += counts[leaf]!;
      const large = links.get(leaf) ?? [];
      for (let i = 0; i < large.length; i += 2) {
        if (counts[large[i]!] !== large[i + 1]) throw lost(large[i]!);
        this.#use(large[i]!, large[i + 1]!, Kind.OVERFLOW);
      }
    }
    if (found !== records) throw damaged(`a table has ${found} records instead of ${records}`);
    return level;
  }

  /**
   * Checks a record of the free list, once the trees are checked. Its first word counts the others. A positive word is a
   * page, and a negative one before it says how many pages are free from there on.
   */
  freePages(list: DataView): void {
    const end = list.byteLength < WORD_BYTES ? Infinity : WORD_BYTES * (1 + readNumber(list, 0));
    if (end > list.byteLength) throw invalid('list of free pages');
    let count = 1;
    for (let at = WORD_BYTES; at < end; at += WORD_BYTES) {
      const word = Number(list.getBigInt64(at, true));
      // LMDB would hand out a page that is listed twice for two uses, or fail every write.
      if (word > 0) this.#claim(word, count);
      count = word < 0 ? -word : 1;
    }
  }

  #use(first: number, count: number, kind: number): void {
    if (this.#map.kinds[first] !== kind) throw lost(first);
    this.#claim(first, count);
  }

  #claim(first: number, count: number): void {
    for (let page = first; page < first + count; page++) {
      if (this.#isUsed[page] !== 0) throw lost(page);
      this.#isUsed[page] = 1;
    }
  }
}

function lost(page: number): Error {
  return damaged(`page ${page} of it is lost, or it was copied while a server wrote to it`);
}

function invalid(what: string): Error {
  return damaged(`its ${what} is invalid, or it was copied while a server wrote to it`);
}
