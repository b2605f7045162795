// Rules `open-files` and `whole-comparison`: reads a file into the next batch. An event does not say which bytes have changed, so the whole file is
// compared, unless it is only appended to or is the WAL of a database that is in use.

import { randomInt } from 'node:crypto';
import * as fs from 'node:fs';
import {
  childOf,
  type FileEntry,
  fileEntry,
  locate,
  type Path,
  parentOf,
} from '../../run-format/folder-entries.ts';
import { accessIn, mtimeIn, unlessGone } from '../copy/disk.ts';
import { type Item, stamp } from '../copy/tree.ts';
import { headerOf } from '../file/file-pages.ts';
import type { AppendCheck } from '../process/open-files.ts';
import { inodeOf } from '../system/inode.ts';
import { IS_LINUX, stopReadAhead } from '../system/linux.ts';
import { AppendedFiles } from './appended-files.ts';
import { BlockComparer, type Compared, type ReadSteps, type StagedRows } from './block-comparer.ts';
import type { NextBatch } from './next-batch.ts';
import { hasLongSettled, OPEN_FLAGS, type OpenFiles } from './open-files.ts';
import { WalRanges } from './wal-ranges.ts';
import type { Watcher } from './watcher.ts';

export const BLOCK_BYTES = 16 * 1024;
/** A smaller file is compared faster than the descriptors of the application are listed. */
const APPEND_FROM_BYTES = 4 * 1024 * 1024;
/** The holes of a smaller file cost little. */
const LARGE_BYTES = 4 * 1024 * 1024;

export interface FileReaderParts {
  readonly root: string;
  readonly batch: NextBatch;
  readonly rows: StagedRows;
  readonly watcher: Watcher;
  readonly open: OpenFiles;
  /** Null unless the application has the file open for writing, and can only append to it. */
  appendCheckOf(inode: bigint): AppendCheck | null;
  onUnreported(path: Path): void;
}

export class FileReader {
  /** These are compared whole the next time. */
  readonly suspects = new WeakSet<Item>();
  readonly #parts: FileReaderParts;
  readonly #wals: WalRanges;
  readonly #blocks: BlockComparer;
  readonly #appended = new AppendedFiles();

  constructor(parts: FileReaderParts) {
    this.#parts = parts;
    this.#wals = new WalRanges(parts.root);
    this.#blocks = new BlockComparer(parts.batch, parts.rows);
  }

  /** SQLite and LMDB keep their readers in such a file, through a map, and fill it again when they open a database. */
  isLockTable({ entry: { paths } }: Item): boolean {
    const { tree } = this.#parts.batch;
    const [path = ''] = paths;
    if (paths.length !== 1) return false;
    if (path.endsWith('-shm')) return tree.at(path.slice(0, -'-shm'.length)) !== undefined;
    const folder = parentOf(path);
    return (
      path === childOf(folder, 'lock.mdb') && tree.at(childOf(folder, 'data.mdb')) !== undefined
    );
  }

  /** Some process may have opened the file, under any name. */
  opened(item: Item): void {
    const { open } = this.#parts;
    if (this.isLockTable(item)) return;
    open.add(item);
    if (this.#appended.opened(item)) open.distrust(item);
  }

  /** The file is deleted, or only SQLite may open it from now on. */
  forget(item: Item): void {
    this.#parts.open.delete(item);
    this.#appended.forget(item);
    this.#blocks.forget(item);
  }

  close(): void {
    this.#appended.close();
  }

  /** Returns false if the path has become something else. An event is then on its way. */
  *read(path: Path, item: Item, seen: fs.BigIntStats): ReadSteps<boolean> {
    const { root, batch, open } = this.#parts;
    if (batch.isUnlanded(item.id)) yield 'land';
    const isNew = batch.touch(item.id).before === null;
    const isAudited = this.suspects.delete(item);
    const hasPassed = open.passes(item, seen);
    item.changedNs = null;
    if (this.isLockTable(item)) open.delete(item);
    else open.add(item);
    open.distrust(item);
    if (seen.size === 0n) return this.#readEmpty(item, seen);
    const kept = this.#appended.descriptorOf(item);
    const file = kept ?? unlessGone(() => fs.openSync(locate(root, path), OPEN_FLAGS));
    if (file === null) return false;
    let isKept = kept !== undefined;
    try {
      const stat = fs.fstatSync(file, { bigint: true });
      if (inodeOf(stat) !== item.inode || !stat.isFile()) return false;
      if (IS_LINUX && stat.size >= LARGE_BYTES) stopReadAhead(file);
      const from = isKept ? this.#appendedFrom(item, file, Number(stat.size)) : 0;
      const isClosed = !isKept && open.closeBeforeReading(item, file, stat, isNew);
      isKept ||= !isClosed && this.#keepIfAppended(item, file, stat);
      const { size, block } = item.entry as FileEntry;
      const firstChange = yield* this.#readFrom(path, item, file, isAudited ? 0 : from, isClosed);
      const trustedTo = hasPassed ? size : from - (from % block);
      if (isAudited && firstChange < trustedTo) this.#reportMissed(path, item, file, seen);
      return true;
    } finally {
      if (!isKept) fs.closeSync(file);
    }
  }

  /** Rule `audit`: the audit has found other bytes where the launcher had believed in none. A write during the audit proves nothing. */
  #reportMissed(path: Path, item: Item, file: number, seen: fs.BigIntStats): void {
    const { open, onUnreported } = this.#parts;
    if (fs.fstatSync(file, { bigint: true }).ctimeNs !== seen.ctimeNs) return;
    open.pin(item);
    this.#appended.opened(item);
    onUnreported(path);
  }

