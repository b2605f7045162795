// Chooses between a single file and a folder, checks those settings, and takes the path (rules `set-aside`, `folder-limits` and `data-kind`).

import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import { invalid } from '../../core/base/check-options.ts';
import type { Log } from '../../core/base/log.ts';
import { isInside } from '../../core/base/system-path.ts';
import { avoidForPrivateSecrets } from '../../core/tls/private-secret.ts';
import { hostOf, isLoopback } from '../../core/transport/address.ts';
import { LOOPBACK_MACHINE } from './decisions/folder-paths.ts';
import type { Place } from './decisions/roster.ts';
import { LocalFile } from './file/database-file.ts';
import { ownFolderOf, targetOf } from './file/local-data.ts';
import { OtherState } from './file/other-state.ts';
import { CheckedAttachment } from './folder/checked-attachment.ts';
import { type EarlierFolder, findEarlierFolder, type Paths } from './folder/earlier-node.ts';
import { FolderAttachment } from './folder/folder-attachment.ts';
import { type FolderSettings, type Layout, layoutOf } from './folder/layout.ts';
import { LocalFolder } from './folder/local-folder.ts';
import { watchOutsideFiles } from './folder/outside-files.ts';
import { FileAttachment } from './wal/file-attachment.ts';
import type { Attachment } from './wal/follow-database.ts';

export type DataSettings =
  | FolderSettings
  /** @param isConfirmed The user has given --file-only. */
  | { readonly file: string; readonly isConfirmed: boolean };

export interface Data {
  readonly local: LocalFile | LocalFolder;
  /** Call it before each start of the application. */
  attachment(): Attachment;
}

export interface DataContext {
  /** As the user has set it. */
  readonly dataDir: string | undefined;
  /** Unless the backups go to a bucket. */
  readonly backupDirectory: string | undefined;
  readonly log: Log;
}

export function dataDirOf(settings: DataSettings, given: string | undefined): string {
  const path = targetOf(resolve('dir' in settings ? settings.dir : settings.file));
  // A link on the way may belong to a release that a deploy removes.
  return targetOf(resolve(given ?? join(ownFolderOf(path), 'node')));
}

/**
 * The machine and path of this launcher's --dir, or undefined without that flag (rule `same-path`). `address` is the node's
 * address for its peers.
 */
export function placeOf(settings: DataSettings, address: string): Place | undefined {
  if (!('dir' in settings)) return undefined;
  const machine = isLoopback(hostOf(address)) ? LOOPBACK_MACHINE : hostname();
  const alias = resolve(settings.dir);
  const path = targetOf(alias);
  return alias === path ? { machine, path } : { machine, path, alias };
}

export interface DataTaker {
  readonly paths: Paths;
  /** Throws PathInUse while another launcher has the path. If it returns an EarlierFolder, call it again after the rename. */
  take(): Data | EarlierFolder;
}

/** Checks the settings. */
export function dataTaker(settings: DataSettings, context: DataContext): DataTaker {
  const { backupDirectory, log } = context;
  const dataDir = dataDirOf(settings, context.dataDir);
  if ('file' in settings) {
    const path = targetOf(resolve(settings.file));
    const paths = { path, hasDir: false, databases: [], dataDir };
    return { paths, take: () => findEarlierFolder(paths) ?? takeFile(path, dataDir, log) };
  }
  const apart = { "the node's data": context.dataDir, 'the backups': backupDirectory };
  const layout = layoutOf(settings, apart);
  avoidForPrivateSecrets(directory => isInside(targetOf(resolve(directory)), layout.path));
  const paths = { path: layout.path, hasDir: true, databases: layout.databases, dataDir };
  const nodePaths = [dataDir, backupDirectory ?? []].flat().map(one => targetOf(resolve(one)));
  return { paths, take: () => findEarlierFolder(paths) ?? takeFolder(layout, nodePaths, log) };
}

function takeFile(path: string, dataDir: string, log: Log): Data {
  const local = new LocalFile(path, log);
  const others = new OtherState(local.path, [local.folder, dataDir], log);
  return { local, attachment: () => new FileAttachment(local, others) };
}

function takeFolder(layout: Layout, nodePaths: readonly string[], log: Log): Data {
  const local = new LocalFolder(layout, log);
  watchOutsideFiles(local, nodePaths);
  return {
    local,
    attachment: () => new CheckedAttachment(new FolderAttachment(local, log), local),
  };
}

/**
 * Throws if --file alone could lose the application's other data, and the user has not confirmed that there is none.
 * @param outlivesMachine The node has peers or backups.
 */
export function checkConfirmed(settings: DataSettings, outlivesMachine: boolean): void {
  if ('dir' in settings || settings.isConfirmed || !outlivesMachine) return;
  throw invalid(
    `--file alone replicates only ${settings.file}, so a failover or a restore would lose the application's uploads, keys and other databases. Give --dir the folder with all its data. If it keeps nothing else, add --file-only or set KONTIKI_FILE_ONLY=true (docs/guide/existing-app.md).`,
  );
}
