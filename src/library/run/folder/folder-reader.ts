// Rule `consistent-cut`: turns the changes of a folder into batches. Each batch is a *cut*: the whole folder as it was at one moment, which
// is what `kill -9` of the application would have left then.
//
// The reader reads the changed files, and marks the positions of the named databases. If the open files are then unchanged and
// no event has come, that is a cut. Otherwise it reads again. Suspending the application only makes that end.

import { hasCode } from '../../../core/base/files.ts';
import type { Log } from '../../../core/base/log.ts';
import { type Access, type Path, parentOf } from '../../run-format/folder-entries.ts';
import { statAt } from '../copy/disk.ts';
import { everyTenSeconds, inSlices, type Steps, TimeSlices } from '../copy/steps.ts';
import type { Item, Tree } from '../copy/tree.ts';
import type { Changes } from '../launcher/site.ts';
import type { DirectCheck } from '../process/direct-writes.ts';
import type { AppendCheck } from '../process/open-files.ts';
import type { Part } from '../state/page-writer.ts';
import { Replaced } from '../wal/wal-reader.ts';
import { type AuditParts, audit } from './audit.ts';
import type { ReadSteps, StagedRows } from './block-comparer.ts';
import { FileReader } from './file-reader.ts';
import type { FileSystem } from './file-system.ts';
import { NamedDatabases } from './named-databases.ts';
import { NextBatch } from './next-batch.ts';
import { OpenFiles } from './open-files.ts';
import { Surveyor } from './surveyor.ts';
import { type Change, Watcher } from './watcher.ts';

const MIB = 1024 * 1024;
/** A deploy waits for it. */
const LAST_AUDIT_MS = 300;
const RECENT_MS = 600_000;
/** The answers of one turn share their check. With up to this many open files, the first one does not wait for that. */
const CHECKS_UNSHARED_MAX = 16;
const ROUNDS_UNSUSPENDED = 2;
/** Beyond this, the application's answers wait anyway, and its further writes would make the next batch larger still. */
const UNSUSPENDED_BYTES_MAX = 4 * MIB;

export interface FolderReaderParts {
  readonly root: string;
  /** It has the entries of the cluster. Its inodes, if it has any, were checked just now. */
  readonly tree: Tree;
  readonly rows: StagedRows;
  /** False on a system without inotify. */
  readonly hasEvents: boolean;
  /** Null without events, and for a folder on which no application runs. */
  readonly fileSystem: FileSystem | null;
  readonly log: Log;
  readonly rootAccess?: Access | undefined;
  isIgnored(path: Path): boolean;
  appendCheckOf(inode: bigint): AppendCheck | null;
  readonly mayWriteDirectly: DirectCheck;
  /** Stops the application until the promise resolves. */
  suspend(until: Promise<void>): void;
  /** Is called after a round that was no cut, and may throw. */
  onChanged(round: number): void;
  onCost(path: Path, bytes: number): void;
  /** Rule `audit`: the path has changed without an event. */
  onUnreported(path: Path): void;
}

export class FolderReader implements Changes {
  readonly batch: NextBatch;
  readonly databases: NamedDatabases;
  readonly #parts: FolderReaderParts;
  readonly #watcher: Watcher;
  readonly #files: FileReader;
  readonly #open: OpenFiles;
  readonly #surveyor: Surveyor;
  readonly #audited: AuditParts;
  /** Work that must not overlap a batch, and begins the next one. */
  readonly #chores = new Set<() => Promise<void> | void>();
  #endOfTurn: Promise<void> | undefined;
  #failure: unknown = null;
  #isFirst = true;
  #isTaking = false;
  #resume: (() => void) | null = null;
  #onStaged: (bytes: number) => void = () => {};

  /** It watches the folder at once, so a folder that has just been checked needs no scan. */
  constructor(parts: FolderReaderParts) {
    const { root, tree, rows, isIgnored, rootAccess, hasEvents } = parts;
    const batch = new NextBatch(tree, (path, bytes) => {
      if (!this.databases.has(path)) parts.onCost(path, bytes);
    });
    this.#parts = parts;
    this.batch = batch;
    this.databases = new NamedDatabases({
      root,
      batch,
      readBlocks: rows.stagedBlocks,
      surveyor: () => this.#surveyor,
    });
    const watcher = new Watcher({
      root,
      hasEvents,
      matters: (path, change) => this.#matters(path, change),
      onUse: (path, use) => this.#noteUse(path, use),
    });
    const open = new OpenFiles({ ...parts, watcher });
    const files = new FileReader({ ...parts, batch, watcher, open });
    const common = { root, watcher, open, files, reserved: this.databases, isIgnored };
    this.#watcher = watcher;
    this.#open = open;
    this.#files = files;
    this.#surveyor = new Surveyor({ ...common, batch, rootAccess });
    this.#audited = { ...common, tree, onUnreported: parts.onUnreported };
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
    const watcher = this.#watcher;
    const open = this.#open;
    const at = Date.now();
    watcher.read();
    open.sweepIfDue();
    const isQuiet = watcher.isQuiet && watcher.hasEvents && this.#chores.size === 0;
    if (this.databases.haveChanges || !isQuiet || open.haveChanged) return true;
    if (!this.#isTaking) open.quietAtMs = at;
    return false;
  }

  /** Rule `open-files`: whether the check for each answer has become slow. */
  get isSlow(): boolean {
    return this.#open.isSlow;
  }

  sharedLook(): Promise<void> | undefined {
    const isCheap = this.#endOfTurn === undefined && this.#open.count <= CHECKS_UNSHARED_MAX;
    this.#endOfTurn ??= new Promise(resolve =>
      setImmediate(() => {
        this.#endOfTurn = undefined;
        resolve();
      }),
    );
    return isCheap ? undefined : this.#endOfTurn;
  }

