import { expect, test, vi } from 'vitest';
import { StoreSize } from './store-size.ts';
import { systemMemberHost } from './system-host.ts';

test('changes that may fill the quota are written at once, and count right after', async () => {
  let inUseBytes = 60;
  const flush = vi.fn(async () => ({ term: 1, index: 1 }));
  const kv = { backlogBytes: 30, flush, size: () => ({ totalBytes: 200, inUseBytes }) };
  const size = new StoreSize(systemMemberHost.clock, kv);
  expect([size.isBelow(100), flush.mock.calls.length]).toEqual([true, 0]);
  kv.backlogBytes = 50;
  expect([size.isBelow(100), size.isBelow(100), flush.mock.calls.length]).toEqual([true, true, 1]);
  inUseBytes = 110;
  await new Promise(setImmediate);
  expect(size.isBelow(100)).toBe(false);
});
