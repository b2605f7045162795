import { expect, test } from 'vitest';
import { Dice } from '../../../../../test/support/dice.ts';
import { VirtualClock } from '../../../../../test/support/virtual-clock.ts';
import type { Entry } from '../../../../core/engine/raft/types.ts';
import type { Replayable } from '../../interfaces/replayable.ts';
import { SegmentWriter } from './segment-writer.ts';
import type { StoredLog, UseLog } from './stored-log.ts';
import { UploadQueue } from './upload-queue.ts';

const REPLAYABLE = { engine: 'test' } as Replayable;
/** Two entries fill a segment. */
const DATA = new Uint8Array(1024 * 1024);

function entryAt(index: number): Entry {
  return { kind: 'command', data: DATA, index, term: 1, session: 0, sequence: 0, config: null };
}

test.each([1, 2, 3])(
  'an entry stays queued until it is stored, whichever requests fail, seed %i',
  async seed => {
    const dice = new Dice(seed);
    const stored = new Set<number>();
    const mayFail = () => {
      if (dice.chance(0.3)) throw new Error('the request has failed');
    };
    const log: Pick<StoredLog, 'write' | 'read'> = {
      async write(_chain, _segment, { entries }) {
        mayFail();
        for (const { index } of entries) stored.add(index);
        // The store has the segment, but its answer is lost.
        mayFail();
        return undefined;
      },
      async *read() {
        mayFail();
        yield* [];
      },
    };
    const useLog: UseLog = use => use(log as StoredLog);
    const writer = new SegmentWriter(new VirtualClock(), useLog, () => {});
    const queue = new UploadQueue('chain', { index: 0, mark: 'first' });
    const outcomes = new Set<boolean>();
    for (let round = 0; round < 30; round++) {
      queue.fill(queue.lastIndex + dice.between(1, 2), { entryAt });
      const isDone = await writer.write(queue, REPLAYABLE, 0).then(
        () => true,
        () => false,
      );
      outcomes.add(isDone);
      expect(queue.hasChanges).toBe(!isDone);
      expect(stored.size).toBeGreaterThanOrEqual(queue.stored.index);
      expect([...stored]).toEqual([...stored].map((_, i) => i + 1));
    }
    expect(outcomes.size).toBe(2);
  },
);
