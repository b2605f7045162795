// Rule 25: turns the changes of a folder into batches. Each batch is a *cut*: the whole folder as it was at one moment, which
// is what `kill -9` of the application would have left then.
//
// The reader reads the changed files, marks the positions of the named databases, and waits for the events until then. If
// none has come, that is a cut. Otherwise it reads again. Suspending the application only makes that end.

import { hasCode } from '../../../core/base/files.ts';
import type { Log } from '../../../core/base/log.ts';
import { type Access, type Path, parentOf } from '../../sqlite/import-export/folder-entries.ts';
import { statAt } from '../copy/disk.ts';
import { everyTenSeconds, Pace, paced, type Steps } from '../copy/steps.ts';
import { hasStamp, type Item, type Tree } from '../copy/tree.ts';
import type { Changes } from '../launcher/site.ts';
import type { Part } from '../state/page-writer.ts';
import { Replaced } from '../wal/wal-reader.ts';
import { FileReader } from './file-reader.ts';
import { NamedDatabases } from './named-databases.ts';
import { NextBatch, type ReadBlocks } from './next-batch.ts';
import { Surveyor } from './surveyor.ts';
import { type Change, Watcher } from './watcher.ts';

const MIB = 1024 * 1024;
/** A deploy waits for it. */
const LAST_AUDIT_MS = 300;
const RECENT_MS = 600_000;
const ROUNDS_UNSUSPENDED = 2;
/** Beyond this, the application's answers wait anyway, and its further writes would make the next batch larger still. */
const UNSUSPENDED_BYTES_MAX = 4 * MIB;

export interface FolderReaderParts {
  readonly root: string;
  /** It has the entries of the cluster. Its inodes, if it has any, were checked just now. */
  readonly tree: Tree;
  readonly readBlocks: ReadBlocks;
  readonly queueSize: number | null;
  readonly log: Log;
  readonly rootAccess?: Access | undefined;
  isIgnored(path: Path): boolean;
  onlyAppends(path: Path): boolean;
  /** Stops the application until the promise resolves. */
  suspend(until: Promise<void>): void;
  /** Is called after a round that was no cut, and may throw. */
  onChanged(round: number): void;
  onCost(path: Path, bytes: number): void;
}

export class FolderReader implements Changes {
  readonly batch: NextBatch;
  readonly databases: NamedDatabases;
  readonly #parts: FolderReaderParts;
  readonly #watcher: Watcher;
  readonly #files: FileReader;
  readonly #surveyor: Surveyor;
  /** Work that must not overlap a batch, and begins the next one. */
  readonly #chores = new Set<() => Promise<void> | void>();
  #failure: unknown = null;
  #isFirst = true;
  #isTaking = false;
  #resume: (() => void) | null = null;
  #onStaged: (bytes: number) => void = () => {};

