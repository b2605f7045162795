// The launcher's hold on a folder during one epoch. It also looks for what would escape the replication (rules `open-files` and `audit`).

import { join } from 'node:path';
import type { Log } from '../../../core/base/log.ts';
import { isInside } from '../../../core/base/system-path.ts';
import { type Path, textOfPath } from '../../run-format/folder-entries.ts';
import type { Item } from '../copy/tree.ts';
import { targetOf } from '../file/local-data.ts';
import { databasesOf } from '../file/other-state.ts';
import type { Changes } from '../launcher/site.ts';
import { directCheckOf } from '../process/direct-writes.ts';
import { appendCheckOf, writtenBy } from '../process/open-files.ts';
import { openedBy } from '../process/process-list.ts';
import {
  type Attachment,
  checkDatabase,
  followDatabase,
  type Running,
} from '../wal/follow-database.ts';
import { NotInWalMode } from '../wal/wal-reader.ts';
import type { FileSystem } from './file-system.ts';
import { FolderReader } from './folder-reader.ts';
import { pathIn } from './layout.ts';
import type { LocalFolder } from './local-folder.ts';
import type { OpenDatabase } from './named-databases.ts';

/** During the start. Afterwards the gate reads the events at least as often. */
const EVENTS_MS = 50;
const INSPECT_MS = 2000;
const AUDIT_EVERY_MS = 60_000;
const AUDITS_MAX = 1000;
const OUTSIDE_EVERY_MS = 30_000;
/** The application is suspended from the third round on, so further changes come from another program. */
const WARN_AT_ROUND = 100;

export class FolderAttachment implements Attachment {
  readonly #folder: LocalFolder;
  readonly #log: Log;
  readonly #reader: FolderReader;
  #application!: Running;
  #databases: string[] = [];
  #timer: NodeJS.Timeout;
  #wasSlow = false;
  #audit: { readonly items: Iterator<Item>; readonly nextAt: number };
  #outsideAt = 0;
  readonly #warned = new Set<string>();

  /** Rule `own-watcher`: the folder is watched before the application can change it. */
  constructor(folder: LocalFolder, log: Log) {
    const { stored, tree } = folder.written!;
    const { path: root, isIgnored } = folder.layout;
    this.#folder = folder;
    this.#log = log;
    this.#reader = new FolderReader({
      root,
      tree,
      isIgnored,
      log,
      hasEvents: folder.fileSystem !== null,
      fileSystem: folder.fileSystem,
      rows: stored,
      appendCheckOf: inode => appendCheckOf(this.#application.group.processes, inode),
      mayWriteDirectly: directCheckOf(() => this.#application.group.processes),
      suspend: until => void this.#application.group.whileSuspended(() => until),
      onChanged: round => this.#warnOfWriter(round),
      onCost: (path, bytes) => folder.costs.add(path, bytes),
      onUnreported: path => folder.problems.set('WRITE_UNREPORTED', unreportedText(root, path)),
    });
    this.#timer = setInterval(() => this.#reader.readEvents(), EVENTS_MS);
    folder.beforeStart();
    folder.onCommitted = batch => {
      this.#reader.batch.committed();
      folder.mark = { batch, generation: stored.generation };
    };
    this.#audit = { items: [].values(), nextAt: performance.now() + AUDIT_EVERY_MS };
  }

