// Rules `own-watcher` and `rescan`: learns which paths of a folder were opened or changed. Linux queues an inotify event inside the system call
// that causes it, so the event is in the queue before the application can write an answer.

import * as fs from 'node:fs';
import { hasCode } from '../../../core/base/files.ts';
import { childOf, locate, type Path, parentOf } from '../../run-format/folder-entries.ts';
import type { Item } from '../copy/tree.ts';
import { addWatch, openInotify, readEvents, removeWatch } from '../system/linux.ts';

const IN = {
  modify: 0x2,
  attributes: 0x4,
  closeWrite: 0x8,
  open: 0x20,
  /** Moved away, moved here, created and deleted. */
  name: 0x3c0,
  /** The watched file or folder itself was deleted or moved. */
  self: 0xc00,
  overflow: 0x4000,
  /** The watch has ended. */
  ignored: 0x8000,
  onlyFolder: 0x1000000,
  dontFollow: 0x2000000,
  excludeUnlinked: 0x4000000,
  isFolder: 0x40000000,
};
const FILE_MASK = IN.modify | IN.attributes | IN.closeWrite | IN.open | IN.dontFollow;
const FOLDER_MASK = FILE_MASK | IN.name | IN.self | IN.onlyFolder | IN.excludeUnlinked;
/** The layout of `struct inotify_event`. The name is padded with zeros. */
const EVENT = { mask: 4, nameLength: 12, name: 16, bytesMax: 16 + 272 };
const BUFFER_BYTES = 64 * 1024;
/** About twice the system's default queue. A writer that is faster than the launcher must not keep it from its peers. */
const BUFFERS_MAX = 16;
/** After so many bytes of events, the queue is read again soon, so that it does not overflow between two answers. */
const BUSY = { bytes: 4096, againMs: 2 };
const FILES_MAX = 4096;

/** The kind of an event: `renamed` if a name may have been created, removed or moved. */
export type Change = 'renamed' | 'changed';

export interface WatcherParts {
  readonly root: string;
  /** False on a system without inotify, where each answer needs a scan. */
  readonly hasEvents: boolean;
  matters(path: Path, change: Change): boolean;
  /** A process has opened the file at this path, or has closed it after it could write. */
  onUse(path: Path, use: 'opened' | 'closed'): void;
}

export class Watcher {
  /** Events may be missing, so the whole folder must be watched and scanned again. */
  isBlind = false;
  #dirty = new Map<Path, Change>();
  readonly #parts: WatcherParts;
  #descriptor: number | null = null;
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  /** Each watch is for the folder at a path, or for a file. */
  readonly #watches = new Map<Path | Item, number>();
  readonly #keys = new Map<number, Path | Item>();
  #fileCount = 0;
  #again: NodeJS.Timeout | undefined;

  constructor(parts: WatcherParts) {
    this.#parts = parts;
    if (parts.hasEvents) this.#descriptor = this.#withinLimits(openInotify);
  }

  get hasEvents(): boolean {
    return this.#parts.hasEvents;
  }

  /** As of the last read(). */
  get isQuiet(): boolean {
    return this.#dirty.size === 0 && !this.isBlind;
  }

