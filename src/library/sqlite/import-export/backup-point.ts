// Reads the state at a point of a continuous backup, for an export.

import { checkNames } from '../../../core/base/check-options.ts';
import { type Logger, logTo } from '../../../core/base/log.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { targetIn } from '../../node/backups/log/inspect.ts';
import { replayedImage } from '../../node/backups/log/replay.ts';
import { planReplay } from '../../node/backups/log/replay-plan.ts';
import { StoredLog } from '../../node/backups/log/stored-log.ts';
import { describePoint } from '../../node/backups/log/target.ts';
import type { BackupStore } from '../../node/backups/options.ts';
import { NO_LIMIT_MS, TimeLimit } from '../../node/backups/time-limit.ts';
import { sqliteReplay } from '../machine/sqlite-database.ts';

/** A point of a continuous backup. */
export interface BackupPoint {
  /** backupBucket() or backupDirectory(). */
  readonly store: BackupStore;
  /** `CLUSTER@INDEX` or `CLUSTER@TIME`. A time or an index alone is enough if the store has backups of only one cluster. */
  readonly at: string | Date;
  /** Gets the point that was found, the progress, and warnings. Default: warnings go to `process.emitWarning()`. */
  readonly logger?: Logger | undefined;
  /** Aborts the download and the replay. */
  readonly signal?: AbortSignal | undefined;
}

const WARNINGS: Logger = { warn: text => process.emitWarning(text, 'KontikiWarning') };

/** @internal Yields the state machine's image. The replay creates and removes `directory`. */
export async function* imageAt(
  point: BackupPoint,
  directory: string,
): AsyncGenerator<Uint8Array, void> {
  checkNames(point, ['store', 'at', 'logger', 'signal']);
  const { store, at, logger = WARNINGS, signal = new AbortController().signal } = point;
  const limit = new TimeLimit(systemClock, NO_LIMIT_MS, signal);
  try {
    const log = logTo(logger);
    const stored = new StoredLog(store, limit, { clock: systemClock, log });
    const context = { stored, log, clock: systemClock, replayable: sqliteReplay(() => directory) };
    const target = await targetIn(stored, 'the target', at instanceof Date ? at.toJSON() : at);
    const plan = await planReplay(target, context);
    const { source, backup, time, partOfLast } = plan;
    const index = partOfLast > 0 ? plan.index - 1 : plan.index;
    log('info', `exporting ${describePoint(source, index, time, partOfLast)} from ${backup.id}`);
    const reader = await stored.openBackup(backup.id);
    try {
      await reader.header();
      yield* replayedImage(plan, reader.image(), context);
    } finally {
      await reader.close();
    }
  } finally {
    limit.end();
  }
}
