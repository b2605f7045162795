// Nodes with `role: 'client'`, in virtual time.

import { describe, expect, test } from 'vitest';
import { readiness } from '../../../src/library/entry/index.ts';
import { CLIENTS_MAX } from '../../../src/library/instances/clients/client-links.ts';
import { LeasedService } from './leased-service.ts';
import { type Node, Service, Sum } from './virtual-service.ts';

async function start(count = 3) {
  const service = new Service();
  const members = await service.start(count, { foundersMin: count });
  const client = await service.client({ name: 'script' });
  return { service, members, client };
}

function watch(node: Node) {
  const seen: string[] = [];
  const follow = async () => {
    for await (const { key, value } of node.map('m').watch()) seen.push(`${key}=${value}`);
  };
  return { seen, ended: follow() };
}

describe('a client', () => {
  test('takes locks, is elected and proposes, and no member counts it', async () => {
    const { service, members, client } = await start();
    const view = () =>
      members.map(one => [
        one.report().raft.configIndex,
        one.metrics().peersConnected,
        one.health(),
      ]);
    const before = view();
    const lock = await service.done(client.lock('a'));
    await expect(service.done(members[0].lock('a', { waitMs: 0 }))).rejects.toThrow(/script/);
    expect(await service.done(client.locks.list())).toMatchObject([{ name: 'a' }]);
    expect(await service.done(client.propose(2, { lock }))).toBe(2);
    expect(await service.done(client.session().propose(3))).toBe(5);
    expect(await service.done(client.elect('e', () => 'led'))).toBe('led');
    expect(client.health()).toEqual({ isLive: true, isReady: true, problem: null });
    expect(readiness(client).isReady).toBe(true);
    expect(client.metrics()).toMatchObject({ hasLeader: 1, isLeader: 0, locksHeld: 1 });
    expect(client.instances).toEqual(members[0].instances);
    expect(view()).toEqual(before);
    await service.done(client.close());
    expect(lock.signal.aborted).toBe(true);
    await expect(client.propose(1)).rejects.toMatchObject({ code: 'STOPPED' });
  });

  test('sees who holds a lock after it has missed an update', async () => {
    const { service, members, client } = await start();
    await service.done(client.ready);
    service.network.isolate(client.id);
    await service.done(members[0].lock('a'));
    await service.clock.advance(500);
    service.network.healAll();
    await expect(service.done(client.lock('a', { waitMs: 0 }))).rejects.toMatchObject({
      code: 'LOCK_HELD',
    });
  });

  test('tells sent calls from unsent ones when it is cut off', async () => {
    const { service, client } = await start();
    await service.done(client.ready);
    const sent = client.propose(0);
    service.network.isolate(client.id);
    await expect(service.done(sent)).rejects.toMatchObject({ outcome: 'unknown' });
    await expect(service.done(client.propose(1))).rejects.toMatchObject({
      code: 'NO_LEADER',
      outcome: 'not-applied',
    });
  });

  test('reads, writes and watches maps', async () => {
    const { service, members, client } = await start();
    const map = client.map('m');
    const theirs = members[0].map('m');
    await service.done(theirs.set('a', 1));
    const { seen, ended } = watch(client);
    expect(await service.done(map.get('a'))).toBe(1);
    expect(await service.done(map.get('b'))).toBeUndefined();
    expect(await service.done(map.compareAndSet('b', 1, 2))).toBe(false);
    expect(await service.done(map.compareAndSet('b', undefined, 2))).toBe(true);
    await service.done(map.delete('a'));
    await service.done(client.map('other').set('c', 3));
    expect(await service.done(map.entries())).toEqual([['b', 2]]);
    await service.clock.advance(500);
    expect(seen).toEqual(['a=1', 'b=2', 'a=undefined']);
    await service.done(client.close().then(() => ended));
  });

  test('manages schedules, and neither defines nor runs its own', async () => {
    const { service, members, client } = await start();
    const runs: string[] = [];
    members[0].schedule('job', { cron: '0 3 1 1 *' }, () => runs.push('member'));
    for (const name of ['job', 'own'])
      client.schedule(name, { everyMs: 1000 }, () => runs.push('client'));
    await service.clock.advance(1000);
    await service.done(client.schedules.runNow('job'));
    await service.clock.advance(3000);
    expect(runs).toEqual(['member']);
    expect(await service.done(client.schedules.history('job'))).toHaveLength(1);
    expect(await service.done(client.schedules.list())).toMatchObject([{ name: 'job' }]);
  });

  test('stores a schedule that a member runs after the client has gone', async () => {
    const { service, members, client } = await start(1);
    const runs: unknown[] = [];
    for (const node of [client, members[0]])
      node.schedules.handle('mail', run => runs.push([node.id, run.data]));
    await service.done(client.schedules.upsert('a', { handler: 'mail', data: 7, everyMs: 1000 }));
    await client.kill();
    await service.clock.advance(3000);
    expect(runs[0]).toEqual([members[0].id, 7]);
  });

  test('refuses the calls that need the state at once', async () => {
    const client = await new Service().client();
    await expect(client.read(() => 0)).rejects.toThrow(/role: 'client'/);
    await expect(client.backup({ allowStale: true })).rejects.toThrow(/role: 'client'/);
    expect(() => client.localRead(() => 0)).toThrow(/role: 'client'/);
    expect(() => client.changes()).toThrow(/role: 'client'/);
  });

  test('obeys the command version of the members, and does not lower it', async () => {
    const service = new Service();
    const machine = (version: number) =>
      Object.assign(new Sum(), { commandVersion: version, versionOf: () => version });
    const [member] = await service.start(1, { foundersMin: 1, machine: machine(2) });
    const older = await service.client();
    const newer = await service.client({ machine: machine(3) });
    await service.done(Promise.all([older.ready, newer.ready]));
    expect(await service.done(member.propose(1))).toBe(1);
    await expect(newer.propose(1)).rejects.toMatchObject({ code: 'VERSION_AHEAD' });
  });

  test('keeps its lock and its watch through a rolling update and the crash of a leader', async () => {
    const { service, members, client } = await start();
    const lock = await service.done(client.lock('a'));
    const { seen } = watch(client);
    const fresh: Node[] = [];
    for (const [i, member] of members.entries()) {
      fresh.push(...(await service.start(1)));
      await service.done(member.close());
      await service.done(client.map('m').set(`k${i}`, i));
    }
    await service.clock.advance(2000);
    await service.done(fresh.find(one => one.isLeader)!.kill());
    await service.done(client.map('m').delete('k0'));
    await service.clock.advance(12_000);
    lock.check();
    expect(seen).toEqual(['k0=0', 'k1=1', 'k2=2', 'k0=undefined']);
  });

  test('loses its locks when the cluster is replaced, and uses the new one', async () => {
    const { service, members, client } = await start(1);
    const lock = await service.done(client.lock('a', { ttlMs: 600_000 }));
    await service.done(client.map('m').set('a', 1));
    const { seen } = watch(client);
    await service.clock.advance(100);
    await service.done(members[0].kill());
    await service.start(1, { foundersMin: 1 });
    await service.clock.advance(1000);
    expect(() => lock.check()).toThrow(/another cluster has replaced/);
    expect((await service.done(client.lock('a'))).token).toBeGreaterThan(lock.token);
    expect(seen).toEqual(['a=1', 'a=undefined']);
  });

  test('is refused beyond the limit, until another is killed', async () => {
    const { service, client } = await start(1);
    for (let count = 1; count < CLIENTS_MAX; count++) await service.client();
    await service.clock.advance(300);
    const extra = await service.client({ requestTimeoutMs: 1000 });
    await expect(service.done(extra.propose(1))).rejects.toThrow(/already has 100 clients/);
    await client.kill();
    await service.done(extra.ready);
  });
});

