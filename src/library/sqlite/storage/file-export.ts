// Copies a database file as of one moment while commands go on: a read transaction keeps that state visible, and SQLite's
// backup copies it in Node's thread pool. The copy has no name once it is complete, so a crash can't leave it behind.

import { statfsSync } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { KontikiError, messageOf, stoppedError } from '../../../core/base/errors.ts';
import { spareBytesOf } from '../../../core/engine/storage/disk.ts';
import { isDamage } from '../engine/failures.ts';
import { type NativeDatabase, sqlite } from '../native.ts';
import { type ClearFreePages, freePagesOf } from './free-pages.ts';
import { BUSY_MS, type StorageEvents } from './storage.ts';

const PAGES_PER_STEP = 1024;
const SYNC_EVERY_MS = 10;
const PIECE_BYTES = 1024 * 1024;

/** Releases the copy of a backup that nobody has read. */
const unread = new FinalizationRegistry<FileExport>(copy => void copy.discard());

export class FileExport {
  /** Resolves when the database is no longer read. Never rejects. */
  readonly copied: Promise<void>;
  readonly #file: Promise<FileHandle>;
  #isDiscarded = false;

  constructor(path: string, target: string, events: StorageEvents) {
    const source = new (sqlite().DatabaseSync)(path, { readOnly: true, timeout: BUSY_MS });
    try {
      source.exec('BEGIN');
      checkRoom(path, Number(source.prepare('PRAGMA page_count').get()!['page_count']), source);
    } catch (error) {
      source.close();
      throw error;
    }
    this.#file = this.#copy(source, target).catch(cause => {
      if (isDamage(cause)) events.failed(cause);
      this.#checkWanted();
      const text = `${path} could not be copied for a follower or a backup: ${messageOf(cause)}.`;
      throw new KontikiError('INVALID_STATE', 'not-applied', text, { cause });
    });
    const ignore = () => {};
    this.copied = this.#file.then(ignore, ignore);
  }

  content(): AsyncIterableIterator<Uint8Array> {
    let clear: ClearFreePages | undefined;
    let offset = 0;
    const next = async (): Promise<IteratorResult<Uint8Array, undefined>> => {
      const piece = new Uint8Array(PIECE_BYTES);
      const file = await this.#file;
      this.#checkWanted();
      clear ??= await freePagesOf(file);
      const { bytesRead } = await file.read(piece, 0, PIECE_BYTES, offset);
      clear(piece, offset);
      offset += bytesRead;
      return bytesRead > 0 ? { value: piece.subarray(0, bytesRead) } : end();
    };
    const end = async (): Promise<IteratorResult<Uint8Array, undefined>> => {
      await this.discard();
      return { done: true, value: undefined };
    };
    const iterator = { next, return: end };
    const content = Object.assign(iterator, { [Symbol.asyncIterator]: () => content });
    unread.register(content, this);
    return content;
  }

  async discard(): Promise<void> {
    this.#isDiscarded = true;
    await this.#file.then(file => file.close()).catch(() => {});
  }

  /** A reader meets a discarded copy only if the storage has closed. */
  #checkWanted(): void {
    if (this.#isDiscarded) throw stoppedError('not-applied');
  }

  async #copy(source: NativeDatabase, target: string): Promise<FileHandle> {
    let file: FileHandle | undefined;
    try {
      file = await open(target, 'w+', 0o600);
      const progress = () => this.#checkWanted();
      await whileSyncing(file, sqlite().backup(source, target, { rate: PAGES_PER_STEP, progress }));
      return file;
    } catch (error) {
      await file?.close();
      throw error;
    } finally {
      source.close();
      await rm(target, { force: true });
    }
  }
}

/** The backup ends with one sync. If that had gigabytes to write, the log's syncs would wait behind it. */
async function whileSyncing(file: FileHandle, work: Promise<unknown>): Promise<void> {
  let isDone = false;
  const ended = () => {
    isDone = true;
  };
  const done = work.then(ended, ended);
  while (!isDone)
    await Promise.race([done, sleep(SYNC_EVERY_MS)]).then(() => file.datasync().catch(() => done));
  await work;
}

function checkRoom(path: string, pages: number, source: NativeDatabase): void {
  const bytes = pages * Number(source.prepare('PRAGMA page_size').get()!['page_size']);
  const { bsize, blocks, bavail } = statfsSync(path);
  if (bytes <= spareBytesOf({ totalBytes: bsize * blocks, freeBytes: bsize * bavail })) return;
  const text = `the disk has no room for a copy of ${path} (${Math.ceil(bytes / 1e6)} MB), which a follower or a backup needs. Free some space on it.`;
  throw new KontikiError('INVALID_STATE', 'not-applied', text);
}
