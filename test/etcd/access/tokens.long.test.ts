// Tokens from the flags to their end.

import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { etcdErrors } from '../../../src/etcd/api/errors.ts';
import { MemoryBackend } from '../../../src/etcd/kv/backend/memory.ts';
import { Accounts } from '../../../src/etcd/server/access/accounts.ts';
import { Tokens } from '../../../src/etcd/server/access/tokens.ts';
import { systemMemberHost } from '../../../src/etcd/server/member/system-host.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

const directory = temporaryDirectory();
const CLAIMS = { user: 'app', signedAt: 1 };
const rsa = fileOf(generateKeyPairSync('rsa', { modulusLength: 2048 }));

afterAll(() => removeDirectory(directory));

function fileOf({ privateKey }: { privateKey: KeyObject }): string {
  const file = join(directory, privateKey.asymmetricKeyType!);
  writeFileSync(file, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  return file;
}

function tokensOf(flag: string, secret = 'of the cluster'): Tokens {
  const accounts = new Accounts(new MemoryBackend());
  accounts.set({ isOn: true, secret });
  const membership = { cluster: 1, committedVersion: () => ({ cluster: 1, origin: null }) };
  return new Tokens(
    systemMemberHost,
    serveSettings([flag], {}).config.tokens,
    accounts,
    membership,
  );
}

async function userOf(tokens: Tokens, token: string): Promise<string | undefined> {
  await tokens.check(token);
  return tokens.lookUp(token)?.user;
}

test.each([
  ['RS256', rsa],
  ['PS512', rsa],
  ['HS384', rsa],
  ['ES384', fileOf(generateKeyPairSync('ec', { namedCurve: 'P-384' }))],
  ['EdDSA', fileOf(generateKeyPairSync('ed25519'))],
])(
  'a JWT signed by %s counts at another member, unless it is changed or unsigned',
  async (method, file) => {
    const flag = `--auth-token=jwt,sign-method=${method},priv-key=${file}`;
    const token = await tokensOf(flag).issue(CLAIMS);
    const [head, body, signature] = token.split('.');
    const part = (value: object): string =>
      Buffer.from(JSON.stringify(value)).toString('base64url');
    const changed = `${head}.${part({ username: 'root', revision: 1 })}.${signature}`;
    const tried = [`Bearer ${token}`, changed, `${part({ alg: 'none' })}.${body}.`, ''];
    expect(await Promise.all(tried.map(one => userOf(tokensOf(flag), one)))).toEqual([
      'app',
      undefined,
      undefined,
      undefined,
    ]);
  },
);

test('a member with a public key alone issues nothing, and takes no other method', async () => {
  const checking = tokensOf(`--auth-token=jwt,sign-method=RS256,pub-key=${rsa}`);
  const by = (method: string) =>
    tokensOf(`--auth-token=jwt,sign-method=${method},priv-key=${rsa}`).issue(CLAIMS);
  await expect(checking.issue(CLAIMS)).rejects.toThrow('issues no tokens');
  expect([
    await userOf(checking, await by('RS256')),
    await userOf(checking, await by('HS256')),
  ]).toEqual(['app', undefined]);
});

test.each([false, true])(
  'a JWT that a member saw before its restore is refused afterwards (users loaded: %s)',
  async isOn => {
    const flag = `--auth-token=jwt,sign-method=HS256,priv-key=${rsa}`;
    const token = await tokensOf(flag).issue(CLAIMS);
    const accounts = new Accounts(new MemoryBackend());
    const version = { cluster: 0, origin: null };
    const membership = { cluster: 0, committedVersion: () => version };
    const tokens = new Tokens(
      systemMemberHost,
      serveSettings([flag], {}).config.tokens,
      accounts,
      membership,
    );
    accounts.set({ isOn });
    await tokens.check(token);
    membership.cluster = 2;
    Object.assign(version, { cluster: 2, predecessors: [{ cluster: 1 }] });
    accounts.set({ isOn: true });
    await tokens.check(token);
    const pass = tokens.lookUp(token);
    expect(pass !== undefined && tokens.refusalOf(pass) === null).toBe(false);
  },
);

test('a simple token lasts while it is used, and only in its cluster', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const tokens = tokensOf('--auth-token-ttl=10');
  const token = await tokens.issue(CLAIMS);
  expect([
    await userOf(tokens, token),
    await userOf(tokensOf('--auth-token=simple', 'other'), token),
  ]).toEqual(['app', undefined]);
  expect(
    await userOf(tokens, token.replace(/^\w+/, Buffer.from('root').toString('base64url'))),
  ).toBeUndefined();
  const refusals: unknown[] = [];
  for (const seconds of [9, 9, 9, 11, 0]) {
    await vi.advanceTimersByTimeAsync(seconds * 1000);
    refusals.push(tokens.refusalOf(tokens.lookUp(token)!));
  }
  expect(refusals).toEqual([
    null,
    null,
    null,
    etcdErrors.invalidAuthToken,
    etcdErrors.invalidAuthToken,
  ]);
});

test.each([
  ['neither simple nor jwt', 'other'],
  ['sign-method must be', 'jwt,sign-method=none'],
  ['wrong type', `jwt,sign-method=ES256,priv-key=${rsa}`],
])('an unusable --auth-token is an error: %s', (words, value) => {
  expect(() => serveSettings([`--auth-token=${value}`], {})).toThrow(words);
});
