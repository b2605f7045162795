// Small applications that know nothing of Kontiki.

/** Resolves at the next line of the standard input, with which a test lets a program go on. */
const INPUT = `const input = () => new Promise(go => process.stdin.once('data', () => go(process.stdin.pause())).resume());`;

/** It migrates as ORMs do: it looks first, and then changes the schema. Its pool has one connection. */
export const KNEX_BLOG = `
  import express from 'express';
  import knex from 'knex';
  ${INPUT}
  const { CLIENT = 'sqlite3', PORT, PAUSE, COLUMN, HANDLER } = process.env;
  const afterCreate = (connection, done) => {
    if (CLIENT === 'sqlite3') return connection.run('PRAGMA foreign_keys = ON', done);
    connection.pragma('journal_mode = WAL');
    done();
  };
  const db = knex({
    client: CLIENT,
    connection: { filename: './app.db' },
    useNullAsDefault: true,
    pool: { afterCreate },
  });
  const { pool } = db.client;
  setImmediate(() => console.log('queries in the pool:', pool.numPendingAcquires() + pool.numUsed()));
  const [hasTable] = await Promise.all([db.schema.hasTable('posts'), db.raw('SELECT 1')]);
  if (PAUSE && !hasTable) {
    console.log('migrates');
    await input();
  }
  if (!hasTable) await db.schema.createTable('posts', table => (table.increments(), table.text('title').unique()));
  if (COLUMN) await db.schema.alterTable('posts', table => table.text(COLUMN));

  const app = express();
  const titles = from => from('posts').orderBy('id').pluck('title');
  app.get('/posts', async (_, response) => response.json(await db.transaction(titles)));
  app.post('/posts/:title', async ({ params }, response) => response.json(await db('posts').insert({ ...params })));
  app.all('/slow/:title', async ({ params }, response) => {
    await db.transaction(async tx => {
      await titles(tx);
      console.log('has read');
      await input();
      await tx('posts').insert({ ...params });
    });
    response.json('written');
  });
  app.use((error, request, response, next) => response.status(500).json(error.code));
  const server = app.listen(PORT, '127.0.0.1');
  if (HANDLER)
    process.once('SIGTERM', async () => {
      server.closeAllConnections();
      await new Promise((done, failed) => server.close(error => (error ? failed(error) : done())));
      if (HANDLER === 'returns') return;
      await db('posts').insert({ title: 'farewell' });
      await db.destroy();
      process.exit(0);
    });`;

/** It listens first, and has one connection for its migration and its requests. The migration is rolled back. */
export const LISTENS_FIRST = `
  import { once } from 'node:events';
  import { createServer } from 'node:http';
  import sqlite3 from 'sqlite3';
  ${INPUT}
  let db;
  const all = sql => new Promise((done, failed) => {
    db ??= new sqlite3.Database('app.db');
    db.all(sql, (error, rows) => (error ? failed(error) : done(rows)));
  });
  const server = createServer((request, response) => {
    let sql = '';
    request.on('data', text => (sql += text));
    request.on('end', () => {
      all(sql).catch(error => error.message).then(result => response.end(JSON.stringify(result)));
      console.log('has sent');
    });
    console.log('has a request');
  });
  await once(server.listen(process.env.PORT, '127.0.0.1'), 'listening');
  console.log('listens');
  if (process.env.TIMER) await input().then(() => all('SELECT 2')).then(() => console.log('has cleaned up'));
  if (process.env.MIGRATES) {
    await all('CREATE TABLE posts (title TEXT)');
    await all('BEGIN');
    console.log('migrates');
    await input();
    await all('ROLLBACK');
  }`;

/** It keeps a cache in a second file, and its pool would connect in the first request. */
export const LAZY_POOL = `
  import { createServer } from 'node:http';
  import { DatabaseSync } from 'node:sqlite';
  import knex from 'knex';
  new DatabaseSync('cache.db');
  knex({ client: 'better-sqlite3', connection: { filename: 'app.db' }, useNullAsDefault: true });
  createServer().listen(process.env.PORT, '127.0.0.1', () => console.log('listens'));`;

