// The reader of the WAL beside real writers in other processes.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { databasesOf } from '../../../src/library/run/file/other-state.ts';
import { ProcessGroup } from '../../../src/library/run/process/process-group.ts';
import { isForkWithoutExec, openedBy } from '../../../src/library/run/process/process-list.ts';
import { LockWatch } from '../../../src/library/run/wal/lock-watch.ts';
import { limitWal } from '../../../src/library/run/wal/wal-limits.ts';
import { WalReader } from '../../../src/library/run/wal/wal-reader.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { Dice } from '../../support/dice.ts';
import { testDirectory } from '../../support/directories.ts';
import { seedRange } from '../../support/proof.ts';
import { hasProgram } from '../../support/requirements.ts';
import { isAlive, until } from './launchers.ts';

const [FIRST, LAST = FIRST] = seedRange({ ci: '1-4', proof: '1-60' }).split('-').map(Number);
const SEEDS = Array.from({ length: LAST! - FIRST! + 1 }, (_, i) => FIRST! + i);
const PAGE_SIZES = [4096, 512, 65_536, 1024, 16_384];
const WRITER = ['--no-warnings', join(import.meta.dirname, 'writer.mjs')];
const NOTHING = { pageSize: 0, pageCount: 0, chunk: () => new Uint8Array(0) };
const MIB = 2 ** 20;

function newFile(settings = 'PRAGMA journal_mode = WAL'): string {
  const folder = testDirectory();
  const path = join(folder, 'data.db');
  const db = new (sqlite().DatabaseSync)(path);
  db.exec(`${settings}; CREATE TABLE t (id INTEGER PRIMARY KEY, bytes)`);
  db.close();
  return path;
}

/** Runs SQL in another process, as the application would. */
async function execute(path: string, code: string): Promise<void> {
  const program = `const db = new (require('node:sqlite').DatabaseSync)(process.argv[1]); ${code}`;
  const child = spawn(process.execPath, ['--no-warnings', '-e', program, path], {
    stdio: 'inherit',
  });
  await once(child, 'exit');
}

/** The file as a cluster would have it. */
class Copy {
  readonly reader: WalReader;
  readonly pages: Uint8Array[] = [];
  pageSize = 0;

  constructor(path: string) {
    const spillPath = `${path}.unsent`;
    this.reader = new WalReader({ path, spillPath, stored: NOTHING, writtenAtMs: null });
    onTestFinished(() => this.reader.close());
  }

  async update(): Promise<void> {
    for await (const { pages, size } of this.reader.take()) {
      for (const [number, bytes] of pages) this.pages[number - 1] = Uint8Array.from(bytes);
      if (size) [this.pages.length, this.pageSize] = [size.pageCount, size.pageSize];
    }
  }

  get bytes(): Buffer {
    return Buffer.concat(Array.from(this.pages, page => page ?? Buffer.alloc(this.pageSize)));
  }

  /** Closing the last connection moves the WAL into the file. */
  async equals(path: string): Promise<boolean> {
    // A new connection repairs the index after a killed writer.
    await execute(path, "db.exec('PRAGMA schema_version')");
    await this.update();
    await this.reader.close();
    return this.bytes.equals(fs.readFileSync(path));
  }

  get integrity(): unknown {
    const db = new (sqlite().DatabaseSync)(':memory:');
    try {
      // A database in memory has no WAL.
      db.deserialize(this.bytes.fill(1, 18, 20));
      return db.prepare('PRAGMA integrity_check(1)').get()!['integrity_check'];
    } finally {
      db.close();
    }
  }
}

