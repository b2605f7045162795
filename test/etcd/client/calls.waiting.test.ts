// The same tests of the client against Kontiki and against etcd, directly and through a proxy that misbehaves.

import { once } from 'node:events';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import {
  EtcdClient,
  isCompacted,
  keyRange,
  type Namespace,
  op,
  prefixRange,
  textOf,
  type Watch,
  when,
} from '../../../src/etcd/client/index.ts';
import type { ProcessCluster } from '../../support/processes.ts';
import { RoughProxy } from './proxy.ts';
import { SERVERS, startServer } from './servers.ts';

const numbers = (length: number) => Array.from({ length }, (_, i) => i);
const keysOf = (kvs: readonly { key: Uint8Array }[]) => kvs.map(kv => textOf(kv.key));

async function nextKeys(watch: Watch, count: number): Promise<string[]> {
  const keys: string[] = [];
  while (keys.length < count)
    keys.push(...keysOf((await watch.next()).value!.events.map(({ kv }) => kv)));
  return keys;
}

describe.each(SERVERS)('%s', name => {
  let server: ProcessCluster;
  let proxy: RoughProxy;
  let spaces = 0;

  beforeAll(async () => {
    server = await startServer(name);
    proxy = await RoughProxy.to(server.endpoints[0]!);
  });

  afterAll(async () => {
    proxy?.close();
    await server?.stop();
  });

  describe.each(['directly', 'through the proxy'])('%s', way => {
    let client: EtcdClient;
    let space: Namespace;

    /** The read makes sure that the client knows: a write into a dead connection has no known outcome. */
    async function cut(): Promise<void> {
      proxy.cut();
      await client.get('any');
    }

    beforeEach(() => {
      client = new EtcdClient({
        endpoints: way === 'directly' ? server.endpoints : [proxy.endpoint],
        deadlineMs: 15_000,
      });
      proxy.pieces = 0;
      space = client.namespace(`${++spaces}/`);
      return () => client.close();
    });

    test('a namespace sees and changes its own keys only', async () => {
      await client.put(`${spaces}0`, 'right behind it');
      await space.put('a', '1');
      await space.namespace('b/').put('c', '2');
      await cut();
      expect(keysOf(await client.getAll(Buffer.from(`${spaces}/`)))).toEqual([
        `${spaces}/a`,
        `${spaces}/b/c`,
      ]);
      expect(keysOf((await space.range(keyRange('b'))).kvs)).toEqual(['b/c']);
      const txn = {
        compare: [when.value('a', '=', '1')],
        success: [op.put('a', '3', { prevKv: true })],
        failure: [],
      };
      const prevKv = { key: new TextEncoder().encode('a') };
      expect((await space.txn({ success: [{ kind: 'txn', txn }] })).responses).toMatchObject([
        { txn: { responses: [{ put: { prevKv } }] } },
      ]);
      expect(keysOf((await space.delete(prefixRange(''), { prevKv: true })).prevKvs)).toEqual([
        'a',
        'b/c',
      ]);
      expect(await client.getText(`${spaces}0`)).toBe('right behind it');
    });

    test('values are text or JSON', async () => {
      await space.putJson('json', { ü: [null] });
      await space.put('marked', '\uFEFF1\r\n');
      await space.put('text', 'no JSON');
      expect([await space.getJson('json'), await space.getJson('marked')]).toEqual([
        { ü: [null] },
        1,
      ]);
      expect([await space.getText('none'), await space.getJson('none')]).toEqual([null, undefined]);
      await expect(space.getJson('text')).rejects.toThrow('the value of "text" is not JSON');
      await expect(space.putJson('json', undefined)).rejects.toThrow(TypeError);
    });

    test('updates that meet all count, and the key keeps its lease', async () => {
      const { id } = await client.leases.grant(600);
      await space.putJson('n', 0, { lease: id });
      const counted = await Promise.all(
        numbers(6).map(() => space.updateJson<number>('n', n => n! + 1)),
      );
      expect(counted.sort()).toEqual([1, 2, 3, 4, 5, 6]);
      expect((await space.get('n'))?.lease).toBe(id);
      await space.update('n', () => null);
      expect(await space.update('n', old => `was ${old}`)).toBe('was null');
    });

    test('each of many watches gets each change once and in order, and calls go on beside them', async () => {
      const watches = numbers(30).map(() => space.watch(prefixRange('')));
      await Promise.all(watches.map(watch => watch.ready));
      await watches.pop()!.return();
      const keys = numbers(20).map(String);
      for (const key of keys) {
        await space.put(key, '');
        if (key.endsWith('5')) await cut();
      }
      for (const watch of watches) expect(await nextKeys(watch, 20)).toEqual(keys);
    });

    test('a watch that is not read holds up no other, and misses nothing', async () => {
      const slow = space.watch(prefixRange(''));
      const quick = space.watch('79');
      await Promise.all([slow.ready, quick.ready]);
      const keys = numbers(80).map(String);
      for (const key of keys) await space.put(key, new Uint8Array(17_000));
      expect(await nextKeys(quick, 1)).toEqual(['79']);
      expect(await nextKeys(slow, 80)).toEqual(keys);
    });

    test('a watch that is refused or compacted ends alone', async () => {
      await space.put('a', '1');
      await client.compact((await space.put('a', '2')).header!.revision);
      const old = space.watch('a', { startRevision: 1 });
      const empty = space.watch(keyRange('z', 'a'));
      const good = space.watch('a');
      await expect(empty.ready).rejects.toThrow('range is empty');
      await expect(old.next()).rejects.toSatisfy(isCompacted);
      await good.ready;
      await space.delete('a');
      expect(await nextKeys(good, 1)).toEqual(['a']);
    });

    test('more locks than streams are held, and each goes to the next in its line', async () => {
      const locks = await Promise.all(numbers(6).map(n => space.lock(`lock${n}`)));
      await cut();
      await expect(client.lock(`${spaces}/lock0`, { waitMs: 0 })).rejects.toMatchObject({
        code: 'LOCK_HELD',
      });
      expect((await space.txn({ compare: locks.map(when.held) })).succeeded).toBe(true);
      const next = space.elect('lock0', ({ token }) => token);
      await Promise.all(locks.map(lock => lock.release()));
      expect(await next).toBeGreaterThan(locks[0]!.token);
    });

    test('a lease is renewed, and takes its keys with it', async () => {
      const lease = await space.lease({ ttlMs: 60_000 });
      await space.put('here', '', { lease: lease.id });
      await cut();
      for (const _ of numbers(6)) expect(await client.leases.renew(lease.id)).toBe(60);
      await lease.release();
      expect(await space.get('here')).toBeNull();
    });

    test('the reader of a map goes on after a compaction has overtaken it', async () => {
      const map = space.map<number>('m');
      await map.set('a', 1);
      const entries = map.watch();
      await entries.next();
      await map.set('a', 2);
      await client.compact((await space.put('other', '')).header!.revision);
      expect((await entries.next()).value).toEqual({ key: 'a', value: 2 });
    });

    test('the endpoints follow the members', async () => {
      const given = client.endpoints;
      expect(await client.syncEndpoints()).toEqual([...new Set([...given, ...server.endpoints])]);
    });
  });

  test.each([
    ['safe', { kontiki: ['done', 1], etcd: ['unknown', 1] }],
    ['always', { kontiki: ['done', 1], etcd: ['done', 2] }],
  ] as const)('a put whose answer is lost, with repeat: %s', async (repeat, wanted) => {
    await using client = new EtcdClient({ endpoints: [proxy.endpoint], deadlineMs: 15_000 });
    proxy.losesNextAnswer = true;
    const outcome = await client.put(repeat, '', { repeat }).then(
      () => 'done',
      error => error.outcome,
    );
    expect([outcome, (await client.get(repeat))?.version]).toEqual(wanted[name as 'etcd']);
  });

  test('an update whose answer is lost is not made twice, whatever the client repeats', async () => {
    await using client = new EtcdClient({ endpoints: [proxy.endpoint], repeat: 'always' });
    proxy.losesNextAnswer = true;
    await Promise.allSettled([client.updateJson<number>('once', (n = 0) => n + 1)]);
    expect(await client.getJson('once')).toBe(1);
  });

  test('a watch whose request or change is too large ends alone', async () => {
    await using client = new EtcdClient({
      endpoints: server.endpoints,
      channel: { messageBytesMax: 10_000 },
    });
    const others = numbers(4).map(() => client.watch('small'));
    await Promise.all(others.map(watch => watch.ready));
    const large = client.watch('large');
    await large.ready;
    await client.put('large', new Uint8Array(20_000));
    await expect(large.next()).rejects.toThrow('larger than max');
    others.push(client.watch('small'));
    await others.at(-1)!.ready;
    await expect(client.watch('k'.repeat(3_000_000)).ready).rejects.toThrow('larger than max');
    await client.put('small', '');
    for (const watch of others) expect(await nextKeys(watch, 1)).toEqual(['small']);
  });

  test('the search for a watch with too large a change leaves streams for the others', async () => {
    const channel = { messageBytesMax: 10_000 };
    await using client = new EtcdClient({
      endpoints: [proxy.endpoint],
      channel,
      deadlineMs: 60_000,
      // At its limit of streams the proxy may reset a put, whose outcome is then unknown.
      repeat: 'always',
    });
    // Eight halvings take more streams than the proxy lets pass without refusing one.
    const [large, ...others] = numbers(256).map(i => client.watch(i === 0 ? 'wide' : 'slim'));
    await Promise.all([large!, ...others].map(watch => watch.ready));
    await client.put('wide', new Uint8Array(20_000));
    await expect(large!.next()).rejects.toThrow('larger than max');
    await client.put('slim', '');
    for (const watch of others) expect(await nextKeys(watch, 1)).toEqual(['slim']);
  });

  test('a holder hears that its key is deleted after a compaction has overtaken its watch', async () => {
    await using holder = new EtcdClient({ endpoints: [proxy.endpoint] });
    await using other = new EtcdClient({ endpoints: server.endpoints });
    await using lock = await holder.lock('quiet', { ttlMs: 600_000 });
    const beside = holder.watch('quiet');
    await beside.ready;
    await other.put('busy', '');
    await other.compact((await other.put('busy', '')).header!.revision);
    proxy.cut();
    await expect(beside.next()).rejects.toSatisfy(isCompacted);
    await holder.get('any');
    lock.check();
    await Promise.all([once(lock.signal, 'abort'), other.delete(lock.key)]);
    expect(() => lock.check()).toThrow('taken away');
  });

  if (name === 'kontiki')
    test('a lost lock leaves no watch that keeps the process alive', async () => {
      const way = await RoughProxy.to(server.endpoints[0]!);
      await using client = new EtcdClient({ endpoints: [way.endpoint] });
      const watch = vi.spyOn(client, 'watch');
      const { signal } = await client.lock('cut off', { ttlMs: 2000 });
      way.close();
      expect(await watch.mock.results.at(-1)!.value.next()).toMatchObject({ done: true });
      expect(signal.aborted).toBe(true);
    });

  test('a client with a user works where there are no users', async () => {
    await using client = new EtcdClient({
      endpoints: server.endpoints,
      auth: { username: 'a', password: 'b' },
    });
    expect(await client.get('none')).toBeNull();
  });
});
