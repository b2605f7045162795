import { beforeEach, expect, test, vi } from 'vitest';
import { KontikiError } from '../../core/base/errors.ts';
import { migrateWhenFree } from './migrate-when-free.ts';

const { lock, warn } = vi.hoisted(() => ({ lock: vi.fn(), warn: vi.fn() }));
vi.mock('../sqlite/drivers/libsql/migration-lock.ts', () => ({ migrate: lock }));
vi.mock('../sqlite/drivers/node-client.ts', () => ({ clientOf: () => ({ warn }) }));
vi.mock('node:timers/promises', () => ({ setTimeout: async () => {} }));

const node = {} as never;
const lost = new KontikiError('LOCK_LOST', 'not-applied', 'the lock is lost.');

beforeEach(() => void vi.resetAllMocks());

test('a lock that is lost before the callback is asked for again, with a line in the log', async () => {
  lock.mockRejectedValueOnce(lost).mockImplementation((_, callback) => callback());
  expect(await migrateWhenFree(node, () => 'migrated')).toBe('migrated');
  expect(warn).toHaveBeenCalledOnce();
});

test('a callback that has begun does not run again', async () => {
  lock.mockImplementation((_, callback) => callback());
  await expect(migrateWhenFree(node, () => Promise.reject(lost))).rejects.toBe(lost);
  expect(lock).toHaveBeenCalledOnce();
});

test('a closed node ends the wait', async () => {
  lock.mockRejectedValue(new KontikiError('STOPPED', 'not-applied', 'the node is closed.'));
  await expect(migrateWhenFree(node, () => {})).rejects.toMatchObject({ code: 'STOPPED' });
});