/** Resolves to whether each batch has left a sound database, and the last one the real file. */
async function follows(seed: number): Promise<boolean> {
  const dice = new Dice(seed);
  const pageSize = PAGE_SIZES[seed % PAGE_SIZES.length];
  const path = newFile(
    `PRAGMA page_size = ${pageSize}; PRAGMA auto_vacuum = ${seed % 2}; PRAGMA journal_mode = WAL`,
  );
  let copy: Copy | undefined;
  let isSound = true;
  for (let round = 0; round < 3; round++) {
    const writers = [1, 2].map(n =>
      spawn(
        process.execPath,
        [...WRITER, path, `${100 * seed + 10 * round + n}`, '60000', 'varied'],
        {
          stdio: ['ignore', 'pipe', 'inherit'],
        },
      ),
    );
    const ended = writers.map(writer => once(writer, 'exit'));
    try {
      await Promise.all(writers.map(writer => once(writer.stdout, 'data')));
      await pause(dice.between(0, 100));
      copy ??= new Copy(path);
      for (let step = dice.between(20, 50); step > 0; step--) {
        await pause(dice.between(0, 30));
        await dice.pick([
          () => copy!.reader.move(),
          () => copy!.reader.move(),
          () => copy!.reader.checkpoint(),
        ])();
        if (!dice.chance(0.4)) continue;
        await copy.update();
        if (dice.chance(0.2)) isSound &&= copy.integrity === 'ok';
      }
    } finally {
      for (const writer of writers) writer.kill('SIGKILL');
      await Promise.all(ended);
    }
  }
  return (await copy!.equals(path)) && isSound;
}

