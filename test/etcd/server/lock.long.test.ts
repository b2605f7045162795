// Locks and elections as the server offers them, against three real processes.

import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  decodeCampaignResponse,
  decodeLeaderResponse,
  decodeLockResponse,
  encodeCampaignRequest,
  encodeLeaderRequest,
  encodeLockRequest,
  encodeProclaimRequest,
  encodeResignRequest,
  encodeUnlockRequest,
} from '../../../src/etcd/api/concurrency-codec.ts';
import {
  encodeLeaseGrantRequest,
  encodeLeaseRevokeRequest,
} from '../../../src/etcd/api/lease-codec.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import type { Decode } from '../../../src/etcd/api/proto-reader.ts';
import { type Encode, toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { prefixRange } from '../../../src/etcd/client/operations.ts';
import { GrpcChannel } from '../../../src/etcd/grpc/client/channel.ts';
import { bytes, text } from '../../support/kv-commands.ts';
import { RawClient } from '../../support/process-raw.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

let cluster: ProcessCluster;
let client: EtcdClient;
const members: RawClient[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.start();
  client = new EtcdClient({ endpoints: cluster.endpoints });
  members.push(...cluster.endpoints.map(endpoint => new RawClient(endpoint)));
  for (const id of [10n, 11n, 12n]) {
    await call(0, methods.lease.grant, encodeLeaseGrantRequest, { id, ttl: 600 }, () => null);
  }
});

afterAll(async () => {
  client?.close();
  for (const member of members) member.close();
  await cluster?.stop();
});

async function call<Q, A>(
  member: number,
  { path }: { readonly path: string },
  encode: Encode<Q>,
  request: Q,
  decode: Decode<A>,
): Promise<A> {
  const answer = await members[member]!.call(path, toBytes(encode, request));
  if (!('message' in answer)) throw new Error(`${answer.code}: ${answer.text}`);
  return decode(answer.message);
}

const lock = (member: number, name: string, lease: bigint) =>
  call(
    member,
    methods.lock.lock,
    encodeLockRequest,
    { name: bytes(name), lease },
    decodeLockResponse,
  );
const unlock = (key: Uint8Array) =>
  call(1, methods.lock.unlock, encodeUnlockRequest, { key }, () => null);
const revoke = (id: bigint) =>
  call(2, methods.lease.revoke, encodeLeaseRevokeRequest, { id }, () => null);
const inLine = (count: number) => async () =>
  (await client.getAll('door/')).length === count || null;

test('a lock goes from one to the next in the order of asking, through whatever member', async () => {
  const { key } = await lock(0, 'door', 10n);
  expect(text(key)).toBe('door/a');
  expect((await lock(1, 'door', 10n)).key).toEqual(key);
  const order: string[] = [];
  const second = lock(1, 'door', 11n).then(() => order.push('second'));
  await until('the second waits', inLine(2));
  const third = lock(2, 'door', 12n).then(() => order.push('third'));
  await until('the third waits', inLine(3));
  expect(order).toEqual([]);
  await unlock(key);
  await second;
  // A holder whose lease ends has let go.
  await revoke(11n);
  await third;
  expect(order).toEqual(['second', 'third']);
  await client.delete(prefixRange('door/'));
});

test('a waiting caller that goes away leaves the line; one whose lease ends is told', async () => {
  const { key } = await lock(0, 'door', 10n);
  const channel = GrpcChannel.connect(cluster.endpoints[1]!);
  const request = toBytes(encodeLockRequest, { name: bytes('door'), lease: 12n });
  const waiting = channel.request(methods.lock.lock.path, request);
  await until('the caller is in the line', inLine(2));
  channel.close();
  await expect(waiting).rejects.toThrow();
  await until('its place is free', inLine(1));
  await expect(lock(0, 'door', 999n)).rejects.toThrow('requested lease not found');
  await unlock(key);
  await unlock(key);
});

