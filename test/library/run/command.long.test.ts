// `kontiki run` as a cluster of one, with real processes and files: its start, its stop, its refusals and the user's file.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { freePorts } from '../../support/process-ports.ts';
import { APP, isAlive, kontiki, Launchers, type Member, type Start, until } from './launchers.ts';

async function lone(start: Start = {}) {
  const cluster = await Launchers.create(1, () => start);
  return Object.assign(cluster, { member: cluster.members[0]! });
}

async function running(start: Start = {}) {
  const cluster = await Launchers.start(1, () => start);
  return Object.assign(cluster, { member: cluster.members[0]! });
}

function query(path: string, sql: string): unknown {
  const db = new (sqlite().DatabaseSync)(path);
  try {
    return Object.values(db.prepare(sql).get() ?? {})[0];
  } finally {
    db.close();
  }
}

function makeFile(path: string, counter: number): void {
  query(path, 'CREATE TABLE counters (name TEXT PRIMARY KEY, value INTEGER)');
  query(path, `INSERT INTO counters VALUES ('a', ${counter})`);
}

/** A migration that does not close the file, and then a server that opens `served` for each request. */
function migrateAndServe(served: string): string[] {
  const open = "new (require('node:sqlite').DatabaseSync)(process.env.DB)";
  const migrate = `${open}.exec('PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS t (a)'); process.kill(process.pid)`;
  const serve = `require('node:http').createServer((_, response) => {
    const db = ${open}; db.exec('PRAGMA schema_version'); db.close(); response.end('1'); }).listen(process.env.PORT)`;
  const script = '"$0" --no-warnings -e "$1"; DB="$3" exec "$0" --no-warnings -e "$2"';
  return ['sh', '-c', script, process.execPath, migrate, serve, served];
}

const COUNTER = "SELECT value FROM counters WHERE name = 'a'";
const keptBy = ({ file }: Member, prefix: string) =>
  fs
    .readdirSync(`${file}.kontiki`)
    .flatMap(name =>
      name.startsWith(prefix) && name.endsWith('.db') ? join(`${file}.kontiki`, name) : [],
    );

