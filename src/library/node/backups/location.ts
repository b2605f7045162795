// A node's backup store as its backup location. Turns a backup into the first snapshot of a new cluster.

import { type Clock, wallOf } from '../../../core/base/clock.ts';
import { CONFIG_DATA } from '../../../core/engine/driver/apply/apply-batch.ts';
import type { BackupLocation, BackupParts } from '../../../core/replica/backup-location.ts';
import { SCHEDULES } from '../../../shared/coordination/schedules/schedule-table.ts';
import { STORED_SCHEDULES } from '../../../shared/coordination/schedules/stored/image.ts';
import { DURABLE_STATE, rewriteImage } from '../formats/machine-image.ts';
import type { Replayable } from '../interfaces/replayable.ts';
import { KEYS } from '../tables/key-table.ts';
import { INITIAL_FIELDS, MAPS } from '../tables/node-tables.ts';
import { SCHEMA } from '../tables/schema-table.ts';
import { STATE_VERSION } from '../tables/state-version.ts';
import { HAS_TRANSACTIONS, otherFormError } from '../tables/transaction-table.ts';
import { backupId, CATALOGS, describeBackup } from './catalog.ts';
import { firstIndex } from './first-index.ts';
import { BackupReader, verifyBackup } from './format.ts';
import { acceptedImage, replayedImage } from './log/replay.ts';
import { planReplay, type ReplayContext, type ReplayPlan } from './log/replay-plan.ts';
import { withRestorePoints } from './log/restore-points.ts';
import { StoredLog } from './log/stored-log.ts';
import { describePoint, parseTarget } from './log/target.ts';
import { BACKUP_TIMEOUT_MS, type BackupSettings } from './options.ts';
import { loadFrom, withAdvice } from './store-calls.ts';
import { TimeLimit } from './time-limit.ts';

/** Locks, sessions and announced versions belong to the processes of the old cluster, and are dropped. */
const RESTORED_NAMES: readonly string[] = [
  INITIAL_FIELDS,
  ...[MAPS, SCHEDULES, STORED_SCHEDULES, KEYS],
  ...[STATE_VERSION, DURABLE_STATE, SCHEMA, HAS_TRANSACTIONS],
];

/** Needed to restore a point of the stored log, but not to list it. */
interface ReplayParts extends Pick<ReplayContext, 'log' | 'verifiesAll'> {
  readonly replayable: Replayable | undefined;
}

/** The replica's parts for the option `backups`. */
export function backupPartsOf(
  settings: BackupSettings | undefined,
  clock: Clock,
  replay?: ReplayParts,
): BackupParts {
  if (settings === undefined) return {};
  const {
    restore = true,
    restoreFrom,
    ignoreClusters: ignoredClusters,
    rehearsal: isRehearsal,
  } = settings;
  const choices = { restoreFrom: restoreFrom || undefined, ignoredClusters, isRehearsal };
  return {
    backupLocation: locationOf(settings, clock, replay),
    restores: restore,
    choices,
    storesNoRecords: !CATALOGS.has(settings.store.load),
  };
}

