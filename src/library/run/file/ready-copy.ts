// Rule 20: a plain copy of the cluster's pages, which a standby keeps up to date, so that a succession only renames it. It
// is never synced. A launcher compares it whole before it relies on it.

import * as fs from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Log } from '../../../core/base/log.ts';
import { chunkPagesOf, ROWS_MAX, type RowKey } from '../../sqlite/import-export/page-tables.ts';
import type { StoredPages } from '../launcher/site.ts';
import { lackingBytes } from './room.ts';
import { removeAll, statOf } from './sqlite-files.ts';

const PROGRESS_MS = 10_000;
const ALL_PAGES = Number.MAX_SAFE_INTEGER;

/** The copy has every row up to `key`. */
interface Progress extends Pick<StoredPages, 'generation' | 'pageSize'> {
  readonly key: RowKey;
  /** Changes if anything else writes or replaces the copy. */
  readonly stamp: string;
}

export class ReadyCopy {
  readonly path: string;
  readonly #log: Log;
  #progress: Progress | null = null;

  constructor(path: string, log: Log) {
    this.path = path;
    this.#log = log;
  }

  /** The bytes that the disk lacks for a copy of this size, or 0. */
  lackingBytes({ pageSize, pageCount }: StoredPages): number {
    const growth = pageSize * pageCount - (statOf(this.path)?.size ?? 0);
    return growth > 0 ? lackingBytes(dirname(this.path), growth) : 0;
  }

  remove(): void {
    removeAll(this.path);
  }

  /** Afterwards the copy has the pages of the last result of `current`. */
  async catchUp(current: () => StoredPages): Promise<void> {
    const start = current();
    const known = this.#knownKey(start);
    if (known?.batch === start.batch) return;
    this.#progress = null;
    if (known === null) this.#removeIfShared();
    const file = await open(this.path, fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600);
    let key: RowKey | null;
    try {
      if (known === null) await this.#compare(file, current);
      key = await applyRows(
        file,
        current,
        known ?? { batch: start.batch, number: ALL_PAGES },
        start,
      );
    } finally {
      await file.close();
    }
    if (key === null) return this.catchUp(current);
    const { generation, pageSize } = start;
    this.#progress = { key, generation, pageSize, stamp: this.#stamp };
  }

  get #stamp(): string {
    const stat = statOf(this.path);
    return `${stat?.ino}/${stat?.size}/${stat?.ctimeMs}`;
  }

  #knownKey(stored: StoredPages): RowKey | null {
    const known = this.#progress;
    if (known === null || known.generation === null || known.stamp !== this.#stamp) return null;
    return continues(stored, known, known.key) ? known.key : null;
  }

  /**
   * The copy may be the file of an earlier epoch. A WAL that is left shows a process that may still have it open, whose
   * checkpoint would later damage the new database. A second name is somebody's own copy.
   */
  #removeIfShared(): void {
    const hasJournal = ['-wal', '-journal'].some(end => statOf(this.path + end) !== undefined);
    if (hasJournal || (statOf(this.path)?.nlink ?? 1) > 1) this.remove();
    else fs.rmSync(`${this.path}-shm`, { force: true });
  }

  /** The pages may change meanwhile. The rows of those batches are applied afterwards. */
  async #compare(file: FileHandle, current: () => StoredPages): Promise<void> {
    const { pageSize, pageCount } = current();
    const own = Buffer.allocUnsafe(chunkPagesOf(pageSize) * pageSize);
    let logAt = performance.now() + PROGRESS_MS;
    for (let first = 1; first <= pageCount; first += chunkPagesOf(pageSize)) {
      const [chunk, at] = [current().chunk(first), (first - 1) * pageSize];
      const { bytesRead } = await file.read(own, 0, own.length, at);
      if (!own.subarray(0, Math.min(bytesRead, chunk.length)).equals(chunk))
        await writeAt(file, [chunk], at);
      if (performance.now() < logAt) continue;
      logAt = performance.now() + PROGRESS_MS;
      const share = Math.floor((100 * first) / pageCount);
      this.#log('info', `this node's copy of the database is ${share} % ready`);
    }
  }
}

function continues(
  stored: StoredPages,
  since: Pick<StoredPages, 'generation' | 'pageSize'>,
  { batch }: RowKey,
): boolean {
  const { generation, pageSize } = stored;
  return generation === since.generation && pageSize === since.pageSize && stored.batch >= batch;
}

/** Resolves to the key that the copy has reached, or to null if it must be compared again. */
async function applyRows(
  file: FileHandle,
  current: () => StoredPages,
  from: RowKey,
  start: StoredPages,
): Promise<RowKey | null> {
  const { pageSize } = start;
  for (let key = from; ;) {
    const stored = current();
    if (!continues(stored, start, key)) return null;
    const all = stored.rowsAfter(key);
    const rows = all.filter(row => row.number <= stored.pageCount && row.bytes.length === pageSize);
    // Neighbouring pages share a write.
    for (let first = 0, end = 1; first < rows.length; first = end++) {
      while (rows[end]?.number === rows[end - 1]!.number + 1) end++;
      const pages = rows.slice(first, end).map(({ bytes }) => bytes);
      await writeAt(file, pages, (rows[first]!.number - 1) * pageSize);
    }
    if (all.length < ROWS_MAX.blocks) {
      await file.truncate(pageSize * stored.pageCount);
      return { batch: stored.batch, number: ALL_PAGES };
    }
    key = all.at(-1)!;
  }
}

async function writeAt(file: FileHandle, pieces: Uint8Array[], at: number): Promise<void> {
  const { bytesWritten } = await file.writev(pieces, at);
  if (bytesWritten < pieces.reduce((sum, { length }) => sum + length, 0))
    throw new Error('the disk has no room for the copy of the database');
}
