// The preload with other releases of Node and Knex than today's. Small stand-ins play those releases.

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { hasSqlite } from '../../support/requirements.ts';
import { installIn } from '../sqlite/orms/packages.ts';
import { Application, WAIT_MS } from './application.ts';

describe.runIf(hasSqlite())('the hooks of the preload', { timeout: 120_000 }, () => {
  let packages: string;
  beforeAll(
    () => installIn((packages = temporaryDirectory()), ['knex@3.3.0', 'sqlite3@6.0.1']),
    600_000,
  );
  afterAll(() => removeDirectory(packages), WAIT_MS);

  test('guard every constructor of node:sqlite, whatever its name', async () => {
    const application = new Application(
      packages,
      `const sqlite = process.getBuiltinModule('node:sqlite');
      for (const name of ['DatabaseSync', 'Database', 'Future']) {
        new sqlite[name](':memory:').close();
        try { new sqlite[name]('app.db'); } catch (error) { console.log(name, /synchronous/.test(error.message)); }
      }
      console.log(sqlite.Database === sqlite.DatabaseSync);`,
    );
    const path = join(application.folder, 'kontiki.mjs');
    const newer = `const builtin = process.getBuiltinModule('node:sqlite');
      builtin.Database ??= builtin.DatabaseSync;
      builtin.Future = class extends builtin.DatabaseSync {};`;
    writeFileSync(path, newer + readFileSync(path, 'utf8'));
    expect(await (await application.start()).ended()).toBe(
      'DatabaseSync true\nDatabase true\nFuture true\ntrue\n',
    );
    expect(readdirSync(application.folder)).not.toContain('app.db');
  });

  test.each([
    ['sqlite3', 'initializeDriver'],
    ['better-sqlite3', 'acquireRawConnection'],
  ])("refuse Knex's dialect for %s without %s()", async (dialect, method) => {
    const file = `node_modules/knex/lib/dialects/${dialect}/index.js`;
    const application = new Application(packages, `import './${file}';`);
    const path = join(application.folder, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, 'module.exports = class {};');
    expect(await (await application.start()).failure()).toContain(`has no ${method}()`);
  });

  test('let a lazy pool beside a second file get ready', async () => {
    const application = new Application(
      packages,
      `import { createServer } from 'node:http';
      import { DatabaseSync } from 'node:sqlite';
      import knex from 'knex';
      new DatabaseSync('cache.db');
      const db = knex({ client: 'sqlite3', connection: { filename: 'app.db' }, useNullAsDefault: true });
      createServer(async (_, response) => response.end(JSON.stringify(await db.raw('SELECT 1 AS n'))))
        .listen(process.env.PORT, '127.0.0.1');`,
    );
    const replica = await (await application.start()).ready();
    expect(await replica.json('/')).toEqual([{ n: 1 }]);
  });
});
