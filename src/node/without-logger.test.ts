import { once } from 'node:events';
import { expect, test, vi } from 'vitest';
import { memoryStorage } from '../replica/system-storage.ts';
import { memoryTransport } from '../replica/system-transport.ts';
import { MemoryNetwork } from '../transport/memory.ts';
import { createNode } from './create-node.ts';

const kinds = () => {
  const network = new MemoryNetwork({ schedule: setImmediate, now: () => 0 });
  return { storage: memoryStorage(), transport: memoryTransport(network) };
};
const machine = { apply: () => Promise.resolve(1), snapshot: () => 1, restore() {} };

test('a node without a logger tells its process why it has failed', async () => {
  const node = await createNode({ id: 1, peers: { 1: 'one' }, machine, ...kinds() });
  const warned = once(process, 'warning');
  await node.propose(1 as never).catch(() => {});
  const [{ name, message }] = await warned;
  expect(name).toBe('KontikiWarning');
  expect(message).toContain('node 1 has failed: MACHINE_FAILED: apply() returned a promise');
});

test('and, after a while, why it is not ready', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  try {
    const node = await createNode({ id: 1, peers: { 1: 'one', 2: 'two' }, ...kinds() });
    const warned = once(process, 'warning');
    await vi.advanceTimersByTimeAsync(10_000);
    const [{ message }] = await warned;
    expect(message).toContain('node 1 is not ready: the node waits for its place in a cluster');
    expect(message).toContain('nobody listens at two');
    await node.close();
  } finally {
    vi.useRealTimers();
  }
});
