// The rules of the journal in the checkpoint store (src/library/instances/journal/README.md), with whole instances in virtual time.

import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { decodeRecord } from '../../../src/library/instances/journal/record.ts';
import { isHeld } from '../../../src/shared/coordination/locks/lock.ts';
import { LockTable } from '../../../src/shared/coordination/locks/lock-table.ts';
import { JournaledService, type Replica } from './leased-service.ts';
import { Sum } from './virtual-service.ts';

const FOREVER = { waitMs: Number.POSITIVE_INFINITY };
const HOUR_MS = 3_600_000;
const FAULTS = ['down', 'hanging', 'read-only'] as const;

function killAll(service: JournaledService, nodes: readonly Replica[]): Promise<unknown> {
  return service.done(Promise.all(nodes.map(node => node.kill())));
}

function problemsOf(node: Replica): string[] {
  return node.health().problems.map(({ name }) => name);
}

describe('J1: nothing takes effect before the store has it', () => {
  test.each([1, 2, 3, 7])('a crash of all %i instances loses nothing', async count => {
    const service = new JournaledService();
    const nodes = await service.cluster(count);
    const last = nodes.at(-1)!;
    const upsert = (id: string) =>
      last.schedules.upsert(id, { handler: 'mail', at: service.clock.wall() + HOUR_MS });
    await service.done(
      Promise.all([upsert('kept'), upsert('cancelled'), last.session().propose(3)]),
    );
    await service.done(
      Promise.all([last.schedules.remove('cancelled'), last.map('m').set('k', 1), last.propose(4)]),
    );
    await killAll(service, nodes);
    const [next] = await service.cluster(1);
    expect(await service.sumOn(next)).toBe(7);
    expect(await service.done(next.map('m').get('k'))).toBe(1);
    expect((await service.done(next.schedules.list())).map(({ name }) => name)).toEqual(['kept']);
    expect(service.errors).toEqual([]);
  });

  test.each(FAULTS)('a single instance shows no write while the store is %s', async fault => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    service.store.fault = fault;
    const write = node.propose(1, { timeoutMs: 2000 });
    await expect(service.done(write)).rejects.toMatchObject({
      code: 'TIMEOUT',
      outcome: 'unknown',
      message: expect.stringContaining('wait for the journal'),
    });
    expect(node.localRead(({ value }) => value)).toBe(0);
    expect(problemsOf(node)).toContain('JOURNAL_FAILING');
    service.store.fault = null;
    expect(await service.done(node.propose(10))).toBe(11);
    await service.clock.advance(1000);
    expect(node.health().verdict).toBe('healthy');
  });

  test('an append with an unknown outcome is applied once', async () => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    service.store.fault = 'slow to confirm';
    service.clock.after(100, () => void (service.store.fault = null));
    expect(await service.done(node.propose(1))).toBe(1);
    await killAll(service, [node]);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(1);
  });

  test('concurrent calls share an append, and renewals wait for none', async () => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    const appendsFor = async (work: () => Promise<unknown>) => {
      const before = service.journal.records.length;
      await work();
      return service.journal.records.length - before;
    };
    expect(
      await appendsFor(() =>
        service.done(Promise.all(Array.from({ length: 64 }, () => node.propose(1)))),
      ),
    ).toBe(1);
    const lock = await service.done(node.lock('a', { ttlMs: 60_000 }));
    // One for each five seconds, where the lock clock alone writes five entries a second.
    expect(await appendsFor(() => service.clock.advance(120_000))).toBeLessThan(30);
    expect(isHeld(lock)).toBe(true);
  });

  test('the expiry of a lock is stored before its waiter gets it', async () => {
    const service = new JournaledService();
    const [leader, , dying] = await service.cluster(3);
    await service.done(dying.lock('a', { ttlMs: 2000 }));
    await service.done(dying.kill());
    const lock = await service.done(leader.lock('a', FOREVER));
    const stored = decodeRecord(service.journal.records.at(-1)!).last;
    expect(stored).toBe(leader.report().raft.appliedIndex);
    expect(isHeld(lock)).toBe(true);
  });

  test('a command that breaks apply() is skipped in the replay too', async () => {
    const service = new JournaledService();
    const machine = () => {
      const sum = new Sum();
      sum.apply = amount => {
        sum.value += amount;
        if (amount === 13) throw new TypeError('a bug');
        return sum.value;
      };
      return sum;
    };
    const [node] = await service.cluster(1, { machine: machine() });
    await service.done(Promise.allSettled([1, 13, 2].map(amount => node.propose(amount))));
    await killAll(service, [node]);
    expect(await service.sumOn((await service.cluster(1, { machine: machine() }))[0])).toBe(3);
  });
});

