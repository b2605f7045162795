// `kontiki user` and `kontiki role`, on a server that is set up as in the manual.

import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runCli } from '../../src/cli/app.ts';
import { commandsIn, samplesOf } from '../compat/docs/pages.ts';
import { LocalServer } from '../support/local-server.ts';
import { Operator } from './operator.ts';

const server = await LocalServer.create();
const as = (user: string) => new Operator(server.url, `--user=${user}`);
const root = as('root:secret');

beforeAll(async () => {
  await server.start();
  for (const line of commandsIn(samplesOf('docs/operate/security.md', 'sh')))
    await new Operator(server.url).ok(line.split(' ').slice(1));
});

afterAll(() => server[Symbol.asyncDispose]());

test("the manual's user is limited to its prefix, and can see that", async () => {
  const app = as('app:pässword');
  await app.ok('put app/k v');
  for (const line of ['put other v', 'user list', 'user grant-role app root', 'auth disable'])
    await app.fails(line, 1, 'Permission denied');
  expect(await app.ok('user get app --detail')).toBe('app\treadwrite\tprefix app/\n');
  expect(await app.json('user get app --detail')).toEqual({
    schema: 'kontiki.users/1',
    user: 'app',
    roles: ['app'],
    permissions: [
      { role: 'app', access: 'readwrite', key: 'app/', rangeEnd: 'app0', encoding: 'utf8' },
    ],
  });
  expect(await root.ok('user get root --detail')).toBe('root\treadwrite\tall keys\n');
});

test.each([
  [['m'], 'key m', ['m']],
  [['m', '--prefix'], 'prefix m', ['m', 'mm']],
  [['m', 'z'], 'range [m, z)', ['m', 'mm', 'p']],
  [['', 'm'], 'range [\\x00, m)', ['b']],
  [['--from-key', 'p'], 'from key p', ['p', 'z']],
  [['', '--prefix'], 'all keys', ['b', 'm', 'mm', 'p', 'z']],
  [['', '--from-key'], 'all keys', ['b', 'm', 'mm', 'p', 'z']],
])('the permission %j covers its keys until it is revoked', async (range, shown, keys) => {
  const app = as('app:pässword');
  await root.ok(['role', 'grant-permission', 'app', 'WRITE', ...range]);
  expect(await root.ok('role get app')).toContain(`app\twrite\t${shown}\n`);
  for (const key of ['b', 'm', 'mm', 'p', 'z'])
    expect((await app.run(`del ${key}`)).stderr.includes('denied'), key).toBe(!keys.includes(key));
  await root.ok(['role', 'revoke-permission', 'app', ...range]);
  await app.fails(`put ${keys[0]} v`, 1, 'Permission denied');
});

test('a range end that is not UTF-8 is base64 in JSON', async () => {
  expect(await root.json('role grant-permission app read ÿ --prefix')).toMatchObject({
    key: 'w78=',
    rangeEnd: 'w8A=',
    encoding: 'base64',
  });
});

test.each(["it's a $name", '--flag', 'system:node', '用户', 'a\n\x1b[2Jb', '__proto__'])(
  'a user and a role can be named %j',
  async name => {
    await root.ok(['user', 'add', '--new-user-password', 'p', '--', name]);
    await root.ok(['role', 'add', '--', name]);
    const shown = await root.ok(['user', 'grant-role', '-o', 'table', '--', name, name]);
    expect(shown + (await root.ok('user list')) + (await root.ok('role list'))).not.toContain(
      '\x1b',
    );
    expect((await root.json(['user', 'get', '--', name])).roles).toEqual([name]);
    await root.ok(['user', 'revoke-role', '--', name, name]);
    expect(await root.ok(['user', 'get', '--', name])).toBe('');
    for (const kind of ['user', 'role']) {
      expect((await root.json([kind, 'list']))[`${kind}s`]).toContain(name);
      await root.ok([kind, 'delete', '--', name]);
      await root.fails([kind, 'get', '--', name], 4, `kontiki ${kind} list`);
    }
  },
);

test('a password comes from standard input, as one line of text', async () => {
  await root.ok('user add piped --interactive=false', 'with: space\r\n');
  await as('piped:with: space').ok('user get piped');
  await root.ok('user passwd piped', Buffer.from('\ufeffsecönd\r\n', 'utf16le'));
  for (const input of ['', '\n', 'two\nlines\n', Uint8Array.of(0xe4)])
    await root.fails('user passwd piped', 64, 'Nothing was changed', input);
  await as('piped:with: space').fails('user get piped', 1, 'Authentication failed');
  await as('piped:secönd').ok('user get piped');
});

test.each([
  ['hidden\rother\r', 64],
  ['hidden\r\x03', 130],
  ['hiddex\x7fn\rhidden\r', 0],
])('a terminal asks twice and shows no password: %j', async (keys, code) => {
  const stdin = Object.assign(new PassThrough(), { isTTY: true });
  const stdout = new PassThrough();
  const env = { KONTIKI_ENDPOINTS: server.url, KONTIKI_USER: 'root:secret' };
  stdin.write(keys);
  expect(
    await runCli(['user', 'add', 'typed'], { stdin, process: { stdout, stderr: stdout, env } }),
  ).toBe(code);
  expect(await text(stdout.end())).toMatch(/^New password of typed: \nType it again: \n/);
  expect((await as('typed:hidden').run('user get typed')).code).toBe(code === 0 ? 0 : 1);
});

test.each([
  ['user add app:other', 5, 'already exists'],
  ['role add app', 5, 'already exists'],
  ['user add new:', 64, 'password is empty'],
  ['user add :p', 64, 'name is empty'],
  ['role add ', 64, 'name is empty'],
  ['user add new --no-password --new-user-password p', 64, 'Give either'],
  [`user add new:${'p'.repeat(73)}`, 1, '72 bytes'],
  ['user delete root', 1, 'root must exist'],
  ['user grant-role app missing', 4, 'kontiki role list'],
  ['user revoke-role root app', 4, 'not granted'],
  ['role revoke-permission app app/', 4, 'exactly as they were granted'],
  ['role grant-permission app all k', 64, 'read, write or readwrite'],
  ['role grant-permission app read ', 64, 'key is empty'],
  ['role grant-permission app read z a', 64, 'range is empty'],
  ['role grant-permission app read a z --prefix', 64, 'only one of'],
])('kontiki %s exits with %i', (line, code, text) => root.fails(line, code, text));

test('auth disable opens the cluster, and keeps the users for the next auth enable', async () => {
  const anybody = new Operator(server.url);
  expect(await anybody.ok(['auth', 'status'])).toBe('enabled\n');
  await anybody.fails('auth disable', 1, '--user');
  for (const wasEnabled of [true, false])
    expect(await root.json('auth disable')).toMatchObject({ wasEnabled });
  expect(await anybody.json('auth status')).toEqual({ schema: 'kontiki.auth/1', isEnabled: false });
  await anybody.ok('put other v');
  await anybody.ok('auth enable');
  await as('app:pässword').fails('put other v', 1, 'Permission denied');
});
