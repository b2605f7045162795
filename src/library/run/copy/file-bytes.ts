// Writes the stored blocks of a file into a copy.

import * as fs from 'node:fs';
import { hasCode } from '../../../core/base/files.ts';
import {
  blocksOf,
  type FileEntry,
  type Located,
  locate,
  secondsOf,
  setAccess,
} from '../../run-format/folder-entries.ts';
import { chunkPagesOf } from '../../run-format/page-tables.ts';
import type { StoredPages } from '../launcher/site.ts';
import { IS_LINUX, nextData } from '../system/linux.ts';
import { accessIn } from './disk.ts';
import { checkRoom } from './room.ts';
import type { Steps } from './steps.ts';
import { type Item, stamp } from './tree.ts';

const OWN_MODE = 0o600;
/** Holds a chunk of any file, within one step. */
const OWN_CHUNK = Buffer.allocUnsafe(chunkPagesOf(1));

export function createFile(at: Located): void {
  fs.closeSync(fs.openSync(at, 'wx', OWN_MODE));
}

/**
 * Opens a file of the copy for reading and writing. The application may have made the file read-only. finishFile() gives it
 * its mode again.
 */
export function openFile(root: string, { entry }: Item): number {
  const at = locate(root, entry.paths[0]!);
  const flags = fs.constants.O_RDWR | fs.constants.O_NOFOLLOW;
  try {
    return fs.openSync(at, flags);
  } catch (error) {
    if (!hasCode(error, 'EACCES')) throw error;
    fs.chmodSync(at, OWN_MODE);
    return fs.openSync(at, flags);
  }
}

export function writeAt(file: number, bytes: Uint8Array, at: number): void {
  for (let done = 0; done < bytes.length;)
    done += fs.writeSync(file, bytes, done, bytes.length - done, at + done);
}

/** Writes the chunks that differ. It yields the bytes that it has compared. */
export function* compareFile(root: string, item: Item, stored: StoredPages): Generator<number> {
  const entry = item.entry as FileEntry;
  const file = openFile(root, item);
  try {
    // The holes then equal their stored zeros, and stay holes.
    if (fs.fstatSync(file).size < entry.size) fs.ftruncateSync(file, entry.size);
    for (const { at, chunk, isEqual } of comparedChunks(file, item, stored)) {
      if (!isEqual) {
        if (entry.holes !== undefined) checkRoom(root, chunk.length);
        writeAt(file, chunk, at);
      }
      yield chunk.length;
    }
  } finally {
    fs.closeSync(file);
  }
}

export interface ComparedChunk {
  readonly at: number;
  /** The stored bytes. */
  readonly chunk: Uint8Array;
  readonly isEqual: boolean;
}

/** Compares an open file with the stored one, up to the stored size. */
export function* comparedChunks(
  file: number,
  item: Item,
  stored: StoredPages,
): Generator<ComparedChunk> {
  const entry = item.entry as FileEntry;
  const blocks = blocksOf(item.id, entry);
  const step = chunkPagesOf(entry.block);
  for (let first = 1; first <= blocks.pageCount; first += step) {
    first = afterHole(file, item, stored, first);
    if (first > blocks.pageCount) return;
    const at = (first - 1) * entry.block;
    const chunk = stored.blocks(blocks, first).subarray(0, entry.size - at);
    const length = fs.readSync(file, OWN_CHUNK, 0, chunk.length, at);
    yield { at, chunk, isEqual: OWN_CHUNK.subarray(0, length).equals(chunk) };
  }
}

/** Skips the blocks in which the copy has no data, and the cluster no row. A file of a terabyte may be mostly holes. */
function afterHole(file: number, { id, entry }: Item, stored: StoredPages, first: number): number {
  const { block, holes } = entry as FileEntry;
  if (holes === undefined || !IS_LINUX) return first;
  const withData = Math.floor(nextData(file, (first - 1) * block) / block) + 1;
  return withData === first ? first : Math.min(withData, stored.nextStagedBlock(id, first));
}

/**
 * Gives a written file its size, permissions and time of modification, and stamps it. Any later write changes that time, so
 * the stamp can be trusted at once.
 */
export function* finishFile(root: string, item: Item): Steps {
  const entry = item.entry as FileEntry;
  const at = locate(root, entry.paths[0]!);
  const file = openFile(root, item);
  try {
    const stat = fs.fstatSync(file, { bigint: true });
    if (Number(stat.size) !== entry.size) fs.ftruncateSync(file, entry.size);
    setAccess(at, entry, accessIn(stat));
    fs.futimesSync(file, new Date(), secondsOf(entry));
    stamp(item, fs.fstatSync(file, { bigint: true }));
  } finally {
    fs.closeSync(file);
  }
  yield;
}
