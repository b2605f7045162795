// Rules `ready-copy` and `folder-limits`: two launchers' folders take turns on one real node, against a model of the folder. Starts fail, launchers
// restart, and the standby's copy falls behind or is disturbed.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { BlockComparer } from '../../../../src/library/run/folder/block-comparer.ts';
import { FolderAttachment } from '../../../../src/library/run/folder/folder-attachment.ts';
import { layoutOf } from '../../../../src/library/run/folder/layout.ts';
import { LocalFolder } from '../../../../src/library/run/folder/local-folder.ts';
import { OpenFiles } from '../../../../src/library/run/folder/open-files.ts';
import { Watcher } from '../../../../src/library/run/folder/watcher.ts';
import { RunState } from '../../../../src/library/run/state/run-state.ts';
import { mapFile } from '../../../../src/library/run/system/linux.ts';
import { Dice } from '../../../support/dice.ts';
import { IS_PROOF } from '../../../support/proof.ts';
import { NEVER, oneNode, openGate } from './one-node.ts';
import { describeFolder, stepsOf } from './steps.ts';
import { aioContext, allocate } from './unseen-writes.ts';

async function world(ignored: string[] = [], parent?: string, files: string[] = []) {
  const node = await oneNode(parent);
  const open = (name: string) =>
    new LocalFolder(layoutOf({ ...settingsOf(join(node.folder, name)), ignored }, {}), () => {});
  const settingsOf = (dir: string) => ({ dir, files: files.map(name => join(dir, name)) });
  const folders = [open('one'), open('two')] as [LocalFolder, LocalFolder];
  onTestFinished(() => {
    for (const one of folders) one.close();
  });
  /** The test's own process stands for the application. */
  async function start(folder: LocalFolder, processes = [process.pid]) {
    const writer = await node.claim();
    await folder.write(node.current(), 1);
    writer.onBatch = batch => folder.reached(batch);
    const attachment = new FolderAttachment(folder, () => {});
    onTestFinished(() => attachment.close());
    const group = {
      processes,
      whileSuspended: (work: () => Promise<void>) => work(),
    };
    const running = { group, signal: NEVER, log() {}, probe: async () => {}, lostLocks() {} };
    let serves: Awaited<ReturnType<typeof openGate>> | undefined;
    return {
      writer,
      serve: async () => (serves = await openGate(await attachment.attach(running), writer)),
      async end() {
        if (serves) await expect.poll(() => writer.isTidy, { interval: 2 }).toBe(true);
        await attachment.close();
        expect((await folder.find()).kind).toBe('own');
        await folder.move('ready');
        await folder.block(node.current().batch && 1);
      },
    };
  }
  return { ...node, folders, open, start };
}

