import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../../test/support/process-ports.ts';
import { systemClock } from '../../core/base/system-clock.ts';
import { memoryTransport } from '../../core/replica/system-transport.ts';
import { MemoryNetwork } from '../../core/transport/memory.ts';
import { createNode } from '../entry/create-node.ts';
import { CATALOGS } from '../node/backups/catalog.ts';
import { verifyBackup, writeBackup } from '../node/backups/format.ts';
import { backupPartsOf } from '../node/backups/location.ts';
import type { Backup } from '../node/backups/options.ts';
import { backupDirectory } from './system-backup-directory.ts';

/** The backup of this time is unreadable. File modes would not do that for root. */
const DENIED_TIME = 777;
vi.mock('node:fs', async original => {
  const fs = await original<typeof import('node:fs')>();
  const createReadStream = (path: string) => {
    if (!path.endsWith(nameAt(DENIED_TIME))) return fs.createReadStream(path);
    throw Object.assign(new Error('EACCES'), { code: 'EACCES' });
  };
  return { ...fs, createReadStream };
});

function directory(): string {
  const parent = temporaryDirectory();
  onTestFinished(() => removeDirectory(parent));
  return join(parent, 'backups');
}

async function* image(error: Error | null): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(1);
  if (error !== null) throw error;
}

function backup(index: number, time: number, error: Error | null = null, cluster = 1): Backup {
  const bytes = writeBackup({ cluster, index, token: index, time }, image(error));
  const info = { cluster, index, createdAt: new Date(time), isCurrent: true };
  return { ...info, [Symbol.asyncIterator]: () => bytes };
}

async function newestIndex(dir: string): Promise<number> {
  return (await verifyBackup((await backupDirectory(dir).load())!)).index;
}

const nameAt = (time: number) => `${new Date(time).toISOString().replaceAll(':', '-')}.kbackup`;
const visible = (dir: string) =>
  readdirSync(dir)
    .filter(name => !name.startsWith('.'))
    .sort();

async function listed(dir: string): Promise<string[]> {
  const backups = await CATALOGS.get(backupDirectory(dir).load)!.list(new AbortController().signal);
  return backups.map(({ id }) => id);
}

test.each([
  ['the clock was ahead', [1, 900, 901, 2, 3, 4, 5], 1],
  ['the clock was behind', [50, 51, 1, 52, 53, 54], 1],
  ['the cluster is idle', [900, 800, 1, 2, 3], 0],
  ['the index goes back', [1, 900, 2, 3, 4], -1],
])('the last backups are kept under their own times if %s', async (_, times, step) => {
  const dir = directory();
  for (const [i, time] of times.entries()) {
    await backupDirectory(dir).save(backup(10 + i * step, time), { keep: 3 });
    expect(await listed(dir)).toEqual(
      times
        .slice(0, i + 1)
        .slice(-3)
        .map(nameAt),
    );
    expect(await newestIndex(dir)).toBe(10 + i * step);
  }
  expect(readdirSync(dir).sort()).toEqual(times.slice(-3).map(nameAt));
  if (process.platform !== 'win32')
    expect(statSync(join(dir, visible(dir)[0]!)).mode & 0o777).toBe(0o600);
});

test('a new cluster removes only its own backups, and its last one is loaded', async () => {
  const dir = directory();
  await backupDirectory(dir).save(backup(99, 900));
  for (const name of [nameAt(1), '.lineage-2.json']) writeFileSync(join(dir, name), 'unknown');
  for (const i of [2, 3, 4]) await backupDirectory(dir).save(backup(i, i, null, 2), { keep: 1 });
  expect([visible(dir), await newestIndex(dir)]).toEqual([[1, 4, 900].map(nameAt), 4]);
  expect(readdirSync(dir)).toContain('.lineage-2.json');
});

test('two backups of one millisecond are both kept', async () => {
  const dir = directory();
  for (const index of [1, 2]) await backupDirectory(dir).save(backup(index, 5));
  expect([visible(dir), await newestIndex(dir)]).toEqual([[5, 6].map(nameAt), 2]);
});

