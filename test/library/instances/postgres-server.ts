// A real PostgreSQL and a PgBouncer in transaction mode, on Unix sockets in a temporary directory. The package `pg` is
// installed there too.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { PostgresPool } from '../../../src/library/entry/index.ts';
import { endWithThisProcess } from '../../support/process-children.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { findProgram } from '../../support/requirements.ts';

export interface Pool extends PostgresPool {
  readonly totalCount: number;
  query(text: string, values?: unknown[]): Promise<{ rows: Record<string, unknown>[] }>;
  end(): Promise<void>;
}

const DEBIAN = '/usr/lib/postgresql';
const VERSIONS = existsSync(DEBIAN) ? readdirSync(DEBIAN) : [];
export const INITDB =
  VERSIONS.map(version => join(DEBIAN, version, 'bin/initdb')).findLast(existsSync) ??
  findProgram('initdb');
export const PGBOUNCER = findProgram('pgbouncer') ?? ['/usr/sbin/pgbouncer'].find(existsSync);
export const NOBODY = 65_534;
/** Both programs refuse to run as root. */
const USER = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : null;
const run = promisify(execFile);

export async function installDriver(folder: string): Promise<void> {
  await run('npm', ['install', '--prefix', folder, '--prefer-offline', '--no-audit', 'pg@8.23.1']);
}

export class PostgresServer {
  readonly dir = temporaryDirectory();
  readonly host = join(this.dir, 'run');
  log = '';
  readonly #running: { child: ChildProcess; ended: Promise<unknown> }[] = [];

  async start(): Promise<void> {
    chmodSync(this.dir, 0o755);
    mkdirSync(this.host, 0o700);
    if (USER !== null) chownSync(this.host, NOBODY, NOBODY);
    await installDriver(this.dir);
    const init = '-D data -U kontiki -A trust -E UTF8 --no-locale --no-sync'.split(' ');
    await run(INITDB!, init, { ...USER, cwd: this.host });
    const args = ['-D', 'data', '-F', '-p', '5432', '-k', this.host, '-c', 'listen_addresses='];
    await this.#serve(join(dirname(realpathSync(INITDB!)), 'postgres'), args, 5432);
  }

  /** Resolves to its port. All its clients share that many connections to each database. */
  async startPooler(connections = 1): Promise<number> {
    const settings = `[databases]\n* = host=${this.host} user=kontiki\n[pgbouncer]\nunix_socket_dir = ${this.host}\nauth_type = any\npool_mode = transaction\ndefault_pool_size = ${connections}\n`;
    writeFileSync(join(this.host, 'pooler.ini'), settings);
    await this.#serve(PGBOUNCER!, ['pooler.ini'], 6432);
    return 6432;
  }

  /** The package pg. */
  get driver(): { Pool: new (options: object) => Pool } {
    return createRequire(join(this.dir, 'index.js'))('pg');
  }

  pool(options: object = {}): Pool {
    return new this.driver.Pool({
      host: this.host,
      port: 5432,
      user: 'kontiki',
      database: 'postgres',
      ...options,
    });
  }

  async stop(): Promise<void> {
    for (const { child, ended } of this.#running.toReversed()) {
      child.kill('SIGTERM');
      await ended;
    }
    removeDirectory(this.dir);
  }

  async #serve(program: string, args: readonly string[], port: number): Promise<void> {
    const child = spawn(program, args, {
      ...USER,
      cwd: this.host,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    child.stderr.on('data', text => void (this.log += text));
    endWithThisProcess(child);
    this.#running.push({ child, ended: once(child, 'exit') });
    const pool = this.pool({ port });
    await until(`${program} answers`, () => pool.query('SELECT 1'), 60_000).finally(() =>
      pool.end(),
    );
  }
}
