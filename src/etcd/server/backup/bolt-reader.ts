// Reads a bbolt database page by page. Every number in the file is checked before it is followed.

import { textOf, viewOf } from '../../../core/base/bytes.ts';
import type { ReadableFile } from '../../../core/base/files.ts';
import { compareBytes } from '../../kv/bytes.ts';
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

/** Reads the buckets of a bbolt file. Its methods throw a SnapshotError for a corrupt file. */
export class BoltReader {
  readonly fileBytes: number;
  readonly #file: ReadableFile;
  readonly #meta: Meta;

  constructor(file: ReadableFile) {
    this.#file = file;
    this.fileBytes = file.size;
    this.#meta = this.#newestMeta();
    const needed = this.#meta.pages * this.#meta.pageBytes;
    if (needed <= this.fileBytes) return;
    throw new SnapshotError(`is cut short: it has ${this.fileBytes} of ${needed} bytes`);
  }

  has(bucket: string): boolean {
    return this.#find(bucket) !== undefined;
  }

  /** Yields a bucket's entries in key order. A missing bucket yields nothing. */
  *entries(bucket: string): Generator<BoltEntry> {
    const header = this.#find(bucket);
    if (header === undefined) return;
    if (header.length < BUCKET_BYTES) throw damaged(`the bucket ${bucket} has no root`);
    const root = readNumber(header, 0);
    yield* this.#inOrder(root === 0 ? header.subarray(BUCKET_BYTES) : this.#page(root));
  }

  get(bucket: string, key: string): Uint8Array | undefined {
    return valueOfKey(this.entries(bucket), key);
  }

  /** @param reused A buffer of at least that length, which the result then shares. */
  read({ at, length }: { at: number; length: number }, reused?: Uint8Array): Uint8Array {
    const bytes = reused?.subarray(0, length) ?? new Uint8Array(length);
    if (this.#file.read(bytes, at) === length) return bytes;
    throw new SnapshotError(`is cut short: it ends before byte ${at + length}`);
  }

  #find(bucket: string): Uint8Array | undefined {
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

  #page(id: number): Uint8Array {
    const { pages, pageBytes } = this.#meta;
    if (id < 2 || id >= pages) throw damaged(`page ${id} is outside of the file`);
    const page = this.read({ at: id * pageBytes, length: pageBytes });
    if (readNumber(page, 0) !== id) throw damaged(`page ${id} has the wrong page id`);
    const extra = viewOf(page).getUint32(12, true);
    const length = (1 + extra) * pageBytes;
    if (id + extra >= pages || length > LONG_PAGE_BYTES_MAX)
      throw damaged(`page ${id} is too long`);
    return extra === 0 ? page : this.read({ at: id * pageBytes, length });
  }

  /** Walks a tree and checks the key order, which also detects a page that is reached twice. */
  *#inOrder(root: Uint8Array): Generator<BoltEntry> {
    let last: Uint8Array | null = null;
    for (const entry of this.#walk(root, 0)) {
      if (last !== null && compareBytes(last, entry.key) >= 0)
        throw damaged('its keys are out of order');
      last = entry.key;
      yield entry;
    }
  }

  *#walk(page: Uint8Array, depth: number): Generator<BoltEntry> {
    if (depth > DEPTH_MAX) throw damaged('its pages form a loop');
    const { isLeaf, end } = headerOf(page);
    if (depth > 0 && end === HEADER_BYTES) throw damaged('a page is empty');
    for (let at = HEADER_BYTES; at < end; at += ELEMENT_BYTES) {
      if (isLeaf) yield entryAt(page, at);
      else yield* this.#walk(this.#page(readNumber(page, at + 8)), depth + 1);
    }
  }
}

function valueOfKey(entries: Iterable<BoltEntry>, name: string): Uint8Array | undefined {
  for (const { key, value } of entries) if (textOf(key) === name) return value;
  return undefined;
}

/** `end` is where the elements end. */
function headerOf(page: Uint8Array): { isLeaf: boolean; end: number } {
  const view = viewOf(page);
  const type = page.length < HEADER_BYTES ? 0 : view.getUint16(8, true);
  if (type !== PageType.LEAF && type !== PageType.BRANCH) throw damaged(`a page has type ${type}`);
  const end = HEADER_BYTES + view.getUint16(10, true) * ELEMENT_BYTES;
  if (end > page.length) throw damaged('a page has more elements than fit in it');
  return { isLeaf: type === PageType.LEAF, end };
}

function entryAt(page: Uint8Array, at: number): BoltEntry {
  const view = viewOf(page);
  const keyAt = at + view.getUint32(at + 4, true);
  const valueAt = keyAt + view.getUint32(at + 8, true);
  const end = valueAt + view.getUint32(at + 12, true);
  if (end > page.length) throw damaged('a record ends outside of its page');
  return { key: page.subarray(keyAt, valueAt), value: page.subarray(valueAt, end) };
}
