// The example's checkpoint store against a real PostgreSQL on a Unix socket. Needs the server's programs (Debian's
// `postgresql`, or `pg_ctl` on the PATH), and installs the package `pg` in a temporary directory.

import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createNode, localInstances, tcpTransport } from '../../src/node/index.ts';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';

const EXAMPLE = '../../examples/instances/postgres-checkpoints.mjs';
const { postgresCheckpoints, SCHEMA } = await import(EXAMPLE);
const DEBIAN = '/usr/lib/postgresql';
const NOBODY = 65_534;
const dir = temporaryDirectory();
const socket = join(dir, 'postgres');
let pool: { query(text: string): Promise<unknown>; end(): Promise<void> };

/** PostgreSQL refuses to run as root. */
function pgCtl(...args: string[]): void {
  const bin = existsSync(DEBIAN) ? join(DEBIAN, readdirSync(DEBIAN).at(-1)!, 'bin') : '';
  const user = process.getuid!() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  const options = { ...user, cwd: socket, stdio: 'ignore' } as const;
  execFileSync(join(bin, 'pg_ctl'), ['-D', join(socket, 'data'), ...args], options);
}

beforeAll(async () => {
  chmodSync(dir, 0o755);
  mkdirSync(socket);
  chmodSync(socket, 0o777);
  execFileSync('npm', ['install', '--prefix', dir, '--no-audit', '--no-fund', 'pg@8']);
  pgCtl('init', '-o', '-U kontiki -A trust --no-sync');
  pgCtl('start', '-o', `-k ${socket} -c listen_addresses=`);
  const { Pool } = createRequire(join(dir, 'index.js'))('pg');
  pool = new Pool({ host: socket, user: 'kontiki', database: 'postgres' });
  await pool.query(SCHEMA);
}, 300_000);

afterAll(async () => {
  await pool?.end();
  if (existsSync(join(socket, 'data', 'postmaster.pid'))) pgCtl('stop', '-m', 'immediate');
  removeDirectory(dir);
});

test('a map entry and the fencing tokens outlive all instances', async () => {
  const start = async () => {
    const node = await createNode({
      instances: localInstances(join(dir, 'instances')),
      transport: tcpTransport(),
      checkpoint: { store: postgresCheckpoints(pool, 'orders') },
    });
    await node.ready;
    return node;
  };
  const old = await Promise.all([start(), start()]);
  const { token } = await old[0].lock('turn');
  await old[1].map('stock').set('apples', 7);
  await Promise.all(old.map(node => node.close()));
  await using node = await start();
  expect(await node.map('stock').get('apples')).toBe(7);
  expect((await node.lock('turn')).token).toBeGreaterThan(token);
}, 120_000);

test('one of concurrent claims wins, and a stale writer is refused', async () => {
  const store = postgresCheckpoints(pool, 'races');
  const save = (generation: number, index: number, upTo = [generation, index]) => {
    const checkpoint = Object.assign([Buffer.from(`${generation}/${index}`)], {
      generation,
      index,
    });
    return store.save(checkpoint, { replacesUpTo: { generation: upTo[0], index: upTo[1] } });
  };
  expect(await store.load()).toBeNull();
  const claims = await Promise.all([1, 2, 3, 4, 5].map(n => save(n, n, [0, 0])));
  expect(claims.filter(Boolean)).toHaveLength(1);
  expect(await save(2 ** 52, 10)).toBe(true);
  expect(await save(2 ** 52 - 1, 99)).toBe(false);
  expect(await save(2 ** 52, 9)).toBe(false);
  expect(String(await store.load())).toBe(`${2 ** 52}/10`);
});
