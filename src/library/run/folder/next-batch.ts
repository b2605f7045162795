// Collects the rows of a folder's next batch. The tree runs ahead of the cluster by exactly these changes.

import {
  blockCountOf,
  type Entry,
  encodeEntry,
  type Path,
} from '../../run-format/folder-entries.ts';
import {
  BLOCKS_MAX,
  type Blocks,
  blockNumberOf,
  entryNumberOf,
  FOLDER_SIZE,
  type Page,
} from '../../run-format/page-tables.ts';
import type { Item, Tree } from '../copy/tree.ts';
import type { Part } from '../state/page-writer.ts';

const PART_BYTES = 512 * 1024;
/** What a row costs beyond its bytes. */
const ROW_BYTES = 100;
/** Bounds the memory of a batch with many files. */
const UNLANDED_MAX = 4096;
const IDS_MAX = Math.floor(Number.MAX_SAFE_INTEGER / BLOCKS_MAX);

/** Returns blocks as the local state has them, with the staged rows. */
export type ReadBlocks = (file: Blocks, first: number) => Uint8Array;

interface Touched {
  readonly before: Entry | null;
  /** The most blocks that it has had in this batch. */
  blocks: number;
  /** The bytes of its blocks in this batch. */
  bytes: number;
  /** The number of those blocks. */
  rows: number;
}

export class NextBatch {
  readonly tree: Tree;
  /** Counts the rows and entries that have changed, in all batches. */
  changes = 0;
  /** The bytes in the parts that it has given out. */
  stagedBytes = 0;
  readonly #onCost: (path: Path, bytes: number) => void;
  readonly #touched = new Map<number, Touched>();
  readonly #rows = new Map<number, Uint8Array>();
  #bytes = 0;
  /** The files with rows that are on their way to the local state. */
  readonly #unlanded = new Set<number>();
  /** The lowest id is used again, so the rows of deleted entries never outnumber the most entries that there were. */
  #freeFrom = 0;
  #isClosed = false;

  constructor(tree: Tree, onCost: (path: Path, bytes: number) => void) {
    this.tree = tree;
    this.#onCost = onCost;
  }

  get isFull(): boolean {
    return this.#bytes > PART_BYTES;
  }

  add(entry: Entry): Item {
    while (this.tree.items.has(this.#freeFrom)) this.#freeFrom++;
    if (this.#freeFrom >= IDS_MAX) throw new Error(`the folder has more than ${IDS_MAX} files`);
    return this.set(this.#freeFrom, entry);
  }

  /** An entry without paths is deleted at the end of the batch. Until then, a file may turn up under another name. */
  set(id: number, entry: Entry): Item {
    const item = this.tree.items.get(id);
    if (item !== undefined && isSame(item.entry, entry)) return item;
    const touched = this.touch(id);
    touched.blocks = Math.max(touched.blocks, blockCountOf(entry));
    this.changes++;
    return this.tree.put(id, entry);
  }

  /** Call it before an item gets a stamp, which close() then takes back. */
  touch(id: number): Touched {
    if (this.#isClosed) throw new Error('the folder is closed');
    return this.#touched.getOrInsertComputed(id, () => {
      const before = this.tree.items.get(id)?.entry ?? null;
      return { before, blocks: blockCountOf(before), bytes: 0, rows: 0 };
    });
  }

  put(id: number, block: number, bytes: Uint8Array): void {
    if (block >= BLOCKS_MAX) throw new Error(`a file of the folder has over ${BLOCKS_MAX} blocks`);
    const touched = this.touch(id);
    touched.blocks = Math.max(touched.blocks, block);
    touched.bytes += bytes.length;
    touched.rows++;
    this.changes++;
    this.#putRow(blockNumberOf(id, block), bytes);
  }

  unsent(id: number, block: number): Uint8Array | undefined {
    return this.#rows.get(blockNumberOf(id, block));
  }

  /** In ascending order. */
  unsentBlocksOf(id: number): number[] {
    const own = this.#rows.keys().filter(number => Math.floor(number / BLOCKS_MAX) === id);
    return [...own.map(number => number % BLOCKS_MAX)].sort((a, b) => a - b);
  }

  /** Whether the local state may lack rows of the file, until stage(true). */
  isUnlanded(id: number): boolean {
    return this.#unlanded.has(id);
  }

  /** Yields the parts that are full. @param mustLand Afterwards the local state has every part so far. */
  *stage(mustLand = false): Generator<Part, void> {
    while (this.isFull) yield { pages: this.#takePart() };
    if (!mustLand && this.#unlanded.size < UNLANDED_MAX) return;
    yield { pages: [], mustLand: true };
    this.#unlanded.clear();
  }

  /** Yields the rest. It yields nothing for a batch without changes, unless `isNeeded`. */
  *finish(isNeeded: boolean, onDeleted: (item: Item) => void): Generator<Part, void> {
    let shrinks = false;
    for (const [id, { before, blocks, bytes }] of this.#touched) {
      const item = this.tree.items.get(id)!;
      const entry = item.entry.paths.length === 0 ? null : item.entry;
      shrinks ||= blocks > blockCountOf(entry);
      const hasChanged = entry === null ? before !== null || blocks > 0 : !isSame(entry, before);
      // tidy() finds the blocks beyond the end by this row.
      if (hasChanged || blocks > blockCountOf(entry))
        this.#putRow(entryNumberOf(id), encodeEntry(entry));
      const named = entry ?? before;
      if (named?.kind === 'file' && (hasChanged || bytes > 0)) this.#onCost(named.paths[0]!, bytes);
      if (entry === null) {
        this.tree.set(id, null);
        this.#freeFrom = Math.min(this.#freeFrom, id);
        onDeleted(item);
      }
      yield* this.stage();
    }
    if (this.#isClosed) throw new Error('the folder is closed');
    if (!isNeeded && this.stagedBytes === 0 && this.#rows.size === 0) return this.committed();
    yield { pages: this.#takePart(), size: FOLDER_SIZE, shrinks };
  }

  committed(): void {
    this.#touched.clear();
    this.#unlanded.clear();
    this.stagedBytes = 0;
  }

  /** Makes the tree that of the last committed batch. */
  close(): void {
    for (const [id, { before }] of this.#touched) {
      this.tree.set(id, before);
      if (before !== null) this.tree.items.get(id)!.changedNs = null;
    }
    this.committed();
    this.#isClosed = true;
  }

  #putRow(number: number, bytes: Uint8Array): void {
    this.#bytes += bytes.length - (this.#rows.get(number)?.length ?? -ROW_BYTES);
    this.#rows.set(number, bytes);
  }

  #takePart(): Page[] {
    const pages: Page[] = [];
    let bytes = 0;
    for (const row of this.#rows) {
      if (pages.length > 0 && bytes + row[1].length + ROW_BYTES > PART_BYTES) break;
      pages.push(row);
      bytes += row[1].length + ROW_BYTES;
      this.#rows.delete(row[0]);
      this.#unlanded.add(Math.floor(row[0] / BLOCKS_MAX));
    }
    this.#bytes -= bytes;
    this.stagedBytes += bytes;
    return pages;
  }
}

/** The entries of one item keep the order of their properties. */
function isSame(one: Entry, other: Entry | null): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}
