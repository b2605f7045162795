// Stock ORMs and tools from the registry, on the built package.

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../../support/process-ports.ts';
import { installIn } from '../orms/packages.ts';
import { TOKEN } from './serve.ts';

const START = `
  import { execFile } from 'node:child_process';
  import { once } from 'node:events';
  import { writeFileSync } from 'node:fs';
  import { createServer } from 'node:http';
  import { promisify } from 'node:util';
  import { devCluster } from 'kontiki';
  import { database, libsqlClient, libsqlHandler, sqliteDatabase, withMigrationLock } from 'kontiki/sqlite';
  const cluster = await devCluster(3, { machine: () => sqliteDatabase(), electionMs: 3000 });
  const tool = (name, ...args) => promisify(execFile)('node_modules/.bin/' + name, args, { timeout: 120_000 });
  const seen = {};`;

const DRIZZLE = `
  import { drizzle } from 'drizzle-orm/libsql';
  import { migrate } from 'drizzle-orm/libsql/migrator';
  const server = createServer(libsqlHandler(cluster, { token: '${TOKEN}' })).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const dbCredentials = { url: 'http://127.0.0.1:' + server.address().port, authToken: '${TOKEN}' };
  writeFileSync('drizzle.config.js', 'export default ' + JSON.stringify({ dialect: 'turso', schema: 'schema.js', dbCredentials }));
  const define = increments => writeFileSync('schema.js', \`
    import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
    export const users = sqliteTable('users', { id: integer().primaryKey({ autoIncrement: \${increments} }), name: text() });
    export const posts = sqliteTable('posts', { author: integer().references(() => users.id, { onDelete: 'cascade' }) });\`);
  define(false);
  await tool('drizzle-kit', 'generate');
  const run = client => migrate(drizzle({ client }), { migrationsFolder: 'drizzle' });
  await Promise.all(cluster.nodes.map(node => withMigrationLock(node, run)));
  const { users, posts } = await import('./schema.js');
  const db = drizzle({ client: libsqlClient(cluster) });
  await db.transaction(async tx => {
    const [{ id }] = await tx.insert(users).values({ name: 'Ada' }).returning();
    await tx.insert(posts).values({ author: id });
    await tx.transaction(inner => inner.delete(posts).then(() => inner.rollback())).catch(() => {});
  });
  define(true);
  seen.push = await tool('drizzle-kit', 'push', '--force');
  seen.table = (await db.get("SELECT sql FROM sqlite_master WHERE name = 'users'")).sql;
  [seen.posts] = await db.batch([db.select().from(posts)]);`;

/** The schema engine in WebAssembly generates the migrations, because the native one is not in the registry. */
const PRISMA = `
  import { mkdirSync } from 'node:fs';
  import { migratePrisma, prismaAdapter } from 'kontiki/sqlite';
  import { PrismaLibSql } from '@prisma/adapter-libsql';
  import { bindMigrationAwareSqlAdapterFactory as bind } from '@prisma/driver-adapter-utils';
  import { SchemaEngine } from '@prisma/schema-engine-wasm';
  const schemaOf = more => \`
    generator client {\\n provider = "prisma-client-js"\\n output = "generated"\\n }
    datasource db {\\n provider = "sqlite"\\n }
    model User {\\n id Int @id @default(autoincrement())\\n email String @unique\\n data Bytes?\\n posts Post[]\\n \${more}\\n }
    model Post {\\n id Int @id\\n author Int\\n user User @relation(fields: [author], references: [id], onDelete: Cascade)\\n }\`;
  const schemas = ['', 'since DateTime @default(now())'].map(schemaOf);
  const engine = await SchemaEngine.new({}, () => {}, bind(new PrismaLibSql({ url: ':memory:' })));
  const target = content => content ? { tag: 'schemaDatamodel', files: [{ path: 'a.prisma', content }] } : { tag: 'empty' };
  for (const at of [0, 1]) {
    const [from, to, filters] = [target(schemas[at - 1]), target(schemas[at]), { externalTables: [], externalEnums: [] }];
    seen.script = (await engine.diff({ from, to, filters, script: true, exitCode: null })).stdout;
    mkdirSync('migrations/' + at, { recursive: true });
    writeFileSync('migrations/' + at + '/migration.sql', seen.script);
    await migratePrisma(cluster, 'migrations');
    if (at === 0) await database(cluster).exec("INSERT INTO User (email) VALUES ('a'); INSERT INTO Post VALUES (1, 1)");
  }
  await libsqlClient(cluster).executeMultiple(seen.script);
  writeFileSync('schema.prisma', schemas[1]);
  Object.assign(process.env, { CHECKPOINT_DISABLE: '1', PRISMA_SCHEMA_ENGINE_BINARY: '/usr/bin/true' });
  await tool('prisma', 'generate');
  const { PrismaClient } = await import('./generated/index.js');
  class Adapter extends PrismaLibSql {
    createClient() { return libsqlClient(cluster); }
  }
  const prisma = new PrismaClient({ adapter: new Adapter({ url: '' }) });
  const data = { email: 'b', data: new Uint8Array([7]), since: new Date(0), posts: { create: { id: 2 } } };
  await prisma.user.create({ data });
  const duplicate = tx => tx.post.deleteMany().then(() => tx.user.create({ data }));
  seen.code = await prisma.$transaction(duplicate).catch(error => error.code);
  seen.users = await new PrismaClient({ adapter: prismaAdapter(cluster) }).user.findMany({ include: { posts: true } });`;

