// Reads a database file once from start to end, and notes what each page is and which pages it refers to.
//
//     page(8) transaction(8) -(2) flags(2) lower(2) upper(2)   offsets(2 each)   ...   nodes
//     node in a branch     child page(6) keyLength(2) key
//     node in a leaf       valueLength(4) flags(2) keyLength(2) key value
//
// Offsets count from behind the first 24 bytes; `lower` is where they end, `upper` where nodes begin. A large value lies
// in overflow pages. The first of them has their number in place of `lower` and `upper`, and the node has this as value:
//
//     page(8) transaction(8) pages(8)

import { readSync } from 'node:fs';

export const Kind = { NONE: 0, BRANCH: 1, LEAF: 2, OVERFLOW: 4 } as const;

const HEAD_BYTES = 24;
const TRANSACTION_AT = 8;
const FLAGS_AT = 18;
/** Includes the two highest flags, which only a page in memory may have. */
const KIND_MASK = 0xc0ff;
const LOWER_AT = 20;
const UPPER_AT = 22;
const NODE_BYTES = 8;
/** Node flag: the value is in overflow pages. */
const IS_LARGE = 1;
/** Node flag: the value describes a named tree. */
const IS_TREE = 2;
const REFERENCE_BYTES = 24;
const REFERENCE_PAGES_AT = 16;
const CHUNK_BYTES = 4 * 1024 * 1024;

export interface File {
  readonly descriptor: number;
  readonly pages: number;
  readonly pageBytes: number;
  /** The newest transaction id. A page with a later id was written after the meta page was read. */
  readonly transaction: number;
}

export class PageMap {
  /** NONE for a page that is not valid. Pages that are no longer in use may look valid. */
  readonly kinds: Uint8Array;
  /** The records of a leaf, or the pages of a large value. */
  readonly counts: Uint32Array;
  /** The children of a branch. For a leaf, the first page and the number of pages of each large value in turn. */
  readonly links = new Map<number, number[]>();
  /** The leaves with a record that describes a named tree. */
  readonly withTrees = new Set<number>();
  /** The pages whose keys are not in ascending order of their bytes. */
  readonly unordered = new Set<number>();
  readonly #file: File;
  /** By offset, the last page that had a node there. */
  readonly #nodeOwners: Float64Array;

  constructor(file: File) {
    const { descriptor, pages, pageBytes, transaction } = file;
    this.#file = file;
    this.kinds = new Uint8Array(pages);
    this.counts = new Uint32Array(pages);
    this.#nodeOwners = new Float64Array(pageBytes);
    const chunk = new DataView(new ArrayBuffer(Math.min(CHUNK_BYTES, pages * pageBytes)));
    const pagesAtOnce = chunk.byteLength / pageBytes;
    for (let first = 0; first < pages; first += pagesAtOnce) {
      const read = readSync(descriptor, chunk, 0, chunk.byteLength, first * pageBytes);
      const end = Math.min(pages, first + Math.floor(read / pageBytes));
      for (let page = first; page < end; page++) {
        const at = (page - first) * pageBytes;
        const isOfFile =
          readNumber(chunk, at) === page && readNumber(chunk, at + TRANSACTION_AT) <= transaction;
        if (isOfFile) this.#note(page, chunk, at);
      }
    }
  }

  /** The records of a valid leaf whose large values are in the file. */
  records(leaf: number): { readonly isTree: boolean; readonly value: DataView }[] {
    const { pageBytes } = this.#file;
    const page = this.#read(leaf * pageBytes, pageBytes);
    return Array.from({ length: this.counts[leaf]! }, (_, i) => {
      const node = HEAD_BYTES + page.getUint16(HEAD_BYTES + 2 * i, true);
      const length = page.getUint32(node, true);
      const flags = page.getUint16(node + 4, true);
      const at = node + NODE_BYTES + page.getUint16(node + 6, true);
      const value =
        flags === IS_LARGE
          ? this.#read(readNumber(page, at) * pageBytes + HEAD_BYTES, length)
          : new DataView(page.buffer, at, length);
      return { isTree: flags === IS_TREE, value };
    });
  }

