// Writes a bbolt database from its first byte to its last, with one page of each tree level in memory. The
// first page names the root and the length, so the content is read twice: to count pages, then to fill them.

import { concatBytes, viewOf } from '../../../core/base/bytes.ts';
import { utf8Of } from '../../../core/base/utf8.ts';
import {
  type BoltEntry,
  BUCKET_BYTES,
  BUCKET_FLAG,
  ELEMENT_BYTES,
  encodeMeta,
  FREELIST_PAGE,
  HEADER_BYTES,
  PageType,
  writeNumber,
} from './bolt-format.ts';

const PAGE_BYTES = 4096;

/** Maps bucket names to their contents. Each function yields small batches in key order, the same on every call. */
export type Buckets = Readonly<Record<string, () => Iterable<readonly BoltEntry[]>>>;

export interface Part {
  readonly bytes: Uint8Array;
  readonly remainingBytes: number;
}

interface Child {
  readonly key: Uint8Array;
  readonly page: number;
}

/** Yields the file in parts, reading one batch per step. Yields null during the counting pass. */
export function* writeBolt(buckets: Buckets): Generator<Part | null, void> {
  const counted = new Pages(null);
  for (const _ of writeTrees(buckets, counted)) yield null;
  const ready = firstPages(counted);
  const written = new Pages(ready);
  for (const _ of writeTrees(buckets, written)) {
    const remainingBytes = (counted.count - written.count) * PAGE_BYTES;
    yield { bytes: concatBytes(ready.splice(0)), remainingBytes };
  }
  if (written.count !== counted.count) throw new Error('the content changed while it was written');
}

function* writeTrees(buckets: Buckets, pages: Pages): Generator<void> {
  const names = new Tree(pages, BUCKET_FLAG);
  for (const name of Object.keys(buckets).sort()) {
    const tree = new Tree(pages, 0);
    for (const batch of buckets[name]!()) {
      for (const entry of batch) tree.add(entry);
      yield;
    }
    const value = new Uint8Array(BUCKET_BYTES);
    writeNumber(value, tree.end(), 0);
    names.add({ key: utf8Of(name), value });
  }
  pages.root = names.end();
  yield;
}

function firstPages({ root, count }: Pages): Uint8Array[] {
  const metas = [0, 1].map(id => {
    const page = blankPage({ id, type: PageType.META, count: 0, length: 1 });
    page.set(encodeMeta({ pageBytes: PAGE_BYTES, root, pages: count, txid: 2 - id }), HEADER_BYTES);
    return page;
  });
  return [...metas, blankPage({ id: FREELIST_PAGE, type: PageType.FREELIST, count: 0, length: 1 })];
}

/** One tree, built from its leaves upwards. */
class Tree {
  readonly #pages: Pages;
  readonly #flags: number;
  #leaf: BoltEntry[] = [];
  #leafBytes = HEADER_BYTES;
  /** The unfinished branch page of each level, the lowest first. */
  readonly #levels: Child[][] = [];

  constructor(pages: Pages, flags: number) {
    this.#pages = pages;
    this.#flags = flags;
  }

  add(entry: BoltEntry): void {
    const bytes = ELEMENT_BYTES + entry.key.length + entry.value.length;
    if (this.#leaf.length > 1 && this.#leafBytes + bytes > roundUpToPages(this.#leafBytes))
      this.#endLeaf();
    this.#leaf.push(entry);
    this.#leafBytes += bytes;
  }

  /** Returns the root page. */
  end(): number {
    this.#endLeaf();
    for (let level = 0; ; level++) {
      const children = this.#levels[level]!;
      if (children.length === 1) return children[0]!.page;
      this.#endBranch(level, children);
    }
  }

  #endLeaf(): void {
    const page = this.#pages.leaf(this.#leaf, { bytes: this.#leafBytes, flags: this.#flags });
    this.#addChild(0, { key: this.#leaf[0]?.key ?? new Uint8Array(), page });
    this.#leaf = [];
    this.#leafBytes = HEADER_BYTES;
  }

  #addChild(level: number, child: Child): void {
    const children = (this.#levels[level] ??= []);
    children.push(child);
    // Two children stay for the next page. etcd starts on a branch with one child, and dies when it compacts.
    if (children.length < 4 || branchBytes(children) <= PAGE_BYTES) return;
    this.#endBranch(level, children.splice(0, children.length - 2));
  }

  #endBranch(level: number, children: readonly Child[]): void {
    this.#addChild(level + 1, { key: children[0]!.key, page: this.#pages.branch(children) });
  }
}

/** Assigns page numbers, and encodes the pages except during the counting pass. */
class Pages {
  count = FREELIST_PAGE + 1;
  root = 0;
  readonly #output: Uint8Array[] | null;

  constructor(output: Uint8Array[] | null) {
    this.#output = output;
  }

  leaf(entries: readonly BoltEntry[], { bytes, flags }: { bytes: number; flags: number }): number {
    return this.#add({ type: PageType.LEAF, bytes }, entries, (page, { key, value }, at, data) => {
      const view = viewOf(page);
      view.setUint32(at, flags, true);
      view.setUint32(at + 4, data - at, true);
      view.setUint32(at + 8, key.length, true);
      view.setUint32(at + 12, value.length, true);
      page.set(key, data);
      page.set(value, data + key.length);
      return key.length + value.length;
    });
  }

  branch(children: readonly Child[]): number {
    const bytes = branchBytes(children);
    return this.#add({ type: PageType.BRANCH, bytes }, children, (page, child, at, data) => {
      const view = viewOf(page);
      view.setUint32(at, data - at, true);
      view.setUint32(at + 4, child.key.length, true);
      writeNumber(page, child.page, at + 8);
      page.set(child.key, data);
      return child.key.length;
    });
  }

  /** `write` puts an element at `at` and its bytes at `data`, and returns the length of those. */
  #add<T>(
    { type, bytes }: { type: number; bytes: number },
    items: readonly T[],
    write: (page: Uint8Array, item: T, at: number, data: number) => number,
  ): number {
    const id = this.count;
    const length = roundUpToPages(bytes) / PAGE_BYTES;
    this.count += length;
    if (this.#output === null) return id;
    const page = blankPage({ id, type, count: items.length, length });
    let data = HEADER_BYTES + items.length * ELEMENT_BYTES;
    for (const [i, item] of items.entries())
      data += write(page, item, HEADER_BYTES + i * ELEMENT_BYTES, data);
    this.#output.push(page);
    return id;
  }
}

function roundUpToPages(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;
}

function branchBytes(children: readonly Child[]): number {
  return children.reduce((sum, { key }) => sum + ELEMENT_BYTES + key.length, HEADER_BYTES);
}

function blankPage(header: Record<'id' | 'type' | 'count' | 'length', number>): Uint8Array {
  const page = new Uint8Array(header.length * PAGE_BYTES);
  writeNumber(page, header.id, 0);
  const view = viewOf(page);
  view.setUint16(8, header.type, true);
  view.setUint16(10, header.count, true);
  view.setUint32(12, header.length - 1, true);
  return page;
}
