// Chooses between a single file and a folder, checks those settings, and takes the path (rules 15 and 28).

import { join, resolve } from 'node:path';
import { invalid } from '../../core/base/check-options.ts';
import type { Log } from '../../core/base/log.ts';
import type { NodeId } from '../../core/raft/types.ts';
import { hostOf } from '../../core/transport/address.ts';
import type { DiskMembers } from '../entry/join/disk-members.ts';
import { LocalFile } from './file/database-file.ts';
import { ownFolderOf, targetOf } from './file/local-data.ts';
import { OtherState } from './file/other-state.ts';
import { takeEarlierFolder } from './folder/earlier-node.ts';
import { FolderAttachment } from './folder/folder-attachment.ts';
import { type FolderSettings, layoutOf } from './folder/layout.ts';
import { LocalFolder } from './folder/local-folder.ts';
import { FileAttachment } from './wal/file-attachment.ts';
import type { Attachment } from './wal/follow-database.ts';

export type DataSettings =
  | (FolderSettings & { readonly filesFrom: string | undefined })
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

/** Checks the settings. The function that it returns throws PathInUse while another launcher has the path. */
export function dataTaker(settings: DataSettings, context: DataContext): () => Data {
  const { dataDir, backupDirectory, log } = context;
  if ('file' in settings)
    return () => {
      const local = new LocalFile(settings.file, log);
      const others = new OtherState(local.path, [local.folder, dataDirOf(settings, dataDir)], log);
      return { local, attachment: () => new FileAttachment(local, others) };
    };
  const layout = layoutOf(settings, { "the node's data": dataDir, 'the backups': backupDirectory });
  return () => {
    takeEarlierFolder(layout, dataDir, log);
    const local = new LocalFolder(layout, log);
    return { local, attachment: () => new FolderAttachment(local, log) };
  };
}

/** @param outlivesMachine The node has peers or backups. */
export function checkConfirmed(settings: DataSettings, outlivesMachine: boolean): void {
  if ('dir' in settings || settings.isConfirmed || !outlivesMachine) return;
  throw invalid(
    `--file alone replicates only ${settings.file}, so a failover or a restore would lose the application's uploads, keys and other databases. Give --dir the folder with all its data. If it keeps nothing else, add --file-only or set KONTIKI_FILE_ONLY=true (docs/guide/existing-app.md).`,
  );
}

/** The member of --files-from, by its peer address, its name or its host. */
export function filesFromOf(
  settings: DataSettings,
  { self, declared }: DiskMembers,
): { readonly id: NodeId; readonly name: string } | undefined {
  const given = 'dir' in settings ? settings.filesFrom?.toLowerCase() : undefined;
  if (given === undefined) return undefined;
  const members = declared ?? [self];
  const matching = members.filter(({ name, address }) =>
    [name, address, hostOf(address)].some(one => one.toLowerCase() === given),
  );
  if (matching.length === 1) return matching[0];
  throw invalid(
    `--files-from must name one member, but is ${given}. The members are ${members.map(({ name }) => name).join(', ')}.`,
  );
}
