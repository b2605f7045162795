// A member answers from its local state only after its data directory has caught up once.

import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ask, b64, type Door, must } from '../../support/json-calls.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { endsInCi } from '../../support/proof.ts';
import { RELEASES, Sample } from '../../support/stored/samples.ts';

const UNAVAILABLE = 14;
const EVERYTHING = { key: b64('\0'), range_end: b64('\0'), serializable: true };
const LOCAL_CALLS: readonly [route: string, request: object][] = [
  ['kv/range', EVERYTHING],
  ['kv/txn', { success: [{ request_range: EVERYTHING }] }],
  ['kv/txn', { compare: [{ key: b64('k'), target: 'VERSION', version: 0 }] }],
  ['watch', { create_request: { key: b64('k') } }],
  ['lease/leases', {}],
  ['lease/timetolive', { ID: 1 }],
  ['lease/keepalive', { ID: 1 }],
  ['auth/status', {}],
  ['auth/user/list', {}],
  ['auth/role/list', {}],
  ['maintenance/hash', {}],
  ['maintenance/hashkv', {}],
  ['maintenance/alarm', { action: 'GET' }],
  ['election/leader', { name: b64('e') }],
];

async function startAlone(cluster: ProcessCluster, member: number): Promise<Door> {
  cluster.spawn(member);
  await cluster.member(member).waitForOutput('serving clients');
  return { way: 'gRPC', endpoint: cluster.member(member).endpoint };
}

test('without a quorum an emptied member serves nothing, and one with its data serves reads and backups', async () => {
  await using cluster = await ProcessCluster.start();
  for (const member of cluster.members) await member.waitForOutput('ready to serve');
  const doors = cluster.endpoints.map((endpoint): Door => ({ way: 'gRPC', endpoint }));
  await must(doors[0]!, 'kv/put', { key: b64('k') });
  await must(doors[0]!, 'kv/put', { key: b64('later') });
  await cluster.converged();
  await cluster.killAll();
  rmSync(cluster.member(2).dataDir, { recursive: true });

  const kept = await startAlone(cluster, 0);
  expect((await must(kept, 'kv/range', EVERYTHING)).kvs[0].key).toBe(b64('k'));
  expect(await must(kept, 'maintenance/snapshot')).toHaveProperty('blob');

  const emptied = await startAlone(cluster, 2);
  const answers = await Promise.all(LOCAL_CALLS.map(call => ask(emptied, ...call)));
  expect(answers.map(({ code }) => code)).toEqual(LOCAL_CALLS.map(() => UNAVAILABLE));
  expect((await ask(emptied, 'maintenance/snapshot')).message).toMatch(/does not have the data/);
  expect((await cluster.status(2, 10_000)).header?.revision).toBe(0);

  cluster.spawn(1);
  await cluster.member(2).waitForOutput('ready to serve', 60_000);
  expect((await must(emptied, 'kv/range', EVERYTHING)).count).toBe('2');
  expect((await cluster.status(2, 10_000)).header?.revision).toBe(3);
}, 120_000);

test.each(endsInCi(RELEASES))(
  'a directory of %s counts as caught up',
  async release => {
    using sample = new Sample(release, 'server-killed');
    await using cluster = await ProcessCluster.create(sample);
    const answer = await must(await startAlone(cluster, 0), 'kv/range', EVERYTHING);
    expect(answer.kvs.length).toBeGreaterThan(0);
  },
  60_000,
);
