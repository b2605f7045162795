// No callback runs in the AsyncLocalStorage context of an unrelated caller.

import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import {
  createNode,
  devCluster,
  type KontikiNode,
  MemoryNetwork,
  memoryStorage,
  memoryTransport,
} from '../../entry/index.ts';

const tenant = new AsyncLocalStorage<string>();
const machine = { apply: (_: number) => tenant.getStore(), snapshot: () => 0, restore() {} };
const PATIENT = { requestTimeoutMs: 15_000 };
const common = () => ({
  ...PATIENT,
  machine,
  transport: memoryTransport(new MemoryNetwork({ schedule: setImmediate })),
});

test.each<[string, () => Promise<KontikiNode<typeof machine>>]>([
  [
    'a node',
    () => createNode({ ...common(), id: 1, peers: { 1: 'a:1' }, storage: memoryStorage() }),
  ],
  ['an instance', () => createNode({ ...common(), instances: ['127.0.0.1:7000'], foundersMin: 1 })],
])('%s applies in its own context, and calls back in that of each caller', async (_, open) => {
  await using node = await tenant.run('node', open);
  await node.ready;
  const asBoth = <T>(call: () => Promise<T>) =>
    Promise.all(['a', 'b'].map(name => tenant.run(name, call)));
  expect(await asBoth(() => node.propose(1))).toEqual(['node', 'node']);
  expect(await asBoth(() => node.read(() => tenant.getStore()))).toEqual(['a', 'b']);
  expect(await asBoth(() => node.elect('e', () => tenant.getStore()))).toEqual(['a', 'b']);
  const locks = await asBoth(() => node.lock(tenant.getStore()!));
  const aborted: unknown[] = [];
  for (const { signal } of locks)
    signal.addEventListener('abort', () => aborted.push(tenant.getStore()));
  await node.kill();
  expect(aborted.sort()).toEqual(['a', 'b']);
});

test('a leader listener runs in the context that added it', async () => {
  await using cluster = await devCluster(3, PATIENT);
  const leader = await cluster.leader();
  const other = cluster.nodes.find(node => node !== leader)!;
  const heard = new Promise(resolve =>
    tenant.run('listener', () => other.onLeaderChange(() => resolve(tenant.getStore()))),
  );
  await tenant.run('request', () => leader.close());
  expect(await heard).toBe('listener');
});
