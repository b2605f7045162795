// A client whose only endpoint is a load balancer, such as a Kubernetes Service.

import { expect, onTestFinished, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { LocalServer } from '../../support/local-server.ts';
import { Relay } from '../../support/process-relay.ts';

test('a write is retried on a new connection when the old one has gone silent, and takes effect once', async () => {
  await using server = await LocalServer.start();
  const relay = await Relay.to(server.url.replace('http://', ''));
  onTestFinished(() => relay.close());
  // Pings would find the silent connection too, but later than the deadline of most calls.
  const channel = { keepAliveMs: 3_600_000 };
  await using client = new EtcdClient({ endpoints: [relay.endpoint], deadlineMs: 15_000, channel });
  await client.put('key', 'before');
  relay.mute();
  await client.put('key', 'after');
  expect(await client.get('key')).toMatchObject({ version: 2 });
}, 60_000);
