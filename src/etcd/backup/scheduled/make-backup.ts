// One scheduled backup: writes the file, removes old ones, and runs --backup-command.

import { onAbort } from '../../../base/abort.ts';
import { messageOf } from '../../../base/errors.ts';
import type { BackupConfig } from '../../config/config.ts';
import { hexId } from '../../config/identity.ts';
import type { Member } from '../../member/member.ts';
import type { BackupFile, BackupName } from '../backup-dir.ts';
import type { Part } from '../bolt-writer.ts';
import { writeSnapshot } from '../write-snapshot.ts';
import { runBackupCommand } from './command.ts';
import { prepareDirectory, removeOldBackups, writeBackup } from './files.ts';
import type { LastBackup } from './record.ts';
import type { Task } from './task.ts';
import type { BackupTimes } from './times.ts';

export interface BackupJob {
  readonly member: Member;
  readonly config: BackupConfig;
  readonly times: BackupTimes;
}

/** The member must hold the claim. Having applied it, the member has every write that was acknowledged before. */
export async function makeBackup(job: BackupJob, task: Task): Promise<LastBackup> {
  const { member, config, times } = job;
  const { dir, command, commandTimeoutMs: timeoutMs } = config;
  const cluster = hexId(member.members.shownId(member.membership.cluster));
  const files = await prepareDirectory(dir, cluster);
  const now = Date.now();
  // An attempt that crashed, or whose command failed, has left the file for this scheduled time.
  const existing = files.findLast(
    file => file.cluster === cluster && file.time <= now && times(file.time) > now,
  );
  // The new name must sort last, even if a clock was ahead when an earlier backup was made.
  const time = Math.max(now - (now % 1000), (files.at(-1)?.time ?? 0) + 1000);
  const file = existing ?? (await writeStore(job, { time, cluster }, task));
  await removeOldBackups(dir, cluster, config.keep).catch(error =>
    member.logger.warn('old backups could not be removed', { dir, error: messageOf(error) }),
  );
  if (command !== null) await runBackupCommand({ command, timeoutMs }, file, task);
  return { member: member.id, time: existing?.time ?? now, revision: file.revision };
}

async function writeStore(
  { member: { kv, logger, membership }, config }: BackupJob,
  name: Omit<BackupName, 'revision'>,
  task: Task,
): Promise<BackupFile> {
  task.signal.throwIfAborted();
  const startedAt = performance.now();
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
  function* content(): Generator<Part | null, void> {
    yield* parts;
    release();
  }
  const forget = onAbort(task.signal, release);
  try {
    const file = await writeBackup(config.dir, { ...name, revision }, content(), task);
    const took = `${Math.round(performance.now() - startedAt)}ms`;
    logger.info('wrote a backup', { file: file.path, revision, took });
    return file;
  } finally {
    forget();
    release();
  }
}
