// Turns existing data that a state machine can read into the first snapshot of a new cluster.

import { type Clock, wallOf } from '../../../core/base/clock.ts';
import type { Log } from '../../../core/base/log.ts';
import { NO_DATA } from '../../../core/raft/types.ts';
import type { BackupParts } from '../../../core/replica/backup-location.ts';
import { CONFIG_DATA } from '../../../core/replica/driver/apply/apply-batch.ts';
import { DURABLE_STATE, nameFrames, writeImage } from '../machine/machine-image.ts';
import { HAS_TRANSACTIONS } from '../transactions/transaction-table.ts';
import { firstIndex } from './first-index.ts';

/** The property of a machine with transactions that has data to import. It is shared by all copies of the package. */
export const IMPORT_SOURCE: unique symbol = Symbol.for('kontiki.importSource');

export interface ImportContext {
  readonly signal: AbortSignal;
  readonly log: Log;
}

export interface ImportSource {
  /** The source, as messages name it. */
  readonly name: string;
  /** Returns the bytes for importState(). Its errors say what is wrong, for the operator. */
  read(context: ImportContext): AsyncIterable<Uint8Array>;
}

export function importPartsOf(
  source: ImportSource | undefined,
  clock: Clock,
  log: Log,
): BackupParts {
  if (source === undefined) return {};
  return {
    imports: source.name,
    openImport(book, signal) {
      const names = nameFrames([
        [CONFIG_DATA, book],
        [DURABLE_STATE, NO_DATA],
        [HAS_TRANSACTIONS, NO_DATA],
      ]);
      // The rows may hold fencing tokens of the cluster that they were exported from.
      const index = firstIndex({ token: 0, time: 0 }, wallOf(clock));
      return { index, content: writeImage(names, source.read({ signal, log })) };
    },
  };
}
