// Writes that take effect once: with the metadata that proto/kontiki.proto describes, and by `kontiki/client` while
// members are killed.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { kontikiErrors } from '../../../src/etcd/api/errors.ts';
import { encodeDeleteRangeRequest, encodePutRequest } from '../../../src/etcd/api/kv-codec.ts';
import {
  decodeLeaseGrantResponse,
  encodeLeaseGrantRequest,
} from '../../../src/etcd/api/lease-codec.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import {
  decodeAppendResponse,
  decodeOpenSessionResponse,
  encodeAppendRequest,
} from '../../../src/etcd/api/store-codec.ts';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { op, prefixRange, when } from '../../../src/etcd/client/operations.ts';
import { GrpcChannel } from '../../../src/etcd/grpc/client/channel.ts';
import { bytes, text } from '../../support/kv-commands.ts';
import { Relay } from '../../support/process-relay.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

let cluster: ProcessCluster;
let client: EtcdClient;
const channels: GrpcChannel[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.start({ flags: ['--max-txn-ops', '5000'] });
  client = new EtcdClient({ endpoints: cluster.endpoints });
  channels.push(...cluster.endpoints.map(endpoint => GrpcChannel.connect(endpoint)));
});

afterAll(async () => {
  for (const channel of channels) channel.close();
  await client?.close();
  await cluster?.stop();
});

function ask(member: number, path: string, request: Uint8Array, session: string) {
  return channels[member]!.request(path, request, { metadata: { 'kontiki-session': session } });
}

describe('a write with a number', () => {
  let session: number;

  beforeAll(async () => {
    const { path } = methods.store.openSession;
    const answer = await channels[0]!.request(path, new Uint8Array(0));
    session = decodeOpenSessionResponse(answer).session;
  });

  test('takes effect once, whichever members get it, and has the first answer each time', async () => {
    const { path } = methods.store.append;
    const request = toBytes(encodeAppendRequest, { key: bytes('log'), value: bytes('a') });
    const answers = await Promise.all([0, 1, 2, 0].map(m => ask(m, path, request, `${session}/1`)));
    const decoded = answers.map(answer => decodeAppendResponse(answer));
    expect(decoded.map(({ length }) => length)).toEqual([1, 1, 1, 1]);
    expect(new Set(decoded.map(({ header }) => header!.revision)).size).toBe(1);
    const next = decodeAppendResponse(await ask(1, path, request, `${session}/2`));
    expect(next.length).toBe(2);
    expect(text((await client.get('log'))!.value)).toBe('aa');
  });

  test('may be a put, a deletion or a new lease', async () => {
    const put = { key: bytes('once'), value: bytes('1'), lease: 0n, prevKv: true };
    const puts = { ...put, ignoreValue: false, ignoreLease: false };
    const request = toBytes(encodePutRequest, puts);
    const first = await ask(0, methods.kv.put.path, request, `${session}/3`);
    await client.put('once', '2');
    await ask(1, methods.kv.put.path, request, `${session}/3`);
    expect(text((await client.get('once'))!.value)).toBe('2');
    expect(first.length).toBeGreaterThan(0);
    const del = toBytes(encodeDeleteRangeRequest, { ...put, rangeEnd: new Uint8Array(0) });
    const gone = await ask(0, methods.kv.deleteRange.path, del, `${session}/4`);
    const again = await ask(0, methods.kv.deleteRange.path, del, `${session}/4`);
    expect([...again]).toEqual([...gone]);
    const grant = toBytes(encodeLeaseGrantRequest, { id: 0n, ttl: 100 });
    const leases = [0, 1].map(m => ask(m, methods.lease.grant.path, grant, `${session}/5`));
    const ids = (await Promise.all(leases)).map(lease => decodeLeaseGrantResponse(lease).id);
    expect(ids[0]).toBe(ids[1]);
  });

  test.each([
    ['of a session that was never opened', '999999/1', /session has ended/],
    ['that its session has forgotten', () => `${session}/1`, /older than its session remembers/],
    ['that is none', 'nonsense', /two whole numbers/],
  ])('%s is refused by name', async (_, named, error) => {
    const request = toBytes(encodeAppendRequest, { key: bytes('x'), value: bytes('a') });
    const at = typeof named === 'string' ? named : named();
    // So far ahead that the first ones are out of the window.
    if (typeof named !== 'string')
      await ask(0, methods.store.append.path, request, `${session}/20`);
    await expect(ask(0, methods.store.append.path, request, at)).rejects.toThrow(error);
  });
});

