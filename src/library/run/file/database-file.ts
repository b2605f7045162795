// The application's file on this machine while no application runs: the launcher finds it, moves it, reads it into the
// cluster, and writes it from the cluster's pages.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { copyFile, open, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { invalid } from '../../../core/base/check-options.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { hasCode } from '../../../core/base/files.ts';
import type { Log } from '../../../core/base/log.ts';
import { systemFiles } from '../../../core/base/system-files.ts';
import { type NativeDatabase, resultCodeOf, sqlite } from '../../sqlite/native.ts';
import { Background } from '../../sqlite/storage/background.ts';
import { checkRoom } from '../copy/room.ts';
import type { Found, Position } from '../decisions/found-file.ts';
import type { FileAccess } from '../decisions/roster.ts';
import type { ApplicationData, PathCost, StoredFile, StoredPages } from '../launcher/site.ts';
import { userOf } from '../process/process-list.ts';
import type { Part } from '../state/page-writer.ts';
import { accessOf, giveAccess } from './file-access.ts';
import { differingParts, headerAt, headerOf } from './file-pages.ts';
import { LocalData, now, ownFolderOf, targetOf } from './local-data.ts';
import { notSqliteError } from './not-sqlite.ts';
import { ALL_ENDS, DATA_ENDS, removeAll, stampOf, statOf } from './sqlite-files.ts';
import { refuseWrites } from './stale-copy.ts';

const SQLITE_CORRUPT = 11;

export class LocalFile extends LocalData implements ApplicationData {
  readonly isFolder = false;
  readonly database = this.path;
  /** The time of modification with which write() has left the file. */
  writtenAtMs: number | null = null;
  #hashed = { stamp: '', hash: '' };

  constructor(given: string, log: Log) {
    const path = targetOf(resolve(given));
    if (statOf(path)?.isDirectory() && !fs.existsSync(ownFolderOf(path)))
      throw invalid(
        `${path} is a folder. Give it to --dir, or give --file the SQLite file itself.`,
      );
    super(path, '.db', log);
    removeAll(this.work);
    // 0.12 kept the file of its previous epoch.
    for (const name of ['last.db', 'partial.db']) removeAll(join(this.folder, name));
  }

  find(): Found {
    this.record.checkPlace();
    const { isOwn, left } = this.record.recorded;
    const found = (kind: Found['kind']): Found => this.found(kind);
    const stats = DATA_ENDS.map(end => statOf(this.path + end));
    const [main] = stats;
    if (main?.isDirectory()) return found(fs.readdirSync(this.path).length ? 'foreign' : 'none');
    if (stats.every(one => one === undefined)) return found('none');
    const until = this.record.modifiedMs;
    const isUnchanged = stats.every(one => one === undefined || one.ctimeMs <= until);
    // A WAL beside a file that was left shows that a program has opened it.
    const isAsLeft = left?.stamp === stampOf(this.path) && stats[1] === undefined;
    if (isOwn ? isUnchanged : isAsLeft) return found('own');
    return found(stats.every(one => !one?.size) ? 'empty' : 'foreign');
  }

  async hasAllOf(stored: StoredPages): Promise<boolean> {
    for await (const { pages, size } of this.read(this.path, stored))
      if (pages.length > 0 || (size !== undefined && size.pageCount !== stored.pageCount))
        return false;
    return true;
  }

  access(): FileAccess | undefined {
    return accessOf(this.path);
  }

