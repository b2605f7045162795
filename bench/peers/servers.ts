// Redis and PostgreSQL on loopback, each with a random password.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { chownSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { INITDB } from '../../test/library/instances/postgres-server.ts';
import { freePorts } from '../../test/support/process-ports.ts';
import { until } from '../../test/support/process-wait.ts';
import { findProgram } from '../../test/support/requirements.ts';
import { programVersion } from './set-up.ts';
import type { Testbed } from './testbed.ts';

export interface Connection {
  readonly host: string;
  readonly port: number;
  readonly password: string;
  readonly user?: string;
}

const HOST = '127.0.0.1';
const NOBODY = 65_534;
/** PostgreSQL refuses to run as root. */
const USER = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : null;

export function requireRedis(): string {
  return `Redis ${programVersion(findProgram('redis-server'), 'redis-server')}`;
}

export function requirePostgres(): string {
  return `PostgreSQL ${programVersion(INITDB, 'postgresql')}`;
}

/** `settings` are lines of redis.conf. */
export async function startRedis(
  testbed: Testbed,
  settings: readonly string[] = [],
): Promise<Connection> {
  const connection = await newConnection();
  const { port, password } = connection;
  const cwd = join(testbed.directory, `redis-${port}`);
  const lines = [`bind ${HOST}`, `port ${port}`, `requirepass ${password}`, ...settings];
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'redis.conf'), lines.join('\n'));
  testbed.spawn('redis-server', ['redis.conf'], { cwd });
  await until('Redis listens', () => {
    const socket = connect(port, HOST);
    return once(socket, 'connect').finally(() => socket.destroy());
  });
  return connection;
}

/** The server has its default durability: it syncs its log at each commit. */
export async function startPostgres(testbed: Testbed): Promise<Connection> {
  const connection = { ...(await newConnection()), user: 'postgres' };
  const cwd = testbed.directory;
  writeFileSync(join(cwd, 'password'), connection.password);
  if (USER !== null)
    for (const path of [cwd, join(cwd, 'password')]) chownSync(path, NOBODY, NOBODY);
  const init = '-D data -U postgres -A password --pwfile password -E UTF8 --no-locale --no-sync';
  const [code] = await once(testbed.spawn(INITDB!, init.split(' '), { ...USER, cwd }), 'exit');
  if (code !== 0) throw new Error('initdb has failed; see its error above');
  await runPostgres(testbed, 'data', connection.port, /^ready/m);
  return connection;
}

/** Starts a streaming replica of the server, in the folder `name`. */
export async function startStandby(
  testbed: Testbed,
  { host, port, password }: Connection,
  name: string,
): Promise<void> {
  const args = `-D ${name} -h ${host} -p ${port} -U postgres -R --checkpoint=fast --no-sync`;
  const options = { ...USER, cwd: testbed.directory, env: { PGPASSWORD: password } };
  const copy = testbed.spawn(programOf('pg_basebackup'), args.split(' '), options);
  if ((await once(copy, 'exit'))[0] !== 0) throw new Error('pg_basebackup has failed');
  await runPostgres(testbed, name, (await freePorts(1))[0]!, /^(ready|standby)/m);
}

async function runPostgres(testbed: Testbed, data: string, port: number, status: RegExp) {
  const cwd = testbed.directory;
  const args = `-D ${data} -h ${HOST} -p ${port} --unix_socket_directories= --log_min_messages=panic`;
  testbed.spawn(programOf('postgres'), args.split(' '), { ...USER, cwd });
  await until('PostgreSQL is ready', () =>
    status.test(readFileSync(join(cwd, data, 'postmaster.pid'), 'utf8')),
  );
}

function programOf(name: string): string {
  return join(dirname(realpathSync(INITDB!)), name);
}

async function newConnection(): Promise<Connection> {
  return { host: HOST, port: (await freePorts(1))[0]!, password: randomUUID() };
}
