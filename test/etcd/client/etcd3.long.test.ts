// The adapter beside the real etcd3 of npm: the same answers, and one holder of a lock or an election over both.

import { once } from 'node:events';
import * as original from 'etcd3';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import * as adapter from '../../../src/etcd/client/etcd3/index.ts';
import { clientOptionsOf } from '../../../src/etcd/client/etcd3/options.ts';
import { until } from '../../support/process-wait.ts';
import type { ProcessCluster } from '../../support/processes.ts';
import { USES } from './etcd3-uses.ts';
import { RoughProxy } from './proxy.ts';
import { SERVERS, startServer } from './servers.ts';

const real = original as unknown as typeof adapter;

/** Revisions count from the start of the use; ids of watches are each client's own. */
async function seenBy(
  client: adapter.Etcd3,
  module: typeof adapter,
  use: string,
): Promise<unknown> {
  const start = Number((await client.delete().all()).header.revision);
  const seen = await USES[use]!(client.namespace('use/'), client, module);
  const relative = (name: string, value: unknown) => {
    if (name === 'watch_id') return typeof value;
    return name.endsWith('revision') && value !== '0'
      ? [typeof value, Number(value) - start]
      : value;
  };
  return JSON.parse(JSON.stringify(seen, relative));
}

describe.each(SERVERS)('%s', name => {
  let server: ProcessCluster;
  let proxy: RoughProxy;
  let [old, ours, proxied] = [] as unknown as [adapter.Etcd3, adapter.Etcd3, adapter.Etcd3];

  beforeAll(async () => {
    server = await startServer(name);
    proxy = await RoughProxy.to(server.endpoints[0]!);
    old = new real.Etcd3({ hosts: server.endpoints });
    ours = new adapter.Etcd3({ hosts: server.endpoints });
    proxied = new adapter.Etcd3({ hosts: proxy.endpoint });
  });

  afterAll(async () => {
    for (const one of [old, ours, proxied, proxy]) one?.close();
    await server?.stop();
  });

  test.each(Object.keys(USES).filter(use => name === 'etcd' || use !== 'users and roles'))(
    '%s: as with etcd3, also through the proxy',
    async use => {
      const wanted = await seenBy(old, real, use);
      expect(await seenBy(ours, adapter, use)).toEqual(wanted);
      proxy.pieces = 0;
      expect(await seenBy(proxied, adapter, use)).toEqual(wanted);
    },
  );

  test('an empty key with a lease does not hold up a lock of its name, which warns once', async () => {
    const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    await using lease = await ours.native.lease();
    await ours.native.put('worker', '', { lease: lease.id });
    await (await ours.native.lock('worker', { waitMs: 0 })).release();
    expect(warning).toHaveBeenCalledTimes(name === SERVERS[0] ? 1 : 0);
  });

  test("a shared lock waits for etcd3's, and keeps it out", async () => {
    const held = await old.lock('till').acquire();
    await expect(ours.lock('till').acquire()).rejects.toThrow(adapter.EtcdLockFailedError);
    await expect(
      ours.native.lock('till', { waitMs: 0, sharedWithEtcd3: true }),
    ).rejects.toMatchObject({
      code: 'LOCK_HELD',
    });
    await (await ours.native.lock('till', { sharedWithEtcd3: false })).release();
    const waiting = ours.native.lock('till', { sharedWithEtcd3: true });
    await held.release();
    const lock = await waiting;
    await expect(old.lock('till').acquire()).rejects.toThrow(real.EtcdLockFailedError);
    await lock.release();
    expect(await old.lock('till').do(() => 'free')).toBe('free');
  });

  test('candidates of both clients are elected in turn, and a leader hears when its key is gone', async () => {
    const elected: string[] = [];
    const campaigns: adapter.Campaign[] = [];
    for (const [value, client] of Object.entries({ a: old, b: ours, c: old })) {
      campaigns.push(
        client
          .election('boss')
          .campaign(value)
          .on('elected', () => elected.push(value)),
      );
      await until(
        'it stands',
        async () =>
          (await ours.getAll().prefix('election/').count()) === campaigns.length &&
          elected.length > 0,
      );
    }
    const [a, b, c] = campaigns;
    expect(elected).toEqual(['a']);
    await Promise.all([b!.wait(), a!.resign()]);
    expect(elected).toEqual(['a', 'b']);
    await Promise.all([once(b!, 'error'), c!.wait(), ours.delete().key(await b!.getCampaignKey())]);
    await c!.resign();
  });

  test('close() lets a call under way finish, refuses new ones, and ends watchers', async () => {
    const client = new adapter.Etcd3({ hosts: server.endpoints });
    const ended = once(await client.watch().key('none').create(), 'end');
    const put = client.kv.put({ key: Buffer.from('last'), value: Buffer.from('word') });
    client.close();
    await expect(client.get('last').string()).rejects.toThrow(adapter.ClientClosedError);
    await Promise.all([put, ended]);
    expect(await ours.get('last')).toBe('word');
  });

  test('a lock whose answer is lost is held all the same', async () => {
    proxy.losesNextAnswer = true;
    expect(await proxied.lock('lost').do(() => 'held')).toBe('held');
  });

  test('a watcher tells of a lost connection, and of what happened meanwhile', async () => {
    const watcher = await proxied.watch().key('cut').create();
    const events = Promise.all(
      ['disconnected', 'connected', 'put'].map(event => once(watcher, event)),
    );
    proxy.cut();
    await ours.put('cut').value('meanwhile');
    expect(String((await events)[2]![0].value)).toBe('meanwhile');
    await watcher.cancel();
  });

  if (name === 'etcd')
    test('a leader that reaches no server is told to stop', async () => {
      const campaign = await proxied.election('alone', 2).campaign('').wait();
      proxy.close();
      expect((await once(campaign, 'error'))[0]).toBeInstanceOf(Error);
      await expect(campaign.proclaim('still')).rejects.toThrow(adapter.NotCampaigningError);
    });
});

test('credentials mean TLS for each host, and options without effect are named', () => {
  const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const credentials = { rootCertificate: Buffer.from('ca') };
  const grpcOptions = {
    'grpc.ssl_target_name_override': 'n',
    'grpc.max_receive_message_length': -1,
  };
  const options = clientOptionsOf({
    hosts: ['http://a:1', 'b'],
    credentials,
    grpcOptions,
    dialTimeout: 9,
    faultHandling: {},
  });
  expect(options).toMatchObject({
    endpoints: ['https://a:1', 'https://b:443'],
    tls: { ca: credentials.rootCertificate, serverName: 'n' },
  });
  expect(options.channel).toEqual({ connectMs: 9 });
  expect(warning.mock.calls[0]![0]).toContain('options: faultHandling.');
});
