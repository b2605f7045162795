// Rule `data-kind`: finds the launcher's folder that this node has had with the other of --dir and --file-only, and renames it once the
// cluster has accepted the present flag. Such a folder also keeps a new node from starting empty.

import * as fs from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { invalid } from '../../../core/base/check-options.ts';
import { renameDurably } from '../../../core/base/durable-files.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { isInside } from '../../../core/base/system-path.ts';
import { unreachable } from '../../../core/engine/raft/assert.ts';
import { locate, parentOf } from '../../run-format/folder-entries.ts';
import { walk } from '../copy/disk.ts';
import {
  type DataKind,
  hasHadFolder,
  hiddenFolder,
  homeOf,
  MOVE_RECIPE,
  type NearbyFolder,
  type OtherFolder,
} from '../decisions/data-kind.ts';
import { ownFolderOf } from '../file/local-data.ts';
import { PathInUse, PathRecord, recordedIn } from '../file/path-record.ts';
import { statOf } from '../file/sqlite-files.ts';

const END = '.kontiki';
/** A folder in the launcher's own. It says that a launcher with the same name of a database belongs to another application. */
const SEPARATE = 'separate';
const ONE_FILE_STEP = 'start it with --file-only as before. If its cluster has a folder, ';

/** The paths of a launcher's settings. They are absolute, and without links. */
export interface Paths {
  /** That of --dir, or else of --file. */
  readonly path: string;
  readonly hasDir: boolean;
  /** With --dir, those of --file. */
  readonly databases: readonly string[];
  readonly dataDir: string;
}

/**
 * The folder of an earlier launcher, which may become this launcher's own. The object holds the folder's lock until it is
 * disposed.
 */
export class EarlierFolder implements Disposable {
  readonly path: string;
  /** The launcher's own folder, which does not exist yet. */
  readonly target: string;
  /** The node's data until the rename. */
  readonly dataDir: string;
  readonly #hasDir: boolean;
  readonly #record: PathRecord;

  constructor(folder: string, { path, hasDir, dataDir }: Paths) {
    this.path = folder;
    this.target = ownFolderOf(path);
    const isMoved = isInside(dataDir, this.target);
    this.dataDir = isMoved ? join(folder, relative(this.target, dataDir)) : dataDir;
    this.#hasDir = hasDir;
    try {
      this.#record = new PathRecord(dataPathOf(folder), folder);
    } catch (error) {
      if (!(error instanceof PathInUse)) throw error;
      throw new PathInUse(
        `${error.message} (if that is another application, create the empty folder ${this.target})`,
      );
    }
  }

