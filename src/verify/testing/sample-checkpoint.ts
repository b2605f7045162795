// Checkpoints for tests of a store. They have the real format, because a store may verify it.

import { writeBackup } from '../../library/node/backups/format.ts';
import type { InstanceCheckpoint } from '../../library/stores/checkpoint-options.ts';

const TIME = Date.UTC(2025, 0);
const BLOCK = Uint8Array.from({ length: 4096 }, (_, i) => i);

export interface SampleOptions {
  /** The size, in blocks of 4 KiB. */
  readonly blocks?: number;
  /** Awaited before the last bytes, to delay or break the stream. */
  beforeEnd?(): Promise<void>;
}

/**
 * Creates a checkpoint for testing a store. The same arguments give the same bytes. Like a real checkpoint, it can be read
 * once.
 */
export function sampleCheckpoint(
  generation: number,
  index: number,
  { blocks = 1, beforeEnd }: SampleOptions = {},
): InstanceCheckpoint {
  async function* image(): AsyncGenerator<Uint8Array, void> {
    for (let i = 0; i < blocks; i++) yield BLOCK;
    await beforeEnd?.();
  }
  const facts = { cluster: 1, generation, index };
  const bytes = writeBackup(
    { ...facts, token: index, time: TIME, formats: 5, service: '' },
    image(),
  );
  return {
    ...facts,
    createdAt: new Date(TIME),
    isCurrent: false,
    [Symbol.asyncIterator]: () => bytes,
  };
}
