// A store as a stream of bytes: what a snapshot file and a transfer to another member hold. The form
// is that of the tables, not of a backend, so an image taken from memory restores into LMDB and the
// other way round.
//
//     "KTKV" version(1)  term index                       varints
//     table(1) keyLength key valueLength value            for each entry, in order of table and key
//     255 entries hash(4)                                 the end; hash over all keys and values

import { newerFormat, RELEASE_BYTES } from '../../../core/base/newer-data.ts';
import {
  type Backend,
  BackendError,
  type Position,
  type Snapshot,
  TABLE_COUNT,
  type Table,
} from '../backend/backend.ts';
import { EMPTY, successor } from '../bytes.ts';
import { hashBytes } from './hash.ts';

const MAGIC = [0x4b, 0x54, 0x4b, 0x56];
const VERSION = 1;
const END = 0xff;
const CHUNK_BYTES = 64 * 1024;
/** Far above any request; a length beyond it is damage, and must not make us buffer for ever. */
const ENTRY_BYTES_MAX = 1024 ** 3;
/** The bytes that a restore buffers before it lets the backend write. */
const DRAIN_BYTES = 1024 * 1024;

/** An image that is damaged, cut short, of another format or of another position. */
export class ImageError extends Error {
  override readonly name = 'ImageError';
}

/** Streams a snapshot and releases it at the end, also when the reader stops early. */
export async function* writeImage(
  snapshot: Snapshot,
  at: Position,
): AsyncGenerator<Uint8Array, void, undefined> {
  try {
    const image = new ImageWriter(at);
    for (let table = 0; table < TABLE_COUNT; table++) {
      for (let next: Uint8Array | null = EMPTY; next !== null;) {
        next = image.fillChunk(snapshot, table as Table, next);
        yield* image.takeChunks();
      }
    }
    image.end();
    yield* image.takeChunks();
  } finally {
    snapshot.release();
  }
}

/**
 * Replaces a backend's content by an image. On any error the old content stays. `switched` is called
 * in the turn in which the new one takes its place.
 */
export async function readImage(
  backend: Pick<Backend, 'replace'>,
  at: Position,
  content: AsyncIterable<Uint8Array>,
  switched: () => void,
): Promise<void> {
  const replacement = await backend.replace();
  let isFinished = false;
  try {
    const parser = new ImageParser(at, (table, key, value) => replacement.put(table, key, value));
    let undrained = 0;
    for await (const chunk of content) {
      parser.push(chunk);
      undrained += chunk.length;
      if (undrained < DRAIN_BYTES) continue;
      undrained = 0;
      await replacement.drain();
    }
    parser.finish();
    isFinished = true;
    await replacement.finish(at, switched);
  } finally {
    if (!isFinished) await replacement.abandon();
  }
}

function hashEntry(hash: number, key: Uint8Array, value: Uint8Array): number {
  return hashBytes(value, hashBytes(key, hash));
}

/** Encodes an image into chunks of equal size. */
class ImageWriter {
  #ready: Uint8Array[] = [];
  #chunk = new Uint8Array(CHUNK_BYTES);
  #used = 0;
  #entries = 0;
  #hash = 0;

  constructor({ term, index }: Position) {
    for (const byte of [...MAGIC, VERSION]) this.#byte(byte);
    this.#varint(term);
    this.#varint(index);
  }

  /** Adds entries until a chunk is full. Returns the key at which to continue, or null at the end of the table. */
  fillChunk(snapshot: Snapshot, table: Table, from: Uint8Array): Uint8Array | null {
    const cursor = snapshot.peekScan(table, from, null);
    try {
      while (cursor.next()) {
        const { key, value } = cursor;
        this.#byte(table);
        this.#block(key);
        this.#block(value);
        this.#hash = hashEntry(this.#hash, key, value);
        this.#entries++;
        if (this.#ready.length > 0) return successor(key);
      }
      return null;
    } finally {
      cursor.close();
    }
  }

  end(): void {
    this.#byte(END);
    this.#varint(this.#entries);
    for (const shift of [24, 16, 8, 0]) this.#byte(this.#hash >>> shift);
    if (this.#used > 0) this.#ready.push(this.#chunk.subarray(0, this.#used));
  }

  takeChunks(): Uint8Array[] {
    return this.#ready.splice(0);
  }

  #byte(value: number): void {
    this.#chunk[this.#used] = value;
    this.#advance(1);
  }

  #varint(value: number): void {
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 128)) this.#byte((rest % 128) | 0x80);
    this.#byte(rest);
  }

  #block(bytes: Uint8Array): void {
    this.#varint(bytes.length);
    for (let at = 0; at < bytes.length;) {
      const count = Math.min(bytes.length - at, CHUNK_BYTES - this.#used);
      this.#chunk.set(count === bytes.length ? bytes : bytes.subarray(at, at + count), this.#used);
      this.#advance(count);
      at += count;
    }
  }

  #advance(count: number): void {
    this.#used += count;
    if (this.#used < CHUNK_BYTES) return;
    this.#ready.push(this.#chunk);
    this.#chunk = new Uint8Array(CHUNK_BYTES);
    this.#used = 0;
  }
}