/** From listen() on it writes ten times a second, or migrates. It changes no schema before. */
export const BUSY_SERVER = `
  import { createServer } from 'node:http';
  import knex from 'knex';
  ${INPUT}
  const { CONNECTS, MIGRATES, PORT } = process.env;
  const db = knex({ client: 'sqlite3', connection: { filename: 'app.db' }, useNullAsDefault: true });
  if (CONNECTS === 'before') await db.raw('SELECT 1');
  createServer().listen(PORT, '127.0.0.1', async () => {
    console.log('listens');
    if (!MIGRATES) return setInterval(() => db('posts').insert({ title: 'a' }).then(), 100);
    await db.raw('CREATE TABLE posts (title)');
    await db.transaction(async () => (console.log('migrates'), await input()));
  });`;

/** Its migration of rows looks for its record first. It goes on until a request has written to `stop`. */
export const MIGRATES_ROWS = `
  import { createServer } from 'node:http';
  import knex from 'knex';
  const db = knex({ client: 'sqlite3', connection: { filename: 'app.db' }, useNullAsDefault: true });
  for (const table of ['prices', 'stop', 'migrated']) await db.raw('CREATE TABLE IF NOT EXISTS ?? (n)', table);
  const stop = (_, response) => db('stop').insert({ n: 1 }).then(() => response.end('"written"'));
  createServer(stop).listen(process.env.PORT, '127.0.0.1', async () => {
    if (await db('migrated').first()) return console.log('has nothing to do');
    console.log('migrates');
    while (!(await db('stop').first())) await db('prices').insert({ n: 7 });
    await db('migrated').insert({ n: 1 });
  });`;

export const POLLING_WORKER = `
  import sqlite3 from 'sqlite3';
  const db = new sqlite3.Database('app.db');
  const poll = error => {
    if (error) throw error;
    db.run(process.env.SQL, () => setTimeout(poll, 10));
  };
  db.run('CREATE TABLE jobs (n)', poll);`;

/** The usual first program with `sqlite3`, which awaits nothing. */
export const CALLBACKS = `
  import { createRequire } from 'node:module';
  const sqlite3 = createRequire(import.meta.url)('sqlite3').verbose();
  const db = new sqlite3.cached.Database('file:app.db?cache=shared');
  const seen = { isDatabase: db instanceof sqlite3.Database, ids: [], rows: [] };
  db.serialize(() => {
    db.run('PRAGMA journal_mode = WAL');
    db.run('CREATE TABLE posts (title TEXT, author REFERENCES missing (id))');
    const insert = db.prepare('INSERT INTO posts VALUES (?, 7)');
    for (const title of ['a', 'b']) insert.run(title, function () { seen.ids.push(this.lastID); });
    insert.finalize();
    db.each('SELECT title FROM posts', (_, row) => seen.rows.push(row.title), (_, count) => (seen.count = count));
    db.prepare('SELECT title FROM posts').get().get((_, row) => (seen.second = row.title));
    db.get('PRAGMA foreign_keys', (_, row) => Object.assign(seen, row));
  });
  db.close(() => {
    new sqlite3.Database('app.db', sqlite3.OPEN_READONLY).run('DELETE FROM posts', error => {
      console.log(JSON.stringify({ ...seen, readOnly: error.code }));
      process.exit();
    });
  });`;

/** It reads after other work, without waiting for the callbacks of serialize(). */
export const SERIALIZED = `
  import { setImmediate } from 'node:timers/promises';
  import sqlite3 from 'sqlite3';
  const db = new sqlite3.Database('app.db');
  const count = () => new Promise(done => db.get('SELECT count(*) AS n FROM t', (error, row) => done(error?.message ?? row.n)));
  await count();
  db.serialize(() => {
    db.run('CREATE TABLE t (n)');
    for (let n = 0; n < 20; n++) db.run('INSERT INTO t VALUES (?)', n);
  });
  await setImmediate();
  const first = await count();
  db.serialize();
  for (let n = 0; n < 5; n++) await setImmediate(db.run('INSERT INTO t VALUES (?)', n));
  console.log(first, await count());
  process.exit();`;

export const SEQUELIZE = `
  import { DataTypes, Sequelize } from 'sequelize';
  const db = new Sequelize({ dialect: 'sqlite', storage: 'app.db', logging: false });
  const Post = db.define('post', { tags: DataTypes.JSON });
  await db.sync();
  await db.transaction(transaction => Post.create({ tags: ['a'] }, { transaction }));
  console.log(JSON.stringify((await Post.findOne()).tags));
  process.exit();`;