  async hash(): Promise<string> {
    const stamp = stampOf(this.path);
    if (this.#hashed.stamp === stamp) return this.#hashed.hash;
    const hash = createHash('sha256');
    for (const end of DATA_ENDS.filter(one => statOf(this.path + one)?.isFile()))
      for await (const piece of fs.createReadStream(this.path + end)) hash.update(piece);
    this.#hashed = { stamp, hash: hash.digest('hex') };
    return this.#hashed.hash;
  }

  costliestPaths(): PathCost[] {
    return [];
  }

  move(wanted: 'ready' | 'original' | 'found'): string {
    // The application's own processes have ended, so this is one that an operator has started.
    const user = userOf(this.path);
    // Its last commits may be in no batch, so the next epoch must not delete this copy.
    const as = user !== undefined && wanted === 'ready' ? 'found' : wanted;
    const suffix = {
      ready: '',
      original: `-${this.#hashed.hash.slice(0, 12)}`,
      found: `-${now()}`,
    };
    const target = join(this.folder, `${as}${suffix[as]}.db`);
    // An older WAL must not be applied to the new file.
    removeAll(target);
    try {
      for (const end of ALL_ENDS.filter(one => fs.existsSync(this.path + one)))
        fs.renameSync(this.path + end, target + end);
    } catch (error) {
      if (!hasCode(error, 'EBUSY', 'EXDEV')) throw error;
      throw new Error(
        `${this.path} is mounted by itself, so it can't be replaced. Mount its folder`,
      );
    }
    systemFiles.syncDirectorySync(this.folder);
    this.record.write({ cluster: this.record.recorded.cluster });
    if (user !== undefined) this.#lockOut(user, target);
    return target;
  }

  block(cluster: number): void {
    this.record.write({ cluster });
    if (statOf(this.path)?.isDirectory()) return;
    this.#removeEmpty();
    fs.mkdirSync(this.path);
  }

  unblock(): void {
    if (statOf(this.path)?.isDirectory()) fs.rmdirSync(this.path);
  }

  async *read(source: string, stored: StoredFile): AsyncGenerator<Part, void> {
    const copy = this.work;
    try {
      await this.#copyWhole(source, copy);
      const file = await open(copy, 'r');
      try {
        const { pageSize, pageCount } = headerOf(file.fd)!;
        yield* differingParts(file.fd, pageSize, stored);
        yield { pages: [], size: { pageSize, pageCount } };
      } finally {
        await file.close();
      }
    } finally {
      removeAll(copy);
    }
  }

  async follow(current: () => StoredPages): Promise<void> {
    const stored = current();
    await this.tryToCopy(async () => {
      this.#prepareCopy(stored);
      await this.copy.catchUp(current);
    });
  }

  async write(stored: StoredPages, cluster: number): Promise<void> {
    const isNew = stored.pageCount === 0;
    const noRoom = await this.tryToCopy(async () => {
      if (isNew) return this.removeCopy();
      this.#prepareCopy(stored);
      await this.copy.catchUp(() => stored);
      stored.checkIsCurrent();
    });
    if (noRoom !== null) throw noRoom;
    this.unblock();
    // A file that has appeared since the path was cleared is the user's.
    this.#removeEmpty();
    this.record.batch = stored.batch;
    this.record.write({ cluster, isOwn: true });
    this.writtenAtMs = null;
    if (isNew) return;
    this.copy.distrust(null);
    giveAccess(this.copy.root, this.path, stored.access);
    fs.renameSync(this.copy.root, this.path);
    this.writtenAtMs = fs.statSync(this.path).mtimeMs;
  }

  async leave(position: Position): Promise<boolean> {
    // SQLite has deleted the WAL, unless another process still has the file open.
    if (this.find().kind !== 'own' || fs.existsSync(`${this.path}-wal`)) return false;
    await rm(`${this.path}-shm`, { force: true });
    const file = await open(this.path, 'r+');
    try {
      await file.utimes(new Date(), new Date());
      await file.sync();
    } finally {
      await file.close();
    }
    systemFiles.syncDirectorySync(dirname(this.path));
    const left = { ...position, stamp: stampOf(this.path) };
    this.record.write({ cluster: position.cluster, left });
    return true;
  }

  checkReplacement(source: string): void {
    const other = statOf(source);
    const own = ALL_ENDS.map(end => statOf(this.path + end));
    // Rule `read-only-wal` forbids even a look at the application's own file.
    if (own.some(one => one !== undefined && one.ino === other?.ino && one.dev === other.dev))
      throw new Error(`${source} is the application's own file`);
    checkReplacement(source);
  }

  /**
   * The copy may be the file of an earlier epoch. A WAL that is left shows a process that may still have it open, whose
   * checkpoint would later damage the new database.
   */
  #prepareCopy({ pageSize, pageCount }: StoredPages): void {
    const { root } = this.copy;
    if (DATA_ENDS.slice(1).some(end => statOf(root + end) !== undefined)) removeAll(root);
    fs.rmSync(`${root}-shm`, { force: true });
    checkRoom(root, pageSize * pageCount - (statOf(root)?.size ?? 0));
    this.copy.distrust();
  }