test('a backup that 0.4 names after the last name is the newest', async () => {
  const dir = directory();
  for (const time of [900, 1, 2]) await backupDirectory(dir).save(backup(1, time));
  await writeFile(join(dir, nameAt(901)), backup(1, 3));
  expect(await listed(dir)).toEqual([900, 1, 2, 901].map(nameAt));
});

test('in a copy without the hidden files, an older backup with a future date is not the newest', async () => {
  const dir = directory();
  mkdirSync(dir);
  for (const [index, time] of [Date.UTC(2199, 0), 1].entries())
    await writeFile(join(dir, nameAt(time)), backup(index, time));
  expect([(await listed(dir)).at(-1), await newestIndex(dir)]).toEqual([nameAt(1), 1]);
});

test("another user's file is listed and kept, and a restore of it says what to do", async () => {
  const dir = directory();
  const store = backupDirectory(dir);
  await store.save(backup(1, DENIED_TIME));
  await store.save(backup(2, 1000), { keep: 1 });
  expect(await listed(dir)).toEqual([DENIED_TIME, 1000].map(nameAt));
  const { verify } = backupPartsOf({ store }, systemClock).backupLocation!;
  await expect(verify(nameAt(DENIED_TIME), new AbortController().signal)).rejects.toThrow(
    /EACCES.*restoreFrom/,
  );
});

test.each(['ENOSPC', 'EDQUOT'])('%s removes old backups, but not the last good one', async code => {
  const dir = directory();
  const store = backupDirectory(dir);
  for (const i of [1, 2, 3, 4, 5, 6]) await store.save(backup(i, i, null, i === 1 ? 2 : 1));
  appendFileSync(join(dir, nameAt(6)), 'damage');
  const full = Object.assign(new Error(code), { code });
  for (const [options, left] of [
    [{}, [1, 2, 3, 4, 5, 6]],
    [{ keep: 3 }, [1, 4, 5, 6]],
    [{ keep: 3 }, [1, 5, 6]],
    [{ keep: 1 }, [1, 5, 6]],
  ] as const) {
    await expect(store.save(backup(7, 7, full), options)).rejects.toMatchObject({ code });
    expect(readdirSync(dir).sort()).toEqual(left.map(nameAt));
  }
});

test('a failed save leaves the earlier backups, and removes only abandoned temporary files', async () => {
  const dir = directory();
  const store = backupDirectory(dir);
  await store.save(backup(1, 1000));
  const [abandoned, running] = ['0', '1'].map(digit => `.${digit.repeat(16)}.kbackup.tmp`);
  for (const name of [abandoned!, running!, 'notes.txt']) writeFileSync(join(dir, name), '');
  utimesSync(join(dir, abandoned!), 0, 0);
  await expect(
    store.save(backup(2, 2000, new Error('the state is gone')), { keep: 1 }),
  ).rejects.toThrow('the state is gone');
  expect(readdirSync(dir).sort()).toEqual([
    running,
    '1970-01-01T00-00-01.000Z.kbackup',
    'notes.txt',
  ]);
});

test('a missing directory is an error until it is created', async () => {
  const dir = directory();
  await expect(backupDirectory(dir).load()).rejects.toThrow(/does not exist.*create it/);
  mkdirSync(dir);
  expect(await backupDirectory(dir).load()).toBeNull();
});

// The directory is missing when its volume is, so a new one would be on the wrong disk.
test('a save does not create the directory of a lease again', async () => {
  const dir = directory();
  mkdirSync(dir);
  const store = backupDirectory(dir);
  await store.loadLease();
  renameSync(dir, `${dir}-unmounted`);
  await expect(store.save(backup(5, 1000))).rejects.toThrow('does not exist');
  renameSync(`${dir}-unmounted`, dir);
  expect(await store.save(backup(5, 1000))).toBe(true);
});

