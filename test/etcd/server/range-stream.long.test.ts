// Ranges that come in chunks, as the API server of Kubernetes reads them.

import { afterAll, beforeAll, expect, test } from 'vitest';
import type { RangeRequest, RangeResponse } from '../../../src/etcd/api/kv.ts';
import {
  decodeRangeStreamResponse,
  emptyRangeRequest,
  encodeRangeRequest,
} from '../../../src/etcd/api/kv-codec.ts';
import { methods } from '../../../src/etcd/api/methods.ts';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { op, prefixRange } from '../../../src/etcd/client/operations.ts';
import type { ClientStream } from '../../../src/etcd/grpc/calls.ts';
import { GrpcChannel } from '../../../src/etcd/grpc/client/channel.ts';
import { text } from '../../support/kv-commands.ts';
import { ProcessCluster } from '../../support/processes.ts';

const KEYS = 3000;
const VALUE = 'v'.repeat(2000);

let cluster: ProcessCluster;
let client: EtcdClient;
let channel: GrpcChannel;

beforeAll(async () => {
  cluster = await ProcessCluster.start({ size: 1 });
  client = new EtcdClient({ endpoints: cluster.endpoints, deadlineMs: 30_000 });
  channel = GrpcChannel.connect(cluster.endpoints[0]!);
  const name = (i: number) => `k/${String(i).padStart(5, '0')}`;
  for (let i = 0; i < KEYS; i += 100) {
    const puts = Array.from({ length: 100 }, (_, j) => op.put(name(i + j), VALUE));
    await client.txn({ success: puts });
  }
});

afterAll(async () => {
  channel?.close();
  client?.close();
  await cluster?.stop();
});

interface Reading {
  readonly stream: ClientStream;
  readonly chunks: RangeResponse[];
  /** Null when it ended well. */
  readonly ended: Promise<string | null>;
}

function read(how: Partial<RangeRequest> = {}): Reading {
  const stream = channel.stream(methods.kv.rangeStream.path);
  const chunks: RangeResponse[] = [];
  stream.onMessage = message => chunks.push(decodeRangeStreamResponse(message).rangeResponse!);
  const ended = new Promise<string | null>(resolve => {
    stream.onEnd = error => resolve(error && `${error.code} ${error.message}`);
  });
  const request = { ...emptyRangeRequest(), ...prefixRange('k/'), ...how };
  stream.send(toBytes(encodeRangeRequest, request));
  stream.halfClose();
  return { stream, chunks, ended };
}

const keysOf = (chunks: readonly RangeResponse[]) =>
  chunks.flatMap(({ kvs }) => kvs.map(({ key }) => text(key)));

test('all chunks together are the range, and the last one tells of the whole', async () => {
  const whole = await client.range(prefixRange('k/'));
  const { chunks, ended } = read();
  expect(await ended).toBeNull();
  expect(keysOf(chunks)).toEqual(whole.kvs.map(({ key }) => text(key)));
  expect(chunks.length).toBeGreaterThan(5);
  expect(chunks[0]!.kvs.length).toBeLessThanOrEqual(10);
  const last = chunks.pop()!;
  expect(last).toMatchObject({
    count: KEYS,
    more: false,
    header: { revision: whole.header!.revision },
  });
  expect(chunks.every(({ header, count, more }) => header === null && count === 0 && !more)).toBe(
    true,
  );
});

test('a limit cuts the chunks, not the count', async () => {
  const { chunks, ended } = read({ limit: 25 });
  expect(await ended).toBeNull();
  expect(keysOf(chunks)).toHaveLength(25);
  expect(chunks.at(-1)).toMatchObject({ count: KEYS, more: true });
  const counting = read({ countOnly: true });
  expect(await counting.ended).toBeNull();
  expect(counting.chunks).toMatchObject([{ kvs: [], count: KEYS }]);
});

test('a client that reads slowly gets the state as it was when it asked', async () => {
  const { stream, chunks, ended } = read();
  stream.pause();
  const { header } = await client.put('k/00000a', 'later');
  await client.delete('k/02999');
  stream.resume();
  expect(await ended).toBeNull();
  const keys = keysOf(chunks);
  // The request may have come after the first of the two, never between two chunks.
  const isAfter = chunks.at(-1)!.header!.revision >= header!.revision;
  expect(keys.includes('k/00000a')).toBe(isAfter);
  expect(keys).toHaveLength(isAfter ? KEYS + 1 : KEYS);
});

test('what it does not offer is refused with the code by which clients ask for a plain range', async () => {
  const { ended } = read({ sortOrder: 2 });
  expect(await ended).toBe('12 RangeStream does not support custom sort orders');
  const filtered = read({ minModRevision: 3 });
  expect(await filtered.ended).toBe('12 RangeStream does not support revision filters');
  const late = read({ revision: 1e9 });
  expect(await late.ended).toBe('11 etcdserver: mvcc: required revision is a future revision');
});
