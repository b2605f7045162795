// --root-password-file, and tokens across a restore or recovery.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { etcdErrors, kontikiErrors } from '../../../src/etcd/api/errors.ts';
import { Passwords } from '../../../src/etcd/server/access/passwords.ts';
import { ROUTES } from '../../../src/etcd/server/gateway/routes.ts';
import { runHere } from '../../cli/program.ts';
import { ask } from '../../support/json-calls.ts';
import { LocalServer } from '../../support/local-server.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';

vi.setConfig({ testTimeout: 60_000 });
const KEY = { key: 'YQ==' };
const directory = temporaryDirectory();
const file = join(directory, 'password');
const FLAG = `--root-password-file=${file}`;
writeFileSync(file, 'secret\r\n');
afterAll(() => removeDirectory(directory));

async function signIn(server: LocalServer, password = 'secret'): Promise<string> {
  return (await server.post<{ token: string }>('auth/authenticate', { name: 'root', password }))
    .token;
}

async function kontiki(...args: string[]): Promise<void> {
  expect(await runHere(args)).toMatchObject({ code: 0 });
}

test('no call is served until authentication is on', async () => {
  await using server = await LocalServer.create();
  const hash = vi.spyOn(Passwords.prototype, 'hash').mockRejectedValue(new Error('not yet'));
  onTestFinished(() => hash.mockRestore());
  const started = server.start([FLAG, '--ui']);
  await until(
    'it listens and leads',
    async () => (await fetch(`${server.url}/readyz?exclude=authentication`)).ok,
  );

  for (const way of ['gRPC', 'gateway'] as const)
    for (const route of ROUTES.keys()) {
      const { message } = await ask({ way, endpoint: new URL(server.url).host }, route);
      expect(message, `${way} ${route}`).toContain(kontikiErrors.awaitsAuth.text);
    }
  const statuses = {
    readyz: 503,
    health: 503,
    livez: 200,
    'ui/_api/leases': 401,
    'ui/_api/cluster': 401,
  };
  for (const [path, status] of Object.entries(statuses))
    expect((await fetch(`${server.url}/${path}`)).status, path).toBe(status);

  hash.mockRestore();
  await started;
  await expect(server.post('kv/put', KEY)).rejects.toThrow(etcdErrors.userEmpty.text);
  await server.post('kv/put', KEY, await signIn(server, 'secret\r\n'));
});

test.each([{ password: 'old' }, { options: { no_password: true } }])(
  'the file replaces %j only while authentication is off',
  async root => {
    await using server = await LocalServer.start();
    await server.post('auth/user/add', { name: 'root', ...root });
    await server.kill();
    await server.start([FLAG]);
    const token = await signIn(server);
    await expect(server.post('auth/disable', {}, token)).rejects.toThrow(
      'without --root-password-file',
    );
    await server.post('auth/user/changepw', { name: 'root', password: 'new' }, token);
    await server.kill();
    await server.start();
    await expect(signIn(server)).rejects.toThrow(etcdErrors.authFailed.text);
    await server.kill();
    await server.start([]);
    await server.post('auth/disable', {}, await signIn(server, 'new'));
    await server.post('kv/put', KEY);
  },
);

test('a file without a usable password matters only while authentication is off', async () => {
  await using server = await LocalServer.create();
  const odd = join(directory, 'odd');
  writeFileSync(odd, '# Ansible managed\n');
  const correct = async () => {
    await until(
      'it listens and leads',
      async () => (await fetch(`${server.url}/readyz?exclude=authentication`)).ok,
    );
    await expect(server.post('kv/put', KEY)).rejects.toThrow(kontikiErrors.awaitsAuth.text);
    writeFileSync(odd, 'secret');
  };
  await Promise.all([server.start([`--root-password-file=${odd}`]), correct()]);
  await server.kill();
  writeFileSync(odd, Buffer.of(0xff));
  await server.start();
  await server.post('kv/put', KEY, await signIn(server));
});

test.each([`${FLAG}.missing`, '--root-password-file='])(
  'an unusable path stops the start (%#)',
  async flag => {
    await using server = await LocalServer.create();
    await expect(server.start([flag])).rejects.toThrow('--root-password-file');
  },
);

test.each([
  ['simple', ''],
  ['jwt', `,sign-method=HS256,priv-key=${file}`],
])('a %s token outlives a restart, but no recovery or restore', async (kind, options) => {
  await using server = await LocalServer.create();
  await using other = await LocalServer.create();
  const members = `--initial-cluster=default=${server.peerUrl},other=${other.peerUrl}`;
  const flags = [FLAG, members, `--auth-token=${kind}${options}`];
  await Promise.all([server.start(flags), other.start([...flags, '--name=other'])]);
  let token = await signIn(server);
  await server.kill();
  await server.start();
  await until('the token is accepted', () => server.post('kv/put', KEY, token));
  const backup = join(directory, `${kind}.db`);
  const data = `--data-dir=${server.dataDir}`;
  await kontiki('snapshot', 'save', backup, `--endpoints=${server.url}`, '--user=root:secret');
  await other.kill();
  const recover = () => kontiki('recover', data, '--accept-data-loss');
  const restore = async () => {
    await server.loseDisk();
    await kontiki(
      'snapshot',
      'restore',
      backup,
      data,
      `--initial-cluster=default=${server.peerUrl}`,
      `--initial-advertise-peer-urls=${server.peerUrl}`,
    );
  };
  for (const replace of [recover, restore, restore]) {
    await server.kill();
    await replace();
    await server.start();
    const next = await signIn(server);
    await expect(server.post('kv/range', KEY, token)).rejects.toThrow(
      etcdErrors.invalidAuthToken.text,
    );
    await server.post('kv/range', KEY, next);
    token = next;
  }
});
