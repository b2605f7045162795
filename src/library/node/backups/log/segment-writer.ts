// Stores the entries of a queue as segments.

import { type Clock, wallOf } from '../../../../core/base/clock.ts';
import type { Replayable } from '../../interfaces/replayable.ts';
import type { Segment } from './chain.ts';
import { lastTimeIn } from './logged-transactions.ts';
import type { UseLog } from './stored-log.ts';
import type { UploadQueue } from './upload-queue.ts';

/** One request on a dead connection must not hold back all later writes. Each failure doubles the limit. */
const LIMIT = { ms: 10_000, bytesPerMs: 64 };

export type OnStored = (chain: string, segment: Segment, version: string | undefined) => void;

export class SegmentWriter {
  #hasReadBack = false;
  readonly #clock: Clock;
  readonly #withLog: UseLog;
  readonly #onStored: OnStored;

  constructor(clock: Clock, withLog: UseLog, onStored: OnStored) {
    this.#onStored = onStored;
    this.#clock = clock;
    this.#withLog = withLog;
  }

  /** Stores the entries that the queue has now. `failures` counts the attempts that have just failed. */
  async write(queue: UploadQueue, replayable: Replayable, failures: number): Promise<void> {
    for (const { lastIndex } = queue; queue.stored.index < lastIndex;) {
      const { entries, ...range } = queue.peek();
      const storedAt = Math.max(0, Math.floor(wallOf(this.#clock)));
      const segment = { ...range, time: lastTimeIn(entries, replayable) ?? storedAt };
      const bytes = entries.reduce((sum, { data }) => sum + data.length, 0);
      const limitMs = (LIMIT.ms + Math.floor(bytes / LIMIT.bytesPerMs)) * 2 ** failures;
      const version = await this.#withLog(async log => {
        const content = { engine: replayable.engine, storedAt, entries };
        const written = await log.write(queue.chain, segment, content);
        // The store's rights may allow only writing.
        if (!this.#hasReadBack) for await (const _ of log.read(queue.chain, [segment]));
        return written;
      }, limitMs);
      this.#hasReadBack = true;
      queue.removeUpTo(segment.last);
      this.#onStored(queue.chain, segment, version);
    }
  }
}
