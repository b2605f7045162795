// The application's data on this machine while no application runs, as far as a single file and a folder are alike: the
// launcher's own folder beside it, with the record and the ready copy.

import * as fs from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { renameDurably, writeSynced } from '../../../core/base/durable-files.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { chunksOf } from '../../run-format/page-tables.ts';
import { writeFolder } from '../../sqlite/import-export/export-folder.ts';
import { removeAt, removeWhatCan } from '../copy/disk.ts';
import { newsAfter, ReadyCopy } from '../copy/ready-copy.ts';
import { checkRoom, lackingBytes, type NoRoom, noRoomIn, roomOf } from '../copy/room.ts';
import { inSlices } from '../copy/steps.ts';
import type { Found } from '../decisions/found-file.ts';
import type { StoredPages } from '../launcher/site.ts';
import { PathRecord } from './path-record.ts';

const LINKS_MAX = 40;
/** No batch of the cluster reaches this number. */
const AHEAD = Number.MAX_SAFE_INTEGER;
/** The beginning of the name of a copy that was set aside. */
const UNUSABLE = 'unusable-';

export abstract class LocalData {
  readonly path: string;
  readonly folder: string;
  /** The database of `kontiki sql`. */
  abstract readonly database: string | undefined;
  lacksRoom: string | null = null;
  protected readonly record: PathRecord;
  protected readonly copy: ReadyCopy;
  protected readonly log: Log;
  readonly #end: string;

  /** @param end That of the names of its copies. */
  constructor(path: string, end: string, log: Log) {
    this.path = path;
    this.folder = ownFolderOf(path);
    this.log = log;
    this.record = new PathRecord(path, this.folder);
    this.copy = new ReadyCopy(join(this.folder, `ready${end}`), log);
    this.#end = end;
  }

  /** Throws unless `source` can replace the data. It is cheap, so a caller can ask before it stops the application. */
  abstract checkReplacement(source: string): void;

  /** Rule `outside-links`: rejects if a link leads out of the folder at `source`. A single file has none. */
  async checkLinks(_source: string): Promise<void> {}

  /** Rejects once the launcher's folder has been deleted or replaced. */
  get lost(): Promise<never> {
    return this.record.lost;
  }

  get isLost(): boolean {
    try {
      this.record.checkPlace();
      return false;
    } catch {
      return true;
    }
  }

  /** Touching this file says that no application writes the data any more. */
  get recordPath(): string {
    return this.record.path;
  }

  /** Call it regularly while an application may write the data. */
  stillOwns(): void {
    this.record.touch();
  }

  reached(batch: number): void {
    this.record.batch = batch;
  }

  markAhead(): void {
    this.record.batch = AHEAD;
  }

  foundFiles(): string[] {
    return this.#pathsOf(name => /^found-.*(Z|\.db)$/.test(name));
  }

  async keep(stored: StoredPages): Promise<string> {
    const target = join(this.folder, `replaced-${now()}${stored.isFolder ? '' : '.db'}`);
    const [entries] = await inSlices(newsAfter(0, () => stored));
    await this.makeRoom(entries.values().reduce((sum, one) => sum + roomOf(one), 0));
    await inSlices(removeAt(this.work));
    try {
      if (stored.isFolder) await writeFolder(this.work, entries, stored);
      else await writeSynced(systemHost, this.work, { content: chunksOf(stored, stored.chunk) });
      stored.checkIsCurrent();
    } catch (error) {
      await inSlices(removeAt(this.work));
      throw error;
    }
    renameDurably(systemHost, this.work, target);
    return target;
  }

  close(): void {
    this.record.close();
  }

  protected get work(): string {
    return join(this.folder, 'partial');
  }

  protected found(kind: Found['kind']): Found {
    const { cluster, isOwn, left } = this.record.recorded;
    return { kind, cluster, leftAt: left ?? null, reached: isOwn ? this.record.batch : 0 };
  }

  /** The copy can be made again, so it gives way. */
  protected async makeRoom(bytes: number): Promise<void> {
    if (lackingBytes(this.work, bytes) > 0) await this.#removeCopies();
    checkRoom(this.work, bytes);
  }

  /**
   * Rule `rebuilt-copy`: if `work` fails on the copy, it is repeated on a new one. If the disk lacks room, this resolves to that error,
   * and the node gets the room of a copy that can't be completed.
   */
  protected async tryToCopy(work: () => Promise<void>): Promise<NoRoom | null> {
    try {
      await work().catch(async (error: unknown) => {
        if (!isOfSystem(error) || noRoomIn(error) !== null) throw error;
        await this.#setCopyAside(error);
        await work();
      });
      this.lacksRoom = null;
      return null;
    } catch (error) {
      const noRoom = noRoomIn(error);
      if (noRoom === null) throw error;
      this.lacksRoom = noRoom.message;
      await this.#removeCopies();
      return noRoom;
    }
  }

  /** @param start The beginning of names in the launcher's folder. */
  protected async removeAllOf(start: string): Promise<void> {
    for (const path of this.#pathsOf(name => name.startsWith(start)))
      await inSlices(removeWhatCan(path));
  }

  protected async removeCopy(): Promise<void> {
    await this.copy.remove().catch(error => this.#setCopyAside(error));
  }

  /** It may have a file that an operator has put there, so it stays until the next one takes its place. */
  async #setCopyAside(cause: unknown): Promise<void> {
    await this.removeAllOf(UNUSABLE);
    const target = join(this.folder, `${UNUSABLE}${now()}${this.#end}`);
    this.copy.setAside(target);
    this.log(
      'warn',
      `this node builds a new copy of the data, because it can't use the previous one (${messageOf(cause)}). What is left of that is in ${target}, which you may remove`,
    );
  }

  async #removeCopies(): Promise<void> {
    await this.removeAllOf(UNUSABLE);
    await this.removeCopy();
  }

  #pathsOf(isWanted: (name: string) => boolean): string[] {
    const names = fs.existsSync(this.folder) ? fs.readdirSync(this.folder) : [];
    return names.filter(isWanted).map(name => join(this.folder, name));
  }
}

/**
 * Whether the error comes from a system call. Other errors come from the node's state, or end the launcher's work, and a new
 * copy would not help.
 */
export function isOfSystem(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error;
}

export function ownFolderOf(path: string): string {
  return `${path}.kontiki`;
}

/**
 * The real path that a path leads to, through all links. SQLite keeps its WAL beside the target of a link. That target need
 * not exist yet.
 */
export function targetOf(path: string): string {
  let target = path;
  for (let i = 0; i < LINKS_MAX; i++) {
    if (!fs.lstatSync(target, { throwIfNoEntry: false })?.isSymbolicLink()) break;
    target = resolve(fs.realpathSync(dirname(target)), fs.readlinkSync(target));
  }
  const folder = dirname(target);
  const real = fs.existsSync(folder) ? fs.realpathSync(folder) : targetOf(folder);
  return join(real, basename(target));
}

/** The time as a part of a file's name. */
export function now(): string {
  return new Date().toISOString().replace(/[-:]/g, '');
}
