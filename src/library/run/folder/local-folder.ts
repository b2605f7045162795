// The application's folder on this machine while no application runs: the launcher finds it, moves it, reads it into the
// cluster, and puts its ready copy in its place.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import type { Log } from '../../../core/base/log.ts';
import { systemFiles } from '../../../core/base/system-files.ts';
import { isInside } from '../../../core/base/system-path.ts';
import {
  type FolderEntry,
  locate,
  type Path,
  parentOf,
  textOfPath,
} from '../../run-format/folder-entries.ts';
import { makeFolder, moveAt, OWNER_BITS, removeAt, statAt, walk } from '../copy/disk.ts';
import type { Mark } from '../copy/ready-copy.ts';
import { lackingBytes } from '../copy/room.ts';
import { everyTenSeconds, inSlices } from '../copy/steps.ts';
import { Tree } from '../copy/tree.ts';
import type { Found, Position } from '../decisions/found-file.ts';
import { isOfSystem, LocalData, now } from '../file/local-data.ts';
import { removeAll, statOf } from '../file/sqlite-files.ts';
import type { ApplicationData, PathCost, StoredPages } from '../launcher/site.ts';
import { writerIn } from '../process/open-files.ts';
import type { Batch } from '../state/page-writer.ts';
import { type FileSystem, testFileSystem } from './file-system.ts';
import { contentsOf, foldersOf, hashOf, removeEmpty, syncFolder } from './folder-contents.ts';
import { FolderProblems } from './folder-problems.ts';
import { IgnoredFiles } from './ignored-files.ts';
import { type Layout, pathIn } from './layout.ts';
import { refuseOutsideLinks } from './outside-links.ts';
import { PathCosts } from './path-costs.ts';
import {
  isReadOnly,
  makePlaceholder,
  placeholdersOf,
  removePlaceholder,
  unrecordedPlaceholder,
} from './placeholder.ts';
import { readFolder } from './read-folder.ts';
import { hasAllOf, originOf } from './same-bytes.ts';

/** Rule `compare-first`: only the newest folder whose name begins like this is kept. */
const OF_CRASH = 'found-crash-';
/** Each attempt reads all entries. */
const ROOM_RETRY_MS = 30_000;
/** A placeholder follows the cluster's paths at most this often, because making it delays the log's syncs. */
const PLACEHOLDER_MS = 30_000;

export class LocalFolder extends LocalData implements ApplicationData {
  readonly isFolder = true;
  readonly database: string | undefined;
  readonly layout: Layout;
  readonly fileSystem: FileSystem | null;
  readonly costs = new PathCosts();
  /** The problems of the running epoch. */
  readonly problems = new FolderProblems();
  readonly lastingProblems = new FolderProblems();
  /** What write() has put at the path. Null once the folder has left it. */
  written: { readonly stored: StoredPages; readonly tree: Tree } | null = null;
  /** The batch of the written tree, while an epoch follows the folder and afterwards. */
  mark: Mark | null = null;
  onCommitted: (batch: number) => void = () => {};
  readonly #ignored: IgnoredFiles;
  /** The empty folders that were at the path of a standby, as from `mkdir -p` in its start script, until the cluster has them. */
  readonly #madeFolders = new Map<Path, FolderEntry>();
  /** The foreign folder at the path is probably only what a crash has left. */
  #isOfCrash = false;
  #hashed = { stamp: '', hash: '' };
  #placeholder = { paths: '', keptUntil: 0 };
  #noRoom = { neededBytes: 0, retryAt: 0 };

  constructor(layout: Layout, log: Log) {
    super(layout.path, '', log);
    this.#ignored = new IgnoredFiles({ layout, folder: this.folder, copy: this.copy, log });
    this.layout = layout;
    this.database = layout.databases[0];
    this.fileSystem = testFileSystem(this.folder);
    // Otherwise a launcher that starts beside this one would take it for its own earlier one (rule `data-kind`).
    if (!fs.existsSync(this.recordPath)) this.record.write({ cluster: 0, isFolder: true });
    // The launcher's folder may come from the time of a single file.
    removeAll(join(this.folder, 'ready.db'));
  }

