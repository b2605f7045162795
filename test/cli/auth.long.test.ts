import { expect, test } from 'vitest';
import { LocalServer } from '../support/local-server.ts';
import { runHere } from './program.ts';

function kontiki({ url }: LocalServer, line: string) {
  return runHere(line.split(' '), { env: { KONTIKI_ENDPOINTS: url }, input: '' });
}

test('auth enable turns authentication on, and only checks the password the second time', async () => {
  await using server = await LocalServer.start();
  const enable = (user: string) => kontiki(server, `auth enable --user ${user} -o json`);
  expect(JSON.parse((await enable('root:first')).stdout).wasEnabled).toBe(false);
  expect((await kontiki(server, 'put a 1')).code).toBe(1);
  expect(JSON.parse((await enable('root:first')).stdout).wasEnabled).toBe(true);
  const refused = await enable('root:second');
  expect(refused.code).toBe(1);
  expect(refused.stderr).toMatch(/password/);
  expect((await kontiki(server, 'put a 1 --user root:first')).code).toBe(0);
});

test('auth enable completes a setup that has only created root', async () => {
  await using server = await LocalServer.start();
  await server.post('auth/user/add', { name: 'root', password: 'old' });
  expect((await kontiki(server, 'auth enable --user root:new')).stdout).toBe('OK\n');
  expect((await kontiki(server, 'put a 1 --user root:old')).code).toBe(1);
  expect((await kontiki(server, 'put a 1 --user root:new')).code).toBe(0);
});

test('auth enable refuses another user and an empty password, and changes nothing', async () => {
  await using server = await LocalServer.start();
  for (const flags of ['', ' --user app:secret', ' --user root:'])
    expect((await kontiki(server, `auth enable${flags}`)).code).toBe(64);
  expect((await kontiki(server, 'put a 1')).code).toBe(0);
});
