// The client commands for a user with only the rights that docs/operate/permissions.md names.

import { afterAll, beforeAll, expect, test } from 'vitest';
import { LocalServer } from '../support/local-server.ts';
import { runHere, succeeds } from './program.ts';

const RIGHTS = [
  ['READWRITE', 'app/'],
  ['READWRITE', 'job/'],
  ['READ', 'read/'],
  ['WRITE', 'write/'],
] as const;
const base64 = (text: string) => Buffer.from(text).toString('base64');
let server: LocalServer;

beforeAll(async () => {
  server = await LocalServer.start();
  for (const name of ['root', 'app']) {
    await server.post('auth/user/add', { name, password: 'secret' });
    await server.post('auth/role/add', { name });
    await server.post('auth/user/grant', { user: name, role: name });
  }
  for (const [permType, prefix] of RIGHTS) {
    const perm = { permType, key: base64(prefix), range_end: base64(prefix.replace('/', '0')) };
    await server.post('auth/role/grant', { name: 'app', perm });
  }
  await server.post('auth/enable');
  await expect(server.post('kv/range', { key: base64('app/a') })).rejects.toThrow(
    'user name is empty',
  );
});

afterAll(() => server[Symbol.asyncDispose]());

function kontiki(line: string | readonly string[], input = '') {
  const env = {
    PATH: process.env['PATH']!,
    KONTIKI_ENDPOINTS: server.url,
    KONTIKI_PASSWORD: 'secret',
  };
  const words = typeof line === 'string' ? line.split(' ') : [...line];
  words.splice(words.includes('--') ? words.indexOf('--') : words.length, 0, '--user', 'app');
  return runHere(words, { env, input });
}

test.each([
  'put write/a 1',
  'del write/a',
  'del --prefix write/',
  'get --prefix read/',
  'put --if-absent app/a 1',
  'append app/a 2',
  'lock job -- true',
  'elect job -- true',
  'lease list',
  'status',
  'member list',
  'upgrade',
])('kontiki %s works', async line => {
  expect(await kontiki(line)).toMatchObject({ code: 0, stderr: '' });
});

test('a lease whose keys the user may only write can be renewed and revoked', async () => {
  const id = (await kontiki('lease grant 60')).stdout.trim();
  expect((await kontiki(`put write/leased 1 --lease ${id}`)).code).toBe(0);
  expect((await kontiki(`lease keep-alive ${id} --once`)).code).toBe(0);
  const { code, stdout } = await kontiki(`lease revoke ${id} -o json`);
  expect([code, JSON.parse(stdout).deleted]).toEqual([0, null]);
  expect((await kontiki(`lease revoke ${id}`)).code).toBe(4);
});

test.each([
  'get other',
  'put read/a 1',
  'watch other',
  'lock other -- true',
  'lock read -- true',
  'elect read -- true',
  'elect other --listen',
  'member add other http://127.0.0.1:1',
  'upgrade --finish',
])('kontiki %s says that the permission is missing', async line => {
  const { code, stderr } = await kontiki(line);
  expect(stderr).toMatch(/^✗ The server refused: Permission denied\./);
  expect(code).toBe(1);
});

test.each([
  [['elect', 'job', '--ttl', '10ms', '--', 'true'], 'at least'],
  [['elect', `job/${'x'.repeat(600)}`, '--', 'true'], '512'],
  [['lock', '', '--', 'true'], 'empty'],
  [['lock', 'job', '--', ''], 'empty'],
  [['lock', 'job', '--', `${process.execPath}/below`], 'not a folder'],
  [['watch', 'app/w', '--from', '1', '--', `${process.execPath}/below`], 'not a folder'],
])('a mistake in the arguments is no bug: %#', async (words, reason) => {
  await succeeds(kontiki('put app/w 1'));
  const { code, stderr } = await kontiki(words);
  expect(stderr).toContain(reason);
  expect(code).toBe(64);
});
