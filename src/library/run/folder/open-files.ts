// Rule `open-files`: the files that some process may have open for writing. A store through a memory map makes no event, so each of them
// is checked for each answer, until the kernel says that it has no writer.
//
// The check is one stat(). Writing a file's pages back protects them, so that the next store changes its time of change. That
// time is trusted only if it had settled before: the kernel sets it from a coarse clock, and before the write that it is for.

import * as fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type FileEntry, locate, type Path } from '../../run-format/folder-entries.ts';
import { statAt } from '../copy/disk.ts';
import type { Steps } from '../copy/steps.ts';
import type { Item } from '../copy/tree.ts';
import type { DirectCheck } from '../process/direct-writes.ts';
import { inodeOf } from '../system/inode.ts';
import { grantsLease } from '../system/linux.ts';
import type { ReadSteps } from './block-comparer.ts';
import type { FileSystem } from './file-system.ts';
import type { Watcher } from './watcher.ts';

/** The flags for reading a file of the folder. A pipe that has taken the file's place must not block the launcher. */
export const OPEN_FLAGS: number =
  fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK;

const SETTLE_MS = 50;
/** The coarsest clock of a file system. */
const TICK_MS = 2000;
/** How long a direct write may take. */
const DIRECT_MS = 10_000;
/** A larger file is compared once after it has settled, instead of twice before. */
const WAITS_FROM_BYTES = 32n * 1024n * 1024n;
/** More files are not checked within one turn of the event loop. */
const CHECKS_MAX = 2000;
/** Leaves enough descriptors for the connections. */
const DESCRIPTORS_MAX = 512;
const COMPARED_BYTES_MAX = 16 * 1024 * 1024;
const SWEEP = { files: 8, everyMs: 50, sliceMs: 2, retryMsMax: 60_000 };

const writeBack = promisify(fs.fdatasync);

interface OpenFile {
  /** The file has the stored bytes while it has this time of change and this size. Null if only a comparison can tell. */
  trustedNs: bigint | null;
  size: bigint;
  /** These two are by performance.now(): when a writer has last closed it, and when to ask for a lease. */
  closedAt: number;
  askAt: number;
  /** It has changed without an event, so a lease does not rule out the next such change. */
  isPinned: boolean;
  /** Kept for a file that stays open for long. A stat() by the path takes twice as long. */
  descriptor: Descriptor | null;
}

interface Descriptor {
  readonly file: number;
  /** The last full check that has passed, and what a stat() without BigInts gave just before it. That one takes half the time. */
  passed: {
    readonly trustedNs: bigint;
    readonly inode: Item['inode'];
    readonly stat: fs.Stats;
  } | null;
}

export interface OpenFilesParts {
  readonly root: string;
  readonly watcher: Watcher;
  /** Null if no file counts as open: no application runs on the folder, or each answer needs a scan anyway. */
  readonly fileSystem: FileSystem | null;
  readonly mayWriteDirectly: DirectCheck;
}

export class OpenFiles {
  /** The last time by which every event had been read, and every change too. */
  quietAtMs = Date.now();
  readonly #parts: OpenFilesParts;
  readonly #files = new Map<Item, OpenFile>();
  #descriptorCount = 0;
  readonly #sweep = { added: 0, at: 0, immediate: undefined as NodeJS.Immediate | undefined };

  constructor(parts: OpenFilesParts) {
    this.#parts = parts;
  }

  get count(): number {
    return this.#files.size;
  }

