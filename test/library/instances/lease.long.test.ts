// The rules of the lease in the checkpoint store (docs/adr/0036), with whole instances in virtual time.

import { describe, expect, test } from 'vitest';
import { memoryTransport } from '../../../src/library/entry/index.ts';
import { isHeld } from '../../../src/shared/coordination/locks/lock.ts';
import { LeasedService, type Replica } from './leased-service.ts';
import { Store } from './memory-store.ts';

const NO_STORE = { checkpoint: undefined as never };
const FOREVER = { waitMs: Number.POSITIVE_INFINITY };

/** Writes on every node for a while, and fails if a write is held up. */
async function expectWorking(service: LeasedService, nodes: Replica[], ms: number) {
  for (const end = service.clock.now() + ms; service.clock.now() < end;) {
    await service.done(Promise.all(nodes.map(node => node.propose(0, { timeoutMs: 100 }))));
    await service.clock.advance(700);
  }
}

describe('rule renewal: renewal and release', () => {
  test('isolated replicas without mailboxes run each job once', async () => {
    const service = new LeasedService();
    const { sendMessage, takeMessages, ...store } = service.store.connect();
    const nodes = (
      await Promise.all([1, 2, 3].map(() => service.group(1, { checkpoint: { store } })))
    ).flat();
    const dues: number[] = [];
    const every = { cron: '* * * * * *', missed: 'run-all', drainMs: 1000 } as const;
    for (const node of nodes) node.schedule('job', every, run => void dues.push(+run.due));
    await service.clock.advance(30_000);
    const [holder, ...others] = nodes.toSorted((a, b) => b.cluster - a.cluster);
    for (const standby of others) {
      expect(standby.health().problem).toMatch(
        `is a standby. It can't reach the cluster of ${holder!.name}`,
      );
      const calls = [
        standby.propose(1),
        standby.map('m').get('k'),
        standby.lock('a', { waitMs: 0 }),
      ];
      expect(await service.msFor(Promise.allSettled(calls))).toBeLessThan(500);
      for (const call of calls)
        await expect(call).rejects.toMatchObject({
          code: 'NO_LEADER',
          outcome: 'not-applied',
          message: expect.stringContaining('standby'),
        });
    }
    await service.done(holder!.close());
    expect(await service.msFor(Promise.race(others.map(({ ready }) => ready)))).toBeLessThan(2000);
    await service.clock.advance(5000);
    expect(dues.length).toBeGreaterThan(30);
    expect(dues).toEqual(dues.map((_, i) => dues[0]! + 1000 * i));
    expect(service.errors).toEqual([]);
  });

  test.each(['down', 'hanging'] as const)(
    'another voter renews if the store is %s for the leader',
    async fault => {
      const service = new LeasedService();
      const nodes = await service.cluster(3);
      const [standby] = await service.group(1);
      nodes[0].store.fault = nodes[1].store.fault = fault;
      await service.clock.advance(15_000);
      await expectWorking(service, nodes, 40_000);
      expect([standby.cluster, nodes[2].isLeader]).toEqual([0, true]);
      expect(service.errors.join()).toContain("can't renew the lease");
    },
  );

  test('only the leader calls the store, and the others learn of its renewals', async () => {
    const service = new LeasedService();
    const [, ...others] = await service.cluster(6, { voters: 3 });
    for (const { store } of others) store.calls = 0;
    await expectWorking(service, others, 25_000);
    expect(others.map(({ store }) => store.calls)).toEqual([0, 0, 0, 0, 0]);
  });

  test('voters without a quorum let the lease expire', async () => {
    const service = new LeasedService();
    const nodes = await service.cluster(3);
    for (const { id } of nodes) service.network.isolate(id);
    const [successor] = await service.cluster(1);
    expect(service.store.record.cluster).toBe(successor.cluster);
  });

  test('the lease is renewed during a slow load of the checkpoint', async () => {
    const service = new LeasedService();
    service.store.load = () => new Promise(done => service.clock.after(40_000, () => done(null)));
    const [first] = await service.group(1);
    await service.clock.advance(3000);
    const [second] = await service.group(1);
    await service.done(first.ready);
    expect(second.health().problem).toContain('standby');
    expect(service.store.record.replaced).toEqual([]);
  });

  test.each([1, 2, 3, 7])(
    'an orderly stop of %i instances releases the lease after the last save',
    async count => {
      const service = new LeasedService();
      const nodes = await service.cluster(count);
      const [standby] = await service.group(1);
      await service.done(nodes[0].propose(5));
      service.store.gate = () => new Promise(done => service.clock.after(4000, done));
      await service.done(Promise.all(nodes.map(node => node.close())));
      service.store.gate = async () => {};
      expect(await service.msFor(standby.lock('a'))).toBeLessThan(2500);
      expect(await service.sumOn(standby)).toBe(5);
      expect(service.errors).toEqual([]);
    },
  );

  test('an instance that stops while cut off does not release the lease of the others', async () => {
    const service = new LeasedService();
    const [, leaver] = await service.cluster(3, { handOverMs: 100 });
    service.network.isolate(leaver.id);
    await service.done(leaver.close());
    expect(service.store.record.state).toBe('running');
  });

  test('a candidate that cannot load the checkpoint leaves the lease to others', async () => {
    const service = new LeasedService();
    const [old] = await service.cluster(1, { cluster: 'a' });
    const [foreign] = await service.group(1, { cluster: 'b' });
    await service.clock.advance(5000);
    expect(foreign.health().problem).toContain('held by the service "a"');
    await service.done(old.close());
    await service.clock.advance(5000);
    expect(foreign.health().problem).toContain('checkpoint of the service "a"');
    await service.cluster(1, { cluster: 'a' });
  });
});

