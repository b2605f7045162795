// Password hashes, JWTs and the audit sink of the real machine, and their substitutes in the simulator.

import { createSecretKey } from 'node:crypto';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { systemHost } from '../../../src/core/base/system-host.ts';
import { Passwords } from '../../../src/etcd/server/access/passwords.ts';
import { systemMemberHost } from '../../../src/etcd/server/member/system-host.ts';
import { simMemberHost } from '../../../src/verify/sim/host/member-host.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { Process } from '../../../src/verify/sim/time/process.ts';
import { World } from '../../../src/verify/sim/time/world.ts';
import { testDirectory } from '../../support/directories.ts';

describe.each([
  ['real', systemMemberHost, (secret: string): object => createSecretKey(secret, 'utf8')],
  [
    'simulated',
    simMemberHost(systemHost, new Process(new World(), 1, 1), new Prng(1)),
    (secret: string): object => ({ secret }),
  ],
])('the %s host', (_, host, keyOf) => {
  test('salts a password, and compares its first 72 bytes', async () => {
    const passwords = new Passwords(host, 4);
    const call = { ended: false };
    const password = 'x'.repeat(72);
    onTestFinished(() => passwords.close());
    const hash = await passwords.hash(call, password);
    expect(await passwords.hash(call, password)).not.toEqual(hash);
    const tried = [password, `${password}y`, password.slice(1)];
    expect(await Promise.all(tried.map(one => passwords.matches(call, one, hash)))).toEqual([
      true,
      true,
      false,
    ]);
  });

  test('accepts a JWT only with its key and algorithm, and until it expires', async () => {
    const { sign, verify } = host.jwt;
    const claims = { username: 'ann', revision: 2, exp: 2 ** 40 };
    const key = keyOf('one');
    const token = await sign(claims, 'HS256', key);
    expect(await verify(token, 'HS256', keyOf('one'))).toEqual(claims);
    expect(await verify(token, 'HS256', keyOf('two'))).toBeNull();
    expect(await verify(token, 'HS512', key)).toBeNull();
    expect(await verify('no token', 'HS256', key)).toBeNull();
    expect(await verify(await sign({ ...claims, exp: 1 }, 'HS256', key), 'HS256', key)).toBeNull();
  });

  test('reads back the last lines of the audit log', async () => {
    const directory = testDirectory();
    const config = { path: join(directory, 'new', 'audit'), fileBytesMax: 1000, olderFilesMax: 1 };
    const sink = host.auditSink(config);
    expect(await sink.open()).toEqual([]);
    await sink.append('a\nb\n');
    await sink.append('c\n');
    expect(await host.auditSink(config).open()).toEqual(['a', 'b', 'c']);
  });
});