describe('J2: the fence', () => {
  test('an append that arrives after the takeover is refused', async () => {
    const service = new JournaledService();
    const [old] = await service.cluster(1);
    const { appendJournal } = old.store;
    const late: (() => void)[] = [];
    old.store.appendJournal = (...args) =>
      new Promise(done => late.push(() => done(appendJournal(...args))));
    const write = old.propose(1, { timeoutMs: 60_000 });
    write.catch(() => {});
    await service.clock.advance(100);
    old.store.fault = 'down';
    const [next] = await service.cluster(1);
    old.store.fault = null;
    for (const arrive of late) arrive();
    await expect(service.done(write)).rejects.toMatchObject({ outcome: 'unknown' });
    expect(await service.sumOn(next)).toBe(0);
  });

  test('a record that arrives between the load and the fence is loaded after all', async () => {
    const service = new JournaledService();
    const [old] = await service.cluster(1);
    await service.done(old.propose(1));
    const record = service.journal.records.pop()!;
    await killAll(service, [old]);
    const { load } = service.store;
    service.store.load = options => {
      service.journal.append(record);
      return load(options);
    };
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(1);
  });

  test('no cluster starts until its fence is stored', async () => {
    const service = new JournaledService();
    await killAll(service, await service.cluster(1));
    const { append } = service.journal;
    service.journal.append = () => {
      throw new Error('no room');
    };
    const [next] = await service.group(1);
    await service.clock.advance(30_000);
    expect(next.health().isReady).toBe(false);
    service.journal.append = append;
    await service.done(next.ready);
  });
});