  /** Whether the next batch will look at this path anyway. */
  covers(path: Path): boolean {
    if (this.isBlind || this.#dirty.has(path)) return true;
    for (let folder = path; folder !== '';) {
      folder = parentOf(folder);
      if (this.#dirty.get(folder) === 'renamed') return true;
    }
    return false;
  }

  mark(path: Path, change: Change): void {
    if (this.#dirty.get(path) !== 'renamed') this.#dirty.set(path, change);
  }

  /** A folder comes before its contents. */
  takeDirty(): [Path, Change][] {
    const dirty = [...this.#dirty].sort(([a], [b]) => (a < b ? -1 : 1));
    this.#dirty = new Map();
    return dirty;
  }

  /** Takes in the events of everything that has happened before the call, or becomes blind. */
  read(): void {
    if (this.#descriptor === null) return;
    for (let buffers = 0; buffers < BUFFERS_MAX; buffers++) {
      const bytes = readEvents(this.#descriptor, this.#buffer);
      if (bytes >= BUSY.bytes) this.#readAgainSoon();
      this.#takeEvents(bytes);
      // The system returns every queued event that fits.
      if (bytes <= BUFFER_BYTES - EVENT.bytesMax) return;
    }
    this.isBlind = true;
  }

  has(key: Path | Item): boolean {
    return this.#watches.has(key);
  }

  /** Call it before the folder is listed. If the folder has gone, its parent reports that. */
  watch(folder: Path): void {
    this.#watch(folder, folder, FOLDER_MASK);
  }

  /** A file's own watch reports its use under any name. Call it before the file is read. */
  watchFile(item: Item, path: Path): void {
    // A backup by hard links gives every file another name.
    if (!this.#watches.has(item) && this.#fileCount < FILES_MAX) this.#watch(item, path, FILE_MASK);
  }

  retire(key: Path | Item): void {
    const watch = this.#watches.get(key);
    if (watch === undefined) return;
    this.#forget(watch);
    removeWatch(this.#descriptor!, watch);
  }

  close(): void {
    clearTimeout(this.#again);
    if (this.#descriptor !== null) fs.closeSync(this.#descriptor);
    this.#descriptor = null;
    this.#watches.clear();
    this.#keys.clear();
  }

  #watch(key: Path | Item, path: Path, mask: number): void {
    const descriptor = this.#descriptor;
    if (descriptor === null) return;
    let watch: number;
    try {
      watch = this.#withinLimits(() => addWatch(descriptor, locate(this.#parts.root, path), mask));
    } catch (error) {
      if (path === '' || !hasCode(error, 'ENOENT', 'ENOTDIR')) throw error;
      return this.retire(key);
    }
    if (this.#watches.get(key) === watch) return;
    this.retire(key);
    // A folder that was renamed keeps its watch.
    this.#forget(watch);
    this.#watches.set(key, watch);
    this.#keys.set(watch, key);
    if (typeof key !== 'string') this.#fileCount++;
  }

  #forget(watch: number): void {
    const key = this.#keys.get(watch);
    if (key === undefined) return;
    this.#keys.delete(watch);
    this.#watches.delete(key);
    if (typeof key !== 'string') this.#fileCount--;
  }

  #withinLimits(call: () => number): number {
    try {
      return call();
    } catch (error) {
      if (!hasCode(error, 'ENOSPC', 'EMFILE')) throw error;
      const setting = error.code === 'ENOSPC' ? 'max_user_watches' : 'max_user_instances';
      throw new Error(
        `the launcher can't watch more than ${this.#watches.size} folders of ${this.#parts.root}. Raise the setting fs.inotify.${setting} of the machine with sysctl, or give folders that may be lost to --ignore`,
      );
    }
  }

  #readAgainSoon(): void {
    this.#again ??= setTimeout(() => {
      this.#again = undefined;
      this.read();
    }, BUSY.againMs).unref();
  }

  #takeEvents(bytes: number): void {
    const buffer = this.#buffer;
    for (let at = 0; at < bytes;) {
      const start = at + EVENT.name;
      const length = buffer.readUInt32LE(at + EVENT.nameLength);
      const name = length === 0 ? null : buffer.toString('latin1', start, buffer.indexOf(0, start));
      this.#takeEvent(buffer.readInt32LE(at), buffer.readUInt32LE(at + EVENT.mask), name);
      at = start + length;
    }
  }

  #takeEvent(watch: number, mask: number, name: string | null): void {
    if (mask & IN.overflow) this.isBlind = true;
    const key = this.#keys.get(watch);
    if (key === undefined) return;
    if (mask & IN.ignored) this.#forget(watch);
    const own = typeof key === 'string' ? key : key.entry.paths[0];
    if (own === undefined) return;
    const path = name === null ? own : childOf(own, name);
    if (mask & (IN.open | IN.closeWrite)) {
      if (!(mask & IN.isFolder)) this.#parts.onUse(path, mask & IN.open ? 'opened' : 'closed');
      return;
    }
    const change = mask & (IN.modify | IN.attributes) ? 'changed' : 'renamed';
    if (this.#dirty.get(path) !== change && this.#parts.matters(path, change))
      this.mark(path, change);
  }
}
