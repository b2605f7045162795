// A restore at an empty start between real processes. restore-at-start.proof.test.ts has kills and TLS.

import { expect, test } from 'vitest';
import { runHere, succeeds } from '../../cli/program.ts';
import { b64, must } from '../../support/json-calls.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { loseAllVolumes, restoreFlags, saveBackup } from './restoring.ts';

test('members that lost all volumes come back with keys and users, at a higher revision', async () => {
  await using cluster = await ProcessCluster.start({ size: 2, flags: ['--bcrypt-cost=4'] });
  const door = { way: 'gRPC', endpoint: cluster.member(0).endpoint } as const;
  const root = ['--user', 'root:secret'];
  const kontiki = (member: number, ...args: string[]) =>
    runHere([...args, '--endpoints', cluster.member(member).endpoint]);
  await must(door, 'kv/put', { key: b64('k'), value: b64('saved') });
  await must(door, 'auth/user/add', { name: 'root', password: 'secret' });
  await must(door, 'auth/user/grant', { user: 'root', role: 'root' });
  await must(door, 'auth/enable', {});
  await saveBackup(cluster, ...root);
  await succeeds(kontiki(0, 'put', 'k', 'lost', ...root));

  await loseAllVolumes(cluster);

  for (const member of cluster.members) member.spawn(restoreFlags(cluster));
  await cluster.ready();
  for (const member of [0, 1]) {
    expect((await kontiki(member, 'get', 'k', ...root)).stdout).toContain('saved');
    expect((await kontiki(member, 'get', 'k')).code).not.toBe(0);
  }
  expect((await kontiki(1, 'get', 'k', '--rev', '3', ...root)).stderr).toMatch(/compacted/);
}, 90_000);
