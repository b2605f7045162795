// replicateSqliteFile() with real drivers in real processes.

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect } from 'node:http2';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { selfSigned } from '../../../src/core/tls/self-signed.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { onQuietMachine } from '../../support/proof.ts';
import { hasSqlite } from '../../support/requirements.ts';
import { installIn } from '../sqlite/orms/packages.ts';
import { Application, type Replica, WAIT_MS } from './application.ts';
import {
  BUSY_SERVER,
  CALLBACKS,
  FAILING_START,
  KNEX_BLOG,
  LAZY_POOL,
  LISTENS_FIRST,
  MIGRATES_ROWS,
  MIGRATION_SCRIPT,
  OPENS_FILES,
  POLLING_WORKER,
  REOPENING_WORKER,
  SECURE_SERVER,
  SEQUELIZE,
  SERIALIZED,
} from './programs.ts';

const PACKAGES = [
  ...['express@5.3.0', 'knex@3.3.0', 'sequelize@6.37.8', 'typeorm@0.3'],
  ...['sqlite3@6.0.1', 'better-sqlite3@13.2.0', 'libsql@0.5'],
];
const LOCKS = 'other writes wait for the end of this start';
const RELEASED = 'the migration lock is released';

const filesOf = ({ folder }: Application): string[] =>
  readdirSync(folder).filter(name => name.startsWith('app.db'));

function writeOldFile({ folder }: Application): Buffer {
  const path = join(folder, 'app.db');
  const db = new (sqlite().DatabaseSync)(path);
  db.exec(`PRAGMA journal_mode = WAL;
    CREATE TABLE posts (id INTEGER PRIMARY KEY, title TEXT); INSERT INTO posts VALUES (1, 'old')`);
  db.close();
  return readFileSync(path);
}

