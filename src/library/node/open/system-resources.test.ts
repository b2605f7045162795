import { expect, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { memoryTransport } from '../../../core/replica/system-transport.ts';
import { selfSignedFiles } from '../../../core/tls/self-signed.ts';
import { volumeProblems } from '../../../shared/health/resources.ts';
import { watchResources } from './system-resources.ts';

const DAY_MS = 86_400_000;
const GIB = 2 ** 30;

test.each([
  [0, []],
  [355, ['CERTIFICATE_EXPIRING']],
])('after %i days, a node with a certificate of a year reports %j', async (days, names) => {
  const directory = testDirectory();
  const cluster = new NodeCluster({ clock: new VirtualClock(Date.now() + days * DAY_MS) });
  cluster.surroundings = { watchResources };
  const recipe = { tls: selfSignedFiles(directory, ['localhost'], 1) };
  const transport = { ...memoryTransport(cluster.network), recipe };
  const node = await cluster.start(1, { options: { transport } });
  await cluster.run(node.ready);
  expect(node.health().problems.map(({ name }) => name)).toEqual(names);
  await cluster.close();
});

test('a volume is nearly full below both a tenth and a gibibyte', () => {
  const isLow = (free: number, total: number) =>
    volumeProblems({ freeBytes: free * GIB, totalBytes: total * GIB }).length > 0;
  expect([isLow(0.9, 10), isLow(0.9, 5), isLow(2, 100), isLow(Infinity, Infinity)]).toEqual([
    true,
    false,
    false,
    false,
  ]);
});
