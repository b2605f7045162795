// After the leader's crash, etcd's Go client moves its watches to a survivor at once, and ends them for good on "no leader".

import { expect, test } from 'vitest';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

async function firstAnswerOfWatch(url: string): Promise<string> {
  const { body } = await fetch(`${url}/v3/watch`, {
    method: 'POST',
    headers: { 'grpc-metadata-hasleader': 'true' },
    body: JSON.stringify({ create_request: { key: 'aw==' } }),
  });
  const reader = body!.getReader();
  const { value } = await reader.read();
  await reader.cancel();
  return Buffer.from(value!).toString();
}

test('a watch with hasleader is refused only after an election timeout without a leader', {
  timeout: 120_000,
}, async () => {
  await using cluster = await ProcessCluster.start({ flags: ['--election-timeout=4000'] });
  const leader = await cluster.leader();
  const survivor = await cluster.follower();
  const watch = () => firstAnswerOfWatch(cluster.member(survivor).clientUrl);
  // Without the third member, the time without a leader lasts.
  await cluster.kill(3 - leader - survivor);
  const killedAt = performance.now();
  await cluster.kill(leader);

  await until('the watch is refused', async () => (await watch()).includes('no leader'), 60_000);
  expect(performance.now() - killedAt).toBeGreaterThanOrEqual(4000);
});