  /** It watches the folder at once, so a folder that has just been checked needs no scan. */
  constructor(parts: FolderReaderParts) {
    const { root, tree, readBlocks, isIgnored, rootAccess } = parts;
    const batch = new NextBatch(tree, (path, bytes) => {
      if (!this.databases.has(path)) parts.onCost(path, bytes);
    });
    this.#parts = parts;
    this.batch = batch;
    this.databases = new NamedDatabases({
      root,
      batch,
      readBlocks,
      surveyor: () => this.#surveyor,
    });
    const watcher = new Watcher({ ...parts, matters: (...event) => this.#matters(...event) });
    this.#watcher = watcher;
    this.#files = new FileReader({ ...parts, batch });
    const [files, reserved] = [this.#files, this.databases];
    this.#surveyor = new Surveyor({ root, batch, watcher, files, reserved, isIgnored, rootAccess });
    watcher.isBlind = (tree.at('')?.inode ?? null) === null;
    try {
      if (!watcher.isBlind) this.#watchTree();
    } catch (error) {
      watcher.close();
      throw error;
    }
  }

  get hasChanges(): boolean {
    this.#checkIsOpen();
    const isQuiet = this.#watcher.isQuiet && this.#watcher.hasEvents && this.#chores.size === 0;
    return this.databases.haveChanges || !isQuiet;
  }

  settle(): Promise<void> {
    return this.#watcher.barrier();
  }

  rescan(): void {
    this.beforeNextBatch(() => paced(this.#auditAll()));
  }

  /** No further answer passes. */
  fail(error: unknown): void {
    this.#failure ??= error;
  }

  beforeNextBatch(chore: () => Promise<void> | void): void {
    this.#chores.add(chore);
  }

  /** Rule 30: finds a write for which the system has made no event. */
  audit(item: Item): void {
    const [path] = item.entry.paths;
    if (item.entry.kind !== 'file' || path === undefined || this.databases.has(path)) return;
    if (hasStamp(item, statAt(this.#parts.root, path))) return;
    this.#files.suspects.add(item);
    this.#watcher.mark(path, 'changed');
  }

  /** Call it now and then. While nothing changes, it lets the stamps of the last batch become old enough for a scan. */
  async noteQuiet(): Promise<void> {
    const at = Date.now();
    await this.#watcher.barrier();
    if (this.#watcher.hasEvents && this.#watcher.isQuiet && !this.#isTaking && !this.#failure)
      this.#surveyor.quietAtMs = at;
  }

  async *take(): AsyncGenerator<Part, void> {
    this.#isTaking = true;
    this.#onStaged = everyTenSeconds(bytes =>
      this.#parts.log(
        'info',
        `the folder is being replicated: ${Math.floor(bytes / MIB)} MiB so far`,
      ),
    );
    try {
      for (const chore of this.#chores) {
        this.#chores.delete(chore);
        await chore();
      }
      for (let round = 1; !(yield* this.#tryToCut(round)); round++) {
        this.#parts.onChanged(round);
        if (round >= ROUNDS_UNSUSPENDED) this.#suspend();
      }
      if (this.batch.stagedBytes <= UNSUSPENDED_BYTES_MAX) this.#resume?.();
      const isNeeded = this.#isFirst;
      this.#isFirst = false;
      yield* this.batch.finish(isNeeded, item => this.#surveyor.forget(item));
    } catch (error) {
      this.fail(explained(error));
      throw this.#failure;
    } finally {
      this.#isTaking = false;
      this.#resume?.();
    }
  }

  /** The tree is then that of the last committed batch, and has only the stamps that any later write has changed. */
  async close(): Promise<void> {
    this.fail(new Error('the folder is closed'));
    this.#watcher.close();
    this.#resume?.();
    this.batch.close();
    for (const item of this.#parts.tree.items.values())
      if (item.changedNs !== null && !this.#surveyor.isOld(item.changedNs)) item.changedNs = null;
    await this.databases.close();
  }

  async *#tryToCut(round: number): AsyncGenerator<Part, boolean> {
    const { databases } = this;
    const watcher = this.#watcher;
    try {
      const begunAtMs = Date.now();
      yield* this.#readChanged(!watcher.hasEvents && round === 1);
      const isAtOneMoment = databases.mark();
      const { changes } = this.batch;
      if (watcher.hasEvents) await watcher.barrier();
      else yield* this.#readChanged(true);
      this.#checkIsOpen();
      if (!isAtOneMoment || !watcher.isQuiet || changes !== this.batch.changes) return false;
      this.#surveyor.quietAtMs = begunAtMs;
      for await (const part of databases.take()) yield* this.#staged([part]);
      return true;
    } catch (error) {
      if (!(error instanceof Replaced)) throw error;
      this.#resume?.();
      await databases.releaseReplaced();
      watcher.isBlind = true;
      return false;
    } finally {
      databases.unmark();
    }
  }

  async *#readChanged(mustScan: boolean): AsyncGenerator<Part, void> {
    const watcher = this.#watcher;
    const scans = mustScan || watcher.isBlind;
    if (!scans && watcher.isQuiet) return;
    if (watcher.isBlind) await watcher.reset();
    this.#checkIsOpen();
    const pace = new Pace();
    for (const step of this.#surveyor.readChanged(scans)) {
      if (step === 'land' || this.batch.isFull)
        yield* this.#staged(this.batch.stage(step === 'land'));
      if (pace.isDue) await pace.rest();
      this.#checkIsOpen();
    }
  }

  *#staged(parts: Iterable<Part>): Generator<Part, void> {
    for (const part of parts) {
      if (this.batch.stagedBytes > UNSUSPENDED_BYTES_MAX) this.#suspend();
      yield part;
      this.#checkIsOpen();
      this.#onStaged(this.batch.stagedBytes);
    }
  }

  /** A write without an event usually follows the file's creation, so the recent files come first. */
  *#auditAll(): Steps {
    const { items } = this.#parts.tree;
    const [until, since] = [
      performance.now() + LAST_AUDIT_MS,
      BigInt(Date.now() - RECENT_MS) * 1_000_000n,
    ];
    for (const wantsRecent of [true, false])
      for (const item of items.values()) {
        if (wantsRecent !== (item.changedNs ?? since) >= since) continue;
        if (performance.now() > until) return;
        this.audit(item);
        yield;
      }
  }

  #checkIsOpen(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  #suspend(): void {
    if (this.#resume !== null) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#resume = () => {
      this.#resume = null;
      resolve();
    };
    this.#parts.suspend(promise);
  }

  #watchTree(): void {
    const { tree, isIgnored } = this.#parts;
    for (const { entry } of tree.items.values())
      for (const path of entry.paths) {
        const isFolder = entry.kind === 'folder';
        // The cluster has it from a launcher that did not ignore it.
        if (isIgnored(isFolder ? parentOf(path) : path)) this.#watcher.mark(path, 'renamed');
        else if (isFolder && !isIgnored(path)) this.#watcher.watch(path);
      }
  }

  #matters(path: Path, change: Change): boolean {
    const { root, tree, isIgnored } = this.#parts;
    if (this.databases.has(path)) return false;
    if (!isIgnored(path) || tree.at(path) !== undefined) return true;
    try {
      return change === 'renamed' && statAt(root, path)?.isDirectory() === true;
    } catch {
      return true;
    }
  }
}

function explained(error: unknown): unknown {
  if (!hasCode(error, 'EACCES', 'EPERM')) return error;
  return new Error(
    `the launcher may not read ${(error as NodeJS.ErrnoException).path}, so it can't replicate it. Let the application keep it readable, run the launcher as a user who may read it, or give that path to --ignore`,
  );
}
