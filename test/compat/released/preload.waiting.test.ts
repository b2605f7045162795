// Unedited applications that 0.11 has harmed.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, describe, expect, test } from 'vitest';
import { withBinder } from '../../../src/library/app/preload/number-binding.ts';
import { SQLITE3 } from '../../../src/library/sqlite/drivers/sqlite3/real-drivers.ts';
import { sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { Application } from '../../library/app/application.ts';
import { BackedUpCluster } from '../../library/sqlite/continuous/cluster.ts';
import { hasSqlite } from '../../support/requirements.ts';
import { Sandbox } from '../programs/sandbox.ts';

const sandbox = new Sandbox();
afterAll(() => sandbox[Symbol.asyncDispose]());
// The preload replaces this module, and never runs it for the replicated file.
sandbox.write('node_modules/sqlite3/lib/sqlite3.js', '');
sandbox.write('node_modules/sqlite3/package.json', '{ "main": "lib/sqlite3.js" }');

/** Longer than a process without a driver waits before it joins. */
const WOULD_JOIN_MS = 2500;
const LISTENS = `
  import { createServer } from 'node:http';
  createServer((_, response) => response.end('"ok"')).listen(process.env.PORT, '127.0.0.1', () => console.log('listens'));`;
/** It connects only after its helper could have taken the node. */
const SERVER = `
  import sqlite3 from 'sqlite3';
  process.on('disconnect', () => process.exit());
  const connect = () => new sqlite3.Database('app.db').get('SELECT 1 AS n', (error, row) => console.log('has read', error ?? row.n));
  setTimeout(connect, ${2 * WOULD_JOIN_MS});`;
/** It ends with its parent, which holds the other end of its input. */
const HELPER = `${LISTENS}
  process.on('disconnect', () => process.exit());
  if (process.argv[2] === 'spawned') process.stdin.on('end', () => process.exit()).resume();`;
const MAINS = {
  'a forked process': `
    import { fork } from 'node:child_process';
    fork('helper.mjs');
    await import('./server.mjs');`,
  'a spawned process': `
    import { spawn } from 'node:child_process';
    import './server.mjs';
    spawn(process.execPath, [...process.execArgv, 'helper.mjs', 'spawned'], { stdio: ['pipe', 'inherit', 'inherit'] });`,
  'a worker thread': `
    import { Worker } from 'node:worker_threads';
    import './server.mjs';
    new Worker('./helper.mjs');`,
  'a primary of node:cluster': `
    import cluster from 'node:cluster';
    if (cluster.isPrimary) (await import('./helper.mjs'), cluster.fork());
    else await import('./server.mjs');`,
};

describe.runIf(hasSqlite())('an unedited application', { timeout: 120_000 }, () => {
  test.each(Object.entries(MAINS))('starts beside %s that only listens', async (_, main) => {
    const application = new Application(sandbox.folder, main);
    writeFileSync(join(application.folder, 'server.mjs'), SERVER);
    writeFileSync(join(application.folder, 'helper.mjs'), HELPER);
    const replica = await application.start();
    await replica.says(/has read|another process/);
    await replica.says('listens');
    await pause(100);
    expect(replica.log).not.toContain('another process');
    expect(replica.output).toContain('has read 1');
    expect(await replica.json('/')).toBe('ok');
  });

  test('joins after listen() although it has loaded no driver yet', async () => {
    const replica = await new Application(sandbox.folder, LISTENS).start();
    await replica.says('joining "blog"');
  });

  test('finishes a schema change before its own handler gets SIGTERM', async () => {
    const main = `
      import { setTimeout as pause } from 'node:timers/promises';
      import sqlite3 from 'sqlite3';
      const db = new sqlite3.Database('app.db');
      const exec = sql => new Promise((done, failed) => db.exec(sql, error => (error ? failed(error) : done())));
      process.on('SIGTERM', () => process.exit());
      await exec('CREATE TABLE users_backup (email)');
      process.kill(process.pid, 'SIGTERM');
      await pause(1000);
      await exec('ALTER TABLE users_backup RENAME TO users');
      ${LISTENS}`;
    const replica = await new Application(sandbox.folder, main).start();
    expect(await replica.ended()).toBe('listens\n');
    expect(replica.log).toContain('for the end of a migration');
  });

  test('binds numbers as before once the first backup of its import is restored', async () => {
    const cluster = new BackedUpCluster();
    const importFrom = join(cluster.root, 'old.db');
    const file = new (sqlite().DatabaseSync)(importFrom);
    file.exec('CREATE TABLE users (providerId TEXT)');
    file.close();
    const bound = () => withBinder(cluster.sql(1), SQLITE3, async bind => bind(4_711_000_000));
    cluster.machine = () => sqliteDatabase({ importFrom });
    await cluster.withBackup(() => cluster.startAll());
    expect(await bound()).toBe(4_711_000_000);
    await cluster.kill(1);
    cluster.loseDisks();
    cluster.machine = () => sqliteDatabase();
    await cluster.startAll();
    expect(await cluster.db(1).all('SELECT * FROM users')).toEqual([]);
    expect(await bound()).toBe(4_711_000_000);
  });
});
