// Stores the entries of a queue as segments.

import { type Clock, wallOf } from '../../../../core/base/clock.ts';
import type { Replayable } from '../../interfaces/replayable.ts';
import { lastTimeIn } from './logged-transactions.ts';
import type { UseLog } from './stored-log.ts';
import type { UploadQueue } from './upload-queue.ts';

/** One request on a dead connection must not hold back all later writes. Each failure doubles the limit. */
const LIMIT = { ms: 10_000, bytesPerMs: 64 };

export class SegmentWriter {
  /** The time of the last segment that this node has stored or found as the leader; 0 before that. */
  lastAt = 0;
  #hasReadBack = false;
  readonly #clock: Clock;
  readonly #withLog: UseLog;

  constructor(clock: Clock, withLog: UseLog) {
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
      await this.#withLog(async log => {
        await log.write(queue.chain, segment, { engine: replayable.engine, storedAt, entries });
        // The store's rights may allow only writing.
        if (!this.#hasReadBack) for await (const _ of log.read(queue.chain, [segment]));
      }, limitMs);
      this.#hasReadBack = true;
      this.lastAt = storedAt;
      queue.removeUpTo(segment.last);
    }
  }
}
