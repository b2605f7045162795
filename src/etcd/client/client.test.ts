// The client against real servers on loopback that answer what a test tells them to.

import { getEventListeners, once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import {
  cleanup,
  clientOf,
  closeAll,
  errorOf,
  type Handle,
  listen,
  nobody,
  serve,
} from '../../../test/support/fake-servers.ts';
import { Code, etcdErrors, kontikiErrors } from '../api/errors.ts';
import { encodeHealthCheckResponse } from '../api/health-codec.ts';
import {
  decodePutRequest,
  decodeRangeRequest,
  encodePutResponse,
  encodeRangeResponse,
} from '../api/kv-codec.ts';
import { methods } from '../api/methods.ts';
import { toBytes } from '../api/proto-writer.ts';
import { encodeOpenSessionResponse } from '../api/store-codec.ts';
import { decodeTxnRequest, encodeTxnResponse } from '../api/txn-codec.ts';
import { createGrpcServer } from '../grpc/server/server.ts';
import { EtcdClient } from './client.ts';
import { ClientError } from './client-error.ts';
import { op, when } from './operations.ts';

afterEach(closeAll);

const bytes = (text: string) => new TextEncoder().encode(text);
const header = { clusterId: 1n, memberId: 2n, revision: 7, raftTerm: 3 };
const kv = (key: Uint8Array) => ({
  key,
  createRevision: 1,
  modRevision: 2,
  version: 1,
  value: bytes('v'),
  lease: 0n,
});
const noMore = { header, more: false, count: 0 };
const answerPut: Handle = call =>
  call.respond(toBytes(encodePutResponse, { header, prevKv: null }));
const answerRange: Handle = (call, message) => {
  const kvs = [kv(decodeRangeRequest(message).key)];
  call.respond(toBytes(encodeRangeResponse, { ...noMore, kvs }));
};
const unavailable: Handle = call => call.fail(14, etcdErrors.noLeader.text);
const changed: Handle = call => call.fail(14, etcdErrors.leaderChanged.text);

describe('requests and answers', () => {
  test('put sends key, value and options, and gives the header', async () => {
    let seen: unknown;
    const address = await serve({
      [methods.kv.put.path]: (call, message) => {
        seen = decodePutRequest(message);
        answerPut(call, message);
      },
    });
    const answer = await clientOf(address).put('k', 'v', { lease: 5n, deadlineMs: 2000 });
    expect(answer).toEqual({ header, prevKv: null });
    const flags = { prevKv: false, ignoreValue: false, ignoreLease: false };
    expect(seen).toEqual({ key: bytes('k'), value: bytes('v'), lease: 5n, ...flags });
  });

  test('get gives the key, or null if there is none', async () => {
    const found = await serve({ [methods.kv.range.path]: answerRange });
    expect(await clientOf(found).get('k')).toEqual(kv(bytes('k')));
    const missing = await serve({
      [methods.kv.range.path]: call => {
        call.respond(toBytes(encodeRangeResponse, { ...noMore, kvs: [] }));
      },
    });
    expect(await clientOf(missing).get('k')).toBeNull();
  });

  test('getAll asks for smaller pages when an answer is too large', async () => {
    const limits: number[] = [];
    const address = await serve({
      [methods.kv.range.path]: (call, message) => {
        const { limit } = decodeRangeRequest(message);
        limits.push(limit);
        if (limit > 200)
          call.fail(Code.RESOURCE_EXHAUSTED, 'grpc: received message larger than max');
        else call.respond(toBytes(encodeRangeResponse, { ...noMore, kvs: [kv(Uint8Array.of(1))] }));
      },
    });
    expect(await clientOf(address).getAll('')).toHaveLength(1);
    expect(limits).toEqual([1000, 500, 250, 125]);
  });

  test('getAll reads page after page at the revision of the first', async () => {
    const asked: unknown[] = [];
    const address = await serve({
      [methods.kv.range.path]: (call, message) => {
        const { key, rangeEnd, revision } = decodeRangeRequest(message);
        asked.push([[...key], [...rangeEnd], revision]);
        const page = { header, kvs: [kv(Uint8Array.of(9, asked.length))], count: 3 };
        call.respond(toBytes(encodeRangeResponse, { ...page, more: asked.length < 3 }));
      },
    });
    const all = await clientOf(address).getAll(Uint8Array.of(9));
    expect(all.map(one => [...one.key])).toEqual([
      [9, 1],
      [9, 2],
      [9, 3],
    ]);
    expect(asked).toEqual([
      [[9], [10], 0],
      [[9, 1, 0], [10], 7],
      [[9, 2, 0], [10], 7],
    ]);
  });

  test('txn sends conditions and both branches', async () => {
    let seen: unknown;
    const address = await serve({
      [methods.kv.txn.path]: (call, message) => {
        seen = decodeTxnRequest(message);
        call.respond(toBytes(encodeTxnResponse, { header, succeeded: true, responses: [] }));
      },
    });
    const request = {
      compare: [when.modRevision('k', '=', 0)],
      success: [op.put('k', 'v')],
      failure: [op.get('k')],
    };
    expect((await clientOf(address).txn(request)).succeeded).toBe(true);
    expect(seen).toEqual(request);
  });

  test('health is about the endpoint that was named', async () => {
    const path = methods.health.check.path;
    const state =
      (status: number): Handle =>
      call =>
        call.respond(toBytes(encodeHealthCheckResponse, { status }));
    const good = await serve({ [path]: state(1) });
    const bad = await serve({ [path]: state(2) });
    const client = clientOf(good, bad);
    expect(await client.health({ endpoint: `http://${good}` })).toBe(true);
    expect(await client.health({ endpoint: bad })).toBe(false);
    expect((await errorOf(client.health({ endpoint: 'other:1' }))).code).toBe(3);
  });
});

describe('failures', () => {
  test('a read goes on to the next endpoint when a server is unavailable', async () => {
    const down = await nobody();
    const leaderless = await serve({ [methods.kv.range.path]: unavailable });
    const up = await serve({ [methods.kv.range.path]: answerRange });
    expect(await clientOf(down, leaderless, up).get('k')).not.toBeNull();
  });

  test('a write that no server has seen goes on to the next endpoint', async () => {
    const up = await serve({ [methods.kv.put.path]: answerPut });
    expect((await clientOf(await nobody(), up).put('k', 'v')).header).toEqual(header);
  });

  test('a write that a server may have applied is not repeated, and its outcome is unknown', async () => {
    let puts = 0;
    const count: Handle = (call, message) => {
      puts++;
      changed(call, message);
    };
    const one = await serve({ [methods.kv.put.path]: count });
    const other = await serve({ [methods.kv.put.path]: count });
    const error = await errorOf(clientOf(one, other).put('k', 'v'));
    expect(error).toMatchObject({
      code: 14,
      text: 'etcdserver: leader changed',
      outcome: 'unknown',
    });
    expect(error.endpoint).toBe(one);
    expect(puts).toBe(1);
  });

  test('a write that was applied at its first attempt says so when the answer to it was not kept', async () => {
    const openSession: Handle = call =>
      call.respond(toBytes(encodeOpenSessionResponse, { header, session: 1 }));
    const { code, text } = kontikiErrors.answerTooLong;
    const handle = (put: Handle) =>
      serve({ [methods.store.openSession.path]: openSession, [methods.kv.put.path]: put });
    const first = await handle(changed);
    const second = await handle(call => call.fail(code, text));
    const error = await errorOf(clientOf(first, second).put('k', 'v'));
    expect(error).toMatchObject({ text, outcome: 'applied', endpoint: second });
  });

  test('a write whose connection breaks before the answer has an unknown outcome', async () => {
    const sockets: Socket[] = [];
    const grpc = createGrpcServer({
      handlers: {
        [methods.kv.put.path]: { kind: 'unary', handle: () => sockets[0]!.destroy() },
      },
    });
    const server = createServer(socket => {
      sockets.push(socket);
      grpc.accept(socket);
    });
    cleanup.push(() => server.close());
    const error = await errorOf(clientOf(await listen(server)).put('k', 'v'));
    expect(error).toMatchObject({ code: 14, outcome: 'unknown' });
  });

  test('a refused write was not applied', async () => {
    const { code, text } = etcdErrors.leaseNotFound;
    const address = await serve({ [methods.kv.put.path]: call => call.fail(code, text) });
    const error = await errorOf(clientOf(address).put('k', 'v'));
    expect(error).toMatchObject({ code, text, outcome: 'not-applied' });
  });

  test('a change of members that an unhealthy cluster refuses was not applied, and is not repeated', async () => {
    const { code, text } = etcdErrors.unhealthy;
    const address = await serve({
      [methods.cluster.memberRemove.path]: call => call.fail(code, text),
    });
    const error = await errorOf(clientOf(address).members.remove(1n));
    expect(error).toMatchObject({ code, text, outcome: 'not-applied' });
  });

  test('a code that did not come from etcd itself leaves the outcome unknown', async () => {
    const address = await serve({
      [methods.kv.put.path]: call => call.fail(8, 'grpc: received message larger than max'),
    });
    expect((await errorOf(clientOf(address).put('k', 'v'))).outcome).toBe('unknown');
  });

  test('a failed read has no outcome', async () => {
    const { code, text } = etcdErrors.compacted;
    const address = await serve({ [methods.kv.range.path]: call => call.fail(code, text) });
    const error = await errorOf(clientOf(address).get('k', { revision: 1 }));
    expect(error).toMatchObject({ code, text, outcome: null });
  });

  test('an answer that is not readable is an INTERNAL error of unknown outcome', async () => {
    const address = await serve({ [methods.kv.put.path]: call => call.respond(Uint8Array.of(7)) });
    const error = await errorOf(clientOf(address).put('k', 'v'));
    expect(error).toMatchObject({ code: 13, outcome: 'unknown' });
  });

  test('a server that never answers costs the deadline, and the next call asks another', async () => {
    const mute = await serve({
      [methods.kv.put.path]: () => {},
      [methods.kv.range.path]: answerRange,
    });
    const up = await serve({ [methods.kv.put.path]: answerPut });
    const client = clientOf(mute, up);
    await client.get('k'); // connects, so that the deadline is the call's alone
    const error = await errorOf(client.put('k', 'v', { deadlineMs: 60 }));
    expect(error).toMatchObject({ code: 4, outcome: 'unknown', endpoint: mute });
    expect((await client.put('k', 'v')).header).toEqual(header);
  });

  test('a read with all endpoints down ends with its deadline and names the reason', async () => {
    const client = clientOf(await nobody());
    const asked = (deadlineMs: number) => errorOf(client.get('k', { deadlineMs }));
    let error = await asked(60);
    // A busy machine may not even have tried to connect.
    for (let ms = 120; !error.text.includes('('); ms *= 2) error = await asked(ms);
    expect(error.code).toBe(4);
    expect(error.text).toContain('connection refused');
  });

  test('a lost connection is opened again at the next call', async () => {
    const grpc = createGrpcServer({
      handlers: { [methods.kv.range.path]: { kind: 'unary', handle: answerRange } },
    });
    const sockets: Socket[] = [];
    const server = createServer(socket => {
      sockets.push(socket);
      grpc.accept(socket);
    });
    cleanup.push(() => server.close());
    const client = clientOf(await listen(server));
    await client.get('k');
    sockets[0]!.destroy();
    await once(sockets[0]!, 'close');
    expect(await client.get('k')).not.toBeNull();
    expect(sockets.length).toBe(2);
  });

  test('one signal serves all calls, and is no leak to Node', async () => {
    const client = clientOf(await serve({ [methods.kv.range.path]: () => {} }));
    const stop = new AbortController();
    const { signal } = stop;
    const ends = () => [client.get('a', { signal }), client.watch('a', { signal }).next()];
    const calls = [...ends(), ...ends(), ...ends()];
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    stop.abort();
    await Promise.allSettled(calls);
  });

  test('a closed client refuses calls, and ends those in flight', async () => {
    let arrived = () => {};
    const inFlight = new Promise<void>(resolve => {
      arrived = resolve;
    });
    const address = await serve({ [methods.kv.put.path]: () => arrived() });
    const client = clientOf(address);
    const pending = errorOf(client.put('k', 'v'));
    await inFlight;
    await client[Symbol.asyncDispose]();
    expect(await pending).toMatchObject({ code: 14, outcome: 'unknown' });
    const late = await errorOf(client.put('k', 'v'));
    expect(late).toMatchObject({ code: 14, outcome: 'not-applied', text: 'the client is closed' });
  });

  test('malformed endpoints are refused', () => {
    for (const endpoint of ['', 'host', 'host:0', 'host:99999', 'ftp://host:1', 'a b:1']) {
      expect(() => new EtcdClient({ endpoints: [endpoint] })).toThrow(ClientError);
    }
    expect(() => new EtcdClient({ endpoints: [] })).toThrow('no endpoints');
    expect(new EtcdClient({ endpoints: ['http://[::1]:2379/', 'h:1'] }).endpoints).toEqual([
      '[::1]:2379',
      'h:1',
    ]);
  });

  test('an endpoint without a scheme is reached by TLS if the client has settings for it', () => {
    const endpoints = ['h:1', 'http://h:2', 'https://h:3'];
    expect(new EtcdClient({ endpoints }).endpoints).toEqual(['h:1', 'h:2', 'https://h:3']);
    const secure = new EtcdClient({ endpoints, tls: {} });
    expect(secure.endpoints).toEqual(['https://h:1', 'h:2', 'https://h:3']);
  });
});
