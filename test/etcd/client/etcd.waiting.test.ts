// Users and tokens at both servers, and what etcd does in its own way: its quota, its gRPC proxy.

import { spawn } from 'node:child_process';
import { createHash, generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { EtcdClient, prefixRange, textOf } from '../../../src/etcd/client/index.ts';
import { endWithThisProcess } from '../../support/process-children.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import type { ProcessCluster } from '../../support/processes.ts';
import { RoughProxy } from './proxy.ts';
import { ETCD, SERVERS, startServer } from './servers.ts';

function jwtFlag(directory: string): string {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const pub = join(directory, 'pub');
  const priv = join(directory, 'priv');
  writeFileSync(pub, publicKey.export({ type: 'spki', format: 'pem' }));
  writeFileSync(priv, privateKey.export({ type: 'sec1', format: 'pem' }));
  return `--auth-token=jwt,pub-key=${pub},priv-key=${priv},sign-method=ES256,ttl=2s`;
}

const WAYS = ['simple', 'JWT'].flatMap(kind => [
  [kind, 'directly'],
  [kind, 'through the proxy'],
]);

const CASES = SERVERS.flatMap(name => WAYS.map(([kind, way]) => [name, kind, way] as const));

describe.each(CASES)('%s with %s tokens, %s', (name, kind, way) => {
  let proxy: RoughProxy;
  let endpoints: readonly string[];
  let server: ProcessCluster;
  let root: EtcdClient;
  const signedIn = (username: string, password: string) =>
    new EtcdClient({
      endpoints,
      auth: { username, password },
      deadlineMs: 15_000,
    });
  const endTokens = (user: string) => root.users.setPassword(user, 'secret');

  beforeAll(async () => {
    const directory = temporaryDirectory();
    server = await startServer(name, kind === 'JWT' ? [jwtFlag(directory)] : []);
    removeDirectory(directory);
    proxy = await RoughProxy.to(server.endpoints[0]!);
    endpoints = way === 'directly' ? server.endpoints : [proxy.endpoint];
    // This client is there before authentication is on, and signs in when it is.
    root = signedIn('root', 'secret');
    for (const name of ['root', 'app']) {
      await root.users.add(name, 'secret');
      await root.roles.add(name);
      await root.users.grant(name, name);
    }
    await root.auth.enable();
    await root.roles.grant('app', 'readwrite', prefixRange('app/'));
  });

  afterAll(async () => {
    await root?.close();
    proxy?.close();
    await server?.stop();
  });

  test('calls, watches, leases and locks go on when the token ends', async () => {
    await using app = signedIn('app', 'secret');
    const before = app.watch('app/a');
    await before.ready;
    await using lease = await app.lease({ ttlMs: 60_000 });
    await endTokens('app');
    const after = app.watch('app/a');
    await after.ready;
    await endTokens('app');
    await app.put('app/a', '1', { lease: lease.id });
    for (const watch of [before, after]) expect((await watch.next()).value?.events).toHaveLength(1);
    await endTokens('app');
    expect(await app.leases.renew(lease.id)).toBe(60);
    await endTokens('app');
    expect(await app.getText('app/a')).toBe('1');
    await endTokens('app');
    // The key "app" itself is not among the user's.
    await root.delete('app/a');
    await (await app.lock('app')).release();
  });

  if (kind === 'JWT')
    test('a token whose time is over is replaced', async () => {
      let signIns = 0;
      const auth = {
        username: 'app',
        get password() {
          signIns++;
          return 'secret';
        },
      };
      await using app = new EtcdClient({ endpoints, auth });
      await app.get('app/none');
      const before = signIns;
      const errors: unknown[] = [];
      await until('it signs in again', () =>
        app.get('app/none').then(
          () => signIns > before,
          error => errors.push(error),
        ),
      );
      expect(errors).toEqual([]);
    });

  test.each([
    ['secret', 'permission denied'],
    ['wrong', 'authentication failed'],
  ])('with the password "%s" foreign keys give: %s', async (password, text) => {
    await using app = signedIn('app', password);
    await expect(app.put('other', '')).rejects.toMatchObject({
      outcome: 'not-applied',
      text: expect.stringContaining(text),
    });
    await expect(app.watch('other').next()).rejects.toThrow(text);
    await expect(app.lock('other')).rejects.toThrow(text);
  });

  test('a snapshot is whole, and needs a token too', async () => {
    await endTokens('root');
    const parts: Uint8Array[] = [];
    for await (const { blob } of root.snapshot()) parts.push(blob);
    const hash = Buffer.from(parts.pop()!);
    expect(createHash('sha256').update(Buffer.concat(parts)).digest()).toEqual(hash);
  });

  test('users and roles are listed and taken away', async () => {
    await expect(root.users.add('x', undefined as never)).rejects.toThrow(
      'the password must be a string',
    );
    expect(await root.roles.grants('app')).toEqual([
      { access: 'readwrite', ...prefixRange('app/') },
    ]);
    await root.roles.revoke('app', prefixRange('app/'));
    await root.users.revoke('app', 'app');
    expect([await root.roles.grants('app'), await root.users.roles('app')]).toEqual([[], []]);
    await root.users.delete('app');
    await root.roles.delete('app');
    await root.auth.disable();
    expect([await root.users.list(), await root.roles.list()]).toEqual([['root'], ['root']]);
  });
});

test.skipIf(ETCD === null)(
  'a write over the quota has an unknown outcome, and the alarm can be ended',
  async () => {
    await using server = await startServer('etcd', ['--quota-backend-bytes=500000']);
    await using client = new EtcdClient({ endpoints: server.endpoints });
    await expect(client.put('large', new Uint8Array(600_000))).rejects.toMatchObject({
      code: 8,
      outcome: 'unknown',
    });
    const [alarm] = await client.alarms();
    expect(alarm?.type).toBe('NOSPACE');
    await client.defragment();
    await client.disarm(alarm!);
    expect(await client.alarms()).toEqual([]);
  },
);

test.skipIf(ETCD === null)(
  "watches are told apart behind etcd's gRPC proxy, which gives ids of its own",
  async () => {
    await using server = await startServer('etcd');
    const endpoint = `127.0.0.1:${await freePorts(1)}`;
    const args = [
      'grpc-proxy',
      'start',
      `--endpoints=${server.endpoints}`,
      `--listen-addr=${endpoint}`,
      `--advertise-client-url=${endpoint}`,
    ];
    const proxy = spawn(ETCD!, args, { cwd: server.directory, stdio: 'ignore' });
    endWithThisProcess(proxy);
    onTestFinished(() => void proxy.kill('SIGKILL'));
    await using client = new EtcdClient({ endpoints: [endpoint], deadlineMs: 15_000 });
    const keys = ['a', 'b', 'c'];
    for (const key of keys) await client.put(key, '');
    const updates = await Promise.all(
      keys.map(key => client.watch(key, { startRevision: 1 }).next()),
    );
    expect(updates.map(({ value }) => textOf(value!.events[0]!.kv.key))).toEqual(keys);
  },
);
