// Checks and opens a database file. The check runs before LMDB maps the file, because accessing a missing page would
// crash the process without a message.

import {
  closeSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readFileSync,
  readSync,
} from 'node:fs';
import { endianness } from 'node:os';
import { join } from 'node:path';
import { open, type RootDatabase, type RootDatabaseOptionsWithPath } from 'lmdb';
import { wordBytes } from '../../../../core/base/platform.ts';
import { BackendError } from '../../backend/backend.ts';
import { damaged } from '../checksum.ts';
import { newerDatabase, openFailure, PROBLEMS } from '../failures.ts';
import { DATA_FILE } from '../host.ts';
import { checkPages, type Tree, treeAt } from './pages.ts';

export const BINARY = { encoding: 'binary', keyEncoding: 'binary' } as const;
const MAGIC = 0xbeefc0de;
/** The version of LMDB's file format. */
const LMDB_VERSION = 2;
/** Field offsets in a meta page. */
const MAGIC_AT = 24;
const VERSION_AT = 28;
/** The offsets of the free list's tree, whose first field is the page size, and of the main tree. */
const FREE_AT = 48;
const MAIN_AT = 96;
const LAST_PAGE_AT = 144;
const TRANSACTION_AT = 152;
const HEAD_BYTES = 160;
const PAGE_BYTES = [4096, 8192, 16_384, 32_768, 65_536];
/** The flags of the free list's tree that decide how LMDB reads it: order of keys, several values, and encryption. */
const FREE_FLAGS_MASK = 0x207e;
const INTEGER_KEYS = 8;
/** Far more than one transaction can add to a file and free again. */
const UNWRITTEN_BYTES_MAX = 16 * 1024 ** 3;

/** Two databases may be open at the same time, and others need some address space as well. */
const MAP_SHARE = 1 / 4;
const MAP_BYTES_MIN = 64 * 1024 * 1024;
const PAGES_BYTES = 4096;

type Root = RootDatabase<Uint8Array, Uint8Array>;

/** Opens the database. `isOurs` skips the slow page check for a file that this process has just written. */
export function openRoot(
  options: RootDatabaseOptionsWithPath & { readonly path: string; readonly mapSize: number },
  isOurs: boolean,
): Root {
  checkFile(join(options.path, DATA_FILE), isOurs);
  try {
    const mapSize = Math.min(options.mapSize, mapBytesMax());
    return open<Uint8Array, Uint8Array>({ ...options, mapSize });
  } catch (error) {
    throw openFailure(options.path, error);
  }
}

/**
 * Batch systems and service managers limit the address space (ulimit -v), and lmdb ends the process
 * without a word when it can't have what it asks for. A smaller map grows with its file.
 */
function mapBytesMax(): number {
  if (wordBytes() === 4) return MAP_BYTES_MIN;
  try {
    const [limits, usage] = ['limits', 'statm'].map(n => readFileSync(`/proc/self/${n}`, 'latin1'));
    return mapBytesWithin(limits!, usage!);
  } catch {
    return Infinity;
  }
}

/** Computes the largest map size from the texts of /proc/self/limits and /proc/self/statm. */
export function mapBytesWithin(limits: string, usage: string): number {
  const limit = Number(/^Max address space +(\d+)/m.exec(limits)?.[1] ?? Infinity);
  const used = PAGES_BYTES * Number(usage.split(' ')[0]);
  return Math.max(MAP_BYTES_MIN, roundedDown((limit - used) * MAP_SHARE));
}

function roundedDown(bytes: number): number {
  if (bytes === Infinity) return bytes;
  return bytes - (bytes % MAP_BYTES_MIN);
}

interface Head {
  readonly version: number;
  readonly lastPage: number;
  readonly pageBytes: number;
  readonly transaction: number;
  readonly free: Tree;
  readonly main: Tree;
}

function checkFile(file: string, isOurs: boolean): void {
  // The offsets above hold for 64-bit little-endian files. Any other layout would be mistaken for corruption.
  if (endianness() !== 'LE' || wordBytes() !== 8 || !existsSync(file)) return;
  const descriptor = openFile(file);
  try {
    const { size } = fstatSync(descriptor);
    if (size === 0) return;
    const { lastPage, pageBytes, transaction, free, main } = newestHead(file, descriptor);
    const pages = lastPage + 1;
    const isPossible =
      PAGE_BYTES.includes(pageBytes) &&
      pages * pageBytes < size + UNWRITTEN_BYTES_MAX &&
      (free.flags & FREE_FLAGS_MASK) === INTEGER_KEYS;
    if (!isPossible) throw damaged(`${file} has no valid database header, or is cut short`);
    if (!isOurs) checkPages({ descriptor, pages, pageBytes, transaction }, free, main);
    // Trailing free pages may never have been written, so extend the file.
    const whole = pages * pageBytes;
    if (size < whole) ftruncateSync(descriptor, whole);
  } finally {
    closeSync(descriptor);
  }
}

/** The second meta page follows the first. Anywhere else, a user's value may look like one. */
function newestHead(file: string, descriptor: number): Head {
  const first = headAt(descriptor, 0);
  const heads = [first, first && headAt(descriptor, first.pageBytes)].filter(head => head !== null);
  const [newest] = heads
    .filter(({ version }) => version === LMDB_VERSION)
    .sort((a, b) => b.transaction - a.transaction);
  if (newest !== undefined) return newest;
  const found = heads[0]?.version ?? 0;
  if (found > LMDB_VERSION) throw newerDatabase(file, { found, known: LMDB_VERSION });
  throw damaged(`${file} has no valid database header`);
}

function openFile(file: string): number {
  try {
    return openSync(file, 'r+');
  } catch (error) {
    const { message, errno = 0 } = error as NodeJS.ErrnoException;
    throw new BackendError(message, { cause: error, diskProblem: PROBLEMS[-errno] ?? 'failed' });
  }
}

function headAt(descriptor: number, at: number): Head | null {
  const bytes = new DataView(new ArrayBuffer(HEAD_BYTES));
  if (readSync(descriptor, bytes, 0, HEAD_BYTES, at) < HEAD_BYTES) return null;
  if (bytes.getUint32(MAGIC_AT, true) !== MAGIC) return null;
  return {
    version: bytes.getUint32(VERSION_AT, true),
    pageBytes: bytes.getUint32(FREE_AT, true),
    free: treeAt(bytes, FREE_AT),
    main: treeAt(bytes, MAIN_AT),
    lastPage: Number(bytes.getBigUint64(LAST_PAGE_AT, true)),
    transaction: Number(bytes.getBigUint64(TRANSACTION_AT, true)),
  };
}
