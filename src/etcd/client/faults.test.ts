// What the client makes of servers that refuse, hang or complain, and of options and bytes as programs give them.

import { constants, createServer } from 'node:http2';
import { runInNewContext } from 'node:vm';
import { afterEach, expect, test, vi } from 'vitest';
import {
  cleanup,
  clientOf,
  closeAll,
  errorOf,
  type Handle,
  listen,
  serve,
} from '../../../test/support/fake-servers.ts';
import { etcdErrors } from '../api/errors.ts';
import { decodePutRequest } from '../api/kv-codec.ts';
import { methods } from '../api/methods.ts';
import { toBytes } from '../api/proto-writer.ts';
import { decodeWatchResponse, encodeWatchResponse } from '../api/watch-codec.ts';
import { decodeWatchRequest } from '../api/watch-request-codec.ts';
import type { StreamCall } from '../grpc/calls.ts';
import { GrpcChannel } from '../grpc/client/channel.ts';
import { ClientConnection } from '../grpc/client/connection.ts';
import { EtcdClient } from './client.ts';
import { bytesOf, prefixRange, textOf } from './operations.ts';
import { EndpointList } from './rpc/endpoints.ts';
import { Failure } from './rpc/failure.ts';
import { hedge } from './rpc/hedged-read.ts';

afterEach(closeAll);

const PUT = methods.kv.put.path;
const RANGE = methods.kv.range.path;
const answer: Handle = call => call.respond(new Uint8Array(0));

test("a caller's bytes are not changed, and may be changed once the call is made", async () => {
  const bytes = Buffer.from('a/');
  expect([textOf(prefixRange(bytes).rangeEnd), String(bytes)]).toEqual(['a0', 'a/']);
  const handle = vi.fn(answer);
  const put = clientOf(await serve({ [PUT]: handle })).put(bytes, bytes);
  bytes.fill(0);
  await put;
  expect(textOf(decodePutRequest(handle.mock.calls[0]![1]).value)).toBe('a/');
  expect(bytesOf(runInNewContext('Uint8Array.of(1)'))).toEqual(Uint8Array.of(1));
});

test('a call asks for a leader, unless a member can answer it alone', async () => {
  const handle = vi.fn(answer);
  const client = clientOf(await serve({ [RANGE]: handle }));
  await client.get('a');
  await client.get('a', { serializable: true });
  expect(handle.mock.calls.map(([call]) => call.metadata.get('hasleader'))).toEqual([
    'true',
    undefined,
  ]);
});

const { noLeader, tooManyRequests, notSupportedForLearner } = etcdErrors;
test.each([
  noLeader,
  tooManyRequests,
  notSupportedForLearner,
  { code: 2, text: 'raft proposal dropped' } as const,
])('a write that is refused with $text goes to the next member', async ({ code, text }) => {
  const second = vi.fn(answer);
  await clientOf(
    await serve({ [PUT]: call => call.fail(code, text) }),
    await serve({ [PUT]: second }),
  ).put('a', '');
  expect(second).toHaveBeenCalledOnce();
});

test('a read at a member that hangs is answered by another, which is used from then on', async () => {
  const hung = vi.fn();
  const client = clientOf(await serve({ [RANGE]: hung }), await serve({ [RANGE]: answer }));
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  cleanup.push(() => vi.useRealTimers());
  const arrived = new Promise(resolve => hung.mockImplementation(resolve));
  const read = client.get('a', { deadlineMs: 60_000 });
  await arrived;
  vi.advanceTimersByTime(30_000);
  expect([await read, await client.get('a')]).toEqual([null, null]);
  expect(hung).toHaveBeenCalledOnce();
});

test('the second member is asked again while it has no leader', async () => {
  const ask = vi
    .fn()
    .mockResolvedValueOnce(new Failure(14, noLeader.text, true))
    .mockResolvedValue('read');
  expect(await hedge(new Promise(() => {}), { ask, won() {} }, 2)).toBe('read');
  // The deadline has passed by then, and Node warns of a negative timeout.
  expect(ask).toHaveBeenLastCalledWith(1);
});

test('a sign-in leaves time for another member, however long the deadline is', async () => {
  const signIn = vi.fn(answer);
  const endpoints = [await serve({ [methods.auth.authenticate.path]: signIn, [RANGE]: answer })];
  await using client = new EtcdClient({
    endpoints,
    deadlineMs: 60_000,
    auth: { username: 'a', password: 'b' },
  });
  await client.get('a');
  expect(signIn.mock.calls[0]![0].deadlineMs).toBeLessThanOrEqual(2500);
});