describe('J3: checkpoints', () => {
  test('a checkpoint is due when the journal has grown, and older records are pruned', async () => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    const writeFor = async (count: number) => {
      for (let i = 0; i < count; i++) {
        await service.done(node.map('m').set('k', 'x'.repeat(10_000)));
        await service.clock.advance(1000);
      }
    };
    await writeFor(20);
    expect(node.metrics().checkpoints).toBe(1);
    await writeFor(100);
    expect(node.metrics().checkpoints).toBe(5);
    expect(service.journal.records.length).toBeLessThan(60);
    await service.done(node.propose(1));
    await killAll(service, [node]);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(1);
  });

  test.each([0, 50])('short processes prune the journal too, with saves of %i ms', async ms => {
    const service = new JournaledService();
    if (ms > 0) service.store.gate = () => new Promise(done => service.clock.after(ms, done));
    const sizes = [];
    for (let i = 0; i < 10; i++) {
      const [node] = await service.cluster(1);
      await service.done(node.propose(1));
      await service.done(node.close());
      sizes.push(service.journal.records.length);
    }
    expect(sizes.at(-1)).toBeLessThanOrEqual(sizes[3]!);
  });

  test.each([1500, 2500])('the checkpoint before the newest loses nothing: %i ms', async ms => {
    const service = new JournaledService({ everyMs: 1000 });
    const [node] = await service.cluster(1);
    const checkpoints = [];
    for (let i = 0; i < 5; i++) {
      // Two records, because the last one is never pruned.
      await service.done(node.propose(1));
      await service.done(node.propose(1));
      await service.clock.advance(ms);
      checkpoints.push(service.store.newest);
    }
    await killAll(service, [node]);
    service.store.newest = checkpoints.at(-2)!;
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(10);
  });

  test.each([
    ['everything', true],
    ['the checkpoint and the lease', false],
  ])('a store that has lost %s is saved again, and reported', async (_, losesJournal) => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    await service.done(node.propose(1));
    // This method is optional, and would reveal the loss too.
    Object.assign(node.store, { hasCheckpoint: undefined });
    Object.assign(service.store, { newest: null, lease: null });
    if (losesJournal) service.journal.records = [];
    await service.clock.advance(3000);
    expect(problemsOf(node)).toEqual(['STORE_LOST_DATA']);
    await service.done(node.propose(2));
    await killAll(service, [node]);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
  });

  test('a store that has lost only the checkpoint is saved again, and reported', async () => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    await service.done(node.propose(1));
    service.store.newest = null;
    await service.clock.advance(4000);
    expect(problemsOf(node)).toEqual(['STORE_LOST_DATA']);
    await service.done(node.propose(2));
    await killAll(service, [node]);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
  });

  test('a cluster that finds a journal without a checkpoint reports the loss', async () => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    await service.done(node.propose(1));
    await killAll(service, [node]);
    service.store.newest = null;
    expect(problemsOf((await service.cluster(1))[0])).toEqual(['STORE_LOST_DATA']);
  });

  test('an emptied journal is noticed at the next write', async () => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    await service.done(node.propose(1));
    service.journal.records = [];
    await service.done(node.propose(2));
    expect(problemsOf(node)).toEqual(['STORE_LOST_DATA']);
    await killAll(service, [node]);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
  });

  test('a leader without a journal continues a checkpoint that is ahead of its state', async () => {
    const service = new JournaledService({ everyMs: 100 });
    const [first, ...others] = await service.cluster(3);
    const before = service.store.newest;
    // The followers have the entry, and never learn that it is committed.
    const append = service.journal.append.bind(service.journal);
    vi.spyOn(service.journal, 'append').mockImplementationOnce(record => {
      service.network.isolate(first.id);
      return append(record);
    });
    await service.done(first.propose(1));
    await service.clock.until(() => service.store.newest !== before);
    await service.done(first.kill());
    service.journal.records = [];
    expect(await service.done(others[0].propose(2))).toBe(3);
    expect(service.errors.join()).not.toContain('newer cluster');
    await killAll(service, others);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
  });

  test('an emptied journal is logged as such, however long the next checkpoint takes', async () => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    await service.done(node.propose(1));
    service.journal.records = [];
    service.store.gate = () => new Promise(done => service.clock.after(3000, done));
    await service.done(node.propose(2));
    expect(service.errors).toEqual([expect.stringContaining('has lost data')]);
  });

  test('a checkpoint that fails while the journal works is not reported as a loss', async () => {
    const service = new JournaledService({ everyMs: 1000 });
    const [node] = await service.cluster(1);
    service.store.gate = () => Promise.reject(new Error('no room'));
    await service.done(node.propose(1));
    await service.clock.advance(2000);
    expect(service.errors[0]).toMatch(/The journal has all writes.*no room/);
  });

  test('a backup in the place of the checkpoint is not continued', async () => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    await service.done(node.propose(1));
    const backup = await service.done(node.backup());
    const bytes = await service.done(buffer(backup));
    await service.done(node.propose(10));
    await killAll(service, [node]);
    service.store.newest = { generation: 0, index: backup.index, bytes };
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(1);
  });

  test('a damaged record stops a takeover, and a removed checkpoint is reported', async () => {
    const service = new JournaledService();
    const [node] = await service.cluster(1);
    await service.done(node.propose(1));
    await killAll(service, [node]);
    const { sequence, data } = service.journal.records.at(-1)!;
    data[3]! ^= 1;
    const [next] = await service.group(1);
    await service.clock.advance(20_000);
    expect(next.health().problem).toContain(`record ${sequence} of the journal is damaged`);
    data[3]! ^= 1;
    service.store.newest = null;
    await service.done(next.ready);
    expect(service.errors).toContainEqual(
      expect.stringContaining('does not continue the checkpoint'),
    );
  });
});

