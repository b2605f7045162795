import { expect, test } from 'vitest';
import type { ClusterMonitor } from '../../../shared/health/monitor.ts';
import type { StreamCall, UnaryCall } from '../../grpc/calls.ts';
import { Status } from '../../grpc/status.ts';
import type { Member } from '../member/member.ts';
import { systemMemberHost } from '../member/system-host.ts';
import { REQUEST_HEAP_BYTES } from './handlers.ts';
import { createServices } from './services.ts';

// Thousands of requests may come in one packet: a service that does not wait for its turn holds up the
// heartbeats of the whole member.
test('every request waits when the turn has had its time, on the account of its caller', () => {
  const waiting: (() => void)[] = [];
  const work = {
    hasTimeFor: () => false,
    enqueue: (_: object, run: () => void) => waiting.push(run),
  };
  const config = { watchProgressNotifyIntervalMs: 1000, electionTimeoutMs: 1000 };
  const { handlers, close } = createServices(
    { host: systemMemberHost, work, config } as unknown as Member,
    {} as ClusterMonitor,
  );
  let held = 0;
  const connection = { isHeldUp: false, holdWaiting: (bytes: number) => (held += bytes) };
  const call = { connection } as unknown as UnaryCall & StreamCall;
  const message = new Uint8Array(100);
  const streams: string[] = [];
  let expected = 0;
  for (const [path, handler] of Object.entries(handlers)) {
    if (handler.kind !== 'unary' && handler.kind !== 'serverStream') {
      streams.push(path);
      continue;
    }
    handler.handle(call, message);
    expected += 1;
    expect([path, waiting.length, held]).toEqual([
      path,
      expected,
      expected * (message.length + REQUEST_HEAP_BYTES),
    ]);
  }
  close();
  // Streams are asked for once and served for long. What they do for each message or change has to go
  // through `member.work` as well: a stream is added here once it does.
  const known = ['/etcdserverpb.Watch/Watch', '/etcdserverpb.Lease/LeaseKeepAlive'];
  expect(streams.filter(path => !known.includes(path))).toEqual([]);
});

test('a member whose store is closed, since its node has failed, sends every caller to others', () => {
  const work = { hasTimeFor: () => true };
  const config = { watchProgressNotifyIntervalMs: 1000, electionTimeoutMs: 1000 };
  const kv = { isClosed: true };
  const { handlers, close } = createServices(
    { host: systemMemberHost, work, config, kv } as unknown as Member,
    {} as ClusterMonitor,
  );
  const refused: unknown[] = [];
  const call = { connection: {}, fail: (...status: unknown[]) => refused.push(status) };
  let calls = 0;
  for (const handler of Object.values(handlers)) {
    if (handler.kind !== 'unary' && handler.kind !== 'serverStream') continue;
    handler.handle(call as unknown as UnaryCall & StreamCall, new Uint8Array());
    calls += 1;
  }
  close();
  expect(refused).toEqual(Array(calls).fill([Status.UNAVAILABLE, 'etcdserver: server stopped']));
});