test('a backup under another name is an error until it is renamed', async () => {
  const dir = directory();
  await backupDirectory(dir).save(backup(5, 1000));
  renameSync(join(dir, readdirSync(dir)[0]!), join(dir, 'mine.kbackup'));
  const advice = await backupDirectory(dir).load().catch(String);
  renameSync(join(dir, 'mine.kbackup'), join(dir, /Rename it to (.*)/.exec(`${advice}`)![1]!));
  expect(await newestIndex(dir)).toBe(5);
});

test('instances refuse to restore', async () => {
  const backups = { store: backupDirectory(directory()) };
  const transport = memoryTransport(new MemoryNetwork({ schedule: setImmediate }));
  await expect(createNode({ instances: ['a:1'], transport, backups })).rejects.toThrow(
    /Set backups.restore to false/,
  );
});

function saveCheckpoint(
  dir: string,
  generation: number,
  index: number,
  upTo = [generation, index],
  cluster = 1,
) {
  const header = { cluster, index, token: index, time: 1, generation, formats: 5 };
  const bytes = writeBackup(header, image(null));
  const replacesUpTo = { generation: upTo[0]!, index: upTo[1]! };
  const checkpoint = { ...backup(index, 1), [Symbol.asyncIterator]: () => bytes };
  return backupDirectory(dir).save(checkpoint, { keep: 2, replacesUpTo });
}

test('a checkpoint is saved only over the versions that it may replace, and is loaded before backups', async () => {
  const dir = directory();
  await backupDirectory(dir).save(backup(99, 1000));
  expect(await saveCheckpoint(dir, 2, 20, [0, 99])).toBe(true);
  expect(await saveCheckpoint(dir, 1, 50)).toBe(false);
  expect(await saveCheckpoint(dir, 2, 19)).toBe(false);
  expect(await saveCheckpoint(dir, 2, 25)).toBe(true);
  expect(await saveCheckpoint(dir, 3, 30, [2, 20])).toBe(false);
  expect(await newestIndex(dir)).toBe(25);
  writeFileSync(join(dir, 'checkpoint-000000000003.kbackup'), 'damaged');
  await expect(newestIndex(dir)).rejects.toThrow('damaged');
  expect(await saveCheckpoint(dir, 2, 26)).toBe(true);
  expect(readdirSync(dir)).toHaveLength(3);
});

// The journal continues only the checkpoints of the cluster that has written it.
test("the checkpoint before the newest is of the same cluster, also after a cluster's first save", async () => {
  const dir = directory();
  const save = (cluster: number, index: number) =>
    saveCheckpoint(dir, cluster, index, undefined, cluster);
  const removeDamaged = () => {
    const newest = join(dir, readdirSync(dir).sort().at(-1)!);
    writeFileSync(newest, 'damaged');
    rmSync(newest);
    return newestIndex(dir);
  };
  await save(1, 10);
  expect(await removeDamaged()).toBe(10);
  await save(1, 11);
  await save(2, 20);
  expect([await removeDamaged(), await removeDamaged()]).toEqual([20, 11]);
  for (const index of [30, 31]) await save(3, index);
  expect([readdirSync(dir).length, await removeDamaged()]).toEqual([2, 30]);
});

test("a checkpoint does not replace another service's", async () => {
  const store = backupDirectory(directory());
  const save = (service: string, index: number) => {
    const header = { cluster: 1, index, token: 1, time: 1, generation: 1, formats: 5, service };
    const bytes = writeBackup(header, image(null));
    const checkpoint = { ...backup(index, 1), [Symbol.asyncIterator]: () => bytes };
    return store.save(checkpoint, { replacesUpTo: { generation: 1, index } });
  };
  expect(await save('a', 1)).toBe(true);
  await expect(save('b', 2)).rejects.toThrow('Give each service its own store');
});

test('of concurrent claims one wins, and of concurrent saves the newest stays', async () => {
  const dir = directory();
  const eight = [3, 8, 1, 6, 2, 7, 4, 5];
  const claims = await Promise.all(eight.map(n => saveCheckpoint(dir, n, n, [0, 0])));
  expect(claims.filter(Boolean)).toHaveLength(1);
  await Promise.all(eight.map(n => saveCheckpoint(dir, 10, 10 + n)));
  expect(await newestIndex(dir)).toBe(18);
});
