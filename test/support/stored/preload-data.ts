// The application of the sample preload-1, which scripts/samples/preload.ts writes under the preload of 0.10.

import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { installIn } from '../../library/sqlite/orms/packages.ts';
import { until, WaitError } from '../process-wait.ts';
import { buildReleased, type Released } from '../released.ts';
import { RunningProgram } from '../running-program.ts';

/** Within 32 bits, beyond them, and with more digits than some releases of SQLite print. */
export const PROVIDER_IDS = [4711, -7, 2 ** 31 - 1, 2 ** 31, -(2 ** 31) - 1, 1_234_567_890_123_456];
/** The application binds these as strings. */
export const POSTAL_CODE = '50667';
export const OTHER_IDS = ['github-7', '007', '12345678901234567890'];

/** It knows nothing of Kontiki, and takes the JSON of an id as the last part of the path. */
const SERVER = `
  import { createServer } from 'node:http';
  import knex from 'knex';
  const { CLIENT = 'better-sqlite3', DB = 'data.db', PORT } = process.env;
  const db = knex({ client: CLIENT, connection: { filename: DB }, useNullAsDefault: true });
  await db.raw('CREATE TABLE IF NOT EXISTS users (id INTEGER PRIMARY KEY, providerId varchar(40) UNIQUE, postalCode TEXT)');
  const routes = {
    health: () => db('users').count(),
    add: providerId => db('users').insert({ providerId, postalCode: '${POSTAL_CODE}' }),
    find: async providerId => (await db('users').where({ providerId, postalCode: '${POSTAL_CODE}' })).length,
  };
  createServer(async ({ url }, response) => {
    const [, route, given = '0'] = url.split('/');
    response.end(JSON.stringify(await routes[route](JSON.parse(decodeURIComponent(given)))));
  }).listen(PORT, '127.0.0.1');`;

const PRELOAD = `
  import { replicateSqliteFile } from './app/index.ts';
  import { backupDirectory } from './entry/index.ts';
  const { BACKUP_DIR } = process.env;
  const backups = BACKUP_DIR && { store: backupDirectory(BACKUP_DIR), continuous: true, cron: '0 3 * * *' };
  replicateSqliteFile({ name: 'cms', file: 'data.db', dataDir: 'node', release: 'r1', timeoutMs: 60_000, backups });`;

export async function installApplication(folder: string): Promise<void> {
  await installIn(folder, ['knex@3.3.0', 'better-sqlite3@13.2.0', 'sqlite3@6.0.1']);
  writeFileSync(join(folder, 'server.js'), SERVER);
}

export async function call(port: number, route: string, id: unknown): Promise<unknown> {
  const url = `http://127.0.0.1:${port}/${route}/${encodeURIComponent(JSON.stringify(id))}`;
  return (await fetch(url, { headers: { connection: 'close' } })).json();
}

/** Starts a cluster of one in `cwd`, a folder within that of the application. With BACKUP_DIR it has a continuous backup. */
export async function startPreloaded(
  release: Released,
  cwd: string,
  variables: { readonly PORT: string } & NodeJS.ProcessEnv,
): Promise<RunningProgram> {
  // A continuous backup needs the store and the node from one bundle, so the file is built from the release's sources.
  const resolveDir = join(await buildReleased(release, 'app/index'), '../../../src/library');
  await build({
    stdin: { contents: PRELOAD, resolveDir },
    outfile: join(cwd, 'kontiki.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    logLevel: 'error',
  });
  const env = { KONTIKI_ONE_MACHINE: 'true', NODE_OPTIONS: '--import ./kontiki.mjs', ...variables };
  const child = spawn(process.execPath, ['../server.js'], { cwd, env });
  const program = new RunningProgram(child);
  const isReady = async (): Promise<boolean> => {
    if (!program.isRunning) throw new WaitError('the application has ended');
    return (await fetch(`http://127.0.0.1:${variables.PORT}/ready`)).ok;
  };
  await until('the application is ready', isReady, 60_000).catch(async error => {
    await program.kill();
    throw new Error(`${error.message}\n${program.log}`);
  });
  return program;
}