  #read(position: number, length: number): DataView {
    const bytes = new DataView(new ArrayBuffer(length));
    readSync(this.#file.descriptor, bytes, 0, length, position);
    return bytes;
  }

  #note(page: number, chunk: DataView, at: number): void {
    const kind = chunk.getUint16(at + FLAGS_AT, true) & KIND_MASK;
    if (kind === Kind.OVERFLOW) {
      this.counts[page] = chunk.getUint32(at + LOWER_AT, true);
    } else {
      const isTreePage = kind === Kind.BRANCH || kind === Kind.LEAF;
      const links = isTreePage ? this.#linksOf(page, chunk, at, kind) : null;
      if (links === null) return;
      if (links.length > 0) this.links.set(page, links);
      this.counts[page] = chunk.getUint16(at + LOWER_AT, true) / 2;
      // The first key of a branch is never compared.
      if (!isOrdered(chunk, at, kind === Kind.BRANCH ? 1 : 0, this.counts[page]!))
        this.unordered.add(page);
    }
    this.kinds[page] = kind;
  }

  /** Returns null if a node lies outside of the page, is listed twice, or is not valid. */
  #linksOf(page: number, chunk: DataView, at: number, kind: number): number[] | null {
    const { pageBytes } = this.#file;
    const room = pageBytes - HEAD_BYTES;
    const lower = chunk.getUint16(at + LOWER_AT, true);
    const upper = chunk.getUint16(at + UPPER_AT, true);
    if (lower === 0 || lower % 2 !== 0 || lower > upper || upper > room) return null;
    const links: number[] = [];
    for (let i = 0; i < lower; i += 2) {
      const offset = chunk.getUint16(at + HEAD_BYTES + i, true);
      if (offset < upper || offset + NODE_BYTES > room || this.#nodeOwners[offset] === page)
        return null;
      this.#nodeOwners[offset] = page;
      const node = at + HEAD_BYTES + offset;
      const length = chunk.getUint32(node, true);
      const flags = chunk.getUint16(node + 4, true);
      const keyBytes = chunk.getUint16(node + 6, true);
      const valueBytes = kind === Kind.BRANCH ? 0 : flags === IS_LARGE ? REFERENCE_BYTES : length;
      if (offset + NODE_BYTES + keyBytes + valueBytes > room) return null;
      if (kind === Kind.BRANCH) {
        links.push(length + flags * 2 ** 32);
        continue;
      }
      // A scan would take an empty key for its end.
      if (keyBytes === 0 || flags > IS_TREE) return null;
      if (flags === IS_TREE) this.withTrees.add(page);
      if (flags !== IS_LARGE) continue;
      const reference = node + NODE_BYTES + keyBytes;
      const pages = readNumber(chunk, reference + REFERENCE_PAGES_AT);
      if (HEAD_BYTES + length > pages * pageBytes) return null;
      links.push(readNumber(chunk, reference), pages);
    }
    return links;
  }
}

/** Whether the keys `first` to `count - 1` of the valid page at `at` ascend. */
function isOrdered(chunk: DataView, at: number, first: number, count: number): boolean {
  const nodeAt = (i: number) => at + HEAD_BYTES + chunk.getUint16(at + HEAD_BYTES + 2 * i, true);
  for (let i = first + 1; i < count; i++)
    if (compareKeys(chunk, nodeAt(i - 1), nodeAt(i)) >= 0) return false;
  return true;
}

/** Compares the keys of two nodes in place, because a database may have many millions. */
function compareKeys(chunk: DataView, a: number, b: number): number {
  const aBytes = chunk.getUint16(a + 6, true);
  const bBytes = chunk.getUint16(b + 6, true);
  const end = NODE_BYTES + Math.min(aBytes, bBytes);
  for (let i = NODE_BYTES; i < end; i++) {
    const order = chunk.getUint8(a + i) - chunk.getUint8(b + i);
    if (order !== 0) return order;
  }
  return aBytes - bBytes;
}

export function readNumber(bytes: DataView, at: number): number {
  return bytes.getUint32(at, true) + bytes.getUint32(at + 4, true) * 2 ** 32;
}
