// The application's folder on this machine while no application runs: the launcher finds it, moves it, reads it into the
// cluster, and puts its ready copy in its place.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { renameDurably } from '../../../core/base/durable-files.ts';
import type { Log } from '../../../core/base/log.ts';
import { systemFiles } from '../../../core/base/system-files.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { isInside } from '../../../core/base/system-path.ts';
import {
  type FolderEntry,
  locate,
  type Path,
  parentOf,
  textOfPath,
} from '../../sqlite/import-export/folder-entries.ts';
import { makeFolder, OWNER_BITS, removeAt, statAt, unlock, walk } from '../copy/disk.ts';
import type { Mark } from '../copy/ready-copy.ts';
import { lackingBytes } from '../copy/room.ts';
import { everyTenSeconds, paced } from '../copy/steps.ts';
import { Tree } from '../copy/tree.ts';
import type { Found, Position } from '../decisions/found-file.ts';
import { LocalData, now } from '../file/local-data.ts';
import { removeAll, statOf } from '../file/sqlite-files.ts';
import type { DatabaseFile, PathCost, StoredPages } from '../launcher/site.ts';
import { writerIn } from '../process/open-files.ts';
import type { Batch } from '../state/page-writer.ts';
import { type FileSystem, testFileSystem } from './file-system.ts';
import {
  contentsOf,
  foldersOf,
  hashOf,
  linkIgnored,
  moveIgnored,
  removeEmpty,
  syncFolder,
} from './folder-contents.ts';
import { FolderProblems } from './folder-problems.ts';
import { type Layout, pathIn } from './layout.ts';
import { refuseOutsideLinks } from './outside-links.ts';
import { PathCosts } from './path-costs.ts';
import {
  isPlaceholder,
  makePlaceholder,
  placeholdersOf,
  removePlaceholder,
} from './placeholder.ts';
import { readFolder } from './read-folder.ts';

/** Each attempt reads all entries. */
const ROOM_RETRY_MS = 30_000;
/** A placeholder follows the cluster's paths at most this often, because making it delays the log's syncs. */
const PLACEHOLDER_MS = 30_000;

export class LocalFolder extends LocalData implements DatabaseFile {
  readonly isFolder = true;
  readonly database: string | undefined;
  readonly layout: Layout;
  readonly fileSystem: FileSystem | null;
  readonly costs = new PathCosts();
  readonly problems = new FolderProblems();
  /** What write() has put at the path. Null once the folder has left it. */
  written: { readonly stored: StoredPages; readonly tree: Tree } | null = null;
  /** The batch of the written tree, while an epoch follows the folder and afterwards. */
  mark: Mark | null = null;
  onCommitted: (batch: number) => void = () => {};
  /** The empty folders that were at the path of a standby, as from `mkdir -p` in its start script. */
  readonly #madeFolders = new Map<Path, FolderEntry>();
  #hashed = { stamp: '', hash: '' };
  #placeholder = { paths: '', keptUntil: 0 };
  #noRoom = { neededBytes: 0, retryAt: 0 };

