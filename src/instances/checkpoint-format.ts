// A checkpoint in memory, and what its header tells the instance's core.

import type { BackupHeader } from '../node/backups/format.ts';
import { WIRE_VERSION } from '../wire/message.ts';
import type { CheckpointInfo } from './core/io.ts';

/** The last cluster format without a journal, which no backup has. */
const FORMATS_OF_BACKUP = 6;

export interface Checkpoint {
  readonly header: BackupHeader;
  /** Empty if the state is not needed. */
  readonly image: readonly Uint8Array[];
}

/** A backup has neither a generation nor a format version, and can serve as the first checkpoint. */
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
