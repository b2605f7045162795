// The driver's snapshots, sessions and reads, compared with a small model under restarts, partitions and slow disks.

import { expect, test } from 'vitest';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { Run } from './run.ts';

const play = async (seed: number): Promise<Set<string>> => {
  const run = new Run(seed);
  await run.play(seed % 2 === 0);
  return run.seen;
};

test.each(seedsIn(seedRange({ ci: '3-16', proof: '3-1000' })))(
  'the drivers agree with the model, seed %i',
  async seed => {
    expect(await play(seed)).toContain('read');
  },
);

test('the runs install snapshots, repeat commands and evict sessions', async () => {
  const kinds = ['restored', 'repeated', 'SESSION_EXPIRED', 'SEQUENCE_TOO_OLD', 'TIMEOUT'];
  expect([...(await play(1)), ...(await play(2))]).toEqual(expect.arrayContaining(kinds));
});
