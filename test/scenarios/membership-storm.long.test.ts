// MEMBERSHIP_SEEDS=501-1000 npx vitest run test/scenarios/membership-storm.long.test.ts runs other seeds.
// Seeds in which a removed node is added with its old data just before it ends (204, 350, 606) fail: docs/running.md.

import { expect, test } from 'vitest';
import { MembershipStorm } from '../support/membership-storm.ts';
import { seedsIn } from '../support/storm-seeds.ts';

/** Histories in which a removed node has to tell the news of its removal from other news. */
const KEPT = [66, 156, 254];
const RANGE = process.env['MEMBERSHIP_SEEDS'];

test.each(RANGE === undefined ? [...seedsIn('6'), ...KEPT] : seedsIn(RANGE))(
  'after overlapping changes each node follows, says why not, or was removed: seed %i',
  { timeout: 60_000 },
  async seed => {
    // A storm never lets the event loop turn, which the test runner needs.
    await new Promise(setImmediate);
    const storm = new MembershipStorm(seed);
    expect(await storm.run(), storm.diary.join('\n')).toEqual([]);
  },
);
