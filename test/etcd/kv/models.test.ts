// The store and its watches against their models, in memory.

import { expect, test } from 'vitest';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { KvMachine } from '../../../src/etcd/kv/kv-machine.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { runStore } from './store-run.ts';
import { StrictBackend } from './strict-backend.ts';
import { runWatches } from './watch-model.ts';

test.each(seedsIn(seedRange({ ci: '101-106', proof: '101-400' })))(
  'the store answers as the model does, seed %i',
  async seed => {
    const backend = new StrictBackend();
    await runStore(seed, 300, new KvMachine(backend, { longKeysATurn: 1 + (seed % 3) }));
    expect(backend.open.size).toBe(0);
  },
);

test.each(seedsIn(seedRange({ ci: '1-36', proof: '1-1000' })))(
  'watchers get what a filtered list of all changes has, seed %i',
  async seed => {
    const backend = new StrictBackend();
    await runWatches(seed, new KvMachine(backend, { longKeysATurn: seed % 5 === 0 ? 1 : 128 }));
    expect(backend.open.size).toBe(0);
  },
);

test('the runs have watchers that catch up, and watchers that a compaction ends', async () => {
  const runs = [];
  for (const seed of seedsIn('1-6'))
    runs.push(await runWatches(seed, new KvMachine(new MemoryBackend())));
  for (const count of ['live', 'ended', 'told'] as const)
    expect(runs.reduce((sum, run) => sum + run[count], 0)).toBeGreaterThan(10);
});