type PutEntry = (table: Table, key: Uint8Array, value: Uint8Array) => void;

/** Takes an image in pieces of any size. */
class ImageParser {
  readonly #expected: Position;
  readonly #put: PutEntry;
  #buffer: Uint8Array = EMPTY;
  /** The received bytes at the start of #buffer. Those from #at on are not parsed yet. */
  #bytes: Uint8Array = EMPTY;
  #at = 0;
  #isHeaderRead = false;
  #isEnded = false;
  #entries = 0;
  #hash = 0;

  constructor(expected: Position, put: PutEntry) {
    this.#expected = expected;
    this.#put = put;
  }

  push(chunk: Uint8Array): void {
    const rest = this.#bytes.length - this.#at;
    const length = rest + chunk.length;
    if (length > this.#buffer.length) {
      this.#buffer = new Uint8Array(length + (length >>> 1));
      this.#buffer.set(this.#bytes.subarray(this.#at));
    } else if (this.#at > 0) this.#buffer.copyWithin(0, this.#at, this.#bytes.length);
    this.#buffer.set(chunk, rest);
    this.#bytes = this.#buffer.subarray(0, length);
    this.#at = 0;
    if (!this.#isHeaderRead) this.#isHeaderRead = this.#readHeader();
    if (this.#isHeaderRead) while (!this.#isEnded && this.#readEntry());
    if (length - this.#at > ENTRY_BYTES_MAX) throw new ImageError('an entry is too long');
  }

  finish(): void {
    if (!this.#isEnded) throw new ImageError('the image is cut short');
    if (this.#at !== this.#bytes.length)
      throw new ImageError('unexpected bytes after the end of the snapshot image');
  }

  /** Reads the header. Like the two methods below, returns false and consumes nothing if more bytes are needed. */
  #readHeader(): boolean {
    const bytes = this.#bytes;
    for (let i = 0; i < Math.min(MAGIC.length, bytes.length); i++) {
      if (bytes[i] !== MAGIC[i]) throw new ImageError('not an image of a store');
    }
    const scan = new Scan(bytes, MAGIC.length);
    const version = scan.byte();
    if (version > VERSION) return refuseNewer(version, bytes.subarray(scan.at));
    const term = scan.varint();
    const index = scan.varint();
    if (scan.isShort) return false;
    if (term !== this.#expected.term || index !== this.#expected.index) {
      throw new ImageError('the snapshot image has a different log index than expected');
    }
    this.#at = scan.at;
    return true;
  }

  #readEntry(): boolean {
    const scan = new Scan(this.#bytes, this.#at);
    const table = scan.byte();
    if (scan.isShort) return false;
    if (table === END) return this.#readEnd(scan);
    if (table >= TABLE_COUNT) throw new ImageError(`unknown table ${table}`);
    const key = scan.block();
    const value = scan.block();
    if (scan.isShort) return false;
    this.#put(table as Table, key, value);
    this.#hash = hashEntry(this.#hash, key, value);
    this.#entries++;
    this.#at = scan.at;
    return true;
  }

  #readEnd(scan: Scan): boolean {
    const entries = scan.varint();
    let hash = 0;
    for (let i = 0; i < 4; i++) hash = hash * 256 + scan.byte();
    if (scan.isShort) return false;
    if (entries !== this.#entries || hash !== this.#hash >>> 0) {
      throw new ImageError('the image is damaged');
    }
    this.#at = scan.at;
    this.#isEnded = true;
    return true;
  }
}

/**
 * Throws for a snapshot in a newer format. Returns false until the release name that follows the version has arrived.
 */
function refuseNewer(found: number, rest: Uint8Array): false {
  if (rest.length < RELEASE_BYTES) return false;
  const text = newerFormat('the snapshot of the store', { found, known: VERSION }, rest);
  throw new BackendError(text, { diskProblem: 'version' });
}

/** Reads ahead in bytes that may end too early; afterwards `isShort` says whether they did. */
class Scan {
  at: number;
  isShort = false;
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array, at: number) {
    this.#bytes = bytes;
    this.at = at;
  }

  byte(): number {
    if (this.at >= this.#bytes.length) this.isShort = true;
    return this.#bytes[this.at++] ?? 0;
  }

  varint(): number {
    let value = 0;
    let unit = 1;
    for (;;) {
      const byte = this.byte();
      value += (byte & 0x7f) * unit;
      if (byte < 0x80) return value;
      unit *= 128;
      if (unit > Number.MAX_SAFE_INTEGER) throw new ImageError('a number is too long');
    }
  }

  /** A length, and the bytes that follow it. */
  block(): Uint8Array {
    const length = this.varint();
    if (length > ENTRY_BYTES_MAX) throw new ImageError('an entry is too long');
    if (length > this.#bytes.length - this.at) this.isShort = true;
    if (this.isShort) return EMPTY;
    this.at += length;
    return this.#bytes.subarray(this.at - length, this.at);
  }
}
