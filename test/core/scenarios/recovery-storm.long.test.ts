// KONTIKI_SEED=501-1000 npx vitest run test/core/scenarios/recovery-storm.long.test.ts runs other seeds.

import { expect, test } from 'vitest';
import { recoverAtRandom } from '../../support/recovery-storm.ts';
import { seedsIn } from '../../support/storm-seeds.ts';

const RANGE = process.env['KONTIKI_SEED'];
/**
 * A second recovery (377, 1002), a source that old members have never met (782), a wiped member that has not caught up
 * (1173), and a start after a refused recovery (1310).
 */
const KEPT = [377, 782, 1002, 1173, 1310];
const SEEDS = RANGE === undefined ? [...seedsIn('1'), ...KEPT] : seedsIn(RANGE);

test.each([3, 5])(
  'whatever is recovered of %i members, in whatever order: who waits says why, and clusters beside each other say so',
  { timeout: 60_000 + SEEDS.length * 15_000 },
  async size => {
    for (const seed of SEEDS) {
      // A storm never lets the event loop turn, which the test runner needs.
      await new Promise(setImmediate);
      const { diary, silent, unexplained, behind } = await recoverAtRandom(seed, size);
      const story = `seed ${seed}\n${diary.join('\n')}`;
      expect([silent, unexplained, behind], story).toEqual([[], [], []]);
    }
  },
);