describe.concurrent('kontiki run', { timeout: 120_000 }, () => {
  test('rules private-port and first-batch: the application makes its own file, on loopback and without the secret', async () => {
    const env = {
      KONTIKI_SECRET: 'the-secret-of-the-peers',
      DATA_DIR: 'its own',
      HOST: 'localhost',
      SET_UP: 'PRAGMA page_size = 1024',
    };
    await using cluster = await running({ env });
    const { member } = cluster;
    const seen = await member.call('env');
    expect(seen).toMatchObject({ DATA_DIR: 'its own', HOST: '127.0.0.1' });
    expect(Object.keys(seen).filter(name => name.startsWith('KONTIKI_'))).toEqual([]);
    expect(await member.call('sql', 'SELECT * FROM pragma_page_size, pragma_journal_mode')).toEqual(
      [{ page_size: 1024, journal_mode: 'wal' }],
    );
  });

  test('rule orderly-stop: the death of the launcher kills the application, and loses no write', async () => {
    await using cluster = await running();
    const { member } = cluster;
    const pid = await member.call('pid');
    await member.call('add', 'a');
    await member.stop('SIGKILL');
    // A process closes its output, which ends stop(), shortly before it has ended itself.
    await until(
      () => !isAlive(pid),
      () => 'the application has outlived its launcher',
    );
    await cluster.startAll();
    expect([await member.call('get', 'a'), keptBy(member, 'found')]).toEqual([1, []]);
    expect(keptBy(member, '')).toEqual([]);
  });

  test('a sole node with damaged data names the step that begins again with the file', async () => {
    await using cluster = await running();
    const { member } = cluster;
    await member.call('add', 'a');
    await member.stop();
    const state = join(member.dataDir, 'db/state.sqlite');
    fs.writeFileSync(state, fs.readFileSync(state).fill(7, 100));
    await member.start().logs('has no peers from which to repair');
    await member.exited;
    for (const folder of [`${member.file}.kontiki`, member.dataDir])
      fs.renameSync(folder, `${folder}.away`);
    await cluster.startAll();
    expect(await member.call('get', 'a')).toBe(1);
  });

  test('rule set-aside: a file that is changed right after a crash is set aside', async () => {
    await using cluster = await running();
    const { member } = cluster;
    await member.call('add', 'a');
    await member.stop('SIGKILL');
    const ownUntil = () => fs.statSync(`${member.file}.kontiki/record.json`).mtimeMs;
    await expect.poll(() => ownUntil() < Date.now() - 50).toBe(true);
    // Without the watchdog, the record would keep the time of a heartbeat, which is ahead.
    expect(ownUntil() - fs.statSync(`${member.file}.kontiki/record.json`).ctimeMs).toBeLessThan(1);
    query(member.file, "UPDATE counters SET value = 41 WHERE name = 'a'");
    await cluster.startAll();
    expect(await member.call('get', 'a')).toBe(1);
    expect(query(keptBy(member, 'found')[0]!, COUNTER)).toBe(41);
  });

  test("a launcher stops when its folder or its node's is replaced, and keeps a file that is ahead of the node", async () => {
    await using cluster = await lone();
    const { member } = cluster;
    const copy = join(cluster.folder, 'copy');
    const replace = (path: string, by: string) => {
      // The launcher may create a file meanwhile.
      fs.rmSync(path, { recursive: true, maxRetries: 10, retryDelay: 1 });
      fs.renameSync(by, path);
    };
    await cluster.startAll();
    await member.call('add', 'a');
    await member.stop();
    fs.cpSync(member.dataDir, copy, { recursive: true });
    await cluster.startAll();
    await member.call('add', 'a');
    execFileSync('cp', ['-a', `${member.file}.kontiki`, `${copy}.kontiki`]);
    replace(`${member.file}.kontiki`, `${copy}.kontiki`);
    expect(await member.exited).toBe(1);
    expect(member.log).toContain('lock was deleted, moved or replaced while in use');

    await cluster.startAll();
    expect(await member.call('add', 'a')).toBe(3);
    replace(member.dataDir, copy);
    await expect(member.call('add', 'b')).rejects.toThrow();
    expect(await member.exited).toBe(1);
    expect(member.log).toContain('was deleted, moved or replaced while in use');
    await cluster.startAll();
    expect(keptBy(member, 'found').map(path => query(path, COUNTER))).toContain(3);
  });

  test('rule lost-locks: a read stays right after the application has closed its -shm file, until a large WAL restarts it', async () => {
    await using cluster = await running({ env: { SET_UP: 'PRAGMA synchronous = OFF' } });
    const { member } = cluster;
    const report = `
      db.exec(\`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)
        INSERT INTO notes SELECT zeroblob(3000) FROM n; PRAGMA wal_checkpoint(TRUNCATE)\`);
      const reader = new db.constructor(process.env.DB);
      const rows = reader.prepare('SELECT length(text) AS n FROM notes').iterate();
      rows.next();
      fs.readFileSync(process.env.DB + '-shm');
      for (let i = 0; i < 10; i++) db.exec('UPDATE notes SET text = randomblob(2900)');
      globalThis.finish = () => [...new Set(rows.map(({ n }) => n))];`;
    await member.call('eval', report);
    await member.logs('has lost its SQLite locks');
    expect(await member.call('eval', 'return finish()')).toEqual([3000]);

    const pid = await member.call('pid');
    const fill =
      "for (let i = 0; i < 170; i++) db.exec('UPDATE notes SET text = randomblob(2900)')";
    await member.call('eval', fill);
    await until(
      () => !isAlive(pid),
      () => member.log,
    );
    expect(await member.call('sql', 'SELECT count(*) AS n FROM notes')).toEqual([{ n: 200 }]);
    expect(member.log).not.toContain('the run has ended');
  });

  test('rule orderly-stop: the death of the launcher kills a server in another session, without the mark in its environment', async () => {
    const script = 'exec setsid --fork --wait env -u _KONTIKI_START "$0" --no-warnings "$1"';
    await using cluster = await running({ command: ['sh', '-c', script, process.execPath, APP] });
    const pid = await cluster.member.call('pid');
    cluster.member.process.kill('SIGKILL');
    await until(
      () => !isAlive(pid),
      () => 'the server has outlived its launcher',
    );
  });

  test('the file keeps its mode on every node, also after a chmod', async () => {
    await using cluster = await Launchers.create(3);
    for (const { folder } of cluster.members) fs.chmodSync(folder, 0o777);
    const { file } = cluster.members[0]!;
    makeFile(file, 1);
    fs.chmodSync(file, 0o600);
    if (process.getuid!() === 0) fs.chownSync(file, 33, 33);
    const { uid, gid } = fs.statSync(file);
    await cluster.startAll();
    const first = await cluster.active();
    for (const end of ['', '-wal', '-shm'])
      expect(fs.statSync(first.file + end)).toMatchObject({ uid, gid, mode: 0o100600 });
    fs.chmodSync(first.file, 0o640);
    await first.stop();
    expect(fs.statSync((await cluster.active()).file)).toMatchObject({ uid, gid, mode: 0o100640 });
  });

  test('rules orderly-stop and single-node: a stop waits for requests and the whole group, and leaves a file that the user may change', async () => {
    await using cluster = await running({
      env: { ON_TERM: 'write' },
      flags: ['--stop-timeout', '90s'],
    });
    const { member } = cluster;
    const slow = member.call('slow', '1500');
    await member.call('add', 'a');
    expect([await member.stop(), await slow]).toEqual([0, 1]);
    expect(fs.readdirSync(member.folder).sort()).toEqual(['data.db', 'data.db.kontiki', 'node']);
    expect(query(member.file, "SELECT value FROM counters WHERE name = 'stops'")).toBe(1);
    query(member.file, 'PRAGMA journal_mode = DELETE');
    query(member.file, "UPDATE counters SET value = 41 WHERE name = 'a'");
    await cluster.startAll();
    expect(await member.call('add', 'a')).toBe(42);
    expect(query(keptBy(member, 'replaced')[0]!, COUNTER)).toBe(1);
  });

  test.runIf(process.platform === 'linux')(
    'rule orderly-stop: a daemon of a failed start is ended too',
    async () => {
      const program = `const daemon = require('node:child_process').spawn('sleep', ['120'], { detached: true, stdio: 'ignore' });
      console.log('the daemon is ' + daemon.pid); daemon.unref()`;
      await using cluster = await lone({ command: [process.execPath, '-e', program] });
      await cluster.member.start().logs('must stay in the foreground');
      expect(isAlive(Number(/the daemon is (\d+)/.exec(cluster.member.log)![1]))).toBe(false);
    },
  );

  test('rule single-node: the file that one node has left begins a cluster of three', async () => {
    await using cluster = await Launchers.create(3);
    const [first, second] = cluster.members as [Member, Member];
    await first.start({ env: { KONTIKI_PEERS: undefined, KONTIKI_ADDRESS: undefined } }).ready();
    await first.call('add', 'a');
    await first.stop();
    fs.rmSync(first.dataDir, { recursive: true });
    await cluster.startAll();
    expect(await second.call('add', 'a')).toBe(2);
  });

  test('rule orderly-stop: an application that ignores the signal is killed at its limit', async () => {
    await using cluster = await running({
      env: { ON_TERM: 'ignore' },
      flags: ['--stop-timeout', '3s'],
    });
    const pid = await cluster.member.call('pid');
    expect([await cluster.member.stop(), isAlive(pid)]).toEqual([0, false]);
    expect(cluster.member.log).toContain('was killed');
  });

  test('rules first-batch, first-data and single-node: a file with a WAL is taken whole, and a failed start leaves it as it was', async () => {
    await using cluster = await lone();
    const { member } = cluster;
    const program = `const db = new (require('node:sqlite').DatabaseSync)(process.argv[1]);
      db.exec("PRAGMA journal_mode = WAL; CREATE TABLE counters (name TEXT PRIMARY KEY, value INTEGER); INSERT INTO counters VALUES ('a', 41)");
      console.log('open'); setInterval(() => db, 1000)`;
    const old = spawn(process.execPath, ['--no-warnings', '-e', program, member.file]);
    try {
      await once(old.stdout, 'data');
      member.start({ env: { MIGRATION: 'DROP TABLE counters', IS_BROKEN: '1' } });
      await member.logs(`process ${old.pid} has ${member.file} open`);
    } finally {
      old.kill('SIGKILL');
    }
    const wal = fs.readFileSync(`${member.file}-wal`);
    await member.logs('has exited with code 3');
    expect(await member.probe('live')).toBe(200);
    await member.stop();
    expect(fs.readFileSync(`${keptBy(member, 'original')[0]}-wal`).equals(wal)).toBe(true);
    expect(query(member.file, COUNTER)).toBe(41);
  });

  test('rules first-data and set-aside: a copy of an earlier cluster makes it wait, and a file of the user is set aside', async () => {
    await using cluster = await running();
    const { member } = cluster;
    await member.call('add', 'a');
    await member.stop('SIGKILL');
    fs.renameSync(member.dataDir, `${member.dataDir}.away`);
    member.start();
    const waitsFor = async () => (await member.report())?.application?.waitsFor;
    await expect.poll(waitsFor, { timeout: 60_000 }).toContain('is from a cluster that had some');
    await member.stop();
    fs.rmSync(member.dataDir, { recursive: true });
    fs.renameSync(`${member.dataDir}.away`, member.dataDir);
    // The launcher allows its application some seconds to die.
    fs.utimesSync(`${member.file}.kontiki/record.json`, 1000, 1000);
    query(member.file, "UPDATE counters SET value = 77 WHERE name = 'a'");
    await cluster.startAll();
    const [found] = keptBy(member, 'found');
    expect([await member.call('get', 'a'), query(found!, COUNTER)]).toEqual([1, 77]);
    expect((await member.report())!.problems).toContainEqual(
      expect.objectContaining({ name: 'FILE_SET_ASIDE', detail: `${found}.` }),
    );
  });

  test('rule set-aside: a second node waits for the same path, also through a link, until a signal', async () => {
    await using cluster = await running();
    await using other = await lone();
    fs.symlinkSync(cluster.member.file, other.member.file);
    // The port is taken too, as by an earlier launcher outside a container.
    other.member.start({ port: cluster.member.port });
    await other.member.logs(`another launcher uses ${cluster.member.file}`);
    expect(other.member.log).toContain('Stop it');
    expect([await other.member.stop(), other.starts]).toEqual([0, []]);
    expect(await cluster.member.call('add', 'a')).toBe(1);
  });

  test.for([
    ['its own port', 'SIGTERM'],
    ['its own port', 'SIGKILL'],
    ['the same port', 'SIGTERM'],
  ] as const)(
    'rule set-aside: an overlapping deploy with %s takes over after %s',
    async ([port, signal]) => {
      await using cluster = await running();
      const old = cluster.member;
      await using other = await lone();
      const isShared = port === 'the same port';
      const volume = { file: old.file, dataDir: old.dataDir, env: { DB: old.file } };
      const next = other.member.start({ ...volume, ...(isShared && { port: old.port }) });
      await next.logs('another launcher uses');
      if (!isShared)
        expect([await next.probe('ready'), await next.probe('live')]).toEqual([503, 200]);
      const held = isShared ? null : next.call('get', 'a');
      await old.call('add', 'a');
      await old.stop(signal);
      await next.logs('serves on this node');
      expect([await (held ?? old.call('get', 'a')), keptBy(old, 'found')]).toEqual([1, []]);
    },
  );

  test('rule epoch-end: the answer of an application that overwrites its file does not pass', async () => {
    await using cluster = await running();
    const { member } = cluster;
    await member.call('add', 'a');
    const code = 'fs.writeFileSync(process.env.DB, Buffer.alloc(8192))';
    await expect(member.call('eval', code)).rejects.toThrow('502');
    await member.logs('was overwritten');
    expect(await member.call('get', 'a')).toBe(1);
  });

  test('it warns once of other files, and of an application that leaves WAL mode', async () => {
    await using cluster = await lone();
    const { member } = cluster;
    const other = join(cluster.folder, 'sessions.db');
    makeFile(member.file, 1);
    fs.mkdirSync(join(member.folder, 'uploads'));
    const SET_UP = `PRAGMA journal_mode = DELETE; ATTACH '${other}' AS s; CREATE TABLE IF NOT EXISTS s.t (a)`;
    await cluster.startAll({ env: { SET_UP } });
    process.kill(await member.call('pid'), 'SIGKILL');
    await member.logs(/serves on this node.*serves on this node/s);
    expect(await member.call('add', 'a')).toBe(2);
    expect(member.log).toContain('out of WAL mode');
    expect(member.log.match(/.*not replicated.*/g)).toEqual([
      expect.stringContaining(`the SQLite file ${other}`),
      expect.stringContaining(`: ${member.folder}/uploads. If`),
    ]);
  });

  test('rule file-in-use: a server that connects for each request is accepted, also at its second start', async () => {
    await using cluster = await lone();
    const { member } = cluster;
    for (const _ of [1, 2]) {
      await cluster.startAll({ command: migrateAndServe(member.file) });
      expect([await member.call('get', 'a'), await member.stop()]).toEqual([1, 0]);
    }
  });

  const REFUSALS: Record<string, (member: Member, port: number) => [Start, string | RegExp]> = {
    'rule file-in-use: a wrong file': ({ folder, file }) => [
      { file: join(folder, 'typo.db') },
      `It has ${file} open. Set --file`,
    ],
    'rule file-in-use: a wrong file that exists': ({ folder }) => {
      makeFile(join(folder, 'old.db'), 1);
      return [{ file: join(folder, 'old.db') }, /has not opened \S+old.db/];
    },
    'rule file-in-use: a file that only the migration uses': ({ folder }) => [
      { command: migrateAndServe(join(folder, 'other.db')) },
      /has not opened \S+data.db/,
    ],
    'rule ready-check: a wrong ready path': () => [
      { ready: '/nothing', flags: ['--start-timeout', '5s'] },
      'GET /nothing answers 404. --ready must',
    ],
    'a wrong port': (_, port) => [
      { env: { OWN_PORT: `${port}` }, flags: ['--start-timeout', '5s'] },
      `it listens on ${port}. The application must listen on $PORT`,
    ],
    'a wrong command': () => [{ command: ['no-such-program'] }, 'there is no such program'],
    'exclusive locking': () => [
      { env: { SET_UP: 'PRAGMA locking_mode = EXCLUSIVE' } },
      'locking_mode = EXCLUSIVE',
    ],
    'exclusive locking in WAL mode': () => [
      { env: { SET_UP: 'PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL' } },
      'locking_mode = EXCLUSIVE',
    ],
    'an encrypted file': ({ file }) => {
      fs.writeFileSync(file, Buffer.alloc(4096, 0x9d));
      return [{}, 'is encrypted, or is no SQLite database'];
    },
    'a file that is cut short': ({ file }) => {
      makeFile(file, 1);
      fs.truncateSync(file, 6000);
      return [{}, 'is damaged or incomplete'];
    },
    'a journal mode for each connection': () => {
      const program = `require('node:http').createServer((_, response) => {
        const db = new (require('node:sqlite').DatabaseSync)(process.env.DB);
        try { db.exec('PRAGMA journal_mode = DELETE; CREATE TABLE IF NOT EXISTS t (a)'); } catch { response.statusCode = 500; }
        db.close(); response.end(); }).listen(process.env.PORT)`;
      return [
        { command: [process.execPath, '--no-warnings', '-e', program] },
        'must not set another journal_mode',
      ];
    },
  };

  test.for(Object.keys(REFUSALS))('%s is refused, with the way out', async name => {
    await using cluster = await lone();
    const { member } = cluster;
    const [start, text] = REFUSALS[name]!(member, (await freePorts(1))[0]!);
    await member.start(start).logs(text);
    expect([await member.probe('ready'), await member.probe('live')]).toEqual([503, 200]);
    expect(member.log).not.toContain('serves on this node');
  });

  test.for([
    [{ env: { KONTIKI_ONE_MACHINE: undefined, NODE_ENV: 'production' } }, 'Set KONTIKI_PEERS'],
    [
      {
        env: {
          KONTIKI_PEERS: '127.0.0.1:1,127.0.0.1:2,127.0.0.1:3',
          KONTIKI_ADDRESS: '127.0.0.1:1',
        },
      },
      'needs --release',
    ],
    [{ env: { KONTIKI_ELECTION_TIMEOUT: '5000' } }, 'between 1s and 1m'],
    [{ ready: 'health' }, '--ready is'],
    [{ file: '.' }, 'is a folder'],
    [{ env: { KONTIKI_SQL_TOKEN: 'short' } }, 'at least 16'],
    [{ env: { KONTIKI_PEER_CERT_FILE: 'a.pem' } }, 'Set all of'],
  ] as const)('%j ends it at once', async ([start, text]) => {
    await using cluster = await lone(start);
    expect([await cluster.member.start().exited, cluster.member.log]).toEqual([
      64,
      expect.stringContaining(text),
    ]);
  });

  test('a process outside the command that keeps the file open fails to write the earlier copy, and a left file is not taken from it', async () => {
    await using cluster = await running();
    const { member } = cluster;
    const open = () => {
      const db = new (sqlite().DatabaseSync)(member.file);
      db.exec('SELECT * FROM counters');
      return { db, [Symbol.dispose]: () => db.close() };
    };
    {
      using command = open();
      process.kill(await member.call('pid'), 'SIGKILL');
      await member.logs(`process ${process.pid} still has the earlier`);
      expect(() => command.db.exec("INSERT INTO counters VALUES ('b', 1)")).toThrow('locked');
      expect((await member.report())!.problems).toContainEqual(
        expect.objectContaining({ name: 'FILE_SET_ASIDE' }),
      );
    }
    await member.call('add', 'a');
    await member.stop();
    {
      using _ = open();
      await member.start().logs(`process ${process.pid} has ${member.file} open`);
    }
    expect(await member.call('get', 'a')).toBe(1);
  });

  test('Windows is refused', async () => {
    const pretence = "Object.defineProperty(process,'platform',{value:'win32'})";
    const NODE_OPTIONS = `--import "data:text/javascript,${pretence}"`;
    const { code, out } = await kontiki(
      ['run', '--file', 'a.db', '--ready', '/', '--', 'node', APP],
      { NODE_OPTIONS },
    );
    expect([code, out]).toEqual([64, expect.stringContaining('WSL')]);
  });

  test('a disk without room for the file is found before the start', async () => {
    await using cluster = await lone();
    makeFile(cluster.member.file, 1);
    const preload = join(cluster.folder, 'full.cjs');
    const statfs = '() => ({ bavail: 10, bsize: 4096, blocks: 1000 })';
    fs.writeFileSync(
      preload,
      `require('node:fs').statfsSync = ${statfs}; require('node:module').syncBuiltinESMExports();`,
    );
    await cluster.member
      .start({ env: { NODE_OPTIONS: `--require ${preload}` } })
      .logs('the disk lacks 32 MiB');
    expect([
      cluster.starts,
      execFileSync('head', ['-c', '6', cluster.member.file]).toString(),
    ]).toEqual([[], 'SQLite']);
  });
});