test('append begins a key, keeps its lease, and refuses what gets too long', async () => {
  const { id } = await client.leases.grant(600);
  await client.put('grows', 'one', { lease: id });
  expect(await client.append('grows', ' two')).toMatchObject({ length: 7 });
  expect(await client.get('grows')).toMatchObject({ lease: id, version: 2 });
  await client.put('long', new Uint8Array(1_000_000));
  const long = client.append('long', 'x');
  const message = kontikiErrors.tooLongToAppend.text;
  await expect(long).rejects.toMatchObject({ outcome: 'not-applied', message });
  await expect(client.append('', 'x')).rejects.toThrow('key is not provided');
});

/** A read and a condition: the second of two that take effect for one call would count twice. */
async function increment(key: string): Promise<void> {
  for (;;) {
    const now = await client.get(key);
    const count = now === null ? 0 : Number(text(now.value));
    const { succeeded } = await client.txn({
      compare: [when.modRevision(key, '=', now?.modRevision ?? 0)],
      success: [op.put(key, String(count + 1)), op.put(`${key}/${count}`, '')],
    });
    if (succeeded) return;
  }
}

test('thousands of puts whose answer is lost get it from another member', async () => {
  const relay = await Relay.to(cluster.endpoints[0]!);
  await using away = new EtcdClient({ endpoints: [relay.endpoint, cluster.endpoints[1]!] });
  await away.put('bulk', 'begins');
  relay.mute();
  const puts = Array.from({ length: 5000 }, (_, i) => op.put(`bulk/${i}`, 'v'));
  const answer = away.txn({ success: puts }, { deadlineMs: 20_000 });
  await until('the puts are applied', () => client.get('bulk/0'));
  relay.close();
  expect((await answer).responses).toHaveLength(puts.length);
});

test('a member that has got new URLs, or has not come yet, keeps nobody from appending', async () => {
  const { members } = await client.members.list();
  const { id, peerUrls } = members[0]!;
  await client.members.update(id, peerUrls);
  const { member } = await client.members.add(['http://127.0.0.1:1']);
  expect(await client.append('meanwhile', 'x')).toMatchObject({ length: 1 });
  await client.members.remove(member.id);
});

test('counters and appends are right though leaders die between commit and answer', {
  timeout: 60_000,
}, async () => {
  let isOver = false;
  const counts = { increments: 0, appends: 0 };
  const work = async (what: keyof typeof counts, run: () => Promise<unknown>) => {
    while (!isOver) {
      await run();
      counts[what] += 1;
    }
  };
  const workers = [0, 1, 2, 3].flatMap(() => [
    work('increments', () => increment('counter')),
    work('appends', () => client.append('letters', 'x', { deadlineMs: 20_000 })),
  ]);
  const all = Promise.all(workers);
  for (let i = 0; i < 3; i++) {
    const before = counts.appends;
    while (counts.appends < before + 50) await new Promise(resolve => setTimeout(resolve, 10));
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.restart(leader);
  }
  isOver = true;
  await all;
  expect(Number(text((await client.get('counter'))!.value))).toBe(counts.increments);
  expect((await client.get('letters'))!.value).toHaveLength(counts.appends);
  expect(await client.getAll(prefixRange('counter/').key)).toHaveLength(counts.increments);
});