describe('an outage of the store', () => {
  const cases = FAULTS.flatMap(fault => [1, 2, 3].map(count => [count, fault] as const));

  test.each(cases)('%i instances wait while it is %s, and then continue', async (count, fault) => {
    const service = new JournaledService();
    const nodes = await service.cluster(count, { snapshotCount: 20, trailingEntries: 5 });
    const lock = await service.done(nodes.at(-1)!.lock('a', { ttlMs: HOUR_MS }));
    const calls: Promise<number>[] = [];
    service.store.fault = fault;
    for (let i = 0; i < 100; i++) {
      calls.push(nodes[i % count]!.propose(1));
      calls.at(-1)!.catch(() => {});
      await service.clock.advance(200);
    }
    const results = await service.done(Promise.allSettled(calls));
    expect(results.filter(({ status }) => status === 'fulfilled')).toEqual([]);
    for (const node of nodes) {
      expect(problemsOf(node)).toEqual(
        expect.arrayContaining(['JOURNAL_FAILING', 'LEASE_EXPIRED']),
      );
      await expect(service.done(node.propose(1))).rejects.toThrow('checkpoint store');
    }
    service.store.fault = null;
    await service.clock.advance(fault === 'hanging' ? 75_000 : 15_000);
    expect([isHeld(lock), nodes[0].health().verdict]).toEqual([true, 'healthy']);
    const sum = await service.done(nodes[0].propose(1));
    await killAll(service, nodes);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(sum);
  });

  test.each(cases.flatMap(one => [0, 6000].map(ms => [...one, ms] as const)))(
    '%i instances stop within ten seconds when it is %s for %i ms, and lose nothing',
    async (count, fault, downMs) => {
      const service = new JournaledService();
      const nodes = await service.cluster(count, { drainMs: 20_000 } as never);
      for (const node of nodes) {
        node.schedule(
          'job',
          '* * * * * *',
          () => new Promise(end => service.clock.after(900, () => end(0))),
        );
        await service.done(node.lock(node.address));
      }
      await service.clock.advance(3000);
      await service.done(nodes[0].propose(1));
      service.store.fault = fault;
      nodes[0].propose(10).catch(() => {});
      await service.clock.advance(downMs);
      expect(await service.msFor(Promise.all(nodes.map(node => node.close())))).toBeLessThan(9000);
      service.store.fault = null;
      expect(await service.sumOn((await service.cluster(1))[0])).toBe(1);
    },
  );

  test('a slow checkpoint is no outage', async () => {
    const service = new JournaledService();
    service.store.gate = () => new Promise(done => service.clock.after(4000, done));
    const nodes = await service.cluster(3);
    await service.done(nodes[0].propose(1));
    await killAll(service, nodes);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(1);
  });

  test.each(FAULTS)(
    'a leader for which alone it is %s hands over to another voter',
    async fault => {
      const service = new JournaledService();
      const nodes = await service.cluster(3);
      nodes[0].store.fault = fault;
      await service.done(nodes[0].propose(1));
      expect(nodes[0].isLeader).toBe(false);
      await service.done(nodes[0].propose(1));
      await killAll(service, nodes);
      expect(await service.sumOn((await service.cluster(1))[0])).toBe(2);
    },
  );

  test('a quorum that has lost the store grants no lock beside its successor', async () => {
    const service = new JournaledService();
    const nodes = await service.cluster(2);
    for (const node of nodes) node.store.fault = 'down';
    const [next] = await service.cluster(1);
    await service.done(next.lock('a', { ttlMs: HOUR_MS }));
    for (const node of nodes)
      await expect(service.done(node.lock('a', { waitMs: 5000 }))).rejects.toThrow('store');
    for (const node of nodes) node.store.fault = null;
    await service.clock.advance(2000);
    expect([service.store.record.cluster, service.store.aside]).toEqual([next.cluster, []]);
  });
});

