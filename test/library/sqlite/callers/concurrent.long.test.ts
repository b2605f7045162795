// Many requests at once on shared clients. KONTIKI_SEED=501-1000 runs other seeds.

import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import { Prng } from '../../../../src/verify/sim/time/prng.ts';
import { giveCrashHints } from '../../../support/crash-hints.ts';
import { seedRange } from '../../../support/proof.ts';
import { seedsIn } from '../../../support/storm-seeds.ts';
import { fileCluster } from '../database.ts';
import { freezableCluster } from '../freezable-cluster.ts';
import { virtualCluster } from '../virtual-cluster.ts';
import { Ledger } from './ledger.ts';
import { Migrators } from './migrators.ts';
import { Shop } from './shop.ts';

const MESSAGE_MS = [0.1, 0.1, 0.1, 0.5, 1, 8];
const SEEDS = seedsIn(seedRange({ ci: '3-4', proof: '1-12' }));
/** In seed 32, a start follows an interrupted rebuild of a migrator without a name. */
const MIGRATOR_SEEDS = seedsIn(seedRange({ ci: '31-32', proof: '1-40' }));
const LEDGER_SEEDS = seedsIn(seedRange({ ci: '1-2', proof: '1-40' }));

describe('concurrent requests get their own data', { timeout: 120_000 }, () => {
  describe.each(SEEDS)('with seed %i', seed => {
    test('in virtual time', async () => {
      const delays = Prng.stream(seed, 'delays');
      const { clock, cluster, run } = await virtualCluster(() => delays.pick(MESSAGE_MS));
      await run(cluster.leader());
      const time = { pause: (ms: number) => pause(clock, ms), render() {} };
      await run(new Shop(cluster.nodes, time).serve(seed));
    });

    if (seed % 4 === 0)
      test("on files and Node's event loop", async () => {
        const cluster = await fileCluster({ electionMs: 3000 });
        const cell = new Int32Array(new SharedArrayBuffer(4));
        const nodes = [1, 2, 3].map(id => cluster.sql(id));
        const render = (ms: number) => Atomics.wait(cell, 0, 0, ms);
        await new Shop(nodes, { pause: sleep, render }).serve(seed);
      });
  });
});

describe('nodes that freeze', { timeout: 120_000 }, () => {
  test.each(LEDGER_SEEDS)(
    'deferred transactions, imports and migrations are strictly serializable with seed %i',
    async seed => {
      const delays = Prng.stream(seed, 'delays');
      const { replicas, run } = await freezableCluster(() => delays.pick(MESSAGE_MS));
      const ledger = new Ledger(replicas);
      await run(ledger.serve(seed));
      for (const name of ['conflicts', 'upgrades', 'imports', 'migrations'] as const)
        expect(ledger.counts[name], name).toBeGreaterThan(0);
    },
  );

  test.each(MIGRATOR_SEEDS)('among migrators that crash and freeze, with seed %i', async seed => {
    if (seed % 2 === 0) giveCrashHints();
    const delays = Prng.stream(seed, 'delays');
    // The times are exact in binary, because the ticks of a restarted node would otherwise stall on a rounding error.
    const cluster = await freezableCluster(() => delays.pick([0.125, 0.125, 0.5, 1, 8]));
    const migrators = new Migrators(cluster);
    await cluster.run(migrators.deploy(seed));
    for (const [name, count] of Object.entries(migrators.counts))
      expect(count, name).toBeGreaterThan(0);
  });
});
