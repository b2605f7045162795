// Leases as clients see them, against three real processes.

import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  decodeLeaseGrantResponse,
  decodeLeaseLeasesResponse,
  decodeLeaseTimeToLiveResponse,
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
  encodeLeaseTimeToLiveRequest,
} from '../../../src/etcd/api/lease-codec.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import type { Decode } from '../../../src/etcd/api/proto-reader.ts';
import { type Encode, toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { text } from '../../support/kv-commands.ts';
import { RawClient } from '../../support/process-raw.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

let cluster: ProcessCluster;
let client: Etcd3;
let raw: RawClient;

beforeAll(async () => {
  cluster = await ProcessCluster.start();
  client = new Etcd3({ hosts: cluster.endpoints });
  raw = new RawClient(cluster.endpoints[0]!);
});

afterAll(async () => {
  client?.close();
  raw?.close();
  await cluster?.stop();
});

async function call<Q, A>(
  { path }: { readonly path: string },
  encode: Encode<Q>,
  request: Q,
  decode: Decode<A>,
): Promise<A> {
  const answer = await raw.call(path, toBytes(encode, request));
  if (!('message' in answer)) throw new Error(`${answer.code}: ${answer.text}`);
  return decode(answer.message);
}

const grant = (id: bigint, ttl: number) =>
  call(methods.lease.grant, encodeLeaseGrantRequest, { id, ttl }, decodeLeaseGrantResponse);
const revoke = (id: bigint) =>
  call(methods.lease.revoke, encodeLeaseRevokeRequest, { id }, () => null);
const timeToLive = (id: bigint) =>
  call(
    methods.lease.timeToLive,
    encodeLeaseTimeToLiveRequest,
    { id, keys: true },
    decodeLeaseTimeToLiveResponse,
  );

test('a lease has an id of the server, or the asked one once, and at least two seconds', async () => {
  const { id, ttl } = await grant(0n, 60);
  expect(id).toBeGreaterThan(0n);
  expect(ttl).toBe(60);
  expect(await grant(-7n, 0)).toMatchObject({ id: -7n, ttl: 2 });
  await expect(grant(id, 60)).rejects.toThrow('9: etcdserver: lease already exists');
  await expect(grant(0n, 9_000_000_001)).rejects.toThrow('11: etcdserver: too large lease TTL');
  await revoke(id);
  await expect(revoke(id)).rejects.toThrow('5: etcdserver: requested lease not found');
});

test('a lease tells its time and its keys, and takes them with it in one revision', async () => {
  await grant(77n, 600);
  for (const key of ['l/b', 'l/a']) await client.put(key).value('v').lease('77');
  const { ttl, grantedTtl, keys } = await timeToLive(77n);
  expect([grantedTtl, keys.map(text)]).toEqual([600, ['l/a', 'l/b']]);
  expect(ttl).toBeGreaterThan(590);
  const before = Number((await client.get('l/a').exec()).header.revision);
  await revoke(77n);
  const after = await client.getAll().prefix('l/').exec();
  expect([after.kvs, Number(after.header.revision)]).toEqual([[], before + 1]);
  expect(await timeToLive(77n)).toMatchObject({ ttl: -1, grantedTtl: 0, keys: [] });
});

test('leases are listed by the time at which they end', async () => {
  await grant(3n, 3000);
  await grant(1n, 1000);
  await grant(2n, 2000);
  const { leases } = await call(methods.lease.leases, () => {}, null, decodeLeaseLeasesResponse);
  const ids = leases.map(({ id }) => id);
  expect(ids.filter(id => id >= 1n && id <= 3n)).toEqual([1n, 2n, 3n]);
});

test('a lease that is kept alive outlives its leader, one that is not ends', async () => {
  const kept = client.lease(3);
  await kept.put('kept').value('yes');
  await grant(9n, 2);
  await client.put('left').value('yes').lease('9');
  const leader = await cluster.leader();
  await cluster.kill(leader);
  await until('the lease that nobody renews has ended', async () => {
    const left = await client.get('left').catch(() => 'asked in vain');
    return left === null;
  });
  expect(await client.get('kept')).toBe('yes');
  await cluster.restart(leader);
  await kept.revoke();
  expect(await client.get('kept')).toBeNull();
});
