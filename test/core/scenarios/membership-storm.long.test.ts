// KONTIKI_SEED=501-1000 npx vitest run test/core/scenarios/membership-storm.long.test.ts runs other seeds.

import { expect, test } from 'vitest';
import { MembershipStorm } from '../../support/membership-storm.ts';
import { seedsIn } from '../../support/storm-seeds.ts';

/** Histories in which a removed node has to tell the news of its removal from other news. */
const KEPT = { changes: [66, 156, 204, 254, 350, 606], partitions: [11, 15, 70, 78] };
const RANGE = process.env['KONTIKI_SEED'];
const STORMS = (['changes', 'partitions'] as const).flatMap(kind => {
  const seeds = RANGE === undefined ? [...seedsIn('1-2'), ...KEPT[kind]] : seedsIn(RANGE);
  return seeds.map(seed => [kind, seed] as const);
});

test.each(STORMS)(
  'after overlapping %s each node follows, says why not, or was removed: seed %i',
  { timeout: 60_000 },
  async (kind, seed) => {
    // A storm never lets the event loop turn, which the test runner needs.
    await new Promise(setImmediate);
    const storm = new MembershipStorm(seed, kind);
    expect(await storm.run(), storm.diary.join('\n')).toEqual([]);
  },
);
