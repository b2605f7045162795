// A watch under whatever can befall it: cut connections, changes of leader, compactions right behind it,
// and members that come back by a snapshot. It tells every revision once and in order.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { encodeMoveLeaderRequest } from '../../../src/etcd/api/maintenance-codec.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { prefixRange } from '../../../src/etcd/client/operations.ts';
import { RawClient } from '../../support/process-raw.ts';
import { Relay } from '../../support/process-relay.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const TROUBLES = 100;
const ENTRIES_KEPT = 20;
/** More than a member finds in the logs of the others when it comes back. */
const WRITES_MISSED = 150;

let cluster: ProcessCluster;
let writer: EtcdClient;
const relays: Relay[] = [];
/** Of the revisions that the watch told. All writes are below its prefix, so it has to tell all of them. */
const told: number[] = [];

beforeAll(async () => {
  const kept = `${ENTRIES_KEPT}`;
  const flags = ['--snapshot-count', kept, '--snapshot-catchup-entries', kept];
  cluster = await ProcessCluster.start({ flags });
  writer = new EtcdClient({ endpoints: cluster.endpoints });
  for (const endpoint of cluster.endpoints) relays.push(await Relay.to(endpoint));
});

afterAll(async () => {
  writer?.close();
  for (const relay of relays) relay.close();
  await cluster?.stop();
});

/** Once more where the answer was lost: that is another revision, and has to be told as well. */
async function write(count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    await until('a write is done', () => writer.put(`w/${i % 5}`, `${i}`));
  }
}

async function hasToldAll(): Promise<boolean> {
  const { header } = await writer.range('w/');
  return told.at(-1) === header!.revision;
}

/** The others go on without it, and forget what it lacks. */
async function missWrites(member: number): Promise<void> {
  const { raftIndex } = await cluster.status(member);
  await cluster.kill(member);
  await write(WRITES_MISSED);
  const logs = cluster.member(await cluster.leader()).output();
  const compacted = [...logs.matchAll(/log compacted up to index (\d+)/g)].at(-1);
  expect(Number(compacted?.[1]), 'only a snapshot can help').toBeGreaterThan(raftIndex);
  await cluster.restart(member);
}

async function moveLeader(): Promise<void> {
  const leader = await cluster.leader();
  const next = await cluster.follower();
  const targetId = (await cluster.status(next)).header!.memberId;
  const client = new RawClient(cluster.member(leader).endpoint);
  const request = toBytes(encodeMoveLeaderRequest, { targetId });
  await client.call(methods.maintenance.moveLeader.path, request);
  client.close();
}

/** All that the watch has told is gone. */
async function compactBehind(): Promise<void> {
  await until('the watch has told all', hasToldAll);
  await writer.compact(told.at(-1)!);
}

async function trouble(number: number): Promise<void> {
  if (number % 25 === 24) return missWrites(await cluster.follower());
  if (number % 5 === 2) return moveLeader();
  if (number % 5 === 4) return compactBehind();
  for (const relay of relays) relay.cut();
}

test(
  'a watch tells every revision once and in order through a hundred troubles',
  {
    timeout: 120_000,
  },
  () =>
    cluster.explain(async () => {
      const reader = new EtcdClient({ endpoints: relays.map(({ endpoint }) => endpoint) });
      const watch = reader.watch(prefixRange('w/'), { startRevision: 2 });
      const reading = (async () => {
        for await (const { events } of watch) told.push(...events.map(({ kv }) => kv.modRevision));
      })();
      await write(1);
      for (let number = 0; number < TROUBLES; number++) {
        await trouble(number);
        await write(3);
      }
      await Promise.race([until('the watch has told all', hasToldAll), reading]);
      await watch.return();
      reader.close();
      expect(told.length).toBeGreaterThan(TROUBLES);
      expect(told).toEqual(Array.from(told, (_, i) => i + 2));
    }),
);