  /** Call it often while no gate asks for the changes, so that the system's queue does not overflow. */
  readEvents(): void {
    this.#watcher.read();
  }

  rescan(): void {
    this.beforeNextBatch(() => inSlices(this.#auditAll()));
  }

  /** No further answer passes. */
  fail(error: unknown): void {
    this.#failure ??= error;
  }

  beforeNextBatch(chore: () => Promise<void> | void): void {
    this.#chores.add(chore);
  }

  /** Rule `audit`. */
  audit(items: readonly Item[]): void {
    const auditAll = (): void => {
      for (const item of items) audit(item, this.#audited);
    };
    if (this.#isTaking) this.beforeNextBatch(auditAll);
    else if (this.#failure === null) auditAll();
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
    const watcher = this.#watcher;
    watcher.read();
    watcher.close();
    this.#resume?.();
    this.batch.close();
    this.#open.close();
    this.#files.close();
    // There, a store through a map changes no time, and a file may have been opened under a name that is not known yet.
    const mayMissStores = this.#parts.fileSystem?.showsStores === false && !watcher.isQuiet;
    for (const item of this.#parts.tree.items.values())
      if (item.changedNs !== null && (mayMissStores || !this.#open.isOld(item.changedNs)))
        item.changedNs = null;
    await this.databases.close();
  }

  async *#tryToCut(round: number): AsyncGenerator<Part, boolean> {
    const { databases } = this;
    const watcher = this.#watcher;
    try {
      const begunAtMs = Date.now();
      watcher.read();
      yield* this.#inSlices(this.#readChanged(!watcher.hasEvents && round === 1, false));
      const isAtOneMoment = databases.mark();
      const { changes } = this.batch;
      watcher.read();
      if (!isAtOneMoment || !watcher.isQuiet) return false;
      if (this.#open.count > 0 || !watcher.hasEvents) {
        yield* this.#inSlices(this.#readChanged(!watcher.hasEvents, true));
        watcher.read();
      }
      this.#checkIsOpen();
      if (!watcher.isQuiet || changes !== this.batch.changes) return false;
      this.#open.quietAtMs = begunAtMs;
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

  /** @param checksOpen Otherwise it reads only those open files of which it knows that they may have changed. */
  *#readChanged(mustScan: boolean, checksOpen: boolean): ReadSteps {
    const watcher = this.#watcher;
    yield* this.#open.markChanged(checksOpen);
    const scans = mustScan || watcher.isBlind;
    if (!scans && watcher.isQuiet) return;
    watcher.isBlind = false;
    yield* this.#surveyor.readChanged(scans);
  }

  async *#inSlices(steps: ReadSteps): AsyncGenerator<Part, void> {
    this.#checkIsOpen();
    const slices = new TimeSlices();
    for (const step of steps) {
      if (step instanceof Promise) await step;
      if (step === 'land' || this.batch.isFull)
        yield* this.#staged(this.batch.stage(step === 'land'));
      if (slices.isDue) {
        await slices.rest();
        // The launcher's own listings make events too.
        this.#watcher.read();
      }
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
    const until = performance.now() + LAST_AUDIT_MS;
    const since = BigInt(Date.now() - RECENT_MS) * 1_000_000n;
    for (const wantsRecent of [true, false])
      for (const item of items.values()) {
        if (wantsRecent !== (item.changedNs ?? since) >= since) continue;
        if (performance.now() > until) return;
        audit(item, this.#audited);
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

  #noteUse(path: Path, use: 'opened' | 'closed'): void {
    if (this.databases.has(path)) return;
    const item = this.#parts.tree.at(path);
    if (item?.entry.kind === 'file') {
      this.#files.opened(item);
      if (use === 'closed') this.#open.closedBySome(item);
    } else if (!this.#watcher.covers(path) && this.#matters(path, 'changed')) {
      // A new name can be opened before its own event is queued.
      this.#watcher.mark(path, 'changed');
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
