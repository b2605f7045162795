// The applications of the table in docs/guide/existing-app.md, each with its own driver.

import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { compileSqlite3 } from '../../library/sqlite/differential/native.ts';
import { PRISMA_VERSION, runTool } from '../../library/sqlite/orms/packages.ts';
import { DIRECTUS, ADMIN as DIRECTUS_ADMIN } from './directus.ts';
import { ADMIN, contentsOf, GHOST, postsOf, signIn } from './ghost.ts';
import { POCKETBASE } from './pocketbase.ts';
import { call, install, writeFiles } from './product.ts';
import type { Unedited } from './under-run.ts';

const EARLIER_GHOST = 'ghost@6.63.0';

let owner: Record<string, string> = {};
const statusOf = async (url: string) => (await fetch(url, { redirect: 'manual' })).status;

const ghost: Unedited = {
  ...postsOf(() => owner),
  contents: contentsOf(() => owner),
  name: 'ghost',
  row: 'Ghost',
  variables: GHOST.variables,
  countMigrations: 'SELECT count(*) FROM migrations',
  install(folder) {
    install(GHOST, folder);
    // Its migrator must get Ghost's own Knex, which only pnpm would arrange.
    const overrides = { 'better-sqlite3': '$better-sqlite3', knex: '$knex' };
    install(
      { unpacks: EARLIER_GHOST, manifest: { ...GHOST.manifest, overrides } },
      join(folder, 'earlier'),
    );
  },
  async prepare([url]) {
    owner = await signIn(url!);
  },
  async change(first) {
    assert.equal(await statusOf(first), 200);
    const changes = { title: 'Changed', is_private: true, password: 'only-for-this-trial' };
    const settings = Object.entries(changes).map(([key, value]) => ({ key, value }));
    await call(`${first}${ADMIN}/settings/`, { settings }, owner, 'PUT');
    return async url => {
      const { site } = await call<{ site: { title: string } }>(`${url}${ADMIN}/site/`);
      assert.deepEqual([site.title, await statusOf(url)], ['Changed', 302]);
    };
  },
};

const directus: Unedited = {
  ...DIRECTUS,
  row: 'Directus',
  async install(folder) {
    install(DIRECTUS, folder);
    writeFiles(folder, { 'extensions/.keep': '' });
    const build = join(folder, 'node_modules/sqlite3/build');
    if (existsSync(join(build, 'node_sqlite3.node'))) return;
    rmSync(build, { recursive: true, force: true });
    await compileSqlite3(folder);
  },
  async change(first) {
    type Data<T> = { data: T };
    const admin = <T>(url: string, body?: object, method?: string) =>
      call<Data<T>>(url, body, DIRECTUS_ADMIN, method);
    const policies = await admin<{ id: string; admin_access: boolean }[]>(`${first}/policies`);
    const policy = policies.data.find(one => !one.admin_access)!.id;
    const grant = { policy, collection: 'articles', action: 'read', fields: ['*'] };
    const { id } = (await admin<{ id: number }>(`${first}/permissions`, grant)).data;
    assert.equal(await statusOf(`${first}/items/articles`), 200);
    await admin(`${first}/permissions/${id}`, undefined, 'DELETE');
    await admin(`${first}/fields/articles`, { field: 'note', type: 'string', schema: {} });
    return async url => {
      const item = await admin<{ note: string }>(`${url}/items/articles`, { note: 'kept' });
      const seen = [item.data.note, await statusOf(`${url}/items/articles`)];
      assert.deepEqual(seen, ['kept', 403]);
    };
  },
};

const PRISMA_FILES = {
  'prisma/schema.prisma': `generator client {
      provider = "prisma-client"
      output   = "../generated"
    }
    datasource db {
      provider = "sqlite"
    }
    model Seat {
      id String @id
    }`,
  'server.js': `import { createServer } from 'node:http';
    import { PrismaLibSql } from '@prisma/adapter-libsql';
    import { PrismaClient } from './generated/client.ts';

    const db = new PrismaClient({ adapter: new PrismaLibSql({ url: process.env.DATABASE_URL }) });
    await db.$executeRaw\`CREATE TABLE IF NOT EXISTS Seat (id TEXT PRIMARY KEY)\`;
    createServer(({ method, url }, response) => {
      const id = url.slice('/seats/'.length);
      const work = method === 'PUT' ? db.$transaction(tx => tx.seat.create({ data: { id } })) : db.seat.findMany();
      work.then(rows => response.end(JSON.stringify(rows)), error => response.writeHead(500).end(error.message));
    }).listen(process.env.PORT);`,
};

const prisma: Unedited = {
  name: 'prisma',
  row: 'a program with Prisma',
  variables: {},
  add: (url, title) => call(`${url}/seats/${title}`, undefined, {}, 'PUT'),
  titles: async (url, page) =>
    page > 1 ? [] : (await call<{ id: string }[]>(`${url}/seats`)).map(({ id }) => id),
  async install(folder) {
    const names = ['prisma', '@prisma/client', '@prisma/adapter-libsql'];
    const dependencies = Object.fromEntries(names.map(name => [name, PRISMA_VERSION]));
    const manifest = { type: 'module', scripts: { start: 'node server.js' }, dependencies };
    install({ manifest, stubs: PRISMA_FILES }, folder);
    await runTool(folder, 'prisma generate');
  },
};

export const UNEDITED: readonly Unedited[] = [ghost, directus, POCKETBASE, prisma];