const BETTER_AUTH = `
  import { LibsqlDialect } from '@libsql/kysely-libsql';
  import { betterAuth } from 'better-auth';
  import { getMigrations } from 'better-auth/db/migration';
  import { kontikiDialect } from 'kontiki/kysely';
  const on = dialect => ({
    database: { dialect, type: 'sqlite', transaction: true }, emailAndPassword: { enabled: true },
    baseURL: 'http://127.0.0.1', secret: crypto.randomUUID(), telemetry: { enabled: false },
  });
  const run = async client => (await getMigrations(on(new LibsqlDialect({ client })))).runMigrations();
  await Promise.all(cluster.nodes.map(node => withMigrationLock(node, run)));
  const dialects = { stock: new LibsqlDialect({ client: libsqlClient(cluster) }), own: kontikiDialect(cluster) };
  for (const [name, dialect] of Object.entries(dialects)) {
    const { api } = betterAuth(on(dialect));
    const body = { name, email: name + '@example.com', password: 'a long password' };
    await api.signUpEmail({ body });
    seen[name] = (await api.signInEmail({ body })).user.name;
  }`;

/** Resolves to the program's object `seen`. */
async function runWith(program: string, ...packages: string[]): Promise<unknown> {
  const cwd = temporaryDirectory();
  const run = promisify(execFile);
  onTestFinished(() => removeDirectory(cwd));
  await installIn(cwd, packages);
  writeFileSync(
    join(cwd, 'main.js'),
    `${START}${program}\nconsole.log(JSON.stringify(seen)); process.exit();`,
  );
  const { stdout } = await run(process.execPath, ['main.js'], { cwd, timeout: 300_000 });
  return JSON.parse(stdout.trim().split('\n').at(-1)!);
}

describe('stock packages', { timeout: 600_000 }, () => {
  test.each([
    ['0.45', '0.31'],
    ['1.0.0-rc.6', '1.0.0-rc.6'],
  ])('Drizzle %s migrates, and its push keeps child rows', async (orm, kit) => {
    const seen = await runWith(
      DRIZZLE,
      '@libsql/client',
      `drizzle-orm@${orm}`,
      `drizzle-kit@${kit}`,
    );
    expect(seen, JSON.stringify(seen)).toMatchObject({
      table: expect.stringContaining('AUTOINCREMENT'),
      posts: [{ author: 1 }],
    });
  });

  test('Prisma runs its migrations, and recognises a duplicate', async () => {
    const packages = ['prisma', '@prisma/client', '@prisma/adapter-libsql'].map(
      name => `${name}@7.10`,
    );
    const engine = '@prisma/schema-engine-wasm@8.1.0-1.d1b3f377ca835d73fd50954a5e22128b9ebdd6b8';
    expect(await runWith(PRISMA, ...packages, engine)).toMatchObject({
      script: expect.stringContaining('DROP TABLE "User"'),
      code: 'P2002',
      users: [
        { posts: [{ id: 1 }] },
        { data: { 0: 7 }, since: new Date(0).toISOString(), posts: [{ id: 2 }] },
      ],
    });
  });

  test('Better Auth signs users up and in, on both dialects of Kysely', async () => {
    const seen = await runWith(BETTER_AUTH, 'better-auth@1', 'kysely', '@libsql/kysely-libsql');
    expect(seen).toEqual({ stock: 'stock', own: 'own' });
  });
});