describe.runIf(process.platform === 'linux')("a launcher's folder", { timeout: 120_000 }, () => {
  test.each([...Array(Number(process.env['SEEDS'] ?? (IS_PROOF ? 50 : 2))).keys()])(
    'has the acknowledged state at each start, and nothing else: seed %i',
    async seed => {
      const dice = new Dice(seed);
      const { folder, folders, open, start, current, rows } = await world();
      const steps = stepsOf(seed, 5000, 'files');
      const change = (root: string) => {
        for (const { run } of steps.splice(0, dice.between(1, 30))) run(root, null as never);
      };
      let acknowledged: string[] = [];
      let pathsMax = 0;
      for (let epoch = 0; epoch < 20; epoch++) {
        const [i, j] = dice.pick([
          [0, 1],
          [1, 0],
        ]);
        if (dice.chance(0.2)) {
          folders[i].close();
          folders[i] = open(i === 0 ? 'one' : 'two');
        }
        const active = folders[i];
        const standby = folders[j];
        const copy = join(active.folder, 'ready');
        if (dice.chance(0.3) && fs.existsSync(copy)) change(copy);
        const run = await start(active);
        expect(describeFolder(active.path, { hasTimes: true })).toEqual(acknowledged);
        change(active.path);
        if (dice.chance(0.8)) {
          const gate = await run.serve();
          for (let batches = dice.between(1, 6); batches > 0; batches--) {
            const follows = dice.chance(0.5) && standby.follow(current).catch(() => {});
            change(active.path);
            await Promise.all([gate.pass(), follows]);
            pathsMax = Math.max(pathsMax, describeFolder(active.path).length);
          }
          acknowledged = describeFolder(active.path, { hasTimes: true });
          change(active.path);
        }
        await run.end();
      }
      const kept = await folders[0].keep(current());
      expect(describeFolder(kept, { hasTimes: true })).toEqual(acknowledged);
      // The ids of deleted entries are used again.
      expect(rows('number < 0')).toBeLessThan(2 * pathsMax + 10);
      const other = join(folder, 'other');
      fs.cpSync(kept, other, {
        recursive: true,
        filter: path => !path.includes('\ufffd'),
        verbatimSymlinks: true,
      });
      change(other);
      await (await start(folders[0])).end();
      const writer = await (await start(folders[1])).writer;
      await writer.write(folders[0].read(other, current()));
      await start(folders[0]);
      expect(describeFolder(folders[0].path)).toEqual(describeFolder(other));
      expect(fs.statSync(folders[0].path).mode).toBe(fs.statSync(folders[1].path).mode);
    },
  );

  test('sends no blocks for a rename, and reads only the new end of a file that is appended to', async () => {
    const { folders, start, rows, current } = await world();
    const { path } = folders[0];
    const run = await start(folders[0]);
    fs.mkdirSync(join(path, 'old'));
    fs.writeFileSync(join(path, 'old/log'), Buffer.alloc(5 * 2 ** 20, 1));
    const gate = await run.serve();
    fs.renameSync(join(path, 'old'), join(path, 'new'));
    await gate.pass();
    expect(rows(`number > 0 AND batch = ${current().batch}`)).toBe(0);
    using compared = vi.spyOn(BlockComparer.prototype, 'compare');
    const isReadWhole = async (change: () => void) => {
      compared.mockClear();
      change();
      await gate.pass();
      return compared.mock.calls.some(([, , , from]) => from === 0);
    };
    const appender = fs.openSync(join(path, 'new/log'), 'a');
    const append = () => fs.writeSync(appender, 'line');
    expect([await isReadWhole(append), await isReadWhole(append)]).toEqual([true, false]);
    const patchBriefly = () => {
      const patcher = fs.openSync(join(path, 'new/log'), 'r+');
      fs.writeSync(patcher, 'patch', 2 ** 21);
      fs.closeSync(patcher);
      append();
    };
    expect([await isReadWhole(patchBriefly), await isReadWhole(append)]).toEqual([true, false]);
    const again = () => [
      fs.ftruncateSync(appender),
      fs.writeSync(appender, Buffer.alloc(6 * 2 ** 20, 2)),
    ];
    expect(await isReadWhole(again)).toBe(true);
    fs.closeSync(appender);
    expect(describeFolder(await folders[1].keep(current()))).toEqual(describeFolder(path));
    expect(folders[0].costliestPaths()[0]).toMatchObject({ path: 'new/log', batches: 6 });
  });

  test('rule whole-comparison: zeros and holes get no rows, and take no room in a copy or an export', async () => {
    const { folders, start, current, rows } = await world();
    const [one, two] = folders;
    const gate = await (await start(one)).serve();
    fs.writeFileSync(join(one.path, 'zeros'), Buffer.alloc(8 * 2 ** 20));
    // No disk of a test has room for this size.
    const size = 2 ** 41;
    const sparse = fs.openSync(join(one.path, 'sparse'), 'w');
    fs.writeSync(sparse, 'last', size - 4);
    await gate.pass();
    await two.follow(current);
    fs.writeSync(sparse, 'middle', size / 2);
    fs.closeSync(sparse);
    await gate.pass();
    await two.follow(current);
    expect(rows('number > 0')).toBe(2);
    for (const root of [join(two.folder, 'ready'), await two.keep(current())]) {
      await using file = await fs.promises.open(join(root, 'sparse'));
      const textAt = async (at: number) => {
        const { buffer, bytesRead } = await file.read(Buffer.alloc(6), 0, 6, at);
        return buffer.toString('latin1', 0, bytesRead);
      };
      expect([await textAt(size / 2), await textAt(size - 4)]).toEqual(['middle', 'last']);
      expect(fs.readFileSync(join(root, 'zeros')).equals(Buffer.alloc(8 * 2 ** 20))).toBe(true);
      for (const name of ['zeros', 'sparse'])
        expect(fs.statSync(join(root, name)).blocks * 512).toBeLessThan(2 ** 20);
    }
  });

  test('rule whole-comparison: a preallocated file is not read beyond its data', async ({
    skip,
  }) => {
    const { folders, start } = await world();
    const path = join(folders[0].path, 'block');
    const gate = await (await start(folders[0])).serve();
    fs.writeFileSync(path, 'header');
    if (spawnSync('fallocate', ['--length', '64MiB', path]).status !== 0) skip();
    const bytesRead = () =>
      Number(/rchar: (\d+)/.exec(fs.readFileSync('/proc/self/io', 'latin1'))![1]);
    const before = bytesRead();
    await gate.pass();
    expect(bytesRead() - before).toBeLessThan(16 * 2 ** 20);
  });

  test.each([0, 1, 2])(
    'rule whole-comparison: a standby that misses batches has zeros wherever the file has them: seed %i',
    async seed => {
      const dice = new Dice(seed);
      const { folders, start, current } = await world();
      const [one, two] = folders;
      const path = join(one.path, 'file');
      const gate = await (await start(one)).serve();
      const write = (bytes: Buffer) => {
        const file = fs.openSync(path, fs.constants.O_WRONLY | fs.constants.O_CREAT);
        fs.writeSync(file, bytes, 0, bytes.length, dice.between(0, 2 ** 21));
        fs.closeSync(file);
      };
      const changes = [
        () => write(Buffer.alloc(dice.between(1, 2 ** 20), dice.between(1, 255))),
        () => write(Buffer.alloc(dice.between(1, 2 ** 20))),
        () => fs.truncateSync(path, dice.between(0, 2 ** 19)),
        () => fs.truncateSync(path, dice.between(2 ** 20, 2 ** 22)),
        () => [fs.rmSync(path), fs.writeFileSync(path, '')],
      ];
      fs.writeFileSync(path, '');
      for (let round = 0; round < 25; round++) {
        for (let batches = dice.between(1, 4); batches > 0; batches--) {
          for (let n = dice.between(1, 2); n > 0; n--) dice.pick(changes)();
          await gate.pass();
        }
        await two.follow(current);
        const copy = fs.readFileSync(join(two.folder, 'ready/file'));
        expect(copy.equals(fs.readFileSync(path))).toBe(true);
      }
    },
  );

  test('rule whole-comparison: zeros keep their rows until the cluster has finished its upgrade', async () => {
    using _ = vi.spyOn(RunState.prototype, 'clusterFormat', 'get').mockReturnValue(13);
    const { folders, start, rows } = await world();
    const gate = await (await start(folders[0])).serve();
    fs.writeFileSync(join(folders[0].path, 'file'), '');
    fs.truncateSync(join(folders[0].path, 'file'), 2 ** 20);
    await gate.pass();
    expect(rows('number > 0 AND length(bytes) = 16384')).toBe(64);
    expect(rows(`number < 0 AND instr(bytes, CAST('holes' AS BLOB))`)).toBe(0);
  });

  test('a succession in a hurry still finds a file that was taken out of the copy', async () => {
    const { folders, start, current } = await world();
    const [one, two] = folders;
    const run = await start(one);
    for (const name of ['a', 'b']) fs.writeFileSync(join(one.path, name), name);
    await run.serve();
    await two.follow(current);
    fs.renameSync(join(two.folder, 'ready/a'), join(two.folder, 'ready/c'));
    let now = performance.now();
    using _ = vi.spyOn(performance, 'now').mockImplementation(() => (now += 1000));
    await two.write(current(), 1);
    expect(describeFolder(two.path)).toEqual(describeFolder(one.path));
  });

  test('sees a write under a name that is ignored, and keeps the time of an old file', async () => {
    const { folders, start, current } = await world(['tmp']);
    const at = (name: string) => join(folders[0].path, name);
    const gate = await (await start(folders[0])).serve();
    fs.mkdirSync(at('tmp'));
    fs.writeFileSync(at('tmp/part'), 'one');
    fs.linkSync(at('tmp/part'), at('upload'));
    await gate.pass();
    fs.appendFileSync(at('tmp/part'), ' two');
    fs.utimesSync(at('tmp/part'), new Date(), new Date('1960-01-01'));
    fs.rmSync(at('tmp/part'));
    await gate.pass();
    const upload = join(await folders[1].keep(current()), 'upload');
    expect([fs.readFileSync(upload, 'utf8'), fs.statSync(upload).mtime]).toEqual([
      'one two',
      new Date('1960-01-01'),
    ]);
  });

  test("a standby keeps the files that it newly ignores and its script's folders, and is no replacement", async () => {
    const { folder, folders, start, current } = await world();
    const run = await start(folders[0]);
    fs.mkdirSync(join(folders[0].path, 'uploads'));
    fs.writeFileSync(join(folders[0].path, 'uploads/a'), 'a');
    await run.serve();
    await run.end();
    expect(() => folders[1].checkReplacement(folders[0].path)).toThrow('has no files');
    folders[1].close();
    const dir = join(folder, 'two');
    folders[1] = new LocalFolder(layoutOf({ dir, files: [], ignored: ['uploads'] }, {}), () => {});
    fs.mkdirSync(join(dir, 'avatars/small'), { recursive: true });
    await folders[1].block(1);
    await (await start(folders[1])).serve();
    const kept = await folders[0].keep(current());
    expect(fs.readdirSync(kept, { recursive: true }).sort()).toEqual([
      'avatars',
      'avatars/small',
      'uploads',
    ]);
    expect(fs.readFileSync(`${dir}.kontiki/ignored-1/uploads/a`, 'utf8')).toBe('a');
  });

  test('rule audit: the last batch has a write for which there was no event', async () => {
    const { folder, folders, start, current } = await world();
    const run = await start(folders[0]);
    fs.writeFileSync(join(folders[0].path, 'file'), 'old');
    const gate = await run.serve();
    fs.linkSync(join(folders[0].path, 'file'), join(folder, 'outside'));
    fs.writeFileSync(join(folder, 'outside'), 'new');
    await gate.passLast();
    expect(fs.readFileSync(join(await folders[1].keep(current()), 'file'), 'utf8')).toBe('new');
  });

  test('rule audit: the verdict names a file that has changed without an event, which is checked from then on', async () => {
    const { folder, folders, start, current } = await world();
    const { path, problems } = folders[0];
    const run = await start(folders[0]);
    for (const name of ['file', 'linked']) fs.writeFileSync(join(path, name), 'old');
    const gate = await run.serve();
    const writeUnseen = (text: string) => {
      fs.linkSync(join(path, 'file'), join(folder, 'outside'));
      fs.writeFileSync(join(folder, 'outside'), text);
      fs.rmSync(join(folder, 'outside'));
    };
    const unreported = () => problems.all.filter(({ name }) => name === 'WRITE_UNREPORTED');
    fs.linkSync(join(path, 'linked'), join(folder, 'backup'));
    await gate.passLast();
    expect(unreported()).toEqual([]);
    writeUnseen('newer');
    await gate.passLast();
    expect(unreported()).toMatchObject([{ detail: expect.stringContaining(join(path, 'file')) }]);
    await pause(120);
    await gate.pass();
    writeUnseen('newest');
    await gate.pass();
    expect(fs.readFileSync(join(await folders[1].keep(current()), 'file'), 'utf8')).toBe('newest');
  });

  test('rule audit: the verdict names a file with a hole that an appending descriptor has punched', async () => {
    const { folders, start, current } = await world();
    const { path, problems } = folders[0];
    const gate = await (await start(folders[0])).serve();
    const appender = fs.openSync(join(path, 'log'), 'a');
    onTestFinished(() => fs.closeSync(appender));
    const append = async (bytes: number) => {
      fs.writeSync(appender, Buffer.alloc(bytes, 1));
      await gate.pass();
    };
    for (const bytes of [5 * 2 ** 20, 10, 10]) await append(bytes);
    await gate.passLast();
    expect(problems.all).toEqual([]);
    const isWhole = async () =>
      fs.readFileSync(join(await folders[1].keep(current()), 'log')).equals(readOf(appender));
    const readOf = (file: number) => {
      const bytes = Buffer.alloc(fs.fstatSync(file).size, 1);
      for (const at of holes) bytes.fill(0, at, at + 4096);
      return bytes;
    };
    const holes = [2 ** 20];
    allocate(appender, 3, holes[0]!, 4096);
    await append(10);
    await gate.passLast();
    expect(problems.all.map(({ name }) => name)).toEqual(['WRITE_UNREPORTED']);
    expect(await isWhole()).toBe(true);
    await append(10);
    holes.push(2 ** 21);
    allocate(appender, 3, holes[1]!, 4096);
    await append(10);
    expect(await isWhole()).toBe(true);
  });

  test('rule open-files: a file that is open with O_DIRECT is compared for each answer while AIO is in use', async ({
    skip,
  }) => {
    const { folders, start } = await world();
    const { path, fileSystem } = folders[0];
    if (!fileSystem!.showsStores) skip();
    const gate = await (await start(folders[0])).serve();
    using _ = aioContext();
    const { O_RDWR, O_DIRECT } = fs.constants;
    for (const [name, flags] of Object.entries({ direct: O_RDWR | O_DIRECT, plain: O_RDWR })) {
      fs.writeFileSync(join(path, name), name);
      const file = fs.openSync(join(path, name), flags);
      onTestFinished(() => fs.closeSync(file));
    }
    const comparedForAnswer = async () => {
      using compared = vi.spyOn(BlockComparer.prototype, 'compare');
      await gate.pass();
      return [...new Set(compared.mock.calls.map(([, { entry }]) => entry.paths[0]))];
    };
    await pause(60);
    await gate.pass();
    expect(await comparedForAnswer()).toEqual(['direct']);
    const later = Date.now() + 10_000;
    using _clock = vi.spyOn(Date, 'now').mockReturnValue(later);
    await gate.pass();
    expect(await comparedForAnswer()).toEqual([]);
  });

  test('rule audit: the audit lists the folders too', async () => {
    const { folders, start, current } = await world();
    const run = await start(folders[0]);
    fs.writeFileSync(join(folders[0].path, 'gone'), '');
    const gate = await run.serve();
    {
      using _ = vi.spyOn(Watcher.prototype, 'mark').mockReturnValue();
      fs.renameSync(join(folders[0].path, 'gone'), join(folders[0].path, 'new'));
      await gate.pass();
    }
    await gate.passLast();
    expect(fs.readdirSync(await folders[1].keep(current()))).toEqual(['new']);
    expect(folders[0].problems.all.map(({ name }) => name)).toContain('WRITE_UNREPORTED');
  });

  test('rule open-files: stores into the lock tables of SQLite and LMDB cause no batch, unlike writes and other stores', async () => {
    const { folders, start, current } = await world();
    const at = (name: string) => join(folders[0].path, name);
    const run = await start(folders[0]);
    for (const name of ['data.mdb', 'lock.mdb', 'a.db', 'a.db-shm', 'alone-shm'])
      fs.writeFileSync(at(name), Buffer.alloc(4096, 1));
    const gate = await run.serve();
    const causesBatch = async (change: () => void) => {
      const { batch } = current();
      change();
      await gate.pass();
      return current().batch > batch;
    };
    const storeInto = (name: string) => () => {
      const file = fs.openSync(at(name), 'r+');
      using map = mapFile(file, 4096);
      map.bytes[0]!++;
      fs.closeSync(file);
    };
    for (const name of ['lock.mdb', 'a.db-shm']) {
      expect(await causesBatch(storeInto(name))).toBe(false);
      expect(await causesBatch(() => fs.writeFileSync(at(name), 'an upload'))).toBe(true);
    }
    for (const name of ['data.mdb', 'alone-shm'])
      expect(await causesBatch(storeInto(name))).toBe(true);
  });

  test('rule open-files: a file that was only read leaves the open files without a comparison', async ({
    skip,
  }) => {
    const { folders, start } = await world();
    const { path, fileSystem } = folders[0];
    if (!fileSystem!.showsStores || !fileSystem!.showsWriters) skip();
    const run = await start(folders[0]);
    const pages = Array.from({ length: 20 }, (_, i) => join(path, `${i}.html`));
    for (const page of pages) fs.writeFileSync(page, page);
    const gate = await run.serve();
    await pause(60);
    await gate.pass();
    using compared = vi.spyOn(BlockComparer.prototype, 'compare');
    using added = vi.spyOn(OpenFiles.prototype, 'add');
    for (const page of pages) fs.readFileSync(page);
    const writer = fs.openSync(pages[0]!, 'r+');
    await gate.pass();
    const open = added.mock.contexts[0] as OpenFiles;
    const countAfterAnswer = () => Promise.resolve(gate.pass()).then(() => open.count);
    await expect.poll(countAfterAnswer, { timeout: 30_000 }).toBe(1);
    fs.closeSync(writer);
    await expect.poll(countAfterAnswer, { timeout: 30_000 }).toBe(0);
    expect(compared).not.toHaveBeenCalled();
  });

  test('rule open-files: the verdict says when each answer waits for a long comparison', async () => {
    const { folders, start } = await world(undefined, '/dev/shm');
    const { path, problems } = folders[0];
    const gate = await (await start(folders[0])).serve();
    const names = async () => {
      await gate.pass();
      return problems.all.map(({ name }) => name);
    };
    const file = fs.openSync(join(path, 'large'), 'w');
    fs.ftruncateSync(file, 20 * 2 ** 20);
    await expect.poll(names, { timeout: 30_000 }).toContain('FOLDER_CHECK_SLOW');
    fs.closeSync(file);
    await expect.poll(names, { timeout: 30_000 }).not.toContain('FOLDER_CHECK_SLOW');
  });

  test('rule named-databases: the launcher keeps its locks on a database that it had checked as an open file', async () => {
    const { folders, start } = await world([], undefined, ['a.db', 'b.db']);
    const { path } = folders[0];
    const processes: number[] = [];
    const run = await start(folders[0], processes);
    const program = `const { DatabaseSync } = require('node:sqlite');
      const all = ['a', 'b'].map(name => new DatabaseSync('${path}/' + name + '.db'));
      for (const db of all) db.exec('CREATE TABLE t (n)');
      process.stdin.on('data', () => all[0].exec('PRAGMA journal_mode = WAL; INSERT INTO t VALUES (1)'));
      console.log();`;
    using application = spawn(process.execPath, ['-e', program]);
    processes.push(application.pid!);
    await once(application.stdout, 'data');
    const gate = await run.serve();
    const passesUntil = async (isDone: () => boolean) => {
      for (const until = Date.now() + 20_000; !isDone() && Date.now() < until; await pause(20))
        await gate.pass();
    };
    const restsUntil = Date.now() + 500;
    await passesUntil(() => Date.now() > restsUntil);
    application.stdin.write('switch');
    const hasLockOn = (name: string) => {
      const inode = fs.statSync(join(path, name), { throwIfNoEntry: false })?.ino;
      const lock = new RegExp(`POSIX .* ${process.pid} \\w+:\\w+:${inode} `);
      return lock.test(fs.readFileSync('/proc/locks', 'latin1'));
    };
    await passesUntil(() => hasLockOn('a.db-shm'));
    await gate.pass();
    expect(['a.db', 'a.db-shm'].map(hasLockOn)).toEqual([true, true]);
  });

  test('rule whole-comparison: an uploaded WAL keeps all its bytes, and one that SQLite uses is read in part', async () => {
    const { folders, start, current } = await world();
    const { path } = folders[0];
    const gate = await (await start(folders[0])).serve();
    // The launcher would drop the locks of a connection in its own process.
    const program = `const db = new sqlite.DatabaseSync('${path}/used.db');
      db.exec('PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT randomblob(200000)');
      db.exec('PRAGMA wal_checkpoint(RESTART); CREATE TABLE u (n)');
      process.stdin.on('end', () => db.close()).resume();
      console.log();`;
    using user = spawn(process.execPath, [
      '-e',
      `const sqlite = require('node:sqlite'); ${program}`,
    ]);
    await once(user.stdout, 'data');
    for (const end of ['', '-shm', '-wal'])
      fs.copyFileSync(join(path, `used.db${end}`), join(path, `upload.db${end}`));
    await gate.pass();
    const kept = await folders[1].keep(current());
    const isWhole = (name: string) =>
      fs.readFileSync(join(kept, name)).equals(fs.readFileSync(join(path, name)));
    expect([isWhole('upload.db-wal'), isWhole('used.db-wal')]).toEqual([true, false]);
  });

  test("keeps ignored files on their machine, and the user's empty folders through a failed start", async () => {
    const { folders, start, current } = await world(['logs', '**/*.tmp']);
    const [one, two] = folders;
    const namesIn = ({ path }: LocalFolder) => fs.readdirSync(path, { recursive: true }).sort();
    for (const name of ['logs', 'uploads']) fs.mkdirSync(join(one.path, name), { recursive: true });
    fs.writeFileSync(join(one.path, 'logs/first'), '');
    const failed = await start(one);
    fs.mkdirSync(join(one.path, 'made'));
    fs.writeFileSync(join(one.path, 'uploads/half'), '');
    await failed.end();
    const run = await start(one);
    expect(namesIn(one)).toEqual(['logs', 'logs/first', 'uploads']);
    const gate = await run.serve();
    const { batch } = current();
    for (const name of ['logs/second', 'uploads/a.tmp']) fs.writeFileSync(join(one.path, name), '');
    await gate.pass();
    expect(current().batch).toBe(batch);
    await run.end();
    expect(fs.statSync(one.path).mode & 0o777).toBe(0o555);
    await (await start(two)).end();
    await start(two);
    expect(namesIn(two)).toEqual(['logs', 'uploads']);
    await start(one);
    expect(namesIn(one)).toEqual(['logs', 'logs/first', 'logs/second', 'uploads', 'uploads/a.tmp']);
  });
});