test('a stream that the server resets at its deadline fails as a deadline', async () => {
  const submit = vi.spyOn(ClientConnection.prototype, 'submit');
  const server = createServer().on('stream', stream => {
    submit.mock.calls[0]![0].expiresAtMs = performance.now();
    stream.on('error', () => {}).close(constants.NGHTTP2_CANCEL);
  });
  cleanup.push(() => server.close());
  expect(await errorOf(clientOf(await listen(server)).status())).toMatchObject({
    code: 4,
    text: 'context deadline exceeded',
  });
});

test('a server that complains of pings gets fewer', async () => {
  const connect = vi.spyOn(GrpcChannel, 'connect');
  const server = createServer().on('stream', stream => {
    const session = stream.on('error', () => {}).session!;
    session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, Buffer.from('too_many_pings'));
    stream.close(constants.NGHTTP2_CANCEL);
  });
  cleanup.push(() => server.close());
  clientOf(await listen(server)).watch('a');
  const intervals = () => connect.mock.calls.slice(0, 3).map(([, options]) => options?.keepAliveMs);
  await vi.waitFor(() => expect(intervals()).toEqual([undefined, 20_000, 80_000]), 15_000);
});

test('a watch that is not read is taken from the server, and asks again where it stopped', async () => {
  const calls: StreamCall[] = [];
  const starts: number[] = [];
  const handle = (call: StreamCall) => {
    calls.push(call);
    call.onMessage = message => {
      const request = decodeWatchRequest(message);
      if (request?.kind !== 'create' || starts.push(request.create.startRevision) > 1) return;
      const kv = {
        key: bytesOf('a'),
        value: new Uint8Array(20_000),
        createRevision: 1,
        version: 1,
        lease: 0n,
      };
      for (let modRevision = 1; modRevision < 100; modRevision++) {
        const events = [{ type: 0, kv: { ...kv, modRevision }, prevKv: null }];
        call.send(
          toBytes(encodeWatchResponse, { ...decodeWatchResponse(new Uint8Array(0)), events }),
        );
      }
    };
  };
  const watch = clientOf(
    await serve({ [methods.watch.watch.path]: { kind: 'bidi', handle } }),
  ).watch('a', { startRevision: 1 });
  await vi.waitFor(() => expect(calls[0]?.cancelled).toBe(true), 15_000);
  for (let taken = 0; taken < 64; taken++) await watch.next();
  await vi.waitFor(() => expect(starts).toEqual([1, 65]), 15_000);
});

test.each([
  [undefined, 'no list of endpoints given'],
  [{ hosts: ['h:1'] }, 'the option is endpoints, not hosts'],
  [{ endpoints: 'h:1,h:2' }, '{ endpoints: ["h:1","h:2"] }'],
])('the options %j are refused in words', (options, text) => {
  expect(() => new EtcdClient(options as never)).toThrow(text);
});

test.each([
  [{ credentials: {} }, 'no option credentials. Use tls'],
  [{ tls: { nosuch: 1 } }, 'no option tls.nosuch'],
  [{ repeat: true }, "repeat must be 'safe' or 'always'"],
  [{ auth: { user: 'a' } }, 'auth needs a username and a password'],
  [{ auth: { username: 'a', password: undefined } }, 'auth needs a username and a password'],
  [{ auth: 'root:secret' }, 'auth needs a username and a password'],
])('the options %j are not ignored', (options, text) => {
  expect(() => new EtcdClient({ endpoints: ['h:1'], ...(options as object) })).toThrow(text);
});

test('auth from two unset variables means no user', async () => {
  const auth = { username: undefined, password: undefined } as never;
  await using client = new EtcdClient({ endpoints: ['h:1'], auth });
  expect(client).toBeDefined();
});

test("members come and go beside the given endpoints, but none without TLS or as another machine's localhost", () => {
  const list = new EndpointList(['https://a:1'], {});
  const addresses = () => list.all.map(endpoint => endpoint.address);
  list.follow([
    'https://b:1',
    'http://b:2',
    'https://localhost:1',
    'https://no-port',
    'https://a:1',
  ]);
  expect(addresses()).toEqual(['https://a:1', 'https://b:1']);
  list.failOver(list.current);
  list.follow(['https://c:1']);
  expect([list.current.address, ...addresses()]).toEqual([
    'https://a:1',
    'https://a:1',
    'https://c:1',
  ]);
});
