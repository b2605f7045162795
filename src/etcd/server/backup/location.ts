// --backup-dir as a member's backup location. To become the first snapshot of a new cluster, a backup is imported into a
// temporary database, whose image is the snapshot.

import { withAdvice } from '../../../core/base/advice/advice.ts';
import { hasCode } from '../../../core/base/files.ts';
import { basename, join } from '../../../core/base/path.ts';
import type { StoredBackup } from '../../../core/members/start/choose-backup.ts';
import type { BackupLocation, OpenBackupRequest } from '../../../core/replica/backup-location.ts';
import { sequenceOf } from '../../../core/replica/backup-order.ts';
import { describeBackups, readBackupDirectory } from '../../../core/replica/backup-store.ts';
import { lineageRecordsIn } from '../../../core/replica/lineage-records.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { openDatabase } from '../../kv/lmdb/open.ts';
import { clusterName, innerId } from '../config/identity.ts';
import type { Logger } from '../config/logger.ts';
import { importingDir, RESTORED_AT } from '../files/data-dir.ts';
import { backupFileName, isBackup, parseBackupName } from './backup-dir.ts';
import { SnapshotError } from './bolt-format.ts';
import type { DataHost } from './host.ts';
import { importSnapshot } from './restore.ts';
import { restoredRevision } from './restored-revision.ts';
import type { LineageResult } from './scheduled/verify.ts';
import { type Pause, type SnapshotFile, withSnapshot } from './snapshot-file.ts';

const PROGRESS_MS = 5000;
const CHECKED = { skipHashCheck: false };

export interface LocationParts {
  readonly backupDir: string;
  readonly dataDir: string;
  readonly logger: Logger;
}

export function backupDirLocation(host: DataHost, parts: LocationParts): BackupLocation {
  return {
    ...lineageRecordsIn(host, parts.backupDir, clusterName),
    list: (signal, chosen) => storedBackups(host, parts.backupDir, signal, chosen),
    async verify(id, signal) {
      const path = join(parts.backupDir, id);
      const pause = pauseFor(host, parts.logger, signal);
      const { checksum, revision } = await withBackup(host, path, file =>
        file.check(CHECKED, pause),
      );
      return { checksum, name: `${path} (revision ${revision})` };
    },
    async open(request, signal) {
      const content = imageOf(host, parts, request, pauseFor(host, parts.logger, signal));
      return { index: RESTORED_AT.index, content };
    },
  };
}

async function* imageOf(
  host: DataHost,
  { backupDir, dataDir, logger }: LocationParts,
  { id, checksum, book }: OpenBackupRequest,
  pause: Pause,
): AsyncGenerator<Uint8Array, void> {
  const path = join(backupDir, id);
  const directory = importingDir(dataDir);
  await host.files.rmTree(directory);
  const backend = await openDatabase(host, directory, text => logger.info(text));
  try {
    await withBackup(host, path, async file => {
      const found = await file.check(CHECKED, pause);
      if (found.checksum !== checksum)
        throw new Error(`${path} has changed since the members agreed on it`);
      const revision = restoredRevision(found.revision, host.clock.wall());
      logger.info('the revision moves ahead, and the history is compacted', {
        from: found.revision,
        to: revision,
      });
      const summary = { ...found, revision, compactRevision: revision };
      await importSnapshot(backend, book, { file, summary, pause, dropPermissions: false });
    });
    await backend.flush();
    yield* new KvMachine(backend).snapshot().content();
  } finally {
    await backend.close().finally(() => host.files.rmTree(directory));
  }
}

/**
 * Lists the backups in a directory, with their lineages. A file that is named for cluster 0 is the operator's choice, so its
 * lineage does not count.
 */
export function storedBackups(
  host: DataHost,
  dir: string,
  signal: AbortSignal,
  chosen?: string,
): Promise<StoredBackup[]> {
  const results = new Map<string, LineageResult>();
  const list = async (): Promise<string[]> => {
    const ids = await backupsIn(host, dir);
    const unread = ids.filter(id => !results.has(id));
    const paths = unread.map(id => join(dir, id));
    for (const [i, result] of (await host.backups.readLineages(paths, signal)).entries())
      results.set(unread[i]!, result);
    return ids;
  };
  const describe = async (id: string): Promise<StoredBackup> => {
    const { time, revision: position, ...name } = parseBackupName(id)!;
    const cluster = innerId(BigInt(`0x${name.cluster}`));
    // A damaged file, or one of another user, is listed all the same. If it is chosen, its verification fails.
    const { lineage: found, ioError } = results.get(id)!;
    if (ioError !== undefined) throw new Error(ioError);
    return { id, cluster, position, time, lineage: found?.cluster === cluster ? found : null };
  };
  return describeBackups(host, list, describe, chosen);
}

/** Empty only if the directory exists and holds nothing that looks like a backup. */
async function backupsIn(host: DataHost, dir: string): Promise<string[]> {
  const files = await readBackupDirectory(host, dir).catch((cause: Error) => {
    throw new Error(`--backup-dir: ${cause.message}`, { cause });
  });
  if (files.some(isBackup)) return [...sequenceOf(files, isBackup).keys()];
  const misnamed = files.find(name => name.endsWith('.db'));
  if (misnamed === undefined) return [];
  const name = backupFileName({ time: host.clock.wall(), cluster: '0', revision: 0 });
  throw withAdvice(new Error(`${join(dir, misnamed)} is not named like a scheduled backup`), {
    action: 'renameBackup',
    file: misnamed,
    to: name,
  });
}

function withBackup<T>(
  host: DataHost,
  path: string,
  use: (file: SnapshotFile) => Promise<T>,
): Promise<T> {
  return withSnapshot(host, path, use).catch(error => {
    if (hasCode(error, 'EACCES', 'EPERM')) withAdvice(error, { action: 'makeBackupReadable' });
    if (!(error instanceof SnapshotError)) throw error;
    throw withAdvice(new Error(`${path} ${error.message}`), {
      action: 'removeDamagedBackup',
      file: basename(path),
    });
  });
}

function pauseFor(host: DataHost, logger: Logger, signal: AbortSignal): Pause {
  let loggedAt = host.clock.now();
  return async step => {
    await new Promise<void>(resolve => host.clock.endOfTurn(resolve));
    signal.throwIfAborted();
    if (host.clock.now() - loggedAt < PROGRESS_MS) return;
    loggedAt = host.clock.now();
    logger.info('reading the backup', { step });
  };
}