describe('J5: the time of a takeover', () => {
  test.each([
    // The rest of 5 and 15 seconds is for a real store and a busy machine.
    ['crashes', 4000],
    ['goes silent', 12_500],
  ])('the only instance %s, and stays listed', async (how, msMax) => {
    const service = new JournaledService();
    const [old] = await service.cluster(1);
    await service.done(
      service.done(old.lock('report', { ttlMs: HOUR_MS })).then(lock => lock.release()),
    );
    await (how === 'crashes' ? killAll(service, [old]) : service.silence(old));
    const [next] = await service.group(1, {}, old.list);
    expect(await service.msFor(next.lock('report', FOREVER))).toBeLessThanOrEqual(msMax);
  });

  test('the first write waits for one checkpoint', async () => {
    const service = new JournaledService();
    await killAll(service, await service.cluster(1));
    service.store.gate = () => new Promise(done => service.clock.after(2000, done));
    const [next] = await service.group(1);
    // The save has begun when the writer learns that it needs one.
    const { loadJournal } = next.store;
    next.store.loadJournal = (...args) =>
      new Promise(done => service.clock.after(20, () => done(loadJournal(...args))));
    await service.done(next.propose(1, { timeoutMs: 20_000 }));
    expect(next.metrics().checkpoints).toBe(1);
  });

  test('a holder that only seems to have crashed reads nothing stale', async () => {
    const service = new JournaledService();
    const [old] = await service.cluster(1);
    service.rejecting.add(old.address);
    old.store.fault = 'hanging';
    const [next] = await service.group(1);
    expect(await service.msFor(next.propose(1, { timeoutMs: 10_000 }))).toBeLessThan(5000);
    await expect(service.sumOn(old)).rejects.toMatchObject({ code: 'NO_LEADER' });
  });

  test('a holder that answers the challenge stays, whatever its address does', async () => {
    const service = new JournaledService();
    const [holder] = await service.cluster(1);
    service.rejecting.add(holder.address);
    await service.group(1);
    await service.clock.advance(30_000);
    expect(service.store.record.cluster).toBe(holder.cluster);
  });

  test('only a lock that is held waits, for a full TTL', async () => {
    const service = new JournaledService();
    const [old] = await service.cluster(1);
    const lock = await service.done(old.lock('held', { ttlMs: 30_000 }));
    await service.clock.advance(24_000);
    // The journal lacks the last renewal.
    service.journal.append = () => false;
    await service.clock.advance(9000);
    old.store.fault = 'down';
    delete (service.journal as Partial<typeof service.journal>).append;
    const [next] = await service.cluster(1);
    await service.done(next.lock('free', { waitMs: 0 }));
    expect(await service.msFor(next.lock('held', FOREVER))).toBeGreaterThan(29_000);
    expect(isHeld(lock)).toBe(false);
  });

  test('the lock of a dead process expires in a crash loop', async () => {
    const service = new JournaledService();
    const [first] = await service.cluster(1);
    await service.done(first.lock('a'));
    await killAll(service, [first]);
    let lives = 0;
    for (let isGranted = false; !isGranted && lives < 10; lives++) {
      const [node] = await service.cluster(1);
      isGranted = await service.done(node.lock('a', { waitMs: 3000 }).then(Boolean, () => false));
      await killAll(service, [node]);
    }
    expect(lives).toBeLessThanOrEqual(5);
  });

  test('a lock that its holder has renewed gets a full TTL at the next takeover too', async () => {
    const service = new JournaledService();
    const [survivor, other] = await service.cluster(2);
    await service.done(survivor.lock('a', { ttlMs: 30_000 }));
    const inherit = vi.spyOn(LockTable.prototype, 'inherit');
    onTestFinished(() => inherit.mockRestore());
    await killAll(service, [other]);
    // The second crash follows the first renewal at once, before keep-alives are appended.
    const table = () => inherit.mock.contexts[0] as LockTable | undefined;
    await service.clock.until(() => table()?.hasInherited === false, 20_000);
    await killAll(service, [survivor]);
    const [next] = await service.cluster(1);
    expect(await service.msFor(next.lock('a', FOREVER))).toBeGreaterThan(29_000);
  });
});

describe('J6: two voters', () => {
  test.each([0, 1])(
    'the survivor of a crash of voter %i keeps its lock, run and session',
    async victim => {
      const service = new JournaledService();
      const nodes = await service.cluster(2);
      const survivor = nodes[1 - victim]!;
      const session = survivor.session();
      const lock = await service.done(survivor.lock('a'));
      const attempts: number[] = [];
      survivor.schedules.handle('long', async run => {
        await new Promise(done => service.clock.after(20_000, () => done(null)));
        attempts.push(run.signal.aborted ? 0 : run.attempt);
      });
      await service.done(
        survivor.schedules.upsert('one', { handler: 'long', at: service.clock.wall() }),
      );
      await service.clock.advance(3200);
      const write = session.propose(1);
      await killAll(service, [nodes[victim]!]);
      expect(await service.msFor(Promise.all([write, session.propose(2)]))).toBeLessThanOrEqual(
        5000,
      );
      await service.clock.advance(60_000);
      expect([isHeld(lock), attempts, await service.sumOn(survivor)]).toEqual([true, [1], 3]);
      expect(
        service.errors.filter(text => !/^Unavailable|NO_QUORUM|NO_LEADER|NOT_JOINED/.test(text)),
      ).toEqual([]);
    },
  );

  test.each([0, 1])(
    'the survivor continues within 15 s while voter %i is silent and listed',
    async victim => {
      const service = new JournaledService();
      const nodes = await service.cluster(2);
      await service.done(nodes[victim]!.propose(1));
      await service.silence(nodes[victim]!);
      const survivor = nodes[1 - victim]!;
      expect(await service.msFor(survivor.lock('a', FOREVER))).toBeLessThanOrEqual(15_000);
      expect(await service.sumOn(survivor)).toBe(1);
    },
  );

  test('one of three that leaves a working quorum does not take over', async () => {
    const service = new JournaledService();
    const [leader, other, cutOff] = await service.cluster(3);
    const { cluster } = leader;
    for (const { address } of [leader, other, cutOff]) service.rejecting.add(address);
    service.network.isolate(cutOff.id);
    await service.clock.advance(20_000);
    expect([service.store.record.cluster, await service.done(cutOff.propose(1))]).toEqual([
      cluster,
      1,
    ]);
  });

  test('the store breaks the tie in a partition, and both sides go on', async () => {
    const service = new JournaledService();
    const nodes = await service.cluster(2);
    service.network.isolate(nodes[0].id);
    await service.clock.advance(10_000);
    const { cluster } = service.store.record;
    expect((await service.done(Promise.all(nodes.map(node => node.propose(1))))).sort()).toEqual([
      1, 2,
    ]);
    await service.clock.advance(30_000);
    service.network.healAll();
    await service.clock.until(() =>
      nodes.every(node => node.instances.filter(one => one.votes).length === 2),
    );
    expect([await service.sumOn(nodes[0]), service.store.record.cluster]).toEqual([2, cluster]);
  });
});

