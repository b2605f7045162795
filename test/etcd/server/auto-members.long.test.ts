// --auto-members with real processes. auto-members.proof.test.ts has the larger sizes and the faults.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { StatefulSet } from '../../support/stateful-set.ts';

test('a cluster grows, shrinks below its majority, and grows again with the kept volume', async () => {
  await using set = await StatefulSet.create();
  await using client = new EtcdClient({ endpoints: set.endpoints.slice(0, 1), deadlineMs: 60_000 });
  const voters = async () => {
    const { members } = await client.members.list();
    return members.filter(({ isLearner }) => !isLearner).length;
  };
  await set.apply(1);
  await client.put('a', '1');
  await set.apply(2);
  expect(await voters()).toBe(2);

  const scaledDown = await set.cli('member', 'scale-down', '--keep=m0', '--timeout=60s', '-o=json');
  expect(JSON.parse(scaledDown.stdout)).toMatchObject({ kept: ['m0'], removed: ['m1'] });
  await set.pod(1).waitForOutput('waits to be declared again', 60_000);
  await set.apply(1);
  expect(await voters()).toBe(1);

  set.create(1, 2);
  await set.ready(1);
  // It may be a retired machine, so it votes only once a member has its list.
  expect(await voters()).toBe(1);
  await set.apply(2);
  await expect.poll(voters, { timeout: 60_000 }).toBe(2);
  expect(readdirSync(join(set.pod(1).dataDir, 'member'))).toContain('removed-1');
  await using second = new EtcdClient({ endpoints: [set.pod(1).endpoint], deadlineMs: 60_000 });
  expect(new TextDecoder().decode((await second.get('a'))?.value)).toBe('1');
}, 240_000);