describe('rule takeover: takeover', () => {
  test('without a complete journal the newest state wins, even if its candidate comes later', async () => {
    const service = new LeasedService();
    const [leader] = await service.cluster(1, NO_STORE);
    const [survivor] = await service.cluster(1, {}, leader.list);
    const [standby] = await service.group(1);
    await service.clock.advance(5000);
    await service.done(survivor.propose(7));
    expect(service.store.record.journal).toBe(0);
    survivor.store.fault = 'down';
    await service.done(leader.kill());
    await service.clock.advance(9000);
    survivor.store.fault = null;
    await service.clock.advance(20_000);
    expect(await service.sumOn(survivor)).toBe(7);
    expect(standby.cluster).toBe(0);
    expect(service.errors).toContainEqual(expect.stringContaining('has taken over the lease'));
  });

  test('the wait starts again after a failed store call', async () => {
    const service = new LeasedService();
    await service.done((await service.cluster(1))[0].kill());
    const [next] = await service.group(1);
    await service.clock.advance(3000);
    service.store.fault = 'down';
    await service.clock.advance(1500);
    service.store.fault = null;
    expect(await service.msFor(next.ready)).toBeGreaterThanOrEqual(3600);
  });

  test('a listed peer that is silent blocks a bootstrap although the lease is free', async () => {
    const service = new LeasedService();
    const [one, other] = await service.group(2);
    service.network.isolate(other.id);
    await service.clock.advance(40_000);
    expect([one.cluster, other.cluster, service.store.lease]).toEqual([0, 0, null]);
  });

  test.each([
    ['deleted', () => null],
    ['damaged', (revision: number) => ({ revision, value: '{"version":1,"sta' })],
  ])('a lease that is %s stays with its holder', async (_, spoil) => {
    const service = new LeasedService();
    const nodes = await service.cluster(1);
    const [standby] = await service.group(1);
    for (let i = 0; i < 4; i++) {
      await expectWorking(service, nodes, 4900);
      service.store.lease = spoil(service.store.lease!.revision);
    }
    await expectWorking(service, nodes, 20_000);
    expect(standby.cluster).toBe(0);
  });

  test('a damaged lease without a holder expires, and one of a newer release blocks', async () => {
    const service = new LeasedService();
    service.store.lease = { revision: 3, value: '{"version":2}' };
    const [node] = await service.group(1);
    await service.clock.advance(30_000);
    expect(node.health().problem).toContain('needs a newer release');
    service.store.lease = { revision: 3, value: '' };
    expect(await service.msFor(node.ready)).toBeGreaterThanOrEqual(12_000);
  });

  test('an old state does not replace a checkpoint that cannot be loaded', async () => {
    const service = new LeasedService();
    const [leader, survivor] = await service.cluster(2);
    service.store.load = () => Promise.reject(new Error('too slow'));
    await service.done(leader.kill());
    await service.clock.advance(40_000);
    expect(survivor.health().problem).toContain('too slow');
  });
});