describe('a client says why it cannot work', () => {
  test.each([
    [null, /lists no instance/],
    [{ foundersMin: 2 }, /in no cluster that has a leader/],
    [{ cluster: 'other' }, /belongs to the service "other"/],
  ])('with the instance %j', async (options, why) => {
    const service = new Service();
    if (options !== null) await service.done(service.open({ foundersMin: 1, ...options }));
    await service.clock.advance(4000);
    const warnings: string[] = [];
    const client = await service.client({
      anyReplicaCount: true,
      logger: { warn: text => void warnings.push(text) },
    });
    const from = service.clock.now();
    const error = {
      code: 'NO_LEADER',
      outcome: 'not-applied',
      message: expect.stringMatching(why),
    };
    await expect(service.done(client.map('m').set('a', 1))).rejects.toMatchObject(error);
    expect(service.clock.now() - from).toBeLessThan(5100);
    await expect(service.done(client.lock('a'))).rejects.toMatchObject(error);
    expect(client.health().problem).toMatch(why);
    expect(warnings[0]).toMatch(why);
    await service.done(client.close());
    await expect(client.ready).rejects.toThrow(why);
  });

  test('with only a standby', async () => {
    const service = new LeasedService();
    await service.cluster(1);
    const [standby] = await service.group(1);
    await service.clock.advance(10_000);
    const client = await service.client({ instances: standby.list });
    await expect(service.done(client.propose(1))).rejects.toThrow(/standby/);
  });
});

describe('a client of a cluster with a lease', () => {
  test('gets no answer once the lease is stale, and never calls the store', async () => {
    const service = new LeasedService();
    const [holder] = await service.cluster(1);
    const store = service.store.connect();
    const client = await service.client({ checkpoint: { store } });
    await service.done(client.ready);
    holder.store.fault = 'down';
    await service.clock.until(() => !holder.health().isReady, 60_000);
    await expect(service.done(client.propose(1))).rejects.toThrow();
    expect(client.health().problem).toMatch(/lease/);
    await service.clock.advance(100);
    holder.store.fault = null;
    expect(await service.done(client.propose(2))).toBe(2);
    expect(store.calls).toBe(0);
  });

  test('gets a lock only once its TTL is recorded, and waits out that TTL after a takeover without a journal', async () => {
    const service = new LeasedService();
    const [holder] = await service.cluster(1);
    const client = await service.client();
    await service.done(client.lock('a', { ttlMs: 40_000, waitMs: 0 }));
    expect(service.store.record.lockTtlMs).toBeGreaterThanOrEqual(40_000);
    await service.done(holder.kill());
    service.store.dropJournalFromLease();
    await service.cluster(1);
    await expect(service.done(client.lock('b', { waitMs: 2000 }))).rejects.toThrow(
      /has taken over/,
    );
    await service.done(client.lock('b', { waitMs: 50_000 }));
  });
});
