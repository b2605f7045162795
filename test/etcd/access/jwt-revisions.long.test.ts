// What a JWT can still do after users or roles have changed.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { etcdErrors } from '../../../src/etcd/api/errors.ts';
import { runHere, succeeds } from '../../cli/program.ts';
import { testDirectory } from '../../support/directories.ts';
import { LocalServer } from '../../support/local-server.ts';

const KEY = { key: 'YQ==' };

function temporaryFile(name: string): string {
  const directory = testDirectory();
  return join(directory, name);
}

/** A server with JWTs, and with the users root and admin, who both have the role root. */
async function startWithAdmins() {
  const secret = temporaryFile('secret');
  writeFileSync(secret, 'a secret that signs the tokens of this test');
  const server = await LocalServer.start([`--auth-token=jwt,sign-method=HS256,priv-key=${secret}`]);
  onTestFinished(() => server[Symbol.asyncDispose]());
  for (const name of ['root', 'admin']) {
    await server.post('auth/user/add', { name, password: 'p' });
    await server.post('auth/user/grant', { user: name, role: 'root' });
  }
  await server.post('auth/enable');
  const signIn = async (name: string) => {
    const body = { name, password: 'p' };
    const { token } = await server.post<{ token: string }>('auth/authenticate', body);
    return (route: string, request = {}) =>
      server.post(route, request, token).then(
        () => undefined,
        (error: Error) => error.message,
      );
  };
  return { server, signIn };
}

test('a JWT outlasts changes of users and roles except for keys, and never its rights or its password', async () => {
  const { signIn } = await startWithAdmins();
  const root = await signIn('root');
  const admin = await signIn('admin');

  for (const [route, request] of Object.entries({
    'auth/user/add': { name: 'app', password: 'x' },
    'auth/role/add': { name: 'app' },
    'auth/user/revoke': { name: 'admin', role: 'root' },
    'auth/user/get': { name: 'app' },
    'lease/grant': { ID: 7, TTL: 60 },
    'lease/timetolive': { ID: 7, keys: true },
    'lease/revoke': { ID: 7 },
    'maintenance/status': {},
    'maintenance/alarm': {},
    'cluster/member/list': {},
  }))
    expect(await root(route, request), route).toBeUndefined();
  for (const route of ['kv/range', 'kv/put', 'kv/deleterange', 'kv/txn', 'lock/unlock'])
    expect(await root(route, KEY), route).toBe(etcdErrors.authOldRevision.text);
  expect(await admin('auth/role/add', { name: 'x' })).toBe(etcdErrors.permissionDenied.text);

  expect(await root('auth/user/changepw', { name: 'root', password: 'q' })).toBeUndefined();
  expect(await root('auth/user/list')).toBe(etcdErrors.invalidAuthToken.text);
});

test('a restore does not revive the JWT of an earlier password', { timeout: 30_000 }, async () => {
  const { server, signIn } = await startWithAdmins();
  const old = await signIn('admin');
  await old('auth/user/changepw', { name: 'admin', password: 'q' });
  const file = temporaryFile('backup.db');
  await succeeds(
    runHere(['snapshot', 'save', file, '--endpoints', server.url, '--user', 'root:p']),
  );
  await server.loseDisk();
  const restored = await runHere([
    ...['snapshot', 'restore', file, '--data-dir', server.dataDir],
    ...['--initial-cluster', `default=${server.peerUrl}`],
    ...['--initial-advertise-peer-urls', server.peerUrl],
  ]);
  expect(restored.code).toBe(0);
  await server.start();

  expect(await old('auth/role/add', { name: 'x' })).toBe(etcdErrors.invalidAuthToken.text);
  const root = await signIn('root');
  for (const name of ['a', 'b']) expect(await root('auth/role/add', { name })).toBeUndefined();
});

test('clusters with the same key and users accept the same JWT', { timeout: 30_000 }, async () => {
  const a = await startWithAdmins();
  const b = await startWithAdmins();
  const root = { name: 'root', password: 'p' };
  const { token } = await a.server.post<{ token: string }>('auth/authenticate', root);
  expect(await b.server.post('auth/user/list', {}, token)).toHaveProperty('users');
});
