// KONTIKI_SEED=501-1000 npx vitest run test/core/scenarios/identity-storm.long.test.ts runs other seeds.

import { expect, test } from 'vitest';
import { liveThrough } from '../../support/identity-storm.ts';
import { seedsIn } from '../../support/storm-seeds.ts';

const RANGE = process.env['KONTIKI_SEED'];
/** A wiped member replays a configuration in which it votes (434), or has no log while another one moves (560). */
const KEPT = [434, 560];
const SEEDS = RANGE === undefined ? [...seedsIn('1-2'), ...KEPT] : seedsIn(RANGE);

test.each([3, 5])(
  '%i machines that are wiped, moved and cut off lose nothing and come together',
  {
    timeout: 60_000 + SEEDS.length * 15_000,
  },
  async size => {
    for (const seed of SEEDS) {
      // A storm never lets the event loop turn, which the test runner needs.
      await new Promise(setImmediate);
      const day = await liveThrough(seed, size);
      const story = `seed ${seed}\n${day.diary.join('\n')}`;
      expect(day.value, story).toBeGreaterThanOrEqual(day.acknowledged);
      expect(day.value, story).toBeLessThanOrEqual(day.attempted);
      expect(day.clusters, story).toBe(1);
    }
  },
);
