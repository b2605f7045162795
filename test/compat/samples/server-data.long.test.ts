// Whole clusters of servers open what released builds have stored, though all members have moved.

import { describe, test } from 'vitest';
import { ProcessCluster } from '../../support/processes.ts';
import { endsInCi, sampledInCi } from '../../support/proof.ts';
import { compareMember, expectedOf, RELEASES, Sample } from '../../support/stored/samples.ts';

// In CI, opens.long.test.ts opens one stopped member of each release.
describe.each(endsInCi(RELEASES))('data that the members of %s have stored', release => {
  const { server } = expectedOf(release);

  const samples = [
    ['when they were stopped in order', 'server'],
    ['when they were killed, with more in their logs than in their databases', 'server-killed'],
  ] as const;

  test.each(sampledInCi(samples, ([, name]) => name !== 'server' || release === RELEASES.at(-1)))(
    'opens whole %s',
    async (_, name) => {
      using sample = new Sample(release, name);
      await using cluster = await ProcessCluster.start(sample);
      await cluster.explain(async () => {
        for (const member of [0, 1, 2]) await compareMember(cluster, member, server);
      });
    },
    60_000,
  );
});