  async find(): Promise<Found> {
    this.record.checkPlace();
    const { isOwn, isFolder, left } = this.record.recorded;
    const found = (kind: Found['kind']): Found => this.found(kind);
    if (statAt(this.path, '') === null) return found('none');
    if (this.written !== null && isOwn) return found('own');
    const { hasData, changedMs, stamp } = await this.#contents();
    // The empty folders of an epoch must not pass for those of a start script.
    const isUnchanged = isOwn
      ? changedMs <= this.record.modifiedMs || !hasData
      : left?.stamp === stamp;
    if (isFolder && isUnchanged) return found('own');
    return found(hasData ? 'foreign' : 'none');
  }

  async hasOnlyOwn(stored: StoredPages): Promise<boolean> {
    const { isOwn, isFolder, since = Infinity } = this.record.recorded;
    const epoch = { from: since, until: this.record.modifiedMs };
    const origin =
      isOwn && isFolder ? await inSlices(originOf(this.layout, stored, epoch)) : 'unknown';
    // Data that is ahead of the cluster may be the only copy of its writes.
    this.#isOfCrash = origin === 'ofEpoch' && this.record.batch <= stored.batch;
    // Without a batch, those are the files of a first start that has failed.
    return origin === 'stored' || (this.#isOfCrash && stored.batch === 0);
  }

  hasAllOf(stored: StoredPages): Promise<boolean> {
    return inSlices(hasAllOf(this.path, stored));
  }

  /** Each entry has its own. */
  access(): undefined {}

  async hash(): Promise<string> {
    const { stamp } = await this.#contents();
    if (this.#hashed.stamp === stamp) return this.#hashed.hash;
    const onProgress = everyTenSeconds((bytes: number) =>
      this.log('info', `the launcher has read ${Math.floor(bytes / 2 ** 20)} MiB of ${this.path}`),
    );
    this.#hashed = {
      stamp,
      hash: await inSlices(hashOf(this.path, this.layout.isIgnored, onProgress)),
    };
    return this.#hashed.hash;
  }

  costliestPaths(): PathCost[] {
    return this.costs.costliest;
  }

  async move(wanted: 'ready' | 'original' | 'found'): Promise<string> {
    const { path, copy } = this;
    const { cluster, folders, left } = this.record.recorded;
    // The application's own processes have ended, so this is one that an operator has started.
    const writer = writerIn(path, file => this.layout.isIgnored(pathIn(path, file)));
    // Its last writes may be in no batch, so the next epoch must not delete this copy.
    const as = writer !== undefined && wanted === 'ready' ? 'found' : wanted;
    const hash = as === 'original' ? (this.#hashed.hash || (await this.hash())).slice(0, 12) : '';
    const isOfCrash = as === 'found' && this.#isOfCrash && writer === undefined;
    this.#isOfCrash = false;
    if (isOfCrash) await this.removeAllOf(OF_CRASH);
    const name = `${isOfCrash ? OF_CRASH : `${as}-`}${hash || now()}`;
    const target = as === 'ready' ? copy.root : join(this.folder, name);
    const mark = as === 'ready' && this.written !== null ? this.mark : null;
    // After a kill, a cluster of one would adopt whatever a start script then puts at the path.
    if (left !== undefined)
      this.record.write({ cluster, isFolder: true, ...(as === 'ready' && { isOwn: true }) });
    this.#removePlaceholder();
    if (as === 'original') await this.#ignored.takeFromPath();
    await (as === 'ready' ? this.removeCopy() : inSlices(removeAt(target)));
    await inSlices(moveAt(path, target));
    systemFiles.syncDirectorySync(this.folder);
    if (as === 'ready') this.#ignored.cameWithFolder();
    if (as === 'ready' || this.written !== null) copy.distrust(mark);
    if (mark !== null) copy.tree = this.written!.tree;
    if (as === 'found') this.record.batch = 0;
    this.written = null;
    this.record.write({ cluster, isFolder: true, ...(folders && { folders }) });
    if (writer !== undefined)
      this.log(
        'error',
        `process ${writer.pid} still has ${writer.path} open for writing, which is now in ${target}. What it writes is only there. Stop it. A worker that keeps running belongs in the command of kontiki run`,
      );
    return target;
  }

  async block(cluster: number): Promise<void> {
    if (cluster === 0) return this.#giveBack();
    const { recorded } = this.record;
    // The numbers of another cluster's batches say nothing about the ignored files.
    if (recorded.cluster !== cluster) this.record.batch = 0;
    const isThere = recorded.cluster === cluster && recorded.placeholder && isReadOnly(this.path);
    if (isThere && performance.now() < this.#placeholder.keptUntil) return;
    const { tree } = this.copy;
    const placeholder = placeholdersOf(
      tree,
      this.layout.databases.map(one => pathIn(this.path, one)),
    );
    if (isThere && placeholder.join('\0') === this.#placeholder.paths) return;
    await this.#free();
    this.record.write({ cluster, isFolder: true, placeholder });
    makePlaceholder(this.path, placeholder);
    const keptUntil = tree.items.size === 0 ? 0 : performance.now() + PLACEHOLDER_MS;
    this.#placeholder = { paths: placeholder.join('\0'), keptUntil };
  }

  unblock(): void {
    const { placeholder: _, ...recorded } = this.record.recorded;
    if (recorded.isOwn) return;
    this.#removePlaceholder();
    this.record.write(recorded);
  }

  read(source: string, stored: StoredPages): Batch {
    return readFolder({ layout: this.layout, source, stored, log: this.log });
  }

  async follow(current: () => StoredPages): Promise<void> {
    const { neededBytes, retryAt } = this.#noRoom;
    if (performance.now() < retryAt && lackingBytes(this.copy.root, neededBytes) > 0) return;
    // The local state may still be behind this node's last epoch.
    const areStale = current().batch > this.record.batch || this.record.hasStarted;
    const noRoom = await this.tryToCopy(() => this.#ignored.catchUp(current, areStale));
    const next = noRoom === null ? 0 : performance.now() + ROOM_RETRY_MS;
    this.#noRoom = { neededBytes: noRoom?.neededBytes ?? 0, retryAt: next };
  }

  async write(stored: StoredPages, cluster: number): Promise<void> {
    if (stored.batch === 0) return this.#writeFirst(stored, cluster);
    const { copy, path } = this;
    await this.#free();
    const noRoom = await this.tryToCopy(async () => {
      // A file that someone has taken out of the copy would otherwise be deleted in the cluster too.
      copy.checkQuickly();
      const areStale = stored.batch !== this.record.batch || this.record.hasStarted;
      await this.#ignored.catchUp(() => stored, areStale);
      stored.checkIsCurrent();
      await this.#free();
      this.record.batch = stored.batch;
      this.record.write({ cluster, isFolder: true, isOwn: true, since: Date.now() });
      fs.renameSync(copy.root, path);
    });
    if (noRoom !== null) throw noRoom;
    const { tree } = copy;
    copy.distrust(null);
    this.written = { stored, tree };
    this.mark = stored;
    await this.#ignored.keepThoseOf(tree, stored.batch);
    lockFolders(path, tree);
  }

  /** Call it once the folder is watched, and before the application starts. */
  beforeStart(): void {
    const { path } = this;
    // A start that fails is taken back, so its ignored files describe data that the cluster never has.
    this.record.markStart();
    for (const [one, entry] of this.#madeFolders)
      if (statAt(path, one) === null && statAt(path, parentOf(one))?.isDirectory())
        Array.from(makeFolder(path, entry));
  }

  override reached(batch: number): void {
    super.reached(batch);
    // From now on the application may delete them.
    if (this.written !== null && batch > this.written.stored.batch) this.#madeFolders.clear();
    this.onCommitted(batch);
  }

  async leave(position: Position): Promise<boolean> {
    if ((await this.find()).kind !== 'own') return false;
    // Otherwise the next start would adopt what a power loss has left of it.
    await syncFolder(this.path, this.layout.isIgnored);
    systemFiles.syncDirectorySync(dirname(this.path));
    const left = { ...position, stamp: (await this.#contents()).stamp };
    this.record.write({ cluster: position.cluster, isFolder: true, left });
    this.written = null;
    return true;
  }

  checkReplacement(source: string): void {
    const stat = statOf(source);
    if (stat?.isFile())
      throw new Error(
        `${source} is a file, but with --dir the replacement is a whole folder. Put it into a folder with the application's other files, and give that folder`,
      );
    if (!stat?.isDirectory()) throw new Error(`${source} is not a folder on this node`);
    if (isInside(source, this.path) || isInside(this.path, source) || source === this.copy.root)
      throw new Error(`${source} must be apart from the application's own folder`);
    const paths = this.layout.databases.map(one => pathIn(this.path, one));
    const missing = paths.find(path => {
      const database = statOf(join(source, textOfPath(path)));
      return !database?.isFile() || database.size === 0;
    });
    if (missing !== undefined)
      throw new Error(`${source} lacks ${textOfPath(missing)}, so it would erase that database`);
    if (!walk(source, this.layout.isIgnored).some(([, one]) => one.isFile()))
      throw new Error(
        `${source} has no files, so it would erase the data. A standby has only empty folders at the path of --dir`,
      );
  }

  override checkLinks(source: string): Promise<void> {
    return inSlices(refuseOutsideLinks(this.layout, source));
  }

  /** The application begins on the user's empty folders and ignored files. */
  async #writeFirst(stored: StoredPages, cluster: number): Promise<void> {
    const { path } = this;
    this.#removePlaceholder();
    fs.mkdirSync(path, { recursive: true });
    if ((await this.#contents()).hasData) throw new Error(`something else has written ${path}`);
    await this.#ignored.returnToPath();
    await this.removeCopy();
    const folders = foldersOf(path, this.layout.isIgnored);
    this.record.batch = 0;
    this.record.write({ cluster, isFolder: true, isOwn: true, since: Date.now(), folders });
    this.written = { stored, tree: new Tree() };
    this.mark = null;
  }

  /** While the cluster has no data, the path has the user's empty folders, also after a first start that has failed. */
  async #giveBack(): Promise<void> {
    const { folders = [] } = this.record.recorded;
    this.#removePlaceholder();
    for (const entry of folders) await inSlices(makeFolder(this.path, entry));
    if (folders.length > 0) await this.#ignored.returnToPath();
    this.record.write({ cluster: 0, isFolder: true });
  }

  #contents() {
    return inSlices(contentsOf(this.path, this.layout.isIgnored));
  }

  /** The record keeps its paths until its next change. */
  #removePlaceholder(): void {
    const { path, record } = this;
    if (record.recorded.isOwn) return;
    removePlaceholder(path, record.recorded.placeholder ?? unrecordedPlaceholder(path));
  }

  /** Leaves nothing at the path. */
  async #free(): Promise<void> {
    const { path } = this;
    this.#removePlaceholder();
    if (statAt(path, '') === null) return;
    await this.#ignored.takeFromPath();
    const made = foldersOf(path, () => false).slice(1);
    for (const entry of made) this.#madeFolders.set(entry.paths[0]!, entry);
    await inSlices(removeEmpty(path)).catch(async (error: unknown) => {
      if (!isOfSystem(error)) throw error;
      // It may have a folder of another user.
      await this.move('found');
    });
  }
}

/** Gives the read-only folders their modes. The launcher could not have changed its copy with them. */
function lockFolders(root: string, tree: Tree): void {
  const entries = tree.items.values().map(({ entry }) => entry);
  for (const entry of entries)
    if (
      entry.kind === 'folder' &&
      entry.paths[0] !== '' &&
      (entry.mode & OWNER_BITS) !== OWNER_BITS
    )
      fs.chmodSync(locate(root, entry.paths[0]!), entry.mode);
}