describe('the reader of the WAL', () => {
  test.each(SEEDS)('rebuilds the file of writers that are killed: seed %i', async seed => {
    expect(await follows(seed)).toBe(true);
  });

  test('rule held-read: it misses frames without its read transaction', async () => {
    const { prototype } = sqlite().DatabaseSync;
    const { exec } = prototype;
    vi.spyOn(prototype as { exec(sql: string): void }, 'exec').mockImplementation(function (
      this: object,
      sql,
    ) {
      if (sql !== 'BEGIN' && sql !== 'COMMIT') exec!.call(this, sql);
    });
    let isRight = true;
    for (let seed = 1; isRight && seed <= 5; seed++)
      isRight = await follows(seed).catch(() => false);
    expect(isRight).toBe(false);
  });

  test("rule held-read: the application's own checkpoint ends, and a large transaction waits in a file", async () => {
    const path = newFile();
    const copy = new Copy(path);
    void limitWal(copy.reader, { whileSuspended: work => work() });
    await execute(
      path,
      `db.exec('PRAGMA busy_timeout = 30000; INSERT INTO t VALUES (1, randomblob(30000000))');
      if (db.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get().busy) db.exec('DROP TABLE t')`,
    );
    const opened = fs.readdirSync('/proc/self/fd').map(n => `/proc/self/fd/${n}`);
    const spill = opened.find(
      link => fs.existsSync(link) && fs.readlinkSync(link).includes('.unsent'),
    );
    expect(fs.statSync(spill!).size).toBeGreaterThan(20 * MIB);
    expect(fs.statSync(`${path}-wal`).size).toBe(0);
    expect(await copy.equals(path)).toBe(true);
  });

  test('rule read-only-wal: frames that a killed writer has not entered in the index do not count', async () => {
    const path = newFile();
    const copy = new Copy(path);
    await copy.update();
    await execute(
      path,
      `const fs = require('node:fs');
      db.exec('PRAGMA schema_version');
      const index = fs.openSync(process.argv[1] + '-shm', 'r+');
      const before = Buffer.alloc(96);
      fs.readSync(index, before, 0, 96, 0);
      db.exec("INSERT INTO t VALUES (1, 'unfinished')");
      fs.writeSync(index, before, 0, 96, 0);
      process.kill(process.pid, 'SIGKILL')`,
    );
    expect([fs.statSync(`${path}-wal`).size > 0, copy.reader.hasChanges]).toEqual([true, false]);
  });

  test("rule read-only-wal: a look at the application's other files keeps the locks", async () => {
    const path = newFile();
    const copy = new Copy(path);
    await copy.update();
    expect(databasesOf([process.pid], [path])).not.toContain(path);
    await execute(path, "db.exec('INSERT INTO t VALUES (1, 1)'); db.close()");
    expect(await copy.equals(path)).toBe(true);
  });

  test.runIf(hasProgram('python3'))(
    'rule lost-locks: neither connections that come and go nor a forked worker count as a loss of locks',
    async () => {
      const path = fs.realpathSync(newFile());
      new Copy(path);
      const program = `import os, sqlite3, sys, time
def connect():
  db = sqlite3.connect(sys.argv[1]); db.execute('SELECT * FROM t').fetchall(); return db
db = connect()
if os.fork() == 0: time.sleep(120)
db.close()
while True: connect().close()`;
      const group = new ProcessGroup(['python3', '-c', program, path], process.env);
      onTestFinished(() => group.kill());
      await until(
        () => openedBy(group.processes.filter(isForkWithoutExec)).includes(`${path}-shm`),
        () => 'no worker',
      );
      const watch = new LockWatch(path, () => group.processes);
      const losers = Array.from({ length: 300 }, () => watch.findLoser() ?? watch.findNewLoser());
      expect(new Set(losers)).toEqual(new Set([undefined]));
    },
  );

  function steadyWriter(path: string): ProcessGroup {
    const group = new ProcessGroup(
      [
        'sh',
        '-c',
        '"$@" >/dev/null',
        'sh',
        process.execPath,
        ...WRITER,
        path,
        '1',
        '60000',
        'steady',
      ],
      {},
    );
    onTestFinished(() => group.kill());
    return group;
  }

  test('rules read-only-wal and wal-limit: the WAL of a writer without pauses begins again, and the writer is not locked out', async () => {
    const path = newFile();
    const copy = new Copy(path);
    const group = steadyWriter(path);
    void limitWal(copy.reader, group);
    const salts = new Set<string>();
    const wal = fs.openSync(`${path}-wal`, 'r');
    onTestFinished(() => fs.closeSync(wal));
    const hasRestarted = async () => {
      await copy.update();
      const header = Buffer.alloc(24);
      fs.readSync(wal, header, 0, 24, 0);
      const hasEnough = salts.add(header.toString('hex')).size > 4 && group.suspendedMs > 0;
      return hasEnough || !isAlive(group.id!);
    };
    await until(hasRestarted, () => `the WAL has ${fs.fstatSync(wal).size} bytes`, 55_000);
    expect(isAlive(group.id!)).toBe(true);
    await group.kill();
    expect(await copy.equals(path)).toBe(true);
  });

  test('rule wal-limit: an application that writes faster than the launcher reads is suspended', async () => {
    let endMove = () => {};
    const move = () => new Promise<void>(done => (endMove = done));
    const whileSuspended = vi.fn(async (work: () => Promise<void>) => {
      endMove();
      await work();
      throw new Error('the end of the test');
    });
    await limitWal({ move, checkpoint() {}, walBytes: 100 * MIB } as never, { whileSuspended });
    expect(whileSuspended).toHaveBeenCalledOnce();
  });

  test('rule wal-limit: the application is suspended while too much waits for a batch', async () => {
    const path = newFile();
    const copy = new Copy(path);
    const batch = copy.reader.take();
    await batch.next();
    await execute(path, "db.exec('INSERT INTO t VALUES (1, zeroblob(80000000))')");
    let isSuspended = false;
    const whileSuspended = async (work: () => Promise<void>) => {
      isSuspended = true;
      await work();
      isSuspended = false;
    };
    void limitWal(copy.reader, { whileSuspended });
    await expect.poll(() => isSuspended && copy.reader.walBytes === 0).toBe(true);
    await pause(200);
    expect(isSuspended).toBe(true);
    await batch.return();
    await expect.poll(() => isSuspended).toBe(false);
  });

  test.each([
    ['deleted', 'fs.rmSync(path)', 'deleted or replaced'],
    ['left without its WAL', "fs.rmSync(path + '-wal')", 'deleted or replaced'],
    [
      'replaced',
      "fs.copyFileSync(path, path + '2'); fs.renameSync(path + '2', path)",
      'deleted or replaced',
    ],
    ['overwritten', 'fs.writeFileSync(path, fs.readFileSync(path))', 'overwritten'],
    [
      'set back',
      "const shm = fs.readFileSync(path + '-shm.old'); fs.writeSync(fs.openSync(path + '-shm', 'r+'), shm)",
      'gone back',
    ],
  ])('rule epoch-end: it fails for good once the file is %s', async (_, code, text) => {
    const path = newFile();
    const copy = new Copy(path);
    const prelude = "const fs = require('node:fs'), path = process.argv[1];";
    await execute(
      path,
      `${prelude} db.exec('INSERT INTO t VALUES (1, 1)'); fs.copyFileSync(path + '-shm', path + '-shm.old')`,
    );
    await execute(path, "db.exec('INSERT INTO t VALUES (2, 2)')");
    await copy.update();
    await execute(path, prelude + code);
    expect(() => copy.reader.hasChanges).toThrow(text);
    await expect(copy.update()).rejects.toThrow(text);
  });

  test('rule epoch-end: it notices a valid database that overwrites the file just after the WAL has begun again', async () => {
    const path = newFile();
    const other = newFile();
    const { reader } = new Copy(path);
    await execute(path, "db.exec('INSERT INTO t VALUES (1, 1)')");
    await reader.checkpoint();
    expect(reader.walBytes).toBe(0);
    const overwrite = `require('node:fs').copyFileSync(${JSON.stringify(other)}, process.argv[1])`;
    await execute(path, `db.exec('INSERT INTO t VALUES (2, 2)'); ${overwrite}`);
    await expect(Readable.from(reader.take()).toArray()).rejects.toThrow('was overwritten');
  });

  test.each(['the check of its time', 'SQLite, after that check', 'SQLite alone'])(
    'rule epoch-end: an overwritten file gets the same advice if it is found by %s',
    async finder => {
      const path = newFile();
      const time = new Date('2001-01-01');
      fs.utimesSync(path, time, time);
      const { reader } = new Copy(path);
      // After a commit, SQLite reads the file's first page again.
      await execute(path, "db.exec('INSERT INTO t VALUES (1, 1)')");
      expect(reader.hasChanges).toBe(true);
      // Closing the file in this process would drop the reader's locks.
      const overwrite = (): void => {
        execFileSync('dd', ['if=/dev/zero', `of=${path}`, 'bs=8192', 'count=1'], {
          stdio: 'ignore',
        });
        if (finder === 'SQLite alone') fs.utimesSync(path, time, time);
      };
      if (finder === 'SQLite, after that check') {
        const { prototype } = DatabaseSync;
        const spy = vi.spyOn(prototype, 'exec').mockImplementation(function (
          this: DatabaseSync,
          sql,
        ) {
          spy.mockRestore();
          overwrite();
          this.exec(sql);
        });
      } else overwrite();
      const advice = /was overwritten without its WAL.*kontiki replace/;
      await expect(reader.move()).rejects.toThrow(advice);
      expect(() => reader.hasChanges).toThrow(advice);
    },
  );

  test("it follows a file whose schema only the application's SQLite can parse", async () => {
    const path = newFile();
    const db = new (sqlite().DatabaseSync)(path, { defensive: false });
    db.exec(
      "PRAGMA writable_schema = ON; INSERT INTO sqlite_schema VALUES ('table', 'v', 'v', 0, 'CREATE TABLE v (a) RANDOM ROWID')",
    );
    db.close();
    const copy = new Copy(path);
    await copy.reader.checkpoint();
    expect(await copy.equals(path)).toBe(true);
  });
});