/** A call on a connection of its own, and the function that gives it up. */
function lockAndLeave(lease: bigint): () => Promise<void> {
  const leaving = new RawClient(cluster.endpoints[1]!);
  const asked = leaving.call(
    methods.lock.lock.path,
    toBytes(encodeLockRequest, { name: bytes('door'), lease }),
  );
  return async () => {
    leaving.close();
    await asked;
    await pendingWrites();
  };
}

/** Resolves once what member 1 has proposed so far is applied. */
async function pendingWrites(): Promise<void> {
  for (let i = 0; i < 3; i++) await unlock(bytes('no key'));
}

test('a caller that goes away leaves the place to another call with its lease', async () => {
  const { key } = await lock(0, 'door', 10n);
  const leave = lockAndLeave(12n);
  await until('the caller is in the line', inLine(2));
  const staying = lock(1, 'door', 12n).then(held => text(held.key), String);
  await pendingWrites();
  await leave();
  await unlock(key);
  expect(await staying).toBe('door/c');
  await unlock(bytes('door/c'));
});

/** The call is given up while its place is being written. */
async function lockAndCancel(lease: bigint): Promise<void> {
  const channel = GrpcChannel.connect(cluster.endpoints[1]!);
  const noKey = toBytes(encodeUnlockRequest, { key: bytes('no key') });
  await channel.request(methods.lock.unlock.path, noKey);
  const asking = channel.stream(methods.lock.lock.path);
  for (const member of [0, 2]) cluster.members[member]!.pause();
  asking.send(toBytes(encodeLockRequest, { name: bytes('door'), lease }));
  asking.halfClose();
  await channel.request(methods.maintenance.status.path, bytes(''));
  asking.cancel();
  await channel.request(methods.maintenance.status.path, bytes(''));
  for (const member of [0, 2]) cluster.members[member]!.resume();
  await pendingWrites();
  channel.close();
}

// Calls with the same lease share one key.
test('a holder keeps its lock when it asks again and gives that call up', async () => {
  const { key } = await lock(0, 'door', 10n);
  await lockAndCancel(10n);
  expect(await client.getAll('door/')).toHaveLength(1);
  await unlock(key);
});

test('a sole call that is given up as the first in line leaves no lock', async () => {
  await lockAndCancel(10n);
  expect(await client.getAll('door/')).toEqual([]);
});

test('an election has one leader, who can proclaim and resign; an observer hears of each', async () => {
  const name = bytes('head');
  const leaderOf = () =>
    call(2, methods.election.leader, encodeLeaderRequest, { name }, decodeLeaderResponse);
  await expect(leaderOf()).rejects.toThrow('election: no leader');
  const campaign = (member: number, lease: bigint, value: string) =>
    call(
      member,
      methods.election.campaign,
      encodeCampaignRequest,
      { name, lease, value: bytes(value) },
      decodeCampaignResponse,
    );
  const heard: string[] = [];
  const channel = GrpcChannel.connect(cluster.endpoints[0]!);
  const observing = channel.stream(methods.election.observe.path);
  observing.onMessage = message => heard.push(text(decodeLeaderResponse(message).kv!.value));
  observing.send(toBytes(encodeLeaderRequest, { name }));
  observing.halfClose();

  const { leader } = await campaign(0, 10n, 'one');
  await until('the observer knows the leader', () => heard.at(-1) === 'one');
  const next = campaign(1, 12n, 'two');
  const proclaim = (value: string) =>
    call(
      2,
      methods.election.proclaim,
      encodeProclaimRequest,
      { leader, value: bytes(value) },
      () => null,
    );
  await proclaim('one, again');
  await until('the observer knows what it proclaims', () => heard.at(-1) === 'one, again');
  expect(text((await leaderOf()).kv!.value)).toBe('one, again');
  await call(1, methods.election.resign, encodeResignRequest, { leader }, () => null);
  await next;
  await until('the observer knows the next one', () => heard.at(-1) === 'two');
  await expect(proclaim('still me')).rejects.toThrow('election: not leader');
  channel.close();
});
