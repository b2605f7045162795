// What programs do with npm's etcd3. Each use returns what it has seen, which must be the same with the adapter.

import { type EventEmitter, once } from 'node:events';
import type * as adapter from '../../../src/etcd/client/etcd3/index.ts';

type Use = (
  keys: adapter.Namespace,
  client: adapter.Etcd3,
  module: typeof adapter,
) => Promise<unknown>;

const failure = (call: PromiseLike<unknown>) =>
  call.then(
    () => 'no error',
    error => error.constructor.name,
  );
const next = (emitter: object, event: string) => once(emitter as EventEmitter, event);

export const USES: Record<string, Use> = {
  async 'one key'(keys) {
    const seen: unknown[] = [
      await keys.put('n').value(7),
      await keys.put(Buffer.from('j')).value('{"a":1}'),
    ];
    for (const key of ['n', 'j', 'none']) {
      const get = () => keys.get(key);
      seen.push(
        await Promise.all([
          get(),
          get().string('hex'),
          get().number(),
          get().json(),
          get().buffer(),
          get().exists(),
          get().exec(),
        ]),
      );
    }
    const before = await keys.put('n').value(8).getPrevious();
    return [
      seen,
      before,
      await keys.put('n').touch(),
      await keys.get('n').revision(before.mod_revision),
      await keys.get('n').serializable(true).exec(),
    ];
  },

  async 'many keys'(keys, _, { Range }) {
    for (const [i, key] of ['a/2', 'a/1', 'b', 'c'].entries()) await keys.put(key).value(i);
    const all = () => keys.getAll();
    const range = new Range('b', 'd');
    return [
      await Promise.all([
        all(),
        all().keys(),
        all().keyBuffers(),
        all().count(),
        all().json(),
        all().numbers(),
        all().buffers(),
      ]),
      await all().prefix('a/').sort('Create', 'Descend').limit(1).exec(),
      await all().inRange({ start: 'a/2', end: 'c' }).strings(),
      await keys.namespace('a/').getAll().minModRevision(1).keys(),
      ['a', 'b', 'd'].map(key => [range.includes(key), range.compare(Range.prefix(key))]),
      [
        await keys.delete().key('b'),
        await keys.delete().prefix('a/').getPrevious(),
        await keys.delete().all(),
      ],
    ];
  },

  async transactions(keys) {
    const create = () =>
      keys.if('k', 'Create', '==', 0).then(keys.put('k').value(1)).else(keys.get('k')).commit();
    const remove = keys
      .if('k', 'Value', '===', 1)
      .and('k', 'Version', '>', 0)
      .and('k', 'Lease', '==', 0)
      .and('k', 'Mod', '!=', '1');
    return [await create(), await create(), await remove.then(keys.delete().key('k')).commit()];
  },

  async 'software transactions'(keys) {
    const seen: unknown[] = [];
    for (const isolation of [0, 1, 2, 3] as const) {
      await keys.put('stock').value(10);
      let runs = 0;
      const result = await keys.stm({ isolation }).transact(async tx => {
        const stock = await tx.get('stock').number();
        if (++runs === 1) await keys.put('stock').value(20);
        await tx.delete().key('stock');
        await tx.put('stock').value(stock! - 1);
        return tx.get('stock').number();
      });
      seen.push([result, runs, await keys.get('stock')]);
    }
    const hopeless = keys.stm({ retries: 1 }).transact(async tx =>
      keys
        .put('stock')
        .value((await tx.get('stock'))!)
        .exec(),
    );
    return [seen, await failure(hopeless)];
  },

  async watches(keys) {
    const seen: unknown[] = [];
    const watcher = await keys.watch().prefix('w/').withPreviousKV().create();
    for (const event of ['put', 'delete', 'data', 'end'] as const)
      watcher.on(event, (...told: unknown[]) => seen.push([event, told]));
    const [, { header }] = await Promise.all([next(watcher, 'data'), keys.put('w/a').value(1)]);
    await Promise.all([next(watcher, 'data'), keys.delete().key('w/a')]);
    const past = keys.watch().key('w/a').only('delete').startRevision(header.revision).watcher();
    seen.push(
      (await next(past, 'data'))[0].events,
      Number(watcher.lastRevision()) - Number(header.revision),
    );
    await Promise.all([watcher.cancel(), past.cancel()]);
    return seen;
  },

  async leases(keys) {
    const lease = keys.lease(60);
    await Promise.all([next(lease, 'keepaliveSucceeded'), lease.put('here').value('')]);
    const { grantedTTL, keys: held } = await keys.leaseClient.leaseTimeToLive({
      ID: await lease.grant(),
      keys: true,
    });
    const seen = [grantedTTL, held, lease.state, (await lease.keepaliveOnce()).TTL];
    await lease.revoke();
    const taken = keys.lease(60, { autoKeepAlive: false });
    await keys.leaseClient.leaseRevoke({ ID: await taken.grant() });
    const [, error] = await Promise.all([
      next(taken, 'lost'),
      failure(taken.put('late').value('')),
    ]);
    return [
      seen,
      lease.revoked(),
      await keys.get('here'),
      error,
      await failure(taken.keepaliveOnce()),
    ];
  },

  async locks(keys) {
    const inside = await keys
      .lock('l')
      .ttl(60)
      .do(async () => [await keys.getAll(), await failure(keys.lock('l').acquire())]);
    return [inside, await failure(keys.lock('l').do(() => JSON.parse('{'))), await keys.getAll()];
  },

  async elections(keys) {
    const election = keys.election('e');
    const seen: unknown[] = [await election.leader()];
    const first = await election.campaign('one').wait();
    const observer = await election.observe();
    seen.push(observer.leader(), (await first.getCampaignKey()).replace(/\d+$/, 'ID'));
    seen.push(
      await Promise.all([next(observer, 'change'), first.proclaim('two')]),
      await election.leader('buffer'),
    );
    seen.push(await Promise.all([next(observer, 'change'), first.resign()]), observer.hasLeader);
    await observer.cancel();
    return [seen, await failure(first.proclaim('three'))];
  },

  async 'errors, members and mocks'(keys, client) {
    const seen = [
      await keys
        .get('k')
        .revision(1e9)
        .catch(error => [error.constructor.name, error.message]),
      await failure(keys.delete()),
      await client.cluster.memberList({}),
      (await client.maintenance.status()).leader,
      (await client.maintenance.alarm({ action: 'Get' })).alarms,
    ];
    const calls: unknown[] = [];
    client.mock({
      exec: async (...call: unknown[]) =>
        calls.push(call.slice(0, 3)) && { kvs: [{ value: 'made up' }] },
    });
    const mocked = await client.get('k');
    client.unmock();
    return [seen, mocked, calls, await keys.get('k')];
  },

  async 'users and roles'(_, client) {
    const user = await client.user('u').create('p');
    const role = await client.role('r').create();
    await role.grant([
      { permission: 'Read', key: 'a' },
      { permission: 'Readwrite', range: client.range({ prefix: 'b' }) },
    ]);
    await role.revoke({ permission: 'Read', key: 'a' });
    await (await user.addRole(role)).setPassword('q');
    const lists = [await user.roles(), await client.getUsers(), await client.getRoles()];
    const seen = [
      await role.permissions(),
      lists.flat().map(({ name }) => name),
      await failure(user.create('p')),
    ];
    await role.removeUser(user);
    seen.push(await failure(user.removeRole('r')));
    await Promise.all([user.delete(), role.delete()]);
    return [seen, await failure(role.delete())];
  },
};
