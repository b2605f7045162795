// Leases, locks and elections of `kontiki/client` against three real processes, of which one dies.

import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import type { Lock as ClientLock } from '../../../src/etcd/client/coordination/lock.ts';
import { LockError, type LockErrorCode } from '../../../src/etcd/client/coordination/lock-error.ts';
import { op, when } from '../../../src/etcd/client/operations.ts';
import type { ErrorCode, KontikiNode, Lock as NodeLock } from '../../../src/library/entry/index.ts';
import { text } from '../../support/kv-commands.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

let cluster: ProcessCluster;
let here: EtcdClient;
let there: EtcdClient;

beforeAll(async () => {
  cluster = await ProcessCluster.start();
  here = new EtcdClient({ endpoints: cluster.endpoints });
  there = new EtcdClient({ endpoints: [...cluster.endpoints].reverse() });
});

afterAll(async () => {
  await Promise.all([here?.close(), there?.close()]);
  await cluster?.stop();
});

test('code that locks and elects through a node can do so through a client', () => {
  type Calls = Pick<KontikiNode<never>, 'lock' | 'elect'>;
  expectTypeOf<EtcdClient>().toExtend<Calls>();
  expectTypeOf<ClientLock>().toExtend<NodeLock>();
  expectTypeOf<Exclude<LockErrorCode, 'LEASE_LOST'>>().toExtend<ErrorCode>();
});

/** Of a lock that is held, to somebody who stands in line for as long as the servers need to say so. */
async function refusal(client: EtcdClient, name: string, waitMs = 50): Promise<unknown> {
  const error = await client.lock(name, { waitMs }).catch((reason: unknown) => reason);
  const isTooSoon = error instanceof LockError && error.code === 'TIMEOUT';
  return isTooSoon ? refusal(client, name, 2 * waitMs) : error;
}

test('one at a time holds a lock, and its token grows', async () => {
  const first = await here.lock('door');
  const held = { code: 'LOCK_HELD', message: expect.stringContaining(`/${process.pid}`) };
  await expect(there.lock('door', { waitMs: 0 })).rejects.toMatchObject(held);
  expect(await refusal(there, 'door')).toMatchObject(held);
  const next = there.lock('door');
  await until('two are in the line', async () => (await here.getAll('door/')).length === 2);
  await first.release();
  const second = await next;
  expect(second.token).toBeGreaterThan(first.token);
  expect(() => first.check()).toThrow('was released');
  const write = (lock: ClientLock) =>
    here.txn({ compare: [when.held(lock)], success: [op.put('inside', 'x')] });
  expect([(await write(first)).succeeded, (await write(second)).succeeded]).toEqual([false, true]);
  await second.release();
  expect(await here.getAll('door/')).toEqual([]);
});

test('a time that is a text, and a lock with the name of an election, are refused', async () => {
  const fromEnvironment = { ttlMs: '5000' as never };
  const invalid = { code: 'INVALID_OPTION' };
  await expect(here.lock('text', fromEnvironment)).rejects.toMatchObject(invalid);
  await here.elect('boss', () => {});
  await expect(here.lock('boss')).rejects.toMatchObject(invalid);
});

test('with onError, a client campaigns again after an error of its work', async () => {
  const errors: unknown[] = [];
  const work = () => (errors.length === 0 ? Promise.reject('no database') : 'sent');
  expect(await here.elect('mail', work, { onError: error => errors.push(error) })).toBe('sent');
  expect(errors).toEqual(['no database']);
  await expect(here.elect('mail', work, { onError: 1 as never })).rejects.toMatchObject({
    code: 'INVALID_OPTION',
  });
});

test('a wait for a lock ends when its signal says so, and leaves the line', async () => {
  await using lock = await here.lock('gate');
  const signal = AbortSignal.abort('enough');
  const aborted = { code: 'ABORTED', cause: 'enough' };
  await expect(there.lock('gate', { signal })).rejects.toMatchObject(aborted);
  const stop = new AbortController();
  const waiting = there.lock('gate', { signal: stop.signal });
  await until('two are in the line', async () => (await here.getAll('gate/')).length === 2);
  stop.abort('enough');
  await expect(waiting).rejects.toMatchObject(aborted);
  await until('one is in the line', async () => (await here.getAll('gate/')).length === 1);
  lock.check();
});

test('a holder whose key is deleted is told', async () => {
  const lock = await here.lock('taken');
  const lost = new Promise<void>(resolve => lock.signal.addEventListener('abort', () => resolve()));
  await there.delete(lock.key);
  await lost;
  expect(() => lock.check()).toThrow('taken away');
  await lock.release();
});

test('calls end when their signal says so', async () => {
  const signal = AbortSignal.abort('enough');
  const error = { message: 'the call was aborted', cause: 'enough', outcome: 'not-applied' };
  await expect(here.put('k', 'v', { signal })).rejects.toMatchObject(error);
  await expect(here.get('k', { signal })).rejects.toMatchObject({ ...error, outcome: null });
});

test('locks, leases and elections go on when a member dies that led and served them', {
  timeout: 60_000,
}, async () => {
  const leader = await cluster.leader();
  const endpoints = [cluster.member(leader).endpoint, ...cluster.endpoints];
  await using client = new EtcdClient({ endpoints });
  await using lease = await client.lease({ ttlMs: 8000 });
  await client.put('service', 'url', { lease: lease.id });
  await using lock = await client.lock('kept', { ttlMs: 8000 });
  const seen: (string | null)[] = [];
  const watching = (async () => {
    for await (const now of client.leaders('work')) {
      seen.push(now && text(now.value));
      if (seen.at(-1) === 'two') return;
    }
  })();
  await until('nobody leads', () => seen.length === 1);
  const stop = new AbortController();
  const begun: string[] = [];
  const stand = (value: string) => {
    const run = async ({ signal }: ClientLock) => {
      begun.push(value);
      await new Promise<void>(resolve => signal.addEventListener('abort', () => resolve()));
    };
    return client.elect('work', run, { value, signal: stop.signal, ttlMs: 8000 });
  };
  const one = client.elect('work', () => until('two stands', two), { value: 'one', ttlMs: 8000 });
  const two = async () => (await there.getAll('work/')).length === 2;
  await until('one is elected', () => seen.length === 2);
  const standing = stand('two');
  await cluster.kill(leader);
  expect(await one).toBe(true);
  await watching;
  expect(seen).toEqual([null, 'one', 'two']);
  await until('two works', () => begun.length === 1);
  // Longer than the time that was left of any of them when the member died.
  let least = Number.POSITIVE_INFINITY;
  await until('the lease is renewed', async () => {
    const { ttl } = (await client.leases.get(lease.id))!;
    least = Math.min(least, ttl);
    return ttl > least;
  });
  lease.check();
  lock.check();
  stop.abort();
  expect(await standing).toBeUndefined();
  await cluster.restart(leader);
});

test('a client that is closed tells its holders, and the next one need not wait', async () => {
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  const lock = await client.lock('left');
  lock.signal.addEventListener('abort', () => void lock.release());
  const ended = client.elect(
    'left-too',
    ({ signal }) => new Promise<void>(resolve => signal.addEventListener('abort', () => resolve())),
  );
  await until('it leads', async () => (await here.getAll('left-too/')).length === 1);
  await client.close();
  expect(await ended).toBeUndefined();
  expect(lock.signal.reason).toMatchObject({ code: 'STOPPED' });
  await (await here.lock('left', { waitMs: 0 })).release();
  await expect(client.lock('left')).rejects.toMatchObject({ code: 'STOPPED' });
});
