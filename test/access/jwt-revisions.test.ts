// What a JWT can still do after users or roles have changed.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { etcdErrors } from '../../src/api/errors.ts';
import { LocalServer } from '../support/local-server.ts';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';

const KEY = { key: 'YQ==' };

test('a JWT outlasts changes of users and roles except for keys, and never its rights or its password', async () => {
  const directory = temporaryDirectory();
  onTestFinished(() => removeDirectory(directory));
  const secret = join(directory, 'secret');
  writeFileSync(secret, 'a secret that signs the tokens of this test');
  await using server = await LocalServer.start([
    `--auth-token=jwt,sign-method=HS256,priv-key=${secret}`,
  ]);
  for (const name of ['root', 'admin']) {
    await server.post('auth/user/add', { name, password: 'p' });
    await server.post('auth/user/grant', { user: name, role: 'root' });
  }
  await server.post('auth/enable');
  const signIn = async (name: string) => {
    const body = { name, password: 'p' };
    const { token } = await server.post<{ token: string }>('auth/authenticate', body);
    return async (route: string, request = {}) =>
      (await server.post(route, request, token)).message;
  };
  const [root, admin] = [await signIn('root'), await signIn('admin')];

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
