// One scheduled backup: writes the file, removes old ones, and runs --backup-command.

import { onAbort } from '../../../../core/base/abort.ts';
import { hexOf } from '../../../../core/base/bytes.ts';
import { messageOf } from '../../../../core/base/errors.ts';
import { Pace } from '../../../../core/base/pace.ts';
import { join } from '../../../../core/base/path.ts';
import { isFromElsewhere } from '../../../../core/members/lineage.ts';
import type { BackupTimes } from '../../../../core/replica/backup-policy.ts';
import { prepareDirectory, saveBackup } from '../../../../core/replica/backup-store.ts';
import type { BackupConfig } from '../../config/config.ts';
import { hexId } from '../../config/identity.ts';
import type { LastBackup } from '../../formats/backup-record.ts';
import type { Member } from '../../member/member.ts';
import {
  type BackupFile,
  type BackupName,
  backupFileName,
  isBackup,
  listBackups,
  parseBackupName,
} from '../backup-dir.ts';
import type { DataHost } from '../host.ts';
import { writeSnapshot } from '../write-snapshot.ts';
import type { Task } from './task.ts';

const PART = /^\.(.+)\.[0-9a-f]{8}\.part$/;

export interface BackupJob {
  readonly host: DataHost;
  readonly member: Member;
  readonly config: BackupConfig;
  readonly times: BackupTimes;
}

/** Makes one backup. The member must hold the claim. Having applied it, the member has every write that was acknowledged before. */
export async function makeBackup(job: BackupJob, task: Task): Promise<LastBackup> {
  const { host, member, config, times } = job;
  const { dir, command, commandTimeoutMs: timeoutMs } = config;
  const cluster = hexId(member.members.shownId(member.membership.cluster));
  await prepareDirectory(
    host,
    dir,
    name => parseBackupName(PART.exec(name)?.[1] ?? '')?.cluster === cluster,
  );
  const files = (await listBackups(host, dir)).filter(file => file.cluster === cluster);
  const lineages = await host.backups.readLineages(
    files.map(({ path }) => path),
    task.signal,
  );
  const own = files.filter(
    (_, i) => !isFromElsewhere(lineages[i]!.lineage, member.membership.lineage),
  );
  const last = own.at(-1);
  const now = host.clock.wall();
  const isRolledBack = last !== undefined && last.revision > member.kv.store.revision;
  if (isRolledBack) {
    member.logger.warn(
      'the last backup has writes that this cluster lacks. Copy it away if you need them: newer backups will replace it',
      { file: last.path },
    );
  }
  // An attempt that crashed, or whose command failed, has left the file for this scheduled time.
  const isCurrent = last && !isRolledBack && last.time <= now && times(last.time) > now;
  const existing = isCurrent && (await isIntact(job, last, task)) ? last : null;
  const file =
    existing ?? (await writeStore(job, { time: now - (now % 1000), cluster }, own, task));
  if (command !== null) await host.backups.runCommand({ command, timeoutMs }, file, task);
  return {
    member: member.id,
    time: existing?.time ?? now,
    revision: file.revision,
    cluster: member.membership.cluster,
  };
}

/** The check of the last backup may have found this very file damaged. */
async function isIntact({ host }: BackupJob, { path }: BackupFile, task: Task): Promise<boolean> {
  if (host.backups.stamp === undefined) return true;
  return host.backups.verify(path, task).then(
    () => true,
    () => false,
  );
}

async function writeStore(
  { host, member: { kv, logger, membership }, config: { dir, keep } }: BackupJob,
  { time, cluster }: Omit<BackupName, 'revision'>,
  earlier: readonly BackupFile[],
  task: Task,
): Promise<BackupFile> {
  task.signal.throwIfAborted();
  const startedAt = host.clock.now();
  const store = kv.freeze();
  if ('text' in store) throw new Error('too many snapshots of the store are in progress');
  const { readRevision: revision } = store;
  const parts = writeSnapshot(store, kv.isSwept, membership.lineage);
  // The database reuses no pages while the view is open. So the view does not wait for the verification, or for a
  // write that hangs.
  let isOpen = true;
  const release = (): void => {
    if (isOpen) store.release();
    isOpen = false;
  };
  async function* content(): AsyncGenerator<Uint8Array, void> {
    const pace = new Pace(host.clock);
    let bytes = 0;
    // The view is released on abort, and must not be read again.
    task.signal.throwIfAborted();
    for (const part of parts) {
      bytes += part?.bytes.length ?? 0;
      if (part !== null) yield part.bytes;
      else if (pace.isDue) await pace.turn();
      task.signal.throwIfAborted();
      task.progress(`writing: ${Math.round(bytes / 1e6)} MB`);
    }
    release();
  }
  const forget = onAbort(task.signal, release);
  try {
    const name = backupFileName({ time, cluster, revision });
    await saveBackup(host, dir, {
      name,
      temporary: `.${name}.${hexOf(host.randomBytes(4))}.part`,
      content: content(),
      signal: task.signal,
      keep,
      isBackup,
      isOwn: other => other === name || earlier.some(({ path }) => path === join(dir, other)),
      verify(path) {
        release();
        return host.backups.verify(path, task);
      },
      onPruneError: error =>
        logger.warn('old backups could not be removed', { dir, error: messageOf(error) }),
    });
    const took = `${Math.round(host.clock.now() - startedAt)}ms`;
    logger.info('wrote a backup', { file: join(dir, name), revision, took });
    return { time, cluster, revision, path: join(dir, name) };
  } finally {
    forget();
    release();
  }
}
