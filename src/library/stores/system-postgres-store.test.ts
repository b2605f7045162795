// Cases that need no database. test/library/instances/postgres.long.test.ts has the others.

import { expect, onTestFinished, test, vi } from 'vitest';
import { wasNotPerformed } from './not-performed.ts';
import { postgresStore } from './system-postgres-store.ts';

function setUp(replica = 'false') {
  const query = vi.fn(async () => ({ rows: [{ replica }] }));
  const connection = { query, release: vi.fn(), on() {}, off() {} };
  const pool = { connect: vi.fn(async () => connection) };
  return { connection, pool, store: postgresStore(pool) };
}

test('a silent connection is replaced only after the lock timeout of its aborted call', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { connection, pool, store } = setUp();
  connection.query.mockReturnValueOnce(new Promise(() => {}));
  const caller = new AbortController();
  const first = store.loadLease(caller);
  await vi.advanceTimersByTimeAsync(1);
  const second = store.loadLease();
  caller.abort(new Error('too late'));
  await expect(first).rejects.toThrow('too late');
  await vi.advanceTimersByTimeAsync(2000);
  expect(pool.connect).toHaveBeenCalledOnce();
  await vi.advanceTimersByTimeAsync(1000);
  expect(await second).toBeNull();
  expect(connection.release.mock.calls).toEqual([[true], [false]]);
});

test('a read replica is not taken for an empty store', async () => {
  const { store } = setUp('true');
  for (const load of [store.load, store.loadLease])
    await expect(load()).rejects.toThrow('read replica');
});

test('wrong arguments are refused', async () => {
  expect(() => postgresStore('postgres://app:secret@db' as never)).toThrow(/^(?!.*secret).*Pool/);
  for (const options of ['orders', null, { key: 'a' }, { service: 1 }, { schema: 'a"b' }])
    expect(() => postgresStore(setUp().pool, options as never)).toThrow('INVALID_OPTION');
  await expect(postgresStore({ connect: async () => undefined as never }).load()).rejects.toThrow(
    'not a Client',
  );
});

test('only a message that never got to a connection counts as not performed', async () => {
  const { connection, pool, store } = setUp();
  const caller = new AbortController();
  const send = () => store.sendMessage!('calls', Uint8Array.of(1), caller).catch(wasNotPerformed);
  pool.connect.mockRejectedValueOnce(new Error('refused'));
  connection.query.mockRejectedValueOnce(new Error('reset'));
  expect([await send(), await send()]).toEqual([true, false]);
  pool.connect.mockImplementationOnce(async () => {
    caller.abort(new Error('the pool was full for too long'));
    return connection;
  });
  expect(await send()).toBe(true);
  await store.loadLease();
  expect(connection.query).toHaveBeenCalledTimes(2);
});
