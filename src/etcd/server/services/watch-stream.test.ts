// What one stream says, with a real store behind it, where the work of its long answers is done by hand.

import { expect, test, vi } from 'vitest';
import { apply, bytes, EVERYTHING, put, text, txn } from '../../../../test/support/kv-commands.ts';
import { toBytes } from '../../api/proto-writer.ts';
import type { WatchCreateRequest, WatchResponse } from '../../api/watch.ts';
import { decodeWatchResponse, emptyWatchCreateRequest } from '../../api/watch-codec.ts';
import { encodeWatchRequest } from '../../api/watch-request-codec.ts';
import type { StreamCall } from '../../grpc/calls.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { WatchHub, type WatchHubOptions } from '../../kv/watch/hub.ts';
import type { Member } from '../member/member.ts';
import { Replies } from '../member/replies.ts';
import { systemMemberHost } from '../member/system-host.ts';
import type { Step } from '../scheduling/request-scheduler.ts';
import { WatchStream } from './watch-stream.ts';

function streamOf(options: WatchHubOptions = {}) {
  const machine = new KvMachine(new MemoryBackend());
  const watches = new WatchHub(machine, options);
  const steps: Step[] = [];
  const work = { hasTimeFor: () => true, runJob: (_: object, step: Step) => steps.push(step) };
  const replies = new Replies({ memberId: 1, cluster: () => 1 }, () => 1);
  const member = {
    host: systemMemberHost,
    kv: machine,
    work,
    barrier: { isOpen: true },
    callers: { admit: () => null },
    watches,
    replies,
    config: { maxRequestBytes: 0 },
  };
  const told: WatchResponse[] = [];
  const encoded = new Set<Uint8Array>();
  let unsent = 0;
  const call = {
    connection: {
      get isHeldUp() {
        return unsent > 0;
      },
      holdUnsent: (bytes: number) => (unsent += bytes),
      holdPending() {},
      holdShared() {},
    },
    sendHeaders() {},
    send: (message: Uint8Array) => told.push(decodeWatchResponse(message)) > 0,
    sendJoined(pieces: readonly Uint8Array[]) {
      for (const piece of pieces) encoded.add(piece);
      return told.push(decodeWatchResponse(Buffer.concat(pieces))) > 0;
    },
  } as unknown as StreamCall;
  const how = { asksForLeader: false, ended() {} };
  const stream = new WatchStream(member as unknown as Member, call, how);
  return {
    stream,
    machine,
    watches,
    told,
    encoded,
    create(request: Partial<WatchCreateRequest>) {
      const create = { ...emptyWatchCreateRequest(), ...request };
      call.onMessage!(toBytes(encodeWatchRequest, { kind: 'create', create }));
    },
    /** Does one step of what is to be told; false when there is none. */
    async step(): Promise<boolean> {
      await Promise.resolve();
      const next = steps.shift()?.();
      if (next) steps.push(next);
      const isReading = watches.step();
      await Promise.resolve();
      return isReading || steps.length > 0;
    },
  };
}

const keysOf = ({ events }: WatchResponse) => events.map(({ kv }) => text(kv!.key)).join();

test('nothing is said between the parts of a revision, which clients put together as they come', async () => {
  const { machine, told, create, step } = streamOf();
  create({ ...EVERYTHING, fragment: true });
  const long = 'x'.repeat(300_000);
  apply(machine, txn(['a', long], ['b', long], ['c', long]));
  while (told.length < 2) await step();
  create({ key: bytes('other') });
  while (await step());
  const lines = told.map(one => `${one.watchId} ${one.created ? 'created' : keysOf(one)}`);
  expect(lines).toEqual(['0 created', '0 a', '0 b', '0 c', '1 created']);
});

test('what a client has yet to be told does not keep the stream from telling it', async () => {
  const { machine, stream, told, create, step } = streamOf();
  create({ ...EVERYTHING, fragment: true });
  const long = 'x'.repeat(300_000);
  apply(machine, txn(['a', long], ['b', long]));
  while (told.length < 2) await step();
  expect(stream.isHeldUp).toBe(false);
});

test('a watch whose queue was given back during a long answer reads on after it', async () => {
  const { machine, told, create, step } = streamOf({ allBytesMax: 1 });
  create({ ...EVERYTHING, fragment: true, prevKv: true });
  apply(machine, put('a'));
  await step();
  for (const key of ['b', 'c', 'd']) apply(machine, put(key));
  while (await step());
  expect(told.map(keysOf).join()).toBe(',a,b,c,d');
});

test('a short change is told in one step, also to clients that can put parts together', async () => {
  const { machine, told, create, step } = streamOf();
  create({ ...EVERYTHING, fragment: true });
  apply(machine, put('a'));
  await step();
  expect(told.map(keysOf)).toEqual(['', 'a']);
});

test('the watches of a key share one batch, one header and one encoded event for each change', async () => {
  const { machine, watches, told, encoded, create, step } = streamOf();
  const ids = [...Array(200).keys()];
  for (const _ of ids) create(EVERYTHING);
  const take = vi.spyOn(watches, 'take');
  for (const key of ['a', 'b']) {
    told.length = 0;
    apply(machine, put(key));
    while (await step());
    expect(told.map(one => [one.watchId, one.header!.revision, keysOf(one)])).toEqual(
      ids.map(id => [id, watches.revision, key]),
    );
  }
  expect(new Set(take.mock.results.map(({ value }) => value)).size).toBe(2);
  expect(encoded.size).toBe(ids.length + 2 * 2);
  expect(watches.queuedBytes).toBe(0);
});

test.each([
  { valueBytes: 256, prevKv: false, messages: 128 },
  { valueBytes: 256, prevKv: true, messages: 32 },
  { valueBytes: 5000, prevKv: false, messages: 32 },
])(
  'a step sends $messages events of $valueBytes bytes, prevKv $prevKv',
  async ({ valueBytes, prevKv, messages }) => {
    const { machine, told, create, step } = streamOf();
    for (let i = 0; i < 200; i++) create({ ...EVERYTHING, prevKv });
    told.length = 0;
    apply(machine, put('a', 'x'.repeat(valueBytes)));
    await step();
    expect(told).toHaveLength(messages);
  },
);

test('the shared header follows the term and the cluster id', () => {
  let cluster = 1;
  let term = 1;
  const replies = new Replies({ memberId: 1, cluster: () => cluster }, () => term);
  const header = () => decodeWatchResponse(replies.header(7)).header;
  expect(header()).toMatchObject({ clusterId: 1n, raftTerm: 1 });
  term = 2;
  expect(header()).toMatchObject({ clusterId: 1n, raftTerm: 2 });
  cluster = 3;
  expect(header()).toMatchObject({ clusterId: 3n, raftTerm: 2 });
});