describe('rule freshness: a failing store', () => {
  const FAULTS = ['down', 'hanging', 'read-only'] as const;

  test.each(FAULTS)(
    'a single instance stops while the store is %s, and loses nothing',
    async fault => {
      const service = new LeasedService();
      const [node] = await service.cluster(1);
      await service.done(node.propose(1));
      service.store.fault = fault;
      await service.clock.advance(10_000);
      const error = {
        code: 'NO_LEADER',
        outcome: 'not-applied',
        message: expect.stringContaining('the store fails'),
      };
      await expect(service.done(node.propose(10))).rejects.toMatchObject(error);
      await expect(service.sumOn(node)).rejects.toMatchObject(error);
      expect(node.health()).toMatchObject({ isLive: true, isReady: false });
      const waiting = [100, 1000].map(amount => node.propose(amount, { timeoutMs: 9000 }));
      service.store.fault = null;
      expect(await service.done(Promise.all(waiting))).toEqual([101, 1101]);
    },
  );

  test.each(FAULTS)('a quorum waits with an alarm while the store is %s', async fault => {
    const service = new LeasedService();
    const nodes = await service.cluster(5, { voters: 3 });
    const [standby] = await service.group(1);
    await service.clock.advance(6000);
    service.store.fault = fault;
    await service.clock.advance(30_000);
    for (const node of nodes)
      await expect(service.done(node.propose(1))).rejects.toThrow('the store fails');
    expect(nodes[0].health()).toMatchObject({
      isLive: true,
      alarms: expect.arrayContaining([expect.stringContaining("can't renew")]),
    });
    await service.done(nodes[0].kill());
    await service.clock.advance(5000);
    service.store.fault = null;
    await service.done(nodes[1].lock('a', { ttlMs: 60_000 }));
    await service.clock.advance(15_000);
    expect(nodes[1].health().alarms?.join() ?? '').not.toContain('lease');
    expect(standby.cluster).toBe(0);
  });

  test.each(['skip', 'suspend'] as const)(
    'a read that is in flight during a pause (%s) waits for the store',
    async pause => {
      const service = new LeasedService();
      const [node] = await service.cluster(1);
      const result = node.read(({ value }) => value, { timeoutMs: 30_000 });
      node.store.fault = 'hanging';
      service.clock[pause](15_000);
      await expect(service.done(result)).rejects.toMatchObject({
        code: 'NO_LEADER',
        message: expect.stringContaining('lease'),
      });
    },
  );

  test('no cluster starts while the store is read-only', async () => {
    const service = new LeasedService();
    service.store.fault = 'read-only';
    const nodes = await service.group(3);
    await service.clock.advance(30_000);
    for (const node of nodes) expect(node.health().problem).toContain('it is read-only');
    service.store.fault = null;
    await service.done(nodes[2].ready);
  });
});

describe('rule replacement: the replaced cluster', () => {
  test('the successor of a holder without a journal waits for its longest lock', async () => {
    const service = new LeasedService();
    const [old] = await service.cluster(1);
    const lock = await service.done(old.lock('a', { ttlMs: 50_000, waitMs: 0 }));
    old.store.fault = 'down';
    service.store.dropJournalFromLease();
    const [next] = await service.group(1);
    expect(await service.msFor(next.ready)).toBeGreaterThanOrEqual(12_000);
    await expect(service.done(next.lock('b', { waitMs: 0 }))).rejects.toThrow(
      /wait for another 50 s/,
    );
    expect(next.health().alarms?.join()).toContain('locks and jobs wait');
    const second = await service.done(next.lock('b', FOREVER));
    expect(isHeld(lock)).toBe(false);
    expect(second.token).toBeGreaterThan(lock.token);
  });

  test('it does not take back the lease that its successor has released', async () => {
    const service = new LeasedService();
    const [old] = await service.cluster(1);
    const { cluster } = old;
    await service.done(old.propose(4));
    old.store.fault = 'down';
    const [next] = await service.cluster(1);
    await service.done(next.propose(1));
    await service.done(next.close());
    old.store.fault = null;
    await service.clock.advance(5000);
    expect(await service.sumOn(old)).toBe(5);
    expect(old.cluster).not.toBe(cluster);
  });

  test('tokens grow even if the clock and the checkpoint know nothing of the last holder', async () => {
    const service = new LeasedService();
    await service.done((await service.cluster(1))[0].close());
    const token = service.store.record.token + 1e12;
    service.store.lease = {
      revision: 1,
      value: JSON.stringify({ ...service.store.record, token }),
    };
    const [next] = await service.cluster(1);
    expect((await service.done(next.lock('a'))).token).toBeGreaterThan(token);
  });

  test('a TTL stays in the lease while its lock is held, and leaves it afterwards', async () => {
    const service = new LeasedService();
    const [, follower] = await service.cluster(2);
    follower.store.fault = 'down';
    const lock = await service.done(follower.lock('a', { ttlMs: 3_600_000 }));
    for (let i = 0; i < 10; i++) {
      expect(service.store.record.lockTtlMs).toBe(3_600_000);
      await service.clock.advance(10_000);
    }
    await service.done(lock.release());
    await service.clock.until(() => service.store.record.lockTtlMs === 10_000, 120_000);
  });

  test('an older quorum without the store merges into the holder of the lease', async () => {
    const service = new LeasedService();
    const older = await service.cluster(3);
    const lock = await service.done(older[1].lock('a'));
    for (const node of older) node.store.fault = 'down';
    const [younger] = await service.cluster(1);
    await service.done(younger.propose(9));
    younger.list.push(...older[0].list);
    older[0].list.push(younger.address);
    await service.clock.advance(10_000);
    expect(isHeld(lock)).toBe(false);
    for (const node of older) expect(await service.sumOn(node)).toBe(9);
  });

  test('one voter that learns of the successor stops the others', async () => {
    const service = new LeasedService();
    const older = await service.cluster(3);
    for (const node of older) node.store.fault = 'down';
    await service.cluster(1);
    older[2].store.fault = null;
    await service.clock.advance(1500);
    expect(older.map(({ cluster }) => cluster)).toEqual([0, 0, 0]);
  });

  test('the holder replaces the checkpoint of a cluster that ran without the lease', async () => {
    const service = new LeasedService({ everyMs: 1000 });
    const [holder] = await service.cluster(1);
    const other = new Store();
    const [script] = await service.cluster(1, { checkpoint: { store: other.connect() } });
    const { cluster } = script;
    await service.done(script.close());
    service.store.newest = other.newest;
    await service.done(holder.propose(6));
    await service.clock.advance(3000);
    await service.done(holder.kill());
    expect(service.store.aside).toEqual([cluster]);
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(6);
  });
});

