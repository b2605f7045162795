// Saves a backup in the store of the option `backups`, for timed backups and for `kontiki backup now`.

import { invalid } from '../../../core/base/check-options.ts';
import type { Clock } from '../../../core/base/clock.ts';
import type { PruneOptions } from './catalog.ts';
import { BACKUP_TIMEOUT_MS, BACKUPS_KEPT, type Backup, type BackupSettings } from './options.ts';
import { saveWhole } from './store-calls.ts';
import { TimeLimit } from './time-limit.ts';

/** An operator often makes a backup after a mistake, and it must not displace the one from before. */
const KEEP_ALL = 2 ** 31 - 1;

export async function saveToStore(
  backup: Backup,
  { store, keep = BACKUPS_KEPT, timeoutMs = BACKUP_TIMEOUT_MS }: BackupSettings,
  clock: Clock,
  signal: AbortSignal,
  pruning: Omit<PruneOptions, 'keep'> = {},
): Promise<void> {
  const limit = new TimeLimit(clock, timeoutMs, signal);
  try {
    const options = { keep, signal: limit.signal, ...pruning };
    await saveWhole(backup, limit, async watched => void (await store.save(watched, options)));
  } finally {
    limit.end();
  }
}

/** Makes and saves an extra backup, and deletes no other. */
export async function saveExtraBackup(
  capture: () => Promise<Backup>,
  settings: BackupSettings | undefined,
  clock: Clock,
  signal: AbortSignal,
): Promise<Backup> {
  if (settings === undefined)
    throw invalid('this node has no place for a backup. Give all nodes the option `backups`.');
  if (settings.rehearsal === true) throw invalid('a rehearsal makes no backups.');
  const backup = await capture();
  await saveToStore(backup, { ...settings, keep: KEEP_ALL }, clock, signal);
  return backup;
}
