// What a caller is promised about time: limits that are kept, aborts that are heeded, an end without an
// election.

import { getEventListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import { KontikiError } from '../../../core/base/errors.ts';
import { memoryStorage } from '../../../core/replica/system-storage.ts';
import { memoryTransport } from '../../../core/replica/system-transport.ts';
import { MemoryNetwork } from '../../../core/transport/memory.ts';
import { createNode } from '../../entry/create-node.ts';
import { devCluster } from '../dev/dev-cluster.ts';

class Counter {
  value = 0;
  apply(step: number): number {
    this.value += step;
    return this.value;
  }
  snapshot(): number {
    return this.value;
  }
  restore(value: number): void {
    this.value = value;
  }
}

const counters = { machine: () => new Counter() };

describe('a call', () => {
  test('has a time limit of its own', async () => {
    await using cluster = await devCluster(3, { ...counters, requestTimeoutMs: 60_000 });
    const leader = await cluster.leader();
    const cutOff = cluster.nodes.find(({ id }) => id !== leader.id)!;
    cluster.network.isolate(cutOff.id);
    await expect(cutOff.propose(1, { timeoutMs: 80 })).rejects.toMatchObject({
      outcome: expect.stringMatching(/unknown|not-applied/),
    });
    await expect(cutOff.read(() => 1, { timeoutMs: 80 })).rejects.toMatchObject({
      outcome: 'not-applied',
    });
    await expect(leader.propose(1, { timeoutMs: 0 })).rejects.toMatchObject({
      code: 'INVALID_OPTION',
    });
    expect(await leader.propose(1, { timeoutMs: 30_000 })).toBe(1);
  });

  test('ends when its signal says so, and names the reason', async () => {
    await using cluster = await devCluster(3, counters);
    const leader = await cluster.leader();
    const cutOff = cluster.nodes.find(({ id }) => id !== leader.id)!;
    cluster.network.isolate(cutOff.id);
    const stop = new AbortController();
    const { signal } = stop;
    const waiting = [cutOff.propose(1, { signal }), cutOff.read(() => 1, { signal })];
    stop.abort('enough');
    const errors = await Promise.all(waiting.map(one => one.catch(error => error)));
    expect(errors).toMatchObject([
      { code: 'ABORTED', outcome: 'unknown', cause: 'enough' },
      { code: 'ABORTED', outcome: 'not-applied', cause: 'enough' },
    ]);
    await expect(leader.propose(1, { signal })).rejects.toMatchObject({ outcome: 'not-applied' });
    expect(await cluster.read(({ value }) => value)).toBe(0);
  });
});

test('one signal serves all calls of a service, and is no leak to Node', async () => {
  await using cluster = await devCluster(3, counters);
  const node = await cluster.leader();
  const held = await node.lock('a', { ttlMs: 1000 });
  const stop = new AbortController();
  const { signal } = stop;
  cluster.network.isolate(node.id);
  const begin = () => [
    node.propose(1, { signal }),
    node.read(() => 1, { signal }),
    node.lock('a', { signal }),
    node.elect('b', () => 1, { signal }),
    node.map('c').watch({ signal }).next(),
  ];
  const calls = [...begin(), ...begin(), ...begin()];
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  stop.abort();
  await Promise.allSettled(calls);
  await held.release();
});

test('a signal of one request is let go with its last answer', async () => {
  await using cluster = await devCluster(1, counters);
  const node = cluster.node(1);
  const stop = new AbortController();
  // Node keeps one that is made of others in memory for as long as anybody listens to it.
  const signal = AbortSignal.any([stop.signal]);
  const first = node.propose(1, { signal });
  const second = node.read(({ value }) => value, { signal });
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  await Promise.all([first, second]);
  expect(getEventListeners(signal, 'abort')).toHaveLength(0);
  const waiting = node.map('a').watch({ signal }).next();
  stop.abort();
  expect(await waiting).toMatchObject({ done: true });
});

test('what a caller writes to his error stands in no other one', async () => {
  await using cluster = await devCluster(3, counters);
  const leader = await cluster.leader();
  const cutOff = cluster.nodes.find(({ id }) => id !== leader.id)!;
  cluster.network.isolate(cutOff.id);
  const calls = [1, 2, 3].map(step => cutOff.propose(step, { timeoutMs: 80 }).catch(e => e));
  const [first, ...others] = (await Promise.all(calls)) as KontikiError[];
  const { code, outcome, message, stack } = first!;
  first!.message = `can't pay: ${message}`;
  for (const other of others) {
    expect(other).toBeInstanceOf(KontikiError);
    expect(other).toMatchObject({ name: 'KontikiError', code, outcome, message, stack });
  }
});

test('an id that is a text, as the arguments of a program are, is refused and removes nobody', async () => {
  await using cluster = await devCluster(1);
  const node = cluster.node(1);
  const id = '2' as never;
  const calls = [
    node.members.add(id, { address: 'two', force: true }),
    node.members.replace(id),
    node.members.remove(id),
    node.members.move(id, 'two'),
    node.changeMembership([{ kind: 'remove', node: id }]),
    node.transferLeadership(id),
  ];
  for (const call of calls) {
    await expect(call).rejects.toMatchObject({ code: 'INVALID_OPTION', outcome: 'not-applied' });
  }
});

describe('a node that is closed', () => {
  test('hands over first, so that the others go on in the next term', async () => {
    const network = new MemoryNetwork({ schedule: setImmediate });
    const peers = { 1: 'one', 2: 'two', 3: 'three' };
    const start = (id: number) => {
      const where = { peers, storage: memoryStorage(), transport: memoryTransport(network) };
      return createNode({ id, machine: new Counter(), ...where, electionMs: 500 });
    };
    const nodes = await Promise.all([1, 2, 3].map(start));
    await nodes[0]!.propose(1);
    const leader = nodes.find(({ isLeader }) => isLeader)!;
    const { currentTerm } = leader.report().raft;
    const others = nodes.filter(node => node !== leader);
    await Promise.all([leader.close(), leader.close()]);
    const next = others.find(({ isLeader }) => isLeader);
    expect(next?.report().raft.currentTerm).toBe(currentTerm + 1);
    expect(await others[0]!.propose(1)).toBe(2);
    await Promise.all(others.map(node => node.close()));
  });
});
