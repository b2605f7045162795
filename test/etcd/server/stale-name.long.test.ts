// A pod restarts with a new address while DNS still has the old one.

import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { ProcessCluster } from '../../support/processes.ts';

test('a restarted member becomes ready while its name leads nowhere', async () => {
  await using cluster = await ProcessCluster.start({ hasRelays: true });
  const [other, , restarted] = cluster.members;
  cluster.relays[2]!.close();
  await restarted!.terminate();
  await using others = new EtcdClient({ endpoints: [other!.endpoint], deadlineMs: 30_000 });
  await others.put('written', 'while it was away');
  restarted!.spawn();
  await restarted!.waitForOutput('ready to serve client requests', 60_000);

  await using client = new EtcdClient({ endpoints: [restarted!.endpoint], deadlineMs: 30_000 });
  await client.put('written', 'through it');
  expect(new TextDecoder().decode((await others.get('written'))?.value)).toBe('through it');
}, 180_000);