describe.runIf(hasSqlite())('replicateSqliteFile()', { timeout: 120_000 }, () => {
  let packages: string;
  beforeAll(() => installIn((packages = temporaryDirectory()), PACKAGES), 600_000);
  afterAll(() => removeDirectory(packages), WAIT_MS);

  test('three replicas migrate once, wait outside their pools, and defer only the BEGIN of a GET', async () => {
    const application = new Application(packages, KNEX_BLOG);
    const variables = { PAUSE: 'true' };
    const members = await application.members();
    const replicas = await Promise.all(
      members.map((one, i) => application.start({ ...one, thread: i > 0 }, variables)),
    );
    const migrator = await until(
      'a replica migrates',
      () => replicas.find(({ output }) => output.includes('migrates')) ?? null,
      WAIT_MS,
    );
    const [second, third] = replicas.filter(one => one !== migrator) as [Replica, Replica];
    for (const waiting of [second, third]) await waiting.says('queries in the pool: 0');
    migrator.type('\n');
    await Promise.all(replicas.map(replica => replica.ready()));
    expect(replicas.filter(({ output }) => output.includes('migrates'))).toEqual([migrator]);

    const deferred = second.json('/slow/lost');
    await second.says('has read');
    expect(await third.json('/posts/first', 'POST'), 'a write beside the GET').toEqual([1]);
    second.type('\n');
    expect(await deferred, 'the GET, whose read is outdated').toBe('SQLITE_BUSY');

    const locking = third.json('/slow/second', 'POST');
    await third.says('has read');
    const waiting = second.json('/posts/third', 'POST');
    expect(await migrator.json('/posts'), 'a GET beside the POST').toEqual(['first']);
    third.type('\n');
    expect(await locking).toBe('written');
    await waiting;
    await migrator.kill();
    expect(await second.json('/posts')).toEqual(['first', 'second', 'third']);
    expect(filesOf(application)).toEqual([]);
  });

  test('a start stops writers if it changes the schema, or is the first of a named release', async () => {
    const application = new Application(packages, KNEX_BLOG);
    const variables = { CLIENT: 'better-sqlite3' };
    const first = await (await application.start({}, variables)).ready();
    expect(first.log).toContain(LOCKS);
    await first.json('/posts/a', 'POST');
    expect(await first.json('/posts/a', 'POST')).toBe('SQLITE_CONSTRAINT_UNIQUE');
    await first.kill('SIGTERM');

    const again = await (await application.start({}, variables)).ready();
    expect(again.log).not.toContain(LOCKS);
    await again.kill('SIGTERM');
    const changed = { ...variables, COLUMN: 'likes' };
    const next = await (await application.start({}, changed)).ready();
    expect(next.log).toContain(`${LOCKS}, because it changes the schema`);
    expect(await next.json('/posts')).toEqual(['a']);
    await next.kill('SIGTERM');

    const named = await (await application.start({ release: 'r2' }, variables)).ready();
    expect(named.log).toContain(`${LOCKS}, because the release r2`);
  });

  test('a failed commit rejects, and a start that has failed does not count for its release', async () => {
    const application = new Application(packages, FAILING_START);
    const first = await application.start({ holdMs: 500, release: 'r1' });
    expect(await first.failure()).toContain('has set the exit code 2');
    expect(first.output).toContain('SQLITE_CONSTRAINT');
    await (await application.start({ release: 'r1' })).says(LOCKS);
  });

  test('an existing file is imported only on request, stays as it is, and does not return', async () => {
    const application = new Application(packages, KNEX_BLOG);
    const bytes = writeOldFile(application);
    const refusing = await application.start();
    await refusing.says(/app\.db exists, so this node starts no empty cluster/);
    await refusing.kill('SIGTERM');

    const importing = await (await application.start({ importFrom: 'app.db' })).ready();
    await importing.says('only a new cluster imports');
    await importing.json('/posts/new', 'POST');
    await importing.kill('SIGTERM');
    const later = await (await application.start({ importFrom: '' })).ready();
    expect(await later.json('/posts')).toEqual(['old', 'new']);
    await later.kill('SIGTERM');
    expect(filesOf(application)).toEqual(['app.db']);
    expect(readFileSync(join(application.folder, 'app.db'))).toEqual(bytes);

    rmSync(join(application.folder, 'data'), { recursive: true });
    await (await application.start()).says('the file is outdated');
  });

  test('all replicas wait and say so if the file to import is missing', async () => {
    const application = new Application(packages, KNEX_BLOG);
    const members = await application.members();
    const replicas = await Promise.all(
      members.map(one => application.start({ ...one, importFrom: 'app.db' })),
    );
    for (const replica of replicas) await replica.says(/can't be imported|or import its file/);
    expect(filesOf(application)).toEqual([]);
  });

  test('a request during the migration does not join its transaction, also from an event of its body', async () => {
    const application = new Application(packages, LISTENS_FIRST);
    const replica = await application.start({ holdMs: 1000 }, { MIGRATES: 'true' });
    await replica.says('migrates');
    expect((await replica.fetch('/ready')).status).toBe(503);
    const insert = request({ host: '127.0.0.1', port: replica.port, method: 'POST' });
    const answered = once(insert, 'response');
    insert.flushHeaders();
    await replica.says('has a request');
    insert.end("INSERT INTO posts VALUES ('kept')");
    await replica.says('has sent');
    replica.type('\n');
    await answered;
    const rows = await replica.fetch('/', { method: 'POST', body: 'SELECT * FROM posts' });
    expect(await rows.json()).toEqual([{ title: 'kept' }]);
  });

  test('a server that connects in its first request gets ready, and takes no lock', async () => {
    const replica = await (await new Application(packages, LISTENS_FIRST).start()).ready();
    const rows = await replica.fetch('/', { method: 'POST', body: 'SELECT 1 AS n' });
    expect(await rows.json()).toEqual([{ n: 1 }]);
    expect(replica.log).not.toContain(LOCKS);
  });

  test('a server that has served from the database keeps serving when its first timer begins a start', async () => {
    const replica = await (
      await new Application(packages, LISTENS_FIRST).start({ holdMs: 600_000 }, { TIMER: 'true' })
    ).ready();
    const select = async () =>
      (await replica.fetch('/', { method: 'POST', body: 'SELECT 1 AS n' })).json();
    await select();
    replica.type('\n');
    await replica.says('has cleaned up');
    expect([await select(), (await replica.fetch('/ready')).status]).toEqual([[{ n: 1 }], 200]);
    expect(replica.log).not.toContain(RELEASED);
  });

  test('a server joins when it listens, and is ready beside another file if it has a pool for this one', async () => {
    const application = new Application(packages, LAZY_POOL);
    const replica = await application.start();
    await until('the node joins', () => existsSync(join(application.folder, 'data')), WAIT_MS);
    await replica.ready();
  });

  test('a server that has opened only another file does not join, and its probe logs why', async () => {
    const application = new Application(packages, LAZY_POOL);
    const replica = await application.start({ file: 'misspelt.db' });
    await replica.says('listens');
    expect((await replica.fetch('/ready')).status).toBe(503);
    await replica.says(/the readiness probe fails, because .* but not .*misspelt\.db/);
    expect(existsSync(join(application.folder, 'data'))).toBe(false);
  });

  test.each(['before', 'after'])(
    'a server that connects %s listen(), and then writes ten times a second, gets ready',
    async CONNECTS => {
      const application = new Application(packages, BUSY_SERVER);
      writeOldFile(application);
      const options = { importFrom: 'app.db', holdMs: 20_000 };
      const replica = await application.start(options, { CONNECTS });
      await replica.says('listens');
      const from = performance.now();
      await replica.ready();
      if (CONNECTS === 'before')
        onQuietMachine(() => expect(performance.now() - from).toBeLessThan(3000));
    },
  );

  test('a migration in the callback of listen() stops writers, and keeps its server unready', async () => {
    const application = new Application(packages, BUSY_SERVER);
    const replica = await application.start(
      { holdMs: 5000 },
      { CONNECTS: 'before', MIGRATES: 'true' },
    );
    await replica.says('migrates');
    await sleep(1500);
    expect((await replica.fetch('/ready')).status).toBe(503);
    replica.type('\n');
    await replica.ready();
    expect(replica.log.split(LOCKS)).toHaveLength(2);
  });

  test('a long migration of rows in the callback of listen() runs once, and its server serves meanwhile', async () => {
    const application = new Application(packages, MIGRATES_ROWS);
    const members = await application.members();
    const replicas = await Promise.all(members.map(member => application.start(member)));
    const migrating = () => replicas.filter(({ output }) => output.includes('migrates'));
    const first = await until('a replica migrates', () => migrating()[0] ?? null, WAIT_MS);
    await first.ready();
    await sleep(1500);
    expect(first.log).toMatch(new RegExp(`${LOCKS}.*other writes go on`, 's'));
    expect(first.log).not.toContain(RELEASED);
    expect(await first.json('/', 'POST')).toBe('written');
    for (const replica of replicas) if (replica !== first) await replica.says('has nothing to do');
    expect(migrating()).toEqual([first]);
  });

  test.each([
    ['DELETE FROM jobs', 'has been idle for 200 ms'],
    ['INSERT INTO jobs VALUES (1)', 'the start has ended'],
  ])('a worker that repeats %s releases the lock, despite its admin port', async (SQL, reason) => {
    const [adminPort] = await freePorts(1);
    const application = new Application(packages, POLLING_WORKER);
    const worker = await application.start({ holdMs: 200, adminPort }, { SQL });
    await worker.says(RELEASED);
    expect(worker.log).toContain(reason);
  });

  test.each([
    ['no handler', ''],
    ['a handler that cuts connections, writes and exits', 'exits'],
    ['a handler that only closes the server', 'returns'],
  ])('SIGTERM lets a request finish and closes the node, with %s', async (_, HANDLER) => {
    const application = new Application(packages, KNEX_BLOG);
    const options = HANDLER === 'returns' ? { drainMs: 100 } : {};
    const replica = await (await application.start(options, { HANDLER })).ready();
    const slow = replica.json('/slow/last', 'POST');
    await replica.says('has read');
    const killed = replica.kill('SIGTERM');
    const isRefused = () =>
      replica.fetch('/ready').then(
        () => false,
        () => true,
      );
    await until('the server stops listening', isRefused, WAIT_MS);
    replica.type('\n');
    replica.closeInput();
    expect(await slow).toBe('written');
    await killed;
    if (HANDLER === '') expect(replica.signal).toBe('SIGTERM');
    else await replica.ended();
    expect(replica.log).not.toContain('exits before its node has closed');
  });

  test.each(['https', 'request', 'stream'])(
    'a server for HTTPS or HTTP/2 (%s) has probes and scopes, and finishes its requests on SIGTERM',
    async KIND => {
      const { cert: ca, key: KEY } = selfSigned(['127.0.0.1'], 1);
      const application = new Application(packages, SECURE_SERVER);
      const replica = await application.start({}, { KIND, CERT: ca, KEY });
      await replica.says(RELEASED);
      const url = `https://127.0.0.1:${replica.port}`;
      const session = KIND === 'https' ? null : connect(url, { ca });
      const fetch = async (path: string): Promise<string> =>
        session === null
          ? text((await once(get(url + path, { ca, agent: false }), 'response'))[0])
          : text(session.request({ ':path': path }));
      expect(await fetch('/ready')).toBe('ok');
      const slow = fetch('/');
      await replica.says('has read');
      const killed = replica.kill('SIGTERM');
      if (session !== null) await once(session, 'goaway');
      replica.type('\n');
      expect(await slow).toBe('SQLITE_BUSY');
      await killed;
    },
  );

  test('a script that closes its database exits, and the next command of its release may migrate too', async () => {
    const application = new Application(packages, MIGRATION_SCRIPT);
    for (const TABLE of ['a', 'b']) {
      const script = await application.start({}, { TABLE });
      await script.ended();
      expect(script.log).toContain(LOCKS);
    }
  });

  test('a worker that has closed its database gets its node back', async () => {
    const [adminPort] = await freePorts(1);
    const worker = await new Application(packages, REOPENING_WORKER).start({ adminPort });
    await worker.says('the node closes');
    worker.type('\n');
    await worker.says('2 jobs');
    expect((await fetch(`http://127.0.0.1:${adminPort}/`)).status).toBe(200);
  });

  test("the admin port serves the operator's commands, and the application's own command says what to do", async () => {
    const application = new Application(packages, KNEX_BLOG);
    const [port] = await freePorts(1);
    const variables = { KONTIKI_ADMIN_PORT: `${port}`, KONTIKI_SQL_TOKEN: 'a-token-for-this-test' };
    const replica = await (await application.start({}, variables)).ready();
    const sql = ['sql', '--write', "INSERT INTO posts (title) VALUES ('by hand')"];
    const url = ['--url', `http://127.0.0.1:${port}`];
    for (const command of [sql, ['status']]) {
      const args = ['dist/cli/main.js', ...command, ...url];
      expect(spawnSync(process.execPath, args, { env: variables }).status).toBe(0);
    }
    expect(await replica.json('/posts')).toEqual(['by hand']);
    const command = await application.start({}, variables);
    expect(await command.failure()).toContain('stop that process, run the command');
  });

  test('a program with the callbacks of sqlite3 runs as on a file', async () => {
    const program = await new Application(packages, CALLBACKS).start();
    expect(JSON.parse(await program.ended())).toEqual({
      isDatabase: true,
      ids: [1, 2],
      rows: ['a', 'b'],
      count: 2,
      second: 'b',
      foreign_keys: 0,
      readOnly: 'SQLITE_READONLY',
    });
  });

  test('later calls wait for those of serialize(), as on a file', async () => {
    const program = await new Application(packages, SERIALIZED).start();
    expect(await program.ended()).toBe('20 25\n');
  });

  test('Sequelize runs unedited', async () => {
    const program = await new Application(packages, SEQUELIZE).start();
    expect(await program.ended()).toBe('["a"]\n');
  });

  test('synchronous drivers, forks of drivers and TypeORM 0.3 are refused the file, and open others', async () => {
    const application = new Application(packages, OPENS_FILES);
    const program = await application.start();
    const synchronous = expect.stringContaining('synchronous');
    expect(JSON.parse((await program.ended()).trim().split('\n').at(-1)!)).toEqual({
      better: synchronous,
      link: synchronous,
      builtin: synchronous,
      libsql: synchronous,
      hook: synchronous,
      typeorm: expect.stringContaining('typeormDataSource()'),
      fork: expect.stringContaining('would not be replicated'),
      otherFork: 'opens',
      otherBetter: 'opens',
      otherKnex: 'opens',
      otherBuiltin: 'opens',
      otherSqlite3: expect.stringContaining('bindings file'),
    });
    expect(program.log).toMatch(/other\.db, which is not replicated/);
    expect(filesOf(application)).toEqual([]);
  });

  test('a call after the driver has loaded is refused', async () => {
    const application = new Application(packages, '');
    const path = join(application.folder, 'kontiki.mjs');
    writeFileSync(path, `import 'better-sqlite3';${readFileSync(path, 'utf8')}`);
    expect(await (await application.start()).failure()).toContain('must run before');
  });
});