/** Prints the outcome of each way to open a file. The native part of `sqlite3` is not installed. */
export const OPENS_FILES = `
  import { cpSync, symlinkSync } from 'node:fs';
  import { createRequire } from 'node:module';
  import { DatabaseSync } from 'node:sqlite';
  import Better from 'better-sqlite3';
  import knex from 'knex';
  import Libsql from 'libsql';
  import sqlite3 from 'sqlite3';
  import { DataSource } from 'typeorm';
  symlinkSync('app.db', 'link.db');
  cpSync('../node_modules/better-sqlite3', 'node_modules/fork', { recursive: true, filter: path => !/deps$/.test(path) });
  const Fork = createRequire(import.meta.url)('fork');
  const withKnex = (filename, pool) => knex({ client: 'better-sqlite3', connection: { filename }, pool, useNullAsDefault: true });
  const ways = {
    better: () => new Better('app.db'),
    link: () => Better('link.db', { readonly: true }),
    builtin: () => new DatabaseSync(new URL('app.db', import.meta.url)),
    libsql: () => new Libsql('file:app.db'),
    typeorm: () => new DataSource({ type: 'sqlite', database: 'app.db' }).initialize(),
    hook: () => withKnex('app.db', { afterCreate: connection => connection.function('f', () => 1) }).raw('SELECT 1'),
    fork: () => new Fork('app.db'),
    otherFork: () => new Fork('other.db').prepare('SELECT 1').get(),
    otherBetter: () => new Better('other.db').exec('CREATE TABLE t (n)'),
    otherKnex: () => withKnex('other.db')('t').insert({ n: 1 }),
    otherBuiltin: () => new DatabaseSync('other.db').exec('DELETE FROM t'),
    otherSqlite3: () => new sqlite3.Database('other.db'),
  };
  const outcomes = {};
  for (const [name, open] of Object.entries(ways))
    outcomes[name] = await (async () => open())().then(() => 'opens', error => error.message);
  console.log(JSON.stringify(outcomes));
  process.exit();`;

/** Its commit fails. It then gives up as programs do that leave the exit to an empty event loop. */
export const FAILING_START = `
  import knex from 'knex';
  const db = knex({ client: 'better-sqlite3', connection: { filename: 'app.db' }, useNullAsDefault: true });
  await db.raw('CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)');
  const trx = await db.transaction();
  await trx('t').insert({ parent: 7 });
  await trx.commit().catch(error => {
    console.log(error.code);
    process.exitCode = 2;
  });
  await db.destroy();`;

/** A command that migrates with Knex, and leaves its exit to an empty event loop. */
export const MIGRATION_SCRIPT = `
  import knex from 'knex';
  const db = knex({ client: 'sqlite3', connection: { filename: 'app.db' }, useNullAsDefault: true });
  const migrationSource = {
    getMigrations: async () => [process.env.TABLE],
    getMigrationName: name => name,
    getMigration: async name => ({ up: tx => tx.raw('CREATE TABLE ?? (n)', name), down() {} }),
  };
  await db.migrate.latest({ migrationSource, disableMigrationsListValidation: true });
  await db.destroy();`;

/** It opens and closes its database for each line of its input. */
export const REOPENING_WORKER = `
  import sqlite3 from 'sqlite3';
  ${INPUT}
  for (;;) {
    const db = new sqlite3.Database('app.db');
    await new Promise(done => db.exec('CREATE TABLE IF NOT EXISTS jobs (n); INSERT INTO jobs VALUES (1)', done));
    db.get('SELECT count(*) AS n FROM jobs', (error, row) => console.log(error ?? \`\${row.n} jobs\`)).close();
    await input();
  }`;

/** Its requests get SQLITE_BUSY if their BEGIN is deferred, which shows that they have a scope. */
export const SECURE_SERVER = `
  import http2 from 'node:http2';
  import https from 'node:https';
  import knex from 'knex';
  ${INPUT}
  const { KIND, PORT, CERT: cert, KEY: key } = process.env;
  const db = knex({ client: 'sqlite3', connection: { filename: 'app.db' }, useNullAsDefault: true, pool: { max: 2 } });
  await db.raw('CREATE TABLE t (n)');
  const conflict = () => db.transaction(async tx => {
    await tx('t').count();
    console.log('has read');
    await input();
    await db('t').insert({ n: 1 });
    await tx('t').insert({ n: 2 });
  }).catch(error => error.code);
  const server = KIND === 'https' ? https.createServer({ cert, key }) : http2.createSecureServer({ cert, key });
  if (KIND === 'stream') server.on('stream', async stream => (stream.respond(), stream.end(await conflict())));
  else server.on('request', async (_, response) => response.end(await conflict()));
  server.listen(PORT, '127.0.0.1', () => console.log('listens'));`;
