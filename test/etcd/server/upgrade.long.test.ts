// The calls for upgrades in a cluster that needs none.

import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/index.ts';
import { freePorts } from '../../support/process-ports.ts';
import { ProcessCluster } from '../../support/processes.ts';

test('to finish a finished upgrade succeeds, also while a member is out of reach', async () => {
  await using cluster = await ProcessCluster.start({ size: 1 });
  await using client = new EtcdClient({ endpoints: cluster.endpoints, deadlineMs: 30_000 });
  // A member counts as started once its name is in the log, a moment after it is healthy.
  await cluster.member(0).waitForOutput('ready to serve');
  await client.members.add([`http://127.0.0.1:${await freePorts(1)}`]);
  const { formats, newest } = await client.upgrade({ finish: true });
  expect(formats).toBe(newest);
}, 60_000);
