// A checkpoint in memory, and what its header tells the instance's core.

import type { Clock } from '../../../core/base/clock.ts';
import { WIRE_VERSION } from '../../../core/engine/wire/message.ts';
import { type BackupHeader, BackupReader } from '../../node/backups/format.ts';
import { loadFrom } from '../../node/backups/store-calls.ts';
import type { TimeLimit } from '../../node/backups/time-limit.ts';
import { type CheckpointStore, checkService } from '../../stores/checkpoint-options.ts';
import type { CheckpointInfo } from '../core/io.ts';

/** The last cluster format without a journal, which no backup has. */
const FORMATS_OF_BACKUP = 6;

export interface Checkpoint {
  readonly header: BackupHeader;
  /** Empty if the state is not needed. */
  readonly image: readonly Uint8Array[];
  /** The records that continue a checkpoint which was set aside (encodeJournal()). */
  readonly journal?: Uint8Array | undefined;
}

/** Reads and verifies the newest checkpoint, and ends `limit`. */
export async function readCheckpoint(
  { store, clock, service }: { store: CheckpointStore; clock: Clock; service: string },
  limit: TimeLimit,
  needsImage: (header: BackupHeader) => boolean,
): Promise<Checkpoint | null> {
  let reader: BackupReader | undefined;
  try {
    const bytes = await loadFrom(store, limit, clock);
    if (bytes === null) return null;
    reader = new BackupReader(bytes);
    const header = await reader.header();
    checkService(header.service, service);
    const image: Uint8Array[] = [];
    const journal = reader.hasJournal ? await reader.journal() : undefined;
    if (needsImage({ ...header, ...infoOf(header) }) || journal !== undefined)
      for await (const block of reader.image()) image.push(block.slice());
    return { header, image, journal };
  } finally {
    await reader?.close();
    limit.end();
  }
}

/**
 * Describes a checkpoint by its header. A backup has neither a generation nor a format version, and can serve as the first
 * checkpoint.
 */
export function infoOf(header: BackupHeader): CheckpointInfo {
  const { index, token, time, generation = 0, formats = FORMATS_OF_BACKUP } = header;
  if (formats > WIRE_VERSION)
    throw new Error(`it has cluster format ${formats}, which needs a newer release of Kontiki`);
  // The cluster may have given out tokens after the save, but fewer than one per microsecond.
  return { generation, index, formats, token: Math.max(token, time * 1000) };
}

export async function* streamOf(blocks: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  yield* blocks;
}