  async attach(application: Running): Promise<Changes> {
    const { layout, written } = this.#folder;
    this.#application = application;
    const { processes } = application.group;
    const outside = this.#outsideDatabases(processes);
    if (outside.length > 0)
      throw new Error(
        `the application has opened ${outside.join(' and ')} for writing, which is outside --dir and would be lost. Let it use ${layout.path}, which should be the same path on all nodes. If that file may be lost, give its absolute path to --ignore`,
      );
    for (const path of new Set(layout.databases.map(targetOf))) {
      if (!isInside(path, layout.path))
        throw new Error(`a link leads --file to ${path}, which is outside --dir and would be lost`);
      const isNew = written!.tree.at(pathIn(layout.path, path)) === undefined;
      const checked = { isNew, followed: this.#databases, keepsMode: this.#keepsModes };
      if (await checkDatabase(path, application, checked)) await this.#follow(path, true);
      this.#databases.push(path);
    }
    clearInterval(this.#timer);
    this.#timer = setInterval(() => {
      Promise.try(() => this.#inspect()).catch(error => this.#reader.fail(error));
    }, INSPECT_MS);
    return this.#reader;
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#folder.onCommitted = () => {};
    await this.#reader.close();
    this.#folder.problems.clearAll();
  }

  readonly #open: OpenDatabase = settings =>
    followDatabase(
      { ...settings, spillPath: join(this.#folder.folder, 'unsent'), keepsMode: this.#keepsModes },
      this.#application,
    );

  /** Rule `named-databases`: SQLite commits to several files atomically only with rollback journals. */
  get #keepsModes(): boolean {
    return this.#folder.layout.databases.length > 1;
  }

  /** A database that has left WAL mode meanwhile stays an ordinary file. */
  async #follow(path: string, isFirst: boolean): Promise<void> {
    try {
      await this.#reader.databases.follow(pathIn(this.#folder.path, path), this.#open, isFirst);
    } catch (error) {
      if (!(error instanceof NotInWalMode)) throw error;
    }
  }

  /** Rule `named-databases`: those that are ordinary files so far, and that the application now has open in WAL mode. */
  get #reopened(): string[] {
    const { path: root } = this.#folder;
    const free = this.#databases.filter(one => !this.#reader.databases.has(pathIn(root, one)));
    const opened = free.length === 0 ? [] : openedBy(this.#application.group.processes);
    return free.filter(one => opened.includes(one) && opened.includes(`${one}-shm`));
  }

  readonly #updateDatabases = async (): Promise<void> => {
    this.#reader.databases.takeAccess();
    for (const path of this.#reopened) await this.#follow(path, false);
  };

  #inspect(): void {
    const reader = this.#reader;
    const { processes } = this.#application.group;
    const now = performance.now();
    if (reader.databases.haveNewAccess || this.#reopened.length > 0)
      reader.beforeNextBatch(this.#updateDatabases);
    if (now >= this.#outsideAt) {
      this.#outsideAt = now + OUTSIDE_EVERY_MS;
      for (const path of this.#outsideDatabases(processes)) this.#warnOfOutside(path);
    }
    this.#reportSlowCheck();
    const due: Item[] = [];
    for (let i = 0; i < AUDITS_MAX; i++) {
      const { done, value } = this.#audit.items.next();
      if (!done) due.push(value);
      else if (now < this.#audit.nextAt) break;
      else this.#audit = { items: reader.batch.tree.items.values(), nextAt: now + AUDIT_EVERY_MS };
    }
    if (due.length > 0) reader.audit(due);
  }

  /** A program that reads the whole folder once makes the check slow only for a moment. */
  #reportSlowCheck(): void {
    const { problems, path, fileSystem } = this.#folder;
    const { isSlow } = this.#reader;
    if (!isSlow) problems.clear('FOLDER_CHECK_SLOW');
    else if (this.#wasSlow) problems.set('FOLDER_CHECK_SLOW', slowText(path, fileSystem!));
    this.#wasSlow = isSlow;
  }

  #outsideDatabases(processes: readonly number[]): string[] {
    const { path: root, mayBeLost } = this.#folder.layout;
    const written = new Set(writtenBy(processes).map(({ path }) => path));
    const isOutside = (path: string) =>
      written.has(path) && !isInside(path, root) && !mayBeLost(path);
    return databasesOf(processes, this.#databases, isOutside);
  }

  #warnOfOutside(path: string): void {
    if (this.#warned.has(path) || this.#warned.size >= AUDITS_MAX) return;
    this.#warned.add(path);
    this.#log(
      'warn',
      `the application has opened the SQLite file ${path}, which is not replicated. Only ${this.#folder.path} survives a failover`,
    );
  }

  #warnOfWriter(round: number): void {
    if (round !== WARN_AT_ROUND) return;
    this.#log(
      'warn',
      `all answers wait, because a program outside the command of kontiki run keeps writing to ${this.#folder.path}. Stop it, make it part of the command, or give its files to --ignore`,
    );
  }
}

function unreportedText(root: string, path: Path): string {
  return `${join(root, textOfPath(path))} has changed without an event from the system. The change is replicated now, but a failover before that would have lost it.`;
}

function slowText(root: string, { showsStores, showsWriters }: FileSystem): string {
  if (!showsStores)
    return `The file system of ${root} shows no writes through memory maps, so each answer waits for a comparison of all open files.`;
  return showsWriters
    ? `Thousands of files in ${root} are open for writing or belong to another user, and each answer waits for a check of each.`
    : `The file system of ${root} does not say when a file is closed, so each answer waits for a check of all files that the application has opened.`;
}
