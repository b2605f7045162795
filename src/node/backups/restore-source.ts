// Turns the newest backup of a store into the first snapshot of a new cluster (members/restore.ts).

import { type Clock, wallOf } from '../../base/clock.ts';
import { SCHEDULES } from '../../coordination/schedules/schedule-table.ts';
import { TOKEN_MARGIN } from '../../members/instances/admit.ts';
import type { LogIndex } from '../../raft/types.ts';
import { CONFIG_DATA } from '../../replica/driver/apply/apply-batch.ts';
import type { RestoreSource } from '../../replica/members/restorer.ts';
import { rewriteImage } from '../machine/machine-image.ts';
import { MAPS } from '../machine/typed-machine.ts';
import { type BackupHeader, BackupReader, verifyBackup } from './format.ts';
import { BACKUP_TIMEOUT_MS, type BackupSettings } from './options.ts';
import { loadFrom, withAdvice } from './store-calls.ts';
import { TimeLimit } from './time-limit.ts';

/** Locks, sessions and announced versions belong to the processes of the old cluster, and are dropped. */
const RESTORED_NAMES: readonly string[] = [MAPS, SCHEDULES];

/** Undefined unless the settings ask for a restore at an empty start. */
export function restoreSourceOf(
  settings: BackupSettings | undefined,
  clock: Clock,
): RestoreSource | undefined {
  if (settings === undefined || settings.restore === false) return undefined;
  const { store, timeoutMs = BACKUP_TIMEOUT_MS } = settings;
  const load = (limit: TimeLimit) => loadFrom(store, limit, clock);
  return {
    async find(signal) {
      const limit = new TimeLimit(clock, timeoutMs, signal);
      try {
        const bytes = await load(limit);
        if (bytes === null) return null;
        const { checksum, time, index } = await verifyBackup(bytes);
        return { checksum, name: `the backup of ${new Date(time).toISOString()} (index ${index})` };
      } catch (error) {
        throw withAdvice(error, 'backup');
      } finally {
        limit.end();
      }
    },
    async open(checksum, book, signal) {
      const limit = new TimeLimit(clock, timeoutMs, signal);
      try {
        const bytes = await load(limit);
        if (bytes === null) throw changedError();
        const reader = new BackupReader(bytes);
        const index = firstIndex(await reader.header(), wallOf(clock));
        const image = checkedImage(reader, checksum, limit);
        return { index, content: rewriteImage(image, names => restoredNames(names, book)) };
      } catch (error) {
        limit.end();
        throw error;
      }
    },
  };
}

/**
 * The first log index of the restored cluster, and so the floor of its fencing tokens. Microseconds of the wall clock
 * exceed the tokens that the old cluster gave out after the backup, because no cluster commits a million entries a second.
 */
export function firstIndex({ token, time }: BackupHeader, wall: number): LogIndex {
  return Math.max(Math.floor(Math.max(wall, time) * 1000), token + TOKEN_MARGIN);
}

function restoredNames(names: Map<string, Uint8Array>, book: Uint8Array): [string, Uint8Array][] {
  return [[CONFIG_DATA, book], ...[...names].filter(([name]) => RESTORED_NAMES.includes(name))];
}

async function* checkedImage(
  reader: BackupReader,
  checksum: string,
  limit: TimeLimit,
): AsyncGenerator<Uint8Array, void> {
  try {
    yield* reader.image();
    if (reader.checksum !== checksum) throw changedError();
  } finally {
    limit.end();
  }
}

function changedError(): Error {
  return new Error('the newest backup has changed since the members agreed on it');
}