  constructor(layout: Layout, log: Log) {
    super(layout.path, '', log, layout.isIgnored);
    this.layout = layout;
    this.database = layout.databases[0];
    this.fileSystem = testFileSystem(this.folder);
    // Otherwise a launcher that starts beside this one would take it for its own earlier one (rule 29).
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
    const isUnchanged = isOwn ? changedMs <= this.record.modifiedMs : left?.stamp === stamp;
    if (isFolder && isUnchanged) return found('own');
    return found(hasData ? 'foreign' : 'none');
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
      hash: await paced(hashOf(this.path, this.layout.isIgnored, onProgress)),
    };
    return this.#hashed.hash;
  }

  costliestPaths(): PathCost[] {
    return this.costs.costliest;
  }

  async move(wanted: 'ready' | 'original' | 'found'): Promise<string> {
    const { path, copy } = this;
    const { cluster, folders = [] } = this.record.recorded;
    // The application's own processes have ended, so this is one that an operator has started.
    const writer = writerIn(path, file => this.layout.isIgnored(pathIn(path, file)));
    // Its last writes may be in no batch, so the next epoch must not delete this copy.
    const as = writer !== undefined && wanted === 'ready' ? 'found' : wanted;
    const hash = as === 'original' ? (this.#hashed.hash || (await this.hash())).slice(0, 12) : '';
    const target = as === 'ready' ? copy.root : join(this.folder, `${as}-${hash || now()}`);
    const mark = as === 'ready' && this.written !== null ? this.mark : null;
    removePlaceholder(path);
    unlock(path, '', statAt(path, '')!);
    await paced(removeAt(target));
    if (as !== 'ready') await this.#moveIgnored(path, copy.root);
    renameDurably(systemHost, path, target);
    if (as === 'ready' || this.written !== null) copy.distrust(mark);
    if (mark !== null) copy.tree = this.written!.tree;
    this.written = null;
    // A first start that has failed leaves the folder as it has found it.
    for (const entry of folders) await paced(makeFolder(path, entry));
    if (folders.length > 0) await this.#moveIgnored(copy.root, path);
    this.record.write({ cluster, isFolder: true });
    if (writer !== undefined)
      this.log(
        'error',
        `process ${writer.pid} still has ${writer.path} open for writing, which is now in ${target}. What it writes is only there. Stop it. A worker that keeps running belongs in the command of kontiki run`,
      );
    return target;
  }

  async block(cluster: number): Promise<void> {
    this.record.write({ cluster, isFolder: true });
    // The user's empty folders stay for the application's first start.
    if (cluster === 0) return this.unblock();
    const isThere = isPlaceholder(this.path);
    if (isThere && performance.now() < this.#placeholder.keptUntil) return;
    const { tree } = this.copy;
    const paths = placeholdersOf(
      tree,
      this.layout.databases.map(one => pathIn(this.path, one)),
    );
    if (isThere && paths.join('\0') === this.#placeholder.paths) return;
    await this.#free();
    makePlaceholder(this.path, paths);
    const keptUntil = tree.items.size === 0 ? 0 : performance.now() + PLACEHOLDER_MS;
    this.#placeholder = { paths: paths.join('\0'), keptUntil };
  }

  unblock(): void {
    if (!this.record.recorded.isOwn) removePlaceholder(this.path);
  }

  read(source: string, stored: StoredPages): Batch {
    return readFolder({ layout: this.layout, source, stored, log: this.log });
  }

  async follow(current: () => StoredPages): Promise<void> {
    const { neededBytes, retryAt } = this.#noRoom;
    if (performance.now() < retryAt && lackingBytes(this.copy.root, neededBytes) > 0) return;
    const noRoom = await this.tryToCopy(() => this.copy.catchUp(current));
    const next = noRoom === null ? 0 : performance.now() + ROOM_RETRY_MS;
    this.#noRoom = { neededBytes: noRoom?.neededBytes ?? 0, retryAt: next };
  }

  async write(stored: StoredPages, cluster: number): Promise<void> {
    if (stored.batch === 0) return this.#writeFirst(stored, cluster);
    const { copy } = this;
    await this.#free();
    // A file that someone has taken out of the copy would otherwise be deleted in the cluster too.
    copy.checkQuickly();
    const noRoom = await this.tryToCopy(() => copy.catchUp(() => stored));
    if (noRoom !== null) throw noRoom;
    stored.checkIsCurrent();
    await this.#free();
    this.record.write({ cluster, isFolder: true, isOwn: true });
    const { tree } = copy;
    copy.distrust(null);
    fs.renameSync(copy.root, this.path);
    this.written = { stored, tree };
    this.mark = stored;
    await this.#keepIgnored(tree, stored.batch);
    lockFolders(this.path, tree);
  }

  /** Call it once the folder is watched, and before the application starts. */
  addMadeFolders(): void {
    const { path } = this;
    for (const [one, entry] of this.#madeFolders)
      if (statAt(path, one) === null && statAt(path, parentOf(one))?.isDirectory())
        Array.from(makeFolder(path, entry));
  }

  override reached(batch: number): void {
    super.reached(batch);
    this.onCommitted(batch);
  }

  async leave(position: Position): Promise<boolean> {
    if ((await this.find()).kind !== 'own') return false;
    // Otherwise the next start would adopt what a power loss has left of it.
    await syncFolder(this.path, this.layout.isIgnored);
    systemFiles.syncDirectorySync(dirname(this.path));
    const left = { ...position, stamp: (await this.#contents()).stamp };
    this.record.write({ cluster: position.cluster, isFolder: true, left });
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
    return paced(refuseOutsideLinks(this.layout, source));
  }

  /** The application begins on the user's empty folders and ignored files. */
  async #writeFirst(stored: StoredPages, cluster: number): Promise<void> {
    const { path, copy } = this;
    removePlaceholder(path);
    fs.mkdirSync(path, { recursive: true });
    if ((await this.#contents()).hasData) throw new Error(`something else has written ${path}`);
    await this.#moveIgnored(copy.root, path);
    await copy.remove();
    const folders = foldersOf(path, this.layout.isIgnored);
    this.record.write({ cluster, isFolder: true, isOwn: true, folders });
    this.written = { stored, tree: new Tree() };
    this.mark = null;
  }

  /** The next batch deletes the files that this launcher ignores, so they get a second name first. */
  async #keepIgnored(tree: Tree, batch: number): Promise<void> {
    if (this.layout.ignored.length === 0) return;
    const target = join(this.folder, `ignored-${batch}`);
    const paths = await paced(linkIgnored(tree, this.path, target, this.layout.isIgnored));
    if (paths.length === 0) return;
    this.log(
      'warn',
      `--ignore matches ${paths.length} of the cluster's files, such as ${textOfPath(paths[0]!)}. The other nodes lose them once the application serves here. This node keeps them in ${target}, until you remove that`,
    );
  }

  #contents() {
    return paced(contentsOf(this.path, this.layout.isIgnored));
  }

  async #moveIgnored(from: string, to: string): Promise<void> {
    if (this.layout.ignored.length > 0) await paced(moveIgnored(from, to, this.layout.isIgnored));
  }

  /** Leaves nothing at the path. */
  async #free(): Promise<void> {
    removePlaceholder(this.path);
    await this.#moveIgnored(this.path, this.copy.root);
    if (statAt(this.path, '') !== null)
      for (const entry of foldersOf(this.path, () => false).slice(1))
        this.#madeFolders.set(entry.paths[0]!, entry);
    await paced(removeEmpty(this.path));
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