function locationOf(
  { store, timeoutMs = BACKUP_TIMEOUT_MS, restoreFrom, rehearsal }: BackupSettings,
  clock: Clock,
  replay: ReplayParts | undefined,
): BackupLocation {
  const catalog = CATALOGS.get(store.load);
  /** The last point that was verified. */
  let planned:
    | { readonly id: string; readonly plan: ReplayPlan; readonly checksum: string }
    | undefined;
  const contextOf = (limit: TimeLimit): ReplayContext => {
    if (replay?.replayable === undefined) throw otherFormError(true);
    const { replayable, log, verifiesAll } = replay;
    return {
      stored: new StoredLog(store, limit, { clock, log }),
      replayable,
      log,
      verifiesAll,
      clock,
    };
  };
  const limited = async <T>(signal: AbortSignal, read: (limit: TimeLimit) => Promise<T>) => {
    const limit = new TimeLimit(clock, timeoutMs, signal);
    try {
      return await read(limit);
    } catch (error) {
      throw withAdvice(error, 'backup');
    } finally {
      limit.end();
    }
  };
  const load = async (id: string, limit: TimeLimit) => {
    const bytes = await loadFrom(catalog?.only(id) ?? store, limit, clock);
    if (bytes === null) throw changedError();
    return bytes;
  };
  const list: BackupLocation['list'] = (signal, chosen) =>
    limited(signal, async limit => {
      if (catalog !== undefined) {
        const backups = await limit.race(catalog.list(limit.signal, chosen));
        return withRestorePoints(backups, new StoredLog(store, limit), chosen ?? restoreFrom);
      }
      const bytes = await loadFrom(store, limit, clock);
      return bytes === null ? [] : [{ ...(await describeBackup(bytes)), hidesOlder: true }];
    });
  const verifyPoint = async (id: string, limit: TimeLimit) => {
    const plan = await planReplay({ ...parseTarget(id)!, extra: 0 }, contextOf(limit));
    const { source, backup, index, time } = plan;
    const { checksum } = await verifyBackup(await load(backup.id, limit));
    planned = { id, plan, checksum };
    // The original of a rehearsal keeps writing, so its members would never agree on the end of the log.
    const isMoving = rehearsal === true && id !== restoreFrom;
    return {
      checksum: isMoving ? checksum : `${checksum}-${index}`,
      baseId: backup.id,
      name: `the backup ${backup.id} and its log up to ${describePoint(source, index, time)}`,
    };
  };
  return {
    list,
    readRecords:
      catalog?.readRecords ??
      (async signal => (await list(signal)).flatMap(({ lineage }) => lineage ?? [])),
    writeRecord: catalog?.writeRecord ?? (async () => {}),
    verify: (id, signal) =>
      limited(signal, async limit => {
        if (parseTarget(id) !== null) return verifyPoint(id, limit);
        const header = await verifyBackup(await load(id, limit));
        if (catalog === undefined && backupId(header) !== id) throw changedError();
        const { checksum, time, index } = header;
        return { checksum, name: `the backup of ${new Date(time).toISOString()} (index ${index})` };
      }),
    async open({ id, checksum, book }, signal) {
      const limit = new TimeLimit(clock, timeoutMs, signal);
      try {
        const point = planned?.id === id ? planned : undefined;
        const reader = new BackupReader(await load(point?.plan.backup.id ?? id, limit));
        const header = await reader.header();
        const token = header.token + (point ? point.plan.index - header.index : 0);
        const index = firstIndex({ ...header, token }, wallOf(clock));
        const stored = checkedImage(reader, point?.checksum ?? checksum);
        const image = point
          ? replayedImage(point.plan, stored, contextOf(limit))
          : replay?.replayable
            ? acceptedImage(header.index, stored, contextOf(limit))
            : stored;
        return { index, content: restoredImage(image, book, limit) };
      } catch (error) {
        limit.end();
        throw error;
      }
    },
  };
}

function restoredNames(names: Map<string, Uint8Array>, book: Uint8Array): [string, Uint8Array][] {
  return [[CONFIG_DATA, book], ...[...names].filter(([name]) => RESTORED_NAMES.includes(name))];
}

async function* checkedImage(
  reader: BackupReader,
  checksum: string,
): AsyncGenerator<Uint8Array, void> {
  yield* reader.image();
  if (reader.checksum !== checksum) throw changedError();
}

async function* restoredImage(
  image: AsyncIterable<Uint8Array>,
  book: Uint8Array,
  limit: TimeLimit,
): AsyncGenerator<Uint8Array, void> {
  try {
    yield* rewriteImage(image, names => restoredNames(names, book));
  } finally {
    limit.end();
  }
}

function changedError(): Error {
  return new Error('the newest backup has changed since the members agreed on it');
}