describe('J7: silent instances', () => {
  test('two that are listed hold up a takeover, until they are no longer listed', async () => {
    const service = new JournaledService();
    const [survivor, ...others] = await service.cluster(3);
    const { cluster } = survivor;
    for (const node of others) await service.silence(node);
    await service.clock.advance(40_000);
    expect(survivor.cluster).toBe(cluster);
    expect(survivor.health().problem).toContain('remove them from');
    survivor.list.splice(0, 3, survivor.address);
    expect(await service.msFor(survivor.lock('a', FOREVER))).toBeLessThanOrEqual(15_000);
  });

  test('a replacement of two that are listed names the remedy', async () => {
    const service = new JournaledService();
    const nodes = await service.cluster(2);
    for (const node of nodes) await service.silence(node);
    const [next] = await service.group(1, {}, nodes[0].list);
    await service.clock.advance(20_000);
    expect(next.health().problem).toContain('kubectl delete pod --force');
  });

  test('a voter stays in its cluster while the store is down', async () => {
    const service = new JournaledService();
    const nodes = await service.cluster(2);
    const { cluster } = nodes[0];
    service.store.fault = 'down';
    service.network.isolate(nodes[0].id);
    await service.clock.advance(20_000);
    service.network.healAll();
    await service.clock.advance(3000);
    service.store.fault = null;
    await service.done(nodes[0].session().propose(1));
    expect(nodes[0].cluster).toBe(cluster);
  });
});

describe('a store without a journal', () => {
  test('no cluster starts until the store can create the journal', async () => {
    const service = new JournaledService();
    const store = service.store.connect();
    service.store.journal = null;
    const [node] = await service.group(1, { checkpoint: { store } });
    await service.clock.advance(15_000);
    expect(node.health().problem).toContain("can't create its journal");
    expect(node.health().verdict).toBe('unavailable');
    service.store.journal = service.journal;
    await service.done(node.propose(1));
    await killAll(service, [node]);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(1);
  });

  test('an instance that cannot read the journal does not take over', async () => {
    const service = new JournaledService();
    const [first] = await service.cluster(1);
    await service.done(first.propose(1));
    await killAll(service, [first]);
    const [blind] = await service.group(1);
    const { loadJournal } = blind.store;
    blind.store.loadJournal = async () => null;
    await service.clock.advance(40_000);
    expect(blind.health()).toMatchObject({
      isReady: false,
      problem: expect.stringContaining("can't read it"),
    });
    blind.store.loadJournal = loadJournal;
    await service.done(blind.ready);
    expect(await service.sumOn(blind)).toBe(1);
  });

  test('a rolling update that adds the store waits until that has a journal', async () => {
    const service = new JournaledService();
    const old = await service.cluster(3, { checkpoint: undefined as never });
    await service.done(old[0].propose(1));
    service.store.journal = null;
    const [added] = await service.group(1, {}, old[0].list);
    await service.clock.advance(20_000);
    expect(added.health().problem).toContain("can't create its journal");
    expect([added.health().isReady, old[0].instances.length]).toEqual([false, 3]);
    service.store.journal = service.journal;
    await service.done(added.ready);
    for (const node of old) await service.done(node.close());
    await service.done(added.propose(2));
    await killAll(service, [added]);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
  });

  test('a leader that has never seen the journal commits nothing', async () => {
    const service = new JournaledService();
    const [first] = await service.cluster(1);
    const store = { ...service.store.connect(), loadJournal: async () => null };
    const [blind] = await service.cluster(1, { checkpoint: { store } }, first.list);
    void first.close();
    await service.clock.until(() => blind.isLeader);
    await expect(service.done(blind.propose(1))).rejects.toThrow("can't read it");
    expect(blind.localRead(({ value }) => value)).toBe(0);
  });
});
