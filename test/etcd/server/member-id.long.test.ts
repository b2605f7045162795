// The id of a member that is replaced and starts with the flags that it always had, as a pod does.

import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { LocalServer } from '../../support/local-server.ts';

test('a member in state "new" takes the id that member add returned, also after losing its disk again', {
  timeout: 60_000,
}, async () => {
  await using a = await LocalServer.create();
  await using b = await LocalServer.create();
  await using c = await LocalServer.create();
  const servers = [a, b, c];
  const cluster = `--initial-cluster=${servers.map(({ peerUrl }, i) => `m${i}=${peerUrl}`)}`;
  const flags = [cluster, '--strict-reconfig-check=false'];
  await Promise.all(servers.map((server, i) => server.start([`--name=m${i}`, ...flags])));
  await using client = new EtcdClient({ endpoints: [a.url, b.url], deadlineMs: 30_000 });
  const idOfC = async () => {
    await using own = new EtcdClient({ endpoints: [c.url] });
    return (await own.status()).header!.memberId;
  };
  const removed = await idOfC();
  const { leader, header } = await client.status();
  if (leader === removed) {
    await using own = new EtcdClient({ endpoints: [c.url] });
    await own.members.transferLeadership(header!.memberId);
  }

  await c.loseDisk();
  await client.members.remove(removed);
  const { member } = await client.members.add([c.peerUrl], { isLearner: true });
  await c.start();
  expect(member.id).not.toBe(removed);
  expect(await idOfC()).toBe(member.id);

  await c.loseDisk();
  await c.start();
  expect(await idOfC()).toBe(member.id);
});
