// Calls to a user's store of backups or checkpoints, with checks for the mistakes that would lose data in silence.

import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import { paced } from '../../../core/base/pace.ts';
import type { Backup, BackupStore } from './options.ts';
import type { TimeLimit } from './time-limit.ts';

const SLICE_BYTES = 64 * 1024;

/** The bytes of the newest backup; null if the store is empty. */
export async function loadFrom(
  store: Pick<BackupStore, 'load'>,
  limit: TimeLimit,
  clock: Clock,
): Promise<AsyncIterable<Uint8Array> | null> {
  const bytes = await limit.race(store.load({ signal: limit.signal }));
  if (bytes === null) return null;
  // A missing `return` must not pass for an empty store.
  if (typeof bytes !== 'object')
    throw new Error(`load() must return bytes, or null if there is no backup, not ${typeof bytes}`);
  return paced(limit.stream(ArrayBuffer.isView(bytes) ? slicesOf(bytes) : bytes), clock);
}

/** Calls `save` within the time limit. Unless that declines with `false`, it must have read the whole backup. */
export async function saveWhole<B extends Backup>(
  backup: B,
  limit: TimeLimit,
  save: (backup: B) => Promise<unknown>,
): Promise<boolean> {
  let isRead = false;
  const watched: B = {
    ...backup,
    async *[Symbol.asyncIterator]() {
      yield* limit.stream(backup);
      isRead = true;
    },
  };
  if ((await limit.race(save(watched))) === false) return false;
  if (!isRead) throw new Error('save() resolved before it had read the whole backup');
  return true;
}

/** Adds the remedy to the error for a damaged backup or checkpoint. */
export function withAdvice(error: unknown, what: 'backup' | 'checkpoint'): unknown {
  if (what === 'backup' && error instanceof Error && 'code' in error && error.code === 'EACCES')
    return new Error(
      `${error.message}. Make it readable, or choose another backup with backups.restoreFrom`,
    );
  if (!(error instanceof KontikiError) || error.code !== 'STORAGE_CORRUPT') return error;
  // The other stores keep one checkpoint, without which their journal is of no use.
  const where = what === 'checkpoint' ? ', if the store is a directory that has an older one' : '';
  return new Error(
    `${error.text} Replace the newest ${what} with a good copy, or remove it to restore the one before${where}`,
  );
}

export function pruneWarning(error: unknown): string {
  return `the backup is stored, but an older one could not be removed: ${messageOf(error)}`;
}

function* slicesOf(bytes: Uint8Array): Iterable<Uint8Array> {
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) yield bytes.subarray(at, at + SLICE_BYTES);
}
