import { expect, onTestFinished, test, vi } from 'vitest';
import { memoryStorage } from '../../../core/replica/system-storage.ts';
import { memoryTransport, tcpTransport } from '../../../core/replica/system-transport.ts';
import { MemoryNetwork } from '../../../core/transport/memory.ts';
import { createNode } from '../../entry/create-node.ts';

const kinds = () => {
  const network = new MemoryNetwork({ schedule: setImmediate, now: () => 0 });
  return { storage: memoryStorage(), transport: memoryTransport(network) };
};
const machine = { apply: (): unknown => Promise.resolve(1), snapshot: () => 1, restore() {} };

/** Resolves to the next process warning, which is not printed. */
function nextWarning(): Promise<{ name: unknown; message: unknown }> {
  return new Promise(resolve => {
    const emitted = vi.spyOn(process, 'emitWarning');
    emitted.mockImplementation((message, name) => resolve({ name, message }));
    onTestFinished(() => emitted.mockRestore());
  });
}

test('a node without a logger tells its process why it has failed', async () => {
  const node = await createNode({ id: 1, peers: { 1: 'one' }, machine, ...kinds() });
  const warned = nextWarning();
  await node.propose(1 as never).catch(() => {});
  const { name, message } = await warned;
  expect(name).toBe('KontikiWarning');
  expect(message).toContain('node 1 has failed: MACHINE_FAILED: apply() returned a promise');
});

test('a node without a logger tells its process after a while why it is not ready', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  try {
    const node = await createNode({ id: 1, peers: { 1: 'one', 2: 'two' }, ...kinds() });
    const warned = nextWarning();
    await vi.advanceTimersByTimeAsync(10_000);
    const { message } = await warned;
    expect(message).toContain('node 1 is not ready: the node is waiting to join a cluster');
    expect(message).toContain('nobody listens at two');
    await node.close();
  } finally {
    vi.useRealTimers();
  }
});

test.each([
  ['a named node', { id: 1, peers: { 1: '127.0.0.1:1' }, storage: memoryStorage() }],
  ['an instance', { instances: ['127.0.0.1:1'], address: '127.0.0.1:1', foundersMin: 1 }],
])('%s refuses an unprotected peer port, also where nobody reads a log', async (_, place) => {
  const transport = tcpTransport({ listen: '0.0.0.0:1' });
  await expect(createNode({ ...place, transport } as never)).rejects.toMatchObject({
    code: 'INVALID_OPTION',
    message: expect.stringContaining('anyone who reaches 0.0.0.0:1 could read'),
  });
});