  /** The node must be closed. */
  rename(): void {
    const file = dataPathOf(this.path);
    // A standby that was killed has left a folder at its file's path.
    if (this.#hasDir && statOf(file)?.isDirectory() && namesIn(file).length === 0)
      fs.rmdirSync(file);
    fs.mkdirSync(dirname(this.target), { recursive: true });
    renameDurably(systemHost, this.path, this.target);
  }

  [Symbol.dispose](): void {
    this.#record.close();
  }
}

/** Returns null if the launcher can use its own folder. Throws PathInUse while the earlier launcher runs. */
export function findEarlierFolder(paths: Paths): EarlierFolder | null {
  const own = ownFolderOf(paths.path);
  const hasOwn = fs.existsSync(own);
  // The refusals ask for an empty folder, and the launcher is about to fill it.
  if (hasOwn && namesIn(own).length === 0 && othersAmong(namedFolders(paths), paths).length > 0)
    fs.mkdirSync(join(own, SEPARATE), { recursive: true });
  const home = homeOf({
    hasDir: paths.hasDir,
    hasOwn,
    keepsNode: isInside(paths.dataDir, own),
    nearby: nearbyFolders(paths, hasOwn),
  });
  switch (home.kind) {
    case 'own':
      return null;
    case 'earlier':
      return new EarlierFolder(home.folder, paths);
    case 'wouldReplicate':
      throw invalid(
        `${home.folder} has the data of a launcher with one file, which must not be replicated. If that is this node, ${ONE_FILE_STEP}${hasOwn ? '' : 'name its database with --file, or '}rename ${home.folder} to ${own}. Otherwise move it out of --dir.`,
      );
    case 'wouldStartEmpty':
      throw invalid(
        `this node would start empty, but ${home.folder} has the data of a launcher. If that is this node, ${paths.hasDir ? ONE_FILE_STEP : ''}rename the folder to ${own}. If it belongs to another application, create the empty folder ${own}.`,
      );
    case 'needsDir':
      throw invalid(
        `${home.folder} has the data of a launcher with --dir. If that is this node, start it with --dir ${dataPathOf(home.folder)}. If it belongs to another application, create the empty folder ${own}.`,
      );
    default:
      return unreachable(home);
  }
}

/** The reason why the application must not start on the cluster's data, or null. */
export function emptyStartRefusal(paths: Paths, stored: DataKind): string | null {
  const separate = join(ownFolderOf(paths.path), SEPARATE);
  const folder = hiddenFolder(
    othersAmong(namedFolders(paths), paths),
    stored,
    fs.existsSync(separate),
  );
  if (folder === null) return null;
  return `this node would start empty, because no member has files in ${paths.path}, but ${folder} has the data of a launcher with one file. If that is this node, start all nodes with their earlier flags. For the move to a folder, copy the database first (${MOVE_RECIPE}). If it belongs to another application, create the empty folder ${separate} on each node.`;
}

/** The folders of other launchers near this one's path. Unlike findEarlierFolder(), it includes those whose node is elsewhere. */
export function otherFolders(paths: Paths): OtherFolder[] {
  const { path, hasDir } = paths;
  const nested = hasDir ? namedFolders(paths) : foldersAround(path);
  return othersAmong([...foldersBeside(path), ...nested], paths);
}

function othersAmong(folders: readonly string[], paths: Paths): OtherFolder[] {
  const own = ownFolderOf(paths.path);
  const named = namedFolders(paths);
  return [...new Set(folders)].flatMap(folder => {
    const { cluster, isFolder = false } = recordedIn(folder);
    const isOther = folder !== own && cluster !== 0 && isFolder !== paths.hasDir;
    return isOther ? [{ path: folder, cluster, isNamed: named.includes(folder) }] : [];
  });
}

function nearbyFolders(paths: Paths, hasOwn: boolean): NearbyFolder[] {
  const { path, hasDir, dataDir } = paths;
  const named = namedFolders(paths);
  const described = (place: NearbyFolder['place'], folders: readonly string[]): NearbyFolder[] =>
    folders
      .filter(folder => fs.existsSync(join(folder, 'lock')))
      .map(folder => ({ ...factsOf(folder), place, isNamed: named.includes(folder) }));
  // A walk of the whole folder would delay each start.
  if (hasOwn)
    return described(
      'inside',
      named.filter(one => isInside(one, path)),
    );
  const nearby = [
    ...(hasDir ? described('inside', foldersIn(path)) : described('around', foldersAround(path))),
    ...described('beside', foldersBeside(path)),
  ];
  // A rename would take the node's data away from the path of --data-dir.
  return nearby.filter(one => hasHadFolder(one) || !isInside(dataDir, one.path));
}

function factsOf(folder: string): Omit<NearbyFolder, 'place' | 'isNamed'> {
  const { cluster, isFolder = false } = recordedIn(folder);
  const file = dataPathOf(folder);
  // 0.13 has deleted the ready copy only after the rename. A standby's path is an empty folder, or missing.
  const isStandby = fs.existsSync(join(folder, 'ready.db')) && namesIn(file).length === 0;
  return {
    path: folder,
    isFolder,
    cluster,
    hasNode: fs.existsSync(join(folder, 'node')),
    hasFile: statOf(file)?.isFile() === true || isStandby,
  };
}

/** The folders that launchers of these databases would have, inside --dir or beside it. */
function namedFolders({ path, databases }: Paths): string[] {
  return databases.flatMap(file => [file, join(dirname(path), basename(file))]).map(ownFolderOf);
}

function foldersBeside(path: string): string[] {
  const parent = dirname(path);
  const names = namesIn(parent).filter(name => name.endsWith(END));
  return names.map(name => join(parent, name));
}

function foldersIn(root: string): string[] {
  const named = walk(root, path => parentOf(path).endsWith(END)).filter(([path]) =>
    path.endsWith(END),
  );
  return [...named.map(([path]) => locate(root, path).toString())];
}

/** The nearest comes first. */
function foldersAround(path: string): string[] {
  const parent = dirname(path);
  return parent === dirname(parent) ? [] : [ownFolderOf(parent), ...foldersAround(parent)];
}

function namesIn(path: string): string[] {
  return statOf(path)?.isDirectory() ? fs.readdirSync(path) : [];
}

function dataPathOf(folder: string): string {
  return folder.slice(0, -END.length);
}
