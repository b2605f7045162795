// The cost of the library's calls, counted in buffers, promises and listeners. No clock decides.

import { promiseHooks } from 'node:v8';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import { Slab } from '../../../core/base/slab.ts';
import { SESSION_PREFIX } from '../../../core/engine/driver/apply/sessions.ts';
import type { Machine } from '../../../core/engine/driver/machine.ts';
import { TypedMachine } from '../machine/typed-machine.ts';

const CALLS = 200;
let cluster: NodeCluster;
let node: Awaited<ReturnType<NodeCluster['leader']>>;

beforeEach(async () => {
  cluster = new NodeCluster();
  await cluster.start(1, { with: [1], options: { snapshotCount: 100_000 } });
  node = await cluster.leader();
  await cluster.run(node.ready);
});

afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.close();
});

const many = <T>(call: (i: number) => Promise<T>) =>
  cluster.run(Promise.all(Array.from({ length: CALLS }, (_, i) => call(i))));

function expectSharedBuffers(arrays: readonly Uint8Array[]) {
  expect(arrays.length).toBeGreaterThanOrEqual(CALLS);
  expect(new Set(arrays.map(({ buffer }) => buffer)).size).toBeLessThan(CALLS / 10);
}

/** The promises that a call creates before it returns. */
async function promisesOf(call: () => Promise<unknown>) {
  let count = 0;
  const stop = promiseHooks.onInit(() => count++);
  const answer = call();
  stop();
  await cluster.run(answer);
  return count;
}

test('the commands of maps, locks and fenced proposals share their buffers', async () => {
  const lock = await cluster.run(node.lock('fence'));
  const propose = vi.spyOn(node.commands, 'propose');
  await many(i => node.map('settings').set(`key ${i}`, { i }));
  await many(i => node.lock(`lock ${i}`));
  await many(() => node.propose(1, { lock }));
  expectSharedBuffers(propose.mock.calls.map(([data]) => data));
});

test('the records of sessions are encoded only when they are read, into shared buffers', async () => {
  const commit = vi.spyOn(TypedMachine.prototype, 'commit');
  const copy = vi.spyOn(Slab.prototype, 'copyOf');
  await many(() => node.session().propose(1));
  copy.mockClear();
  const records = [...(commit.mock.contexts[0] as Machine).bookkeeping(SESSION_PREFIX)];
  expect(copy).toHaveBeenCalledTimes(CALLS);
  expectSharedBuffers(records.map(([, value]) => value));
});

test('a write to a map is encoded as UTF-8 once', async () => {
  const encode = vi.spyOn(TextEncoder.prototype, 'encodeInto');
  await many(i => node.map('settings').set(`key ${i}`, 'blue'));
  expect(encode.mock.calls.filter(([text]) => text.includes('blue'))).toHaveLength(CALLS);
});

test('writes to a map share one reply, which is not parsed', async () => {
  const parse = vi.spyOn(JSON, 'parse');
  await many(i => node.map('settings').set(`key ${i}`, i));
  expect(parse).not.toHaveBeenCalledWith('true');
});

test('a call creates few promises', async () => {
  expect(await promisesOf(() => node.propose(1))).toBe(1);
  expect(await promisesOf(() => node.session().propose(1))).toBe(1);
  expect(await promisesOf(() => node.map('settings').set('key', 1))).toBeLessThanOrEqual(3);
  expect(await promisesOf(() => node.lock('name'))).toBeLessThanOrEqual(11);
});

test('lost locks are counted without a listener on their signals', async () => {
  const listen = vi.spyOn(AbortSignal.prototype, 'addEventListener');
  const [released, ...held] = await many(i => node.lock(`lock ${i}`, { ttlMs: 1000 }));
  expect(listen).not.toHaveBeenCalled();
  await cluster.run(released!.release());
  vi.spyOn(node.commands, 'propose').mockImplementation(() => {});
  await cluster.clock.advance(2000);
  expect(held.every(({ signal }) => signal.aborted)).toBe(true);
  expect(node.metrics().locksLost).toBe(held.length);
});
