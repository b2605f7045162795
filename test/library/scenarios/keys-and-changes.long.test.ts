// Idempotency keys and changes({ after }), on whole nodes in virtual time.

import { describe, expect, test } from 'vitest';
import type { Change } from '../../../src/library/entry/index.ts';
import { MemoryBackups } from '../../support/memory-backups.ts';
import { Counter, NodeCluster, type Start } from '../../support/node-cluster.ts';
import { Store } from '../instances/memory-store.ts';
import { Service } from '../instances/virtual-service.ts';

const ALL = [1, 2, 3];
const GONE = { code: 'READER_TOO_SLOW', message: expect.stringContaining('no longer has') };

/** Refuses 0, and crashes on 13. */
function counter(): Counter {
  const machine = new Counter();
  const { apply } = machine;
  machine.apply = step => {
    if (step === 0) throw new Error(`nothing to add to ${machine.value}`);
    const value = apply(step);
    if (step === 13) throw new TypeError('a bug');
    return value;
  };
  return machine;
}

class Cluster extends NodeCluster {
  readonly #options: Start['options'];

  constructor(options: Start['options'] = {}) {
    super();
    this.#options = { heartbeatMs: 200, electionMs: 600, ...options };
  }

  async up(...ids: number[]): Promise<this> {
    for (const id of ids)
      await this.start(id, { with: ALL, options: { ...this.#options, machine: counter() } });
    return this;
  }

  add(id: number, step: number, key?: string): Promise<number> {
    return this.run(this.node(id).propose(step, { key }));
  }

  /** Thirty commands make every running node write a snapshot. */
  async addMany(count = 30): Promise<void> {
    for (let i = 0; i < count; i++) await this.add(1, 1);
    await this.clock.advance(500);
  }

  async take(stream: AsyncIterator<Change<number, number>>, count: number) {
    const changes: Change<number, number>[] = [];
    while (changes.length < count) changes.push((await this.run(stream.next())).value);
    return changes;
  }
}

describe('an idempotency key', () => {
  test('gives the first result on any node, also before the node is ready and after snapshots', async () => {
    const cluster = await new Cluster().up(...ALL);
    const early = ALL.map(id => cluster.node(id).propose(5, { key: 'a' }));
    expect(await cluster.run(Promise.all(early))).toEqual([5, 5, 5]);
    await cluster.addMany();
    await cluster.stop(...ALL);
    await cluster.up(...ALL);
    expect(await cluster.add(3, 5, 'a')).toBe(5);
    expect(await cluster.add(3, 5, 'b')).toBe(40);
  });

  test('an error with an unknown outcome advises a retry with the key, and nothing else', async () => {
    const cluster = await new Cluster().up(...ALL);
    await cluster.add(1, 1);
    const leader = await cluster.leader();
    cluster.network.isolate(leader.id);
    const failure = leader.propose(5, { key: 'a' }).catch(error => error);
    const { outcome, text } = await cluster.run(failure);
    expect(outcome).toBe('unknown');
    expect(text).toMatch(/Retry it with the same key, so that it is applied only once\.$/);
    expect(text).not.toContain('session');
  });

  test('repeats a refusal, is refused for another command, and survives a rebuild', async () => {
    const cluster = await new Cluster().up(...ALL);
    await expect(cluster.add(1, 0, 'a')).rejects.toThrow('nothing to add to 0');
    await cluster.add(1, 1, 'b');
    await expect(cluster.add(2, 0, 'a')).rejects.toThrow('nothing to add to 0');
    await expect(cluster.add(2, 2, 'b')).rejects.toMatchObject({
      code: 'KEY_REUSED',
      outcome: 'not-applied',
    });
    for (const id of [1, 2]) await expect(cluster.add(id, 13, 'c')).rejects.toThrow('a bug');
    expect([await cluster.add(3, 1, 'b'), await cluster.add(3, 1)]).toEqual([1, 2]);
  });

  test('is not used up by a lost lock, and outlasts the lock', async () => {
    const cluster = await new Cluster().up(...ALL);
    const node = await cluster.leader();
    const lost = await cluster.run(node.lock('l'));
    await cluster.run(lost.release());
    const fenced = (lock: typeof lost) => cluster.run(node.propose(1, { key: 'a', lock }));
    await expect(fenced(lost)).rejects.toMatchObject({ code: 'LOCK_LOST' });
    expect(await fenced(await cluster.run(node.lock('l')))).toBe(1);
    expect(await fenced(lost)).toBe(1);
  });

  test('is in a backup', async () => {
    const store = new MemoryBackups();
    const cluster = await new Cluster({ backups: { store } }).up(...ALL);
    await cluster.add(1, 5, 'a');
    await cluster.run(cluster.run(cluster.node(1).backup()).then(backup => store.save(backup)));
    await cluster.stop(...ALL);
    cluster.wipe(...ALL);
    await cluster.up(...ALL);
    await cluster.run(cluster.node(2).ready, 60_000);
    expect(await cluster.add(2, 5, 'a')).toBe(5);
  });

  test('works at every instance, and is in a checkpoint', async () => {
    const service = new Service();
    const options = {
      voters: 3,
      anyReplicaCount: true,
      checkpoint: { store: new Store().connect() },
    } as const;
    const nodes = await service.start(6, options);
    for (const node of nodes) expect(await service.done(node.propose(5, { key: 'a' }))).toBe(5);
    await service.done(Promise.all(nodes.map(node => node.close())));
    const [next] = await service.start(1, options);
    expect(await service.done(next.propose(5, { key: 'a' }))).toBe(5);
  });

  test.each(['', 'k'.repeat(256), 7, ['a']])('%# is no key', async key => {
    const cluster = await new Cluster().up(1);
    await expect(cluster.add(1, 5, key as string)).rejects.toMatchObject({
      code: 'INVALID_OPTION',
    });
  });
});

describe('changes({ after })', () => {
  test('resumes on another node and after a restart, without retries, refusals or a rebuild', async () => {
    const cluster = await new Cluster({ snapshotCount: 1000 }).up(...ALL);
    for (const key of ['a', 'b', 'b', 'c']) await cluster.add(1, 1, key);
    for (const step of [0, 13]) await cluster.add(1, step).catch(() => {});
    const [first] = await cluster.take(cluster.node(1).changes({ after: 0 }), 1);
    await cluster.stop(2);
    await cluster.up(2);
    const streams = [2, 3].map(id =>
      cluster.node(id).changes({ after: first!.index, bufferMax: 3 }),
    );
    await cluster.add(1, 1);
    for (const stream of streams)
      expect((await cluster.take(stream, 3)).map(({ result }) => result)).toEqual([2, 3, 4]);
  });

  test('continues from the last change before a snapshot, and from no earlier one', async () => {
    const cluster = await new Cluster().up(...ALL);
    await cluster.addMany(2);
    const [first, last] = await cluster.take(cluster.node(1).changes({ after: 0 }), 2);
    for (let i = 0; i < 30; i++) await cluster.run(cluster.node(1).map('other').set('key', i));
    // The snapshot of close() would include the history.
    await cluster.run(cluster.node(1).kill());
    await cluster.up(1);
    const gone = cluster.node(1).changes({ after: first!.index });
    await expect(gone.next()).rejects.toMatchObject(GONE);
    const stream = cluster.node(1).changes({ after: last!.index });
    await cluster.add(1, 1);
    expect(await cluster.take(stream, 1)).toMatchObject([{ result: 3 }]);
  });

  test('at a node that lags repeats nothing, and fails if a snapshot skips changes', async () => {
    const cluster = await new Cluster().up(...ALL);
    await cluster.addMany(1);
    await cluster.stop(3);
    await cluster.clock.advance(3000);
    await cluster.addMany();
    const all = await cluster.take(cluster.node(1).changes({ after: 0 }), 31);
    await cluster.up(3);
    const [behind, ahead] = [0, 30].map(i => cluster.node(3).changes({ after: all[i]!.index }));
    await expect(cluster.run(behind!.next())).rejects.toMatchObject(GONE);
    await cluster.add(1, 1);
    expect(await cluster.take(ahead!, 1)).toMatchObject([{ result: 32 }]);
  });

  test('has the last 10,000 changes', async () => {
    const cluster = await new Cluster({ snapshotCount: 100_000 }).up(...ALL);
    const node = await cluster.leader();
    await cluster.add(node.id, 1);
    const [first] = await cluster.take(node.changes({ after: 0 }), 1);
    for (let i = 0; i < 10; i++)
      await cluster.run(Promise.all(Array.from({ length: 1000 }, () => node.propose(1))));
    await expect(node.changes({ after: 0 }).next()).rejects.toMatchObject(GONE);
    const stream = node.changes({ after: first!.index });
    for (let result = 2; result <= 10_001; result++)
      expect((await stream.next()).value?.result).toBe(result);
  });

  test('at an instance has the changes since it joined', async () => {
    const service = new Service();
    const [voter] = await service.start(4, { voters: 3 });
    const [added] = await service.start(1, { voters: 3 });
    for (const step of [1, 2]) await service.done(voter.propose(step));
    const stream = added.changes({ after: 0 });
    for (const result of [1, 3])
      expect((await service.done(stream.next())).value?.result).toBe(result);
  });

  test('fails after a write that instances have lost', async () => {
    const service = new Service();
    const options = { anyReplicaCount: true };
    const [old] = await service.start(1, options);
    const stream = old.changes({ after: 0 });
    await service.done(old.propose(1));
    const { value: lost } = await stream.next();
    await service.done(old.kill());
    const [next] = await service.start(1, options);
    expect(await service.done(next.read(({ value }) => value))).toBe(0);
    await expect(next.changes({ after: lost!.index }).next()).rejects.toMatchObject(GONE);
  });

  test.each([-1, 1.5, '3'])('refuses %j', async after => {
    const cluster = await new Cluster().up(1);
    expect(() => cluster.node(1).changes({ after: after as number })).toThrow('after is');
  });
});

test('calls refuse an unknown option', async () => {
  const cluster = await new Cluster().up(...ALL);
  const node = await cluster.leader();
  expect(() => node.changes({ from: 1 } as never)).toThrow('no option from');
  expect(() => node.session({ timeout: 1 } as never)).toThrow('Did you mean timeoutMs?');
  await expect(node.read(() => 0, { stale: true } as never)).rejects.toThrow('no option stale');
  await expect(node.members.remove(2, { forse: true } as never)).rejects.toThrow('mean force?');
});
