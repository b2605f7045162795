// The same calls to a real etcd and to Kontiki, from seeds: the answers and what watches are told have to
// be the same. `npx tsx test/platforms/etcd-tools/differential.ts` runs more seeds, and other releases of etcd.

import { describe, test } from 'vitest';
import { hasEtcd } from '../../support/differential/has-etcd.ts';
import { compareSeed } from '../../support/differential/pair.ts';
import { sampledInCi } from '../../support/proof.ts';

const STEPS = 250;

describe.skipIf(!hasEtcd())('random calls are answered as etcd answers them', () => {
  test.each(sampledInCi([1, 2, 3, 4], seed => seed > 2))('seed %i', { timeout: 60_000 }, seed =>
    compareSeed({ seed, steps: STEPS, etcd: 'etcd' }),
  );
});
