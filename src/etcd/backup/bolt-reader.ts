// Reads a bbolt database page by page. Every number in the file is checked before it is followed.

import { fstatSync, readSync } from 'node:fs';
import {
  type BoltEntry,
  BUCKET_BYTES,
  damaged,
  decodeMeta,
  ELEMENT_BYTES,
  HEADER_BYTES,
  META_BYTES,
  type Meta,
  PageType,
  readNumber,
  SnapshotError,
} from './bolt-format.ts';

const DEPTH_MAX = 32;
/** The possible page sizes. A file uses that of the system that wrote it. */
const PAGE_SIZES = [4096, 8192, 16_384, 32_768, 65_536];
/** Enough for a few values of the maximum size, but keeps a corrupt length from exhausting memory. */
const LONG_PAGE_BYTES_MAX = 512 * 1024 * 1024;

interface FoundEntry extends BoltEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Reads the buckets of a bbolt file. Its methods throw a SnapshotError for a corrupt file. */
export class BoltReader {
  readonly fileBytes: number;
  readonly #descriptor: number;
  readonly #meta: Meta;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
    this.fileBytes = fstatSync(descriptor).size;
    this.#meta = this.#newestMeta();
    const needed = this.#meta.pages * this.#meta.pageBytes;
    if (needed <= this.fileBytes) return;
    throw new SnapshotError(`is cut short: it has ${this.fileBytes} of ${needed} bytes`);
  }

  has(bucket: string): boolean {
    return this.#find(bucket) !== undefined;
  }

  /** Yields a bucket's entries in key order. A missing bucket yields nothing. */
  *entries(bucket: string): Generator<FoundEntry> {
    const header = this.#find(bucket);
    if (header === undefined) return;
    if (header.length < BUCKET_BYTES) throw damaged(`the bucket ${bucket} has no root`);
    const root = readNumber(header, 0);
    yield* this.#inOrder(root === 0 ? header.subarray(BUCKET_BYTES) : this.#page(root));
  }

  get(bucket: string, key: string): Buffer | undefined {
    return valueOfKey(this.entries(bucket), key);
  }

  /** @param reused A buffer of at least that length, which the result then shares. */
  read({ at, length }: { at: number; length: number }, reused?: Buffer): Buffer {
    const bytes = reused?.subarray(0, length) ?? Buffer.allocUnsafe(length);
    if (readSync(this.#descriptor, bytes, 0, length, at) === length) return bytes;
    throw new SnapshotError(`is cut short: it ends before byte ${at + length}`);
  }

  #find(bucket: string): Buffer | undefined {
    return valueOfKey(this.#inOrder(this.#page(this.#meta.root)), bucket);
  }

  #newestMeta(): Meta {
    const first = this.#metaAt(0);
    const seconds = (first === null ? PAGE_SIZES : [first.pageBytes]).map(at => this.#metaAt(at));
    const valid = [first, ...seconds].filter(meta => meta !== null);
    const [newest] = valid.sort((a, b) => b.txid - a.txid);
    if (newest !== undefined) return newest;
    if (this.fileBytes === 0) throw new SnapshotError('is empty');
    throw new SnapshotError('is not a snapshot of Kontiki or etcd. If it is compressed, unpack it');
  }

  #metaAt(at: number): Meta | null {
    if (at + HEADER_BYTES + META_BYTES > this.fileBytes) return null;
    const meta = decodeMeta(this.read({ at: at + HEADER_BYTES, length: META_BYTES }));
    return meta !== null && PAGE_SIZES.includes(meta.pageBytes) ? meta : null;
  }

  #page(id: number): Buffer {
    const { pages, pageBytes } = this.#meta;
    if (id < 2 || id >= pages) throw damaged(`page ${id} is outside of the file`);
    const page = this.read({ at: id * pageBytes, length: pageBytes });
    if (readNumber(page, 0) !== id) throw damaged(`page ${id} has the wrong page id`);
    const extra = page.readUInt32LE(12);
    const length = (1 + extra) * pageBytes;
    if (id + extra >= pages || length > LONG_PAGE_BYTES_MAX)
      throw damaged(`page ${id} is too long`);
    return extra === 0 ? page : this.read({ at: id * pageBytes, length });
  }

  /** Walks a tree and checks the key order, which also detects a page that is reached twice. */
  *#inOrder(root: Buffer): Generator<FoundEntry> {
    let last: Buffer | null = null;
    for (const entry of this.#walk(root, 0)) {
      if (last !== null && last.compare(entry.key) >= 0) throw damaged('its keys are out of order');
      last = entry.key;
      yield entry;
    }
  }

  *#walk(page: Buffer, depth: number): Generator<FoundEntry> {
    if (depth > DEPTH_MAX) throw damaged('its pages form a loop');
    const { isLeaf, end } = headerOf(page);
    if (depth > 0 && end === HEADER_BYTES) throw damaged('a page is empty');
    for (let at = HEADER_BYTES; at < end; at += ELEMENT_BYTES) {
      if (isLeaf) yield entryAt(page, at);
      else yield* this.#walk(this.#page(readNumber(page, at + 8)), depth + 1);
    }
  }
}

function valueOfKey(entries: Iterable<FoundEntry>, name: string): Buffer | undefined {
  for (const { key, value } of entries) if (key.toString() === name) return value;
  return undefined;
}

/** `end` is where the elements end. */
function headerOf(page: Buffer): { isLeaf: boolean; end: number } {
  const type = page.length < HEADER_BYTES ? 0 : page.readUInt16LE(8);
  if (type !== PageType.LEAF && type !== PageType.BRANCH) throw damaged(`a page has type ${type}`);
  const end = HEADER_BYTES + page.readUInt16LE(10) * ELEMENT_BYTES;
  if (end > page.length) throw damaged('a page has more elements than fit in it');
  return { isLeaf: type === PageType.LEAF, end };
}

function entryAt(page: Buffer, at: number): FoundEntry {
  const keyAt = at + page.readUInt32LE(at + 4);
  const valueAt = keyAt + page.readUInt32LE(at + 8);
  const end = valueAt + page.readUInt32LE(at + 12);
  if (end > page.length) throw damaged('a record ends outside of its page');
  return { key: page.subarray(keyAt, valueAt), value: page.subarray(valueAt, end) };
}
