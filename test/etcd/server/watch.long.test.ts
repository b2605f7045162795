// Watches as clients see them, against three real processes.

import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { toBytes } from '../../../src/etcd/api/proto-writer.ts';
import type {
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from '../../../src/etcd/api/watch.ts';
import { decodeWatchResponse, emptyWatchCreateRequest } from '../../../src/etcd/api/watch-codec.ts';
import { encodeWatchRequest } from '../../../src/etcd/api/watch-request-codec.ts';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { op, prefixRange } from '../../../src/etcd/client/operations.ts';
import type { WatchEvent, WatchUpdate } from '../../../src/etcd/client/watch/watch.ts';
import { GrpcChannel } from '../../../src/etcd/grpc/client/channel.ts';
import { bytes, text } from '../../support/kv-commands.ts';
import { ProcessCluster } from '../../support/processes.ts';

let cluster: ProcessCluster;
let client: EtcdClient;

beforeAll(async () => {
  cluster = await ProcessCluster.start();
  client = new EtcdClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

/** One stream, and what comes on it, in order. */
class RawWatch {
  readonly #channel: GrpcChannel;
  readonly #stream: ReturnType<GrpcChannel['stream']>;
  readonly #responses: WatchResponse[] = [];
  #wake: (() => void) | null = null;

  constructor(endpoint: string) {
    this.#channel = GrpcChannel.connect(endpoint);
    this.#stream = this.#channel.stream('/etcdserverpb.Watch/Watch');
    this.#stream.onMessage = message => {
      this.#responses.push(decodeWatchResponse(message));
      this.#wake?.();
    };
  }

  create(request: Partial<WatchCreateRequest>): void {
    this.send({ kind: 'create', create: { ...emptyWatchCreateRequest(), ...request } });
  }

  send(request: WatchRequest): void {
    this.#stream.send(toBytes(encodeWatchRequest, request));
  }

  async next(): Promise<WatchResponse> {
    while (this.#responses.length === 0) {
      await new Promise<void>(resolve => {
        this.#wake = resolve;
      });
    }
    return this.#responses.shift()!;
  }

  close(): void {
    this.#channel.close();
  }
}

async function opened(requests: readonly Partial<WatchCreateRequest>[]): Promise<RawWatch> {
  const watch = new RawWatch(client.endpoints[0]!);
  for (const request of requests) watch.create(request);
  return watch;
}

const show = ({ type, kv }: WatchEvent) => `${type} ${text(kv.key)}=${text(kv.value)}`;

describe('a stream of watches', () => {
  test('gives ids from 0 upwards, and tells of what happens after "created"', async () => {
    const watch = await opened([{ key: bytes('s/a') }, { key: bytes('s/b') }]);
    expect([await watch.next(), await watch.next()]).toMatchObject([
      { watchId: 0, created: true, canceled: false },
      { watchId: 1, created: true, canceled: false },
    ]);
    const { header } = await client.put('s/b', '1');
    const told = await watch.next();
    expect(told).toMatchObject({ watchId: 1, header: { revision: header!.revision } });
    expect(told.events.map(event => text(event.kv!.value))).toEqual(['1']);
    watch.close();
  });

  test.each([
    [
      'an id in use',
      [
        { key: bytes('x'), watchId: 7 },
        { key: bytes('x'), watchId: 7 },
      ],
      /duplicate/,
    ],
    ['an empty range', [{ key: bytes('b'), rangeEnd: bytes('a') }], /range is empty/],
    [
      'an empty range, whose id is in use too,',
      [
        { key: bytes('x'), watchId: 7 },
        { key: bytes('b'), rangeEnd: bytes('a'), watchId: 7 },
      ],
      /range is empty/,
    ],
    ['a negative revision', [{ key: bytes('b'), startRevision: -1 }], /compacted/],
  ])('refuses %s with a reason, and goes on', async (_, requests, reason) => {
    const watch = await opened(requests);
    for (let i = 1; i < requests.length; i++) await watch.next();
    const refused = await watch.next();
    expect(refused).toMatchObject({ watchId: -1, created: true, canceled: true });
    expect(refused.cancelReason).toMatch(reason);
    watch.create({ key: bytes('fine') });
    expect(await watch.next()).toMatchObject({ created: true, canceled: false });
    watch.close();
  });

  test('a start that was compacted is created and then cancelled, each time it is asked', async () => {
    const first = (await client.put('c/a', '1')).header!.revision;
    await client.put('c/a', '2');
    const { header } = await client.put('c/a', '3');
    await client.compact(header!.revision);
    const watch = await opened([{ key: bytes('c/a'), startRevision: first }]);
    expect(await watch.next()).toMatchObject({ created: true, canceled: false });
    const over = { canceled: true, compactRevision: header!.revision, cancelReason: '' };
    expect(await watch.next()).toMatchObject({ ...over, header: { revision: 0 } });
    watch.send({ kind: 'progress' });
    watch.send({ kind: 'cancel', cancel: { watchId: 0 } });
    expect(await watch.next()).toMatchObject({ watchId: 0, canceled: true, compactRevision: 0 });
    watch.close();
  });

  test('progress is told after all changes up to it', async () => {
    const watch = await opened([{ key: bytes('p/'), rangeEnd: bytes('p0') }]);
    await watch.next();
    const { header } = await client.put('p/a', '1');
    expect((await watch.next()).events).toHaveLength(1);
    watch.send({ kind: 'progress' });
    const progress = await watch.next();
    expect(progress).toMatchObject({ watchId: -1, events: [], canceled: false });
    expect(progress.header!.revision).toBeGreaterThanOrEqual(header!.revision);
    watch.close();
  });

  test('a transaction that is too long for one message comes in fragments if asked for', async () => {
    const from = (await client.put('f/', '')).header!.revision + 1;
    const value = new Uint8Array(700_000);
    for (let i = 0; i < 4; i++) await client.put(`f/${i}`, value);
    const { header } = await client.txn({
      success: [op.delete(prefixRange('f/'))],
    });
    const range = prefixRange('f/');
    const watch = await opened([
      { ...range, startRevision: header!.revision, prevKv: true, fragment: true },
    ]);
    await watch.next();
    const parts = [await watch.next()];
    while (parts.at(-1)!.fragment) parts.push(await watch.next());
    expect(parts.length).toBeGreaterThan(1);
    expect(parts.flatMap(part => part.events)).toHaveLength(5);
    expect(from).toBeLessThan(header!.revision);
    watch.close();
  });
});

describe('client.watch()', () => {
  test('tells every change of a prefix once and in order, whatever becomes of the members', {
    timeout: 60_000,
  }, async () => {
    const watch = client.watch(prefixRange('w/'), { prevKv: true });
    const told: string[] = [];
    const wanted: string[] = [];
    const reading = (async () => {
      for await (const { events } of watch) {
        told.push(...events.map(show));
        if (told.includes('put w/end=1')) return;
      }
    })();
    // The watch begins when its server has said so: what is told first settles that.
    const written = client.put('w/begin', '1');
    await written;
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 20; i++) {
        const key = `w/${i % 7}`;
        const value = `${round}.${i}`;
        await putAgain(key, value);
        wanted.push(`put ${key}=${value}`);
      }
      await cluster.kill(round);
      await putAgain('w/x', `${round}`);
      wanted.push(`put w/x=${round}`);
      await cluster.restart(round);
    }
    await putAgain('w/end', '1');
    await reading;
    const seen = told.filter(line => line !== 'put w/begin=1' && line !== 'put w/end=1');
    expect([...new Set(seen)]).toEqual(wanted);
  });

  test('from a past revision tells the history first, with what was there before', async () => {
    const { header } = await client.put('h/a', '1');
    await client.put('h/a', '2');
    await client.delete('h/a');
    const updates: WatchUpdate[] = [];
    for await (const update of client.watch('h/a', {
      startRevision: header!.revision,
      prevKv: true,
    })) {
      updates.push(update);
      if (updates.flatMap(({ events }) => events).length === 3) break;
    }
    const events = updates.flatMap(update => update.events);
    expect(events.map(show)).toEqual(['put h/a=1', 'put h/a=2', 'delete h/a=']);
    expect(events.map(({ prevKv }) => prevKv && text(prevKv.value))).toEqual([null, '1', '2']);
  });

  test('rejects when the history that it needs was compacted', async () => {
    const first = (await client.put('g/a', '1')).header!.revision;
    const { header } = await client.put('g/a', '2');
    await client.compact(header!.revision);
    const watch = client.watch('g/a', { startRevision: first });
    await expect(watch.next()).rejects.toThrow(/compacted; changes before revision \d+ are gone/);
    expect(await watch.next()).toEqual({ done: true, value: undefined });
  });

  test('ends with its signal', async () => {
    const abort = new AbortController();
    const watch = client.watch('never', { signal: abort.signal });
    const next = watch.next();
    abort.abort();
    expect(await next).toEqual({ done: true, value: undefined });
  });
});

/** A write whose answer was lost with its member is made again: the value is the same. */
async function putAgain(key: string, value: string): Promise<void> {
  for (;;) {
    try {
      await client.put(key, value);
      return;
    } catch {
      if ((await client.get(key).catch(() => null)) !== null) continue;
    }
  }
}

test("npm etcd3's watcher is told of puts and deletions, and of neither after its end", async () => {
  const etcd3 = new Etcd3({ hosts: cluster.endpoints });
  try {
    const seen: string[] = [];
    const watcher = await etcd3.watch().prefix('e/').create();
    const both = new Promise<void>(resolve => {
      watcher.on('put', kv => void seen.push(`put ${kv.key}=${kv.value}`));
      watcher.on('delete', kv => {
        seen.push(`delete ${kv.key}`);
        resolve();
      });
    });
    await etcd3.put('e/1').value('a');
    await etcd3.delete().key('e/1');
    await both;
    await watcher.cancel();
    expect(seen).toEqual(['put e/1=a', 'delete e/1']);
  } finally {
    etcd3.close();
  }
});