  #lockOut(pid: number, moved: string): void {
    void refuseWrites(moved);
    this.log(
      'error',
      `process ${pid} still has the earlier ${this.path} open, which is now ${moved}. Its last writes may be only there, and later ones fail with "database is locked". Stop it. A worker that keeps running belongs in the command of kontiki run`,
    );
  }

  #removeEmpty(): void {
    if (DATA_ENDS.some(end => statOf(this.path + end)?.size))
      throw new Error(`something else has written ${this.path}`);
    removeAll(this.path);
  }

  /** SQLite applies the WAL or the journal to the copy, so that the source stays as it is. */
  async #copyWhole(source: string, copy: string): Promise<void> {
    checkSource(source);
    const ends = DATA_ENDS.filter(end => fs.existsSync(source + end));
    await this.makeRoom(ends.reduce((sum, end) => sum + fs.statSync(source + end).size, 0));
    const before = stampOf(source);
    for (const end of ends) {
      await copyFile(source + end, copy + end, fs.constants.COPYFILE_FICLONE);
      fs.chmodSync(copy + end, 0o600);
    }
    if (stampOf(source) !== before) throw new Error(`a program writes to ${source}. Stop it first`);
    const background = new Background();
    try {
      await background.run(copy, [['PRAGMA journal_mode = WAL']]);
      // Other errors come from extensions and collations that only the application has.
      const row = await background.run(copy, [['PRAGMA quick_check(1)']]).catch(error => {
        if (resultCodeOf(error) === SQLITE_CORRUPT) throw error;
      });
      const [verdict = 'ok'] = Object.values(row ?? {});
      if (String(verdict).startsWith('***')) throw new Error(String(verdict).replaceAll('\n', ' '));
    } catch (error) {
      throw new Error(`${source} is damaged or incomplete: ${messageOf(error)}`);
    } finally {
      await background.close();
    }
  }
}

/** Throws unless the file can replace the database. */
export function checkReplacement(source: string): void {
  if (checkSource(source) === 0) throw new Error(`${source} is empty`);
  if (!hasTables(source))
    throw new Error(
      `${source} has no tables, so it would erase the database. Check the step that has made it`,
    );
}

function hasTables(source: string): boolean {
  const url = pathToFileURL(source);
  // Otherwise SQLite would leave side files beside a file in WAL mode.
  if (!statOf(`${source}-wal`)?.size) url.search = 'immutable=1';
  let db: NativeDatabase | undefined;
  try {
    db = new (sqlite().DatabaseSync)(url, { readOnly: true });
    const tables = "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'";
    return db.prepare(tables).get() !== undefined;
  } catch (error) {
    throw new Error(`${source} is damaged or incomplete: ${messageOf(error)}`);
  } finally {
    db?.close();
  }
}

/** Returns the file's size, or throws if it can't be replicated. */
function checkSource(source: string): number {
  const stat = statOf(source);
  if (!stat?.isFile()) throw new Error(`${source} is not a file on this node`);
  if (stat.size > 0 && headerAt(source) === null) throw notSqliteError(source);
  const pid = userOf(fs.realpathSync(source));
  if (pid !== undefined)
    throw new Error(
      `process ${pid} has ${source} open, and its later writes would be lost. Stop it first`,
    );
  return stat.size;
}
