// Rules 22 and 23: learns which paths of a folder have changed. Linux queues an inotify event inside the system call that
// makes the change, so the event is in the queue before the application can write an answer.
//
// libuv drops the kernel's notice of an overflow. But it empties the queue in one turn of the event loop, and a queue that
// has overflowed was full. So a turn with fewer events than the queue holds has lost none. Nothing else in this thread may
// use fs.watch(), and no watcher is closed without a scan, because the events of either would not be counted.

import * as fs from 'node:fs';
import { hasCode } from '../../../core/base/files.ts';
import { childOf, locate, type Path } from '../../sqlite/import-export/folder-entries.ts';
import type { Item } from '../copy/tree.ts';

const QUEUE_SETTING = '/proc/sys/fs/inotify/max_queued_events';
const RETIRED_MAX = 4096;
const FILES_MAX = 4096;
/** Fewer events stay in the count for the next turn. That only makes it too high, and saves an immediate for each write. */
const EVENTS_CARRIED = 64;
const CHANGES = { rename: 'renamed', change: 'changed' } as const;

/** `renamed` if a name may have been created, removed or moved. */
export type Change = 'renamed' | 'changed';

export interface WatcherParts {
  readonly root: string;
  /** The number of events that the system queues. Null if it has no such queue, so that each answer needs a scan. */
  readonly queueSize: number | null;
  matters(path: Path, change: Change): boolean;
}

export function systemQueueSize(): number | null {
  return fs.existsSync(QUEUE_SETTING) ? Number(fs.readFileSync(QUEUE_SETTING, 'latin1')) : null;
}

export class Watcher {
  /** Events may be missing, so the whole folder must be watched and scanned again. */
  isBlind = false;
  #dirty = new Map<Path, Change>();
  readonly #parts: WatcherParts;
  readonly #watchers = new Map<Path | Item, fs.FSWatcher>();
  #fileCount = 0;
  readonly #retired = new Set<fs.FSWatcher>();
  #eventsInTurn = 0;
  #barrier: Promise<void> | null = null;

  constructor(parts: WatcherParts) {
    this.#parts = parts;
  }

  get hasEvents(): boolean {
    return this.#parts.queueSize !== null;
  }

  get isQuiet(): boolean {
    return this.#dirty.size === 0 && !this.isBlind;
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

  /** Resolves once the event of every change before the call has arrived: a whole poll phase lies between two immediates. */
  barrier(): Promise<void> {
    this.#barrier ??= new Promise(resolve =>
      setImmediate(() => {
        this.#barrier = null;
        setImmediate(resolve);
      }),
    );
    return this.#barrier;
  }

  has(key: Path | Item): boolean {
    return this.#watchers.has(key);
  }

  /** Call it before the folder is listed. If the folder has gone, its parent reports that. */
  watch(folder: Path): void {
    const { matters } = this.#parts;
    this.retire(folder);
    this.#watch(folder, folder, (name, change) => {
      const path = childOf(folder, name);
      if (this.#dirty.get(path) !== change && matters(path, change)) this.mark(path, change);
    });
  }

  /** A file's own watcher reports a write under any of its names. Call it before the file is read. */
  watchFile(item: Item, path: Path): void {
    // A backup by hard links gives every file another name.
    if (this.#watchers.has(item) || this.#fileCount >= FILES_MAX) return;
    this.#watch(item, path, (_, change) => {
      // It may have ended with the file, whose inode can then be used again.
      if (change === 'renamed') this.retire(item);
      for (const one of item.entry.paths.slice(0, 1)) this.mark(one, 'changed');
    });
    if (this.#watchers.has(item)) this.#fileCount++;
  }

  #watch(key: Path | Item, path: Path, onEvent: (name: string, change: Change) => void): void {
    if (!this.hasEvents) return;
    const { root } = this.#parts;
    try {
      const watcher = fs.watch(locate(root, path), { encoding: 'latin1' }, (type, name) => {
        this.#count();
        if (!this.#retired.has(watcher)) onEvent(name!, CHANGES[type]);
      });
      watcher.on('error', () => (this.isBlind = true));
      this.#watchers.set(key, watcher);
    } catch (error) {
      if (path !== '' && hasCode(error, 'ENOENT', 'ENOTDIR')) return;
      if (!hasCode(error, 'ENOSPC', 'EMFILE')) throw error;
      const setting = error.code === 'ENOSPC' ? 'max_user_watches' : 'max_user_instances';
      throw new Error(
        `the launcher can't watch more than ${this.#watchers.size} folders of ${root}. Raise the setting fs.inotify.${setting} of the machine with sysctl, or give folders that may be lost to --ignore`,
      );
    }
  }

  /** Its events are still counted. */
  retire(key: Path | Item): void {
    const watcher = this.#watchers.get(key);
    if (watcher === undefined) return;
    this.#watchers.delete(key);
    if (typeof key !== 'string') this.#fileCount--;
    if (this.#retired.add(watcher).size > RETIRED_MAX) this.isBlind = true;
  }

  /** The caller must then watch and scan everything. */
  async reset(): Promise<void> {
    this.close();
    await this.barrier();
    this.isBlind = false;
  }

  close(): void {
    for (const watcher of [...this.#watchers.values(), ...this.#retired]) watcher.close();
    this.#watchers.clear();
    this.#retired.clear();
    this.#fileCount = 0;
  }

  #count(): void {
    if (++this.#eventsInTurn === EVENTS_CARRIED) setImmediate(() => (this.#eventsInTurn = 0));
    if (this.#eventsInTurn >= this.#parts.queueSize!) this.isBlind = true;
  }
}
