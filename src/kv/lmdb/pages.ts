// Validates the pages of a database's trees, which LMDB trusts blindly. It takes a zeroed page for one
// without records, so that a scan ends there as if there were no more, and a wrong offset in one leads it
// out of the file, which ends the process. Record contents are verified when read (checksum.ts).
//
//     page(8) transaction(8) -(2) flags(2) lower(2) upper(2)   offsets(2 each)   ...   nodes
//     node in a branch     child page(6) keyLength(2) key
//     node in a leaf       valueLength(4) flags(2) keyLength(2) key value
//
// Offsets count from behind the first 24 bytes; `lower` is where they end, `upper` where nodes begin.

import { readSync } from 'node:fs';
import { damaged } from './checksum.ts';

const HEAD_BYTES = 24;
const TRANSACTION_AT = 8;
const FLAGS_AT = 18;
const LOWER_AT = 20;
const UPPER_AT = 22;
const BRANCH = 1;
const LEAF = 2;
const KIND_MASK = 0xf;
const NODE_BYTES = 8;
/** Node flag: the node holds the number of an overflow page instead of its value. */
const IS_LARGE = 1;
/** Node flag: the value describes a named tree. */
const IS_TREE = 2;
const TREE_BYTES = 48;
const DEPTH_AT = 6;
const ROOT_AT = 40;
const CHUNK_BYTES = 4 * 1024 * 1024;

export interface Tree {
  readonly root: number;
  /** Levels of pages; 0 when it is empty. */
  readonly depth: number;
}

interface File {
  readonly descriptor: number;
  readonly pages: number;
  readonly pageBytes: number;
  /** The newest transaction id. A page with a later id was written after the meta page was read. */
  readonly transaction: number;
}

/** The kind of each page (0 if it is not a valid tree page), and the children of each branch page. */
interface PageMap {
  readonly kinds: Uint8Array;
  readonly children: ReadonlyMap<number, readonly number[]>;
}

/** Decodes a tree descriptor, as found in a meta page or in the node of a named tree. */
export function treeAt(bytes: DataView, at: number): Tree {
  return { root: readNumber(bytes, at + ROOT_AT), depth: bytes.getUint16(at + DEPTH_AT, true) };
}

/** Throws if a page of any tree is missing or invalid. The `main` tree lists the named trees. */
export function checkPages(file: File, free: Tree, main: Tree): void {
  const pageMap = scanPages(file);
  checkTree(pageMap, free);
  for (const leaf of checkTree(pageMap, main)) {
    for (const named of namedTrees(file, leaf)) checkTree(pageMap, named);
  }
}

/** Returns its leaves. */
function checkTree({ kinds, children }: PageMap, tree: Tree): number[] {
  const leaves: number[] = [];
  const stack = [tree];
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const { root, depth } = next;
    if (depth === 0) continue;
    if (kinds[root] !== (depth > 1 ? BRANCH : LEAF)) {
      throw damaged(`page ${root} of it is lost, or it was copied while a server wrote to it`);
    }
    if (depth === 1) leaves.push(root);
    else for (const child of children.get(root)!) stack.push({ root: child, depth: depth - 1 });
  }
  return leaves;
}

function scanPages({ descriptor, pages, pageBytes, transaction }: File): PageMap {
  const kinds = new Uint8Array(pages);
  const children = new Map<number, number[]>();
  const chunk = new DataView(new ArrayBuffer(Math.min(CHUNK_BYTES, pages * pageBytes)));
  const pagesAtOnce = chunk.byteLength / pageBytes;
  for (let first = 0; first < pages; first += pagesAtOnce) {
    const read = readSync(descriptor, chunk, 0, chunk.byteLength, first * pageBytes);
    const end = Math.min(pages, first + Math.floor(read / pageBytes));
    for (let page = first; page < end; page++) {
      const at = (page - first) * pageBytes;
      const isOfFile =
        readNumber(chunk, at) === page && readNumber(chunk, at + TRANSACTION_AT) <= transaction;
      const kind = isOfFile ? kindOf(chunk, at, pageBytes) : 0;
      kinds[page] = kind;
      if (kind === BRANCH) children.set(page, childrenAt(chunk, at));
    }
  }
  return { kinds, children };
}

/** Returns the page's kind, or 0 if it is not a tree page or an offset points outside it. */
function kindOf(chunk: DataView, at: number, pageBytes: number): number {
  const kind = chunk.getUint16(at + FLAGS_AT, true) & KIND_MASK;
  if (kind !== BRANCH && kind !== LEAF) return 0;
  const room = pageBytes - HEAD_BYTES;
  const lower = chunk.getUint16(at + LOWER_AT, true);
  const upper = chunk.getUint16(at + UPPER_AT, true);
  if (lower === 0 || lower > upper || upper > room) return 0;
  for (let offset = 0; offset < lower; offset += 2) {
    const node = chunk.getUint16(at + HEAD_BYTES + offset, true);
    if (node < upper || node + NODE_BYTES > room) return 0;
    // A scan would take an empty key for its end.
    if (kind === LEAF && chunk.getUint16(at + HEAD_BYTES + node + 6, true) === 0) return 0;
    if (node + nodeBytes(chunk, at + HEAD_BYTES + node, kind) > room) return 0;
  }
  return kind;
}

function nodeBytes(chunk: DataView, node: number, kind: number): number {
  const keyBytes = chunk.getUint16(node + 6, true);
  if (kind === BRANCH) return NODE_BYTES + keyBytes;
  const isLarge = (chunk.getUint16(node + 4, true) & IS_LARGE) !== 0;
  return NODE_BYTES + keyBytes + (isLarge ? 8 : chunk.getUint32(node, true));
}

function childrenAt(chunk: DataView, at: number): number[] {
  return nodesAt(chunk, at).map(
    node => chunk.getUint32(node, true) + chunk.getUint16(node + 4, true) * 2 ** 32,
  );
}

function nodesAt(chunk: DataView, at: number): number[] {
  const count = chunk.getUint16(at + LOWER_AT, true) / 2;
  const from = at + HEAD_BYTES;
  return Array.from({ length: count }, (_, i) => from + chunk.getUint16(from + 2 * i, true));
}

function namedTrees({ descriptor, pageBytes }: File, leaf: number): Tree[] {
  const page = new DataView(new ArrayBuffer(pageBytes));
  readSync(descriptor, page, 0, pageBytes, leaf * pageBytes);
  const isTree = (node: number) =>
    (page.getUint16(node + 4, true) & IS_TREE) !== 0 && page.getUint32(node, true) === TREE_BYTES;
  const valueAt = (node: number) => node + NODE_BYTES + page.getUint16(node + 6, true);
  return nodesAt(page, 0)
    .filter(isTree)
    .map(node => treeAt(page, valueAt(node)));
}

function readNumber(bytes: DataView, at: number): number {
  return bytes.getUint32(at, true) + bytes.getUint32(at + 4, true) * 2 ** 32;
}