  /** Whether the check for each answer takes more than about ten milliseconds. */
  get isSlow(): boolean {
    if (this.#files.size > CHECKS_MAX) return true;
    if (this.#parts.fileSystem?.showsStores !== false) return false;
    const sizes = this.#files.keys().map(({ entry }) => (entry as FileEntry).size);
    return sizes.reduce((sum, size) => sum + size, 0) > COMPARED_BYTES_MAX;
  }

  /** Whether one of them may differ from its stored bytes. */
  get haveChanged(): boolean {
    if (this.#files.size > CHECKS_MAX) return true;
    let haveChanged = false;
    for (const [item, open] of this.#files) if (!this.#check(item, open)) haveChanged = true;
    return haveChanged;
  }

  /** Whether any write after `timeNs` has either changed the file's times or been read. */
  isOld(timeNs: bigint): boolean {
    const settleMs = this.#parts.fileSystem?.showsStores ? SETTLE_MS : TICK_MS;
    return millisecondsOf(timeNs) < this.quietAtMs - settleMs;
  }

  has(item: Item): boolean {
    return this.#files.has(item);
  }

  /** Whether the file has the stored bytes, if its stamp says so. */
  isTrusted(item: Item): boolean {
    return this.#files.get(item)?.trustedNs !== null;
  }

  /** A file that was closed has no writable page in any process, so the first store will change its time. */
  add(item: Item): void {
    const { fileSystem } = this.#parts;
    if (fileSystem === null || this.#files.has(item)) return;
    const { changedNs } = item;
    const isTrusted = fileSystem.showsStores && changedNs !== null && this.isOld(changedNs);
    this.#files.set(item, {
      trustedNs: isTrusted ? changedNs : null,
      size: BigInt((item.entry as FileEntry).size),
      closedAt: Number.NEGATIVE_INFINITY,
      askAt: 0,
      isPinned: false,
      descriptor: null,
    });
    this.#sweep.added++;
  }

  /** A writer that has closed the file often opens it again soon, and would fail during a lease if it uses O_NONBLOCK. */
  closedBySome(item: Item): void {
    const open = this.#files.get(item);
    if (open === undefined) return;
    open.closedAt = performance.now();
    open.askAt = open.closedAt + SETTLE_MS;
  }

  pin(item: Item): void {
    this.add(item);
    const open = this.#files.get(item);
    if (open !== undefined) open.isPinned = true;
  }

  isPinned(item: Item): boolean {
    return this.#files.get(item)?.isPinned === true;
  }

  /** Whether the check for each answer would let this state of the file pass. */
  passes(item: Item, stat: fs.BigIntStats): boolean {
    const open = this.#files.get(item);
    return open !== undefined && isUnchanged(item, open, stat);
  }

  distrust(item: Item): void {
    const open = this.#files.get(item);
    if (open !== undefined) open.trustedNs = null;
  }

  delete(item: Item): void {
    const open = this.#files.get(item);
    this.#files.delete(item);
    if (open !== undefined) this.#closeDescriptor(open);
  }

  /** Lets the next batch read those that may have changed. @param checks Otherwise only those of which that is known. */
  *markChanged(checks: boolean): Steps {
    for (const [item, open] of this.#files) {
      if (checks ? this.#check(item, open) : open.trustedNs !== null) {
        if (checks) yield;
        continue;
      }
      for (const path of item.entry.paths.slice(0, 1)) this.#parts.watcher.mark(path, 'changed');
    }
  }

  /** Call it before a reading of the file. Returns true if the file has no writer, and so no longer counts as open. */
  closeBeforeReading(item: Item, file: number, stat: fs.BigIntStats, isNew: boolean): boolean {
    const open = this.#files.get(item);
    if (open === undefined) return true;
    const isQuiet = hasSettled(stat) && performance.now() - open.closedAt >= SETTLE_MS;
    // A new file is rarely opened again at once, and many uploads would otherwise be open together.
    const isClosed = (isQuiet || isNew) && this.#hasNoWriter(item, open, file);
    if (isClosed) this.delete(item);
    return isClosed;
  }

  /** Waits until a large file's time has settled. Returns false if there was no need. */
  *settle(stat: fs.BigIntStats): ReadSteps<boolean> {
    const waits = stat.size >= WAITS_FROM_BYTES && !hasSettled(stat);
    if (!waits || !this.#parts.fileSystem!.showsStores) return false;
    yield pause(SETTLE_MS + 1);
    return true;
  }

  /** Call it before a reading of an open file, and after the stat(). Returns whether trust() may follow. */
  *protect(file: number, stat: fs.BigIntStats): ReadSteps<boolean> {
    if (!this.#parts.fileSystem!.showsStores || !hasSettled(stat)) return false;
    if (this.#awaitsDirectWrite(stat)) return false;
    let isProtected = true;
    yield writeBack(file).catch(() => void (isProtected = false));
    return isProtected;
  }

  /**
   * Call it after a reading, if every later write changes the time or makes an event.
   * @param isInUse The file has a writer that will close it, so no lease is asked for before that.
   */
  trust(item: Item, stat: fs.BigIntStats, isInUse = false): void {
    const open = this.#files.get(item);
    if (open === undefined) return;
    open.trustedNs = stat.ctimeNs;
    open.size = stat.size;
    if (isInUse) open.askAt = Number.POSITIVE_INFINITY;
    else if (open.askAt === Number.POSITIVE_INFINITY) open.askAt = 0;
  }

  /** Asks the kernel now whether an unchanged file is still open. */
  closeIfUnused(item: Item): void {
    const open = this.#files.get(item);
    const [path] = item.entry.paths;
    if (open === undefined || open.trustedNs === null || path === undefined) return;
    if (open.isPinned || !this.#parts.fileSystem!.showsWriters) return;
    if (performance.now() < open.askAt) return;
    const ageMs = Date.now() - millisecondsOf(open.trustedNs);
    if (ageMs < SETTLE_MS && ageMs >= 0) return;
    open.askAt = performance.now() + Math.min(Math.abs(ageMs), SWEEP.retryMsMax);
    try {
      const { file } = (open.descriptor ??= this.#openDescriptor(path));
      const isClosed = this.#hasNoWriter(item, open, file);
      const isSame = isUnchanged(item, open, fs.fstatSync(file, { bigint: true }));
      if (isSame && !isClosed && this.#descriptorCount <= DESCRIPTORS_MAX) return;
      // A file without a stamp was not read whole.
      if (!isSame || (isClosed && item.changedNs === null)) open.trustedNs = null;
      else if (isClosed) this.#files.delete(item);
    } catch {
      // Any failure counts as open.
    }
    this.#closeDescriptor(open);
  }

  /** Call it for each check. The files that were only read then leave soon, but after the answer. */
  sweepIfDue(): void {
    const sweep = this.#sweep;
    if (this.#files.size === 0 || sweep.immediate !== undefined) return;
    if (sweep.added >= SWEEP.files || performance.now() - sweep.at >= SWEEP.everyMs)
      sweep.immediate = setImmediate(() => this.#sweepSlice(this.#files.keys()));
  }

  close(): void {
    clearImmediate(this.#sweep.immediate);
    for (const item of this.#files.keys()) if (!this.isTrusted(item)) item.changedNs = null;
    for (const item of this.#files.keys()) this.delete(item);
  }

  #awaitsDirectWrite(stat: fs.BigIntStats): boolean {
    const changedMs = millisecondsOf(stat.ctimeNs);
    if (Math.abs(Date.now() - changedMs) >= DIRECT_MS) return false;
    return this.#parts.mayWriteDirectly(inodeOf(stat), changedMs + SETTLE_MS);
  }

  #openDescriptor(path: Path): Descriptor {
    const file = fs.openSync(locate(this.#parts.root, path), OPEN_FLAGS);
    this.#descriptorCount++;
    return { file, passed: null };
  }

  #closeDescriptor(open: OpenFile): void {
    const { descriptor } = open;
    if (descriptor === null) return;
    open.descriptor = null;
    this.#descriptorCount--;
    fs.closeSync(descriptor.file);
  }

  #sweepSlice(items: Iterator<Item>): void {
    const sweep = this.#sweep;
    sweep.added = 0;
    sweep.at = performance.now();
    sweep.immediate = undefined;
    for (let next = items.next(); !next.done; next = items.next()) {
      if (this.#files.get(next.value)!.askAt > sweep.at) continue;
      this.closeIfUnused(next.value);
      if (performance.now() - sweep.at < SWEEP.sliceMs) continue;
      sweep.immediate = setImmediate(() => this.#sweepSlice(items));
      return;
    }
  }

  /** The launcher's own open is an event too. It is read first, so that only a later open makes the file count again. */
  #hasNoWriter(item: Item, open: OpenFile, file: number): boolean {
    const { fileSystem, watcher } = this.#parts;
    if (open.isPinned || !fileSystem!.showsWriters) return false;
    watcher.read();
    return this.#files.has(item) && grantsLease(file);
  }

  /** Returns false if the file may have changed, and remembers that. */
  #check(item: Item, open: OpenFile): boolean {
    const [path] = item.entry.paths;
    if (path === undefined) return true;
    if (open.trustedNs === null) return false;
    const { descriptor } = open;
    const passes =
      descriptor === null
        ? isUnchanged(item, open, statAt(this.#parts.root, path))
        : isUnchangedAt(descriptor, item, open);
    if (!passes) open.trustedNs = null;
    return passes;
  }
}

/** The time in milliseconds is exact to a microsecond, which is enough, because a time is trusted only once it has settled. */
function isUnchangedAt(descriptor: Descriptor, item: Item, open: OpenFile): boolean {
  const { file, passed } = descriptor;
  const stat = fs.fstatSync(file);
  const isAsBefore =
    passed?.trustedNs === open.trustedNs &&
    passed.inode === item.inode &&
    passed.stat.ctimeMs === stat.ctimeMs &&
    passed.stat.size === stat.size;
  if (isAsBefore) return true;
  if (!isUnchanged(item, open, fs.fstatSync(file, { bigint: true }))) return false;
  descriptor.passed = { trustedNs: open.trustedNs!, inode: item.inode, stat };
  return true;
}

/** Whether a write that began before the file's time of change has surely ended, also on a machine that was stalled. */
export function hasLongSettled({ ctimeNs }: fs.BigIntStats): boolean {
  return Math.abs(Date.now() - millisecondsOf(ctimeNs)) >= TICK_MS;
}

/** A time in the future is from before the clock was set back. */
function hasSettled({ ctimeNs }: fs.BigIntStats): boolean {
  return Math.abs(Date.now() - millisecondsOf(ctimeNs)) >= SETTLE_MS;
}

function isUnchanged(item: Item, open: OpenFile, stat: fs.BigIntStats | null): boolean {
  return (
    stat?.ctimeNs === open.trustedNs && stat.size === open.size && inodeOf(stat) === item.inode
  );
}

function millisecondsOf(timeNs: bigint): number {
  return Number(timeNs / 1_000_000n);
}
