import { afterEach, expect, test } from 'vitest';
import { clientOf, closeAll, serve } from '../../../test/support/fake-servers.ts';
import { Code, etcdErrors } from '../../etcd/api/errors.ts';
import { encodeLeaseKeepAliveResponse } from '../../etcd/api/lease-codec.ts';
import { methods } from '../../etcd/api/methods.ts';
import { toBytes } from '../../etcd/api/proto-writer.ts';
import type { StreamCall } from '../../etcd/grpc/calls.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import type { Session } from '../terminal/session.ts';
import { renewals } from './keep-alive.ts';

afterEach(closeAll);

/** The renewals at a server that answers with these TTLs. For null, and after the last one, it has no leader. */
async function renewalsOf(ttls: (number | null)[], timeoutMs: number) {
  const handle = (call: StreamCall) => {
    call.onMessage = () => {
      const ttl = ttls.shift() ?? null;
      if (ttl === null) return call.end(Code.UNAVAILABLE, etcdErrors.noLeader.text);
      call.send(toBytes(encodeLeaseKeepAliveResponse, { header: null, id: 7n, ttl }));
    };
  };
  const client = clientOf(
    await serve({ [methods.lease.keepAlive.path]: { kind: 'bidi', handle } }),
  );
  const session = { client, timeoutMs: 30_000, timeoutGiven: true, endpointsFlag: '' };
  const all = renewals(session as Session, 7n);
  await all.next();
  session.timeoutMs = timeoutMs;
  return all;
}

test('an outage that is longer than --timeout and shorter than the TTL is survived', async () => {
  const all = await renewalsOf([6, null, null, null, 5], 1);
  expect(await all.next()).toEqual({ done: false, value: 5 });
});

test('an outage that outlasts the TTL ends the renewals as unavailable', async () => {
  const all = await renewalsOf([1], 1);
  await expect(all.next()).rejects.toMatchObject({
    report: {
      exitCode: ExitCode.UNAVAILABLE,
      headline: expect.stringContaining('may have expired'),
    },
  });
});

test('the renewals end with the lease', async () => {
  expect((await (await renewalsOf([1, 0], 30_000)).next()).done).toBe(true);
});