describe('what a successor starts from', () => {
  const RARELY = { everyMs: 600_000 };

  test.each([
    ['skip', 1],
    ['run-again', 3],
  ] as const)('a run that ends each holder is given up (crashed: %s)', async (crashed, runsMax) => {
    const service = new LeasedService({ ...RARELY, everyMs: 30_000, leaseMs: 1000 });
    let runs = 0;
    for (let life = 0; life < 6; life++) {
      const [node] = await service.cluster(1);
      node.schedule('job', { cron: '1 * * * *', crashed, ttlMs: 1000 }, () => {
        runs += 1;
        return node.kill();
      });
      await service.clock.advance(life === 0 ? 60_000 : 8000);
      await service.done(node.kill());
    }
    expect(runs).toBe(runsMax);
  });

  test('a standby with an old state needs the checkpoint too', async () => {
    const service = new LeasedService();
    const [old] = await service.cluster(1);
    await service.done(old.propose(1));
    old.store.fault = 'down';
    const [next] = await service.cluster(1);
    old.store.fault = null;
    await service.done(next.propose(100));
    await service.clock.advance(8000);
    expect(old.health().alarms).toBeUndefined();
    const { load } = service.store;
    service.store.load = () => Promise.reject(new Error('ECONNRESET'));
    await service.done(next.close());
    await service.clock.advance(5000);
    service.store.load = load;
    await service.clock.advance(4000);
    expect(await service.sumOn(old)).toBe(101);
  });

  test('the last save outlasts a short outage', async () => {
    const service = new LeasedService(RARELY);
    const [node] = await service.cluster(1);
    await service.done(node.propose(3));
    service.store.gate = () => Promise.reject(new Error('no room'));
    service.clock.after(2500, () => void (service.store.gate = async () => {}));
    await service.done(node.close());
    expect(service.store.record.state).toBe('free');
    expect(await service.sumOn((await service.cluster(1))[0])).toBe(3);
  });
});

describe('rule resets: resets', () => {
  function behindMesh({ network }: LeasedService) {
    const kind = memoryTransport(network);
    const create: typeof kind.create = request => {
      const transport = kind.create(request);
      const ask = transport.ask.bind(transport);
      transport.ask = (to, answered) =>
        ask(to, answer => answered(answer.problem ? { problem: 'reset', isReset: true } : answer));
      return transport;
    };
    return { transport: { create } };
  }

  test.each([
    [true, {}],
    [false, NO_STORE],
  ])('a reset counts as a refusal only with a store (%s)', async (isReady, options) => {
    const service = new LeasedService();
    const [node] = await service.group(3, { ...behindMesh(service), ...options }, [
      'dead:1',
      'dead:2',
    ]);
    await service.clock.advance(15_000);
    expect(node.health().isReady).toBe(isReady);
  });
});

describe('running services', () => {
  test('a rolling update can add the store to a cluster whose voters have none', async () => {
    const service = new LeasedService();
    const old = await service.cluster(5, { voters: 3, ...NO_STORE });
    const added = await service.cluster(1, { voters: 3 }, old[0].list);
    await expectWorking(service, added, 25_000);
  });

  test('clusters with separate stores merge by age', async () => {
    const service = new LeasedService();
    const [older] = await service.cluster(1);
    const [younger] = await service.cluster(1, {
      checkpoint: { store: new Store().connect() },
    });
    await service.done(older.propose(3));
    older.list.push(younger.address);
    younger.list.push(older.address);
    await service.clock.advance(10_000);
    expect(await service.sumOn(younger)).toBe(3);
  });
});