  /** An empty file need not be readable, as tar's placeholder for a link is not. A store needs a larger size first. */
  #readEmpty(item: Item, stat: fs.BigIntStats): true {
    const { batch, open } = this.#parts;
    this.#wals.forget(item);
    const content = {
      ...(item.entry as FileEntry),
      size: 0,
      holes: undefined,
      mtimeMs: mtimeIn(stat),
    };
    batch.set(item.id, fileEntry(item.entry.paths, accessIn(stat), content));
    stamp(item, stat);
    open.trust(item, stat);
    return true;
  }

  /** Returns the offset of the first change. It is Infinity for a WAL that is in use, whose frames count only later. */
  *#readFrom(
    path: Path,
    item: Item,
    file: number,
    appendedFrom: number,
    wasClosed: boolean,
  ): ReadSteps<number> {
    const { batch, open } = this.#parts;
    // A writer may have ended between the first stat and the lease.
    let stat = fs.fstatSync(file, { bigint: true });
    const wal = this.#wals.rangeOf(path, item, file, Number(stat.size));
    // Neither SQLite nor a descriptor that can only append maps its file, so each of their writes makes an event.
    const hasEvents = (): boolean => wal !== null || this.#appended.has(item);
    let isClosed = wasClosed;
    if (!isClosed && !hasEvents() && (yield* open.settle(stat))) {
      // The pages of a closed file need not be written back.
      isClosed = open.closeBeforeReading(item, file, stat, false);
      stat = fs.fstatSync(file, { bigint: true });
    }
    const isProtected = !isClosed && !hasEvents() && (yield* open.protect(file, stat));
    const known = item.entry as FileEntry;
    const block = known.size > 0 ? known.block : blockFor(file);
    const from = wal?.from ?? appendedFrom;
    const to = wal?.to ?? Number(stat.size);
    const isFinal = isClosed || hasLongSettled(stat);
    const compared = yield* this.#blocks.compare(file, item, { ...known, block }, from, to);
    const holes = holesAfter(known, compared);
    const content = { size: compared.size, block, holes, mtimeMs: mtimeIn(stat) };
    batch.set(item.id, fileEntry(known.paths, accessIn(stat), content));
    if (isProtected || hasEvents()) open.trust(item, stat, hasEvents());
    // Rule `audit`: the audit compares a file without a stamp once more.
    if (isFinal && from === 0 && wal === null && !this.isLockTable(item)) stamp(item, stat);
    return wal === null ? compared.firstChange : Infinity;
  }

  /** Returns true if the descriptor must stay open. */
  #keepIfAppended(item: Item, file: number, stat: fs.BigIntStats): boolean {
    const { watcher, open, appendCheckOf } = this.#parts;
    if (open.isPinned(item)) return false;
    if (stat.size < APPEND_FROM_BYTES || stat.size <= (item.entry as FileEntry).size) return false;
    watcher.read();
    const check = appendCheckOf(inodeOf(stat));
    if (check !== null) this.#appended.keep(item, file, check);
    return check !== null;
  }

  /** Its first and last stored blocks show a file that was emptied and written again. */
  #appendedFrom(item: Item, file: number, size: number): number {
    const known = item.entry as FileEntry;
    if (known.size < APPEND_FROM_BYTES || size <= known.size) return 0;
    const last = (Math.floor(known.size / known.block) - 1) * known.block;
    const isSame = [0, last].every(at => this.#blocks.hasBlock(file, item.id, known, at));
    return isSame ? known.size : 0;
  }
}

/** A standby that has missed the time in which the file was shorter has old bytes where the file now has holes. */
function holesAfter(known: FileEntry, { size, hasNewHoles }: Compared): number | undefined {
  const needsNew = known.holes === undefined ? hasNewHoles : size < known.size;
  return needsNew ? randomInt(2 ** 47) : known.holes;
}

/** The blocks of a database are its pages. */
function blockFor(file: number): number {
  const size = headerOf(file)?.pageSize ?? 0;
  return size >= 512 && Number.isInteger(Math.log2(size)) ? size : BLOCK_BYTES;
}
