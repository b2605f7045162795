import { mkdirSync, readdirSync, renameSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../test/support/process-ports.ts';
import { memoryTransport } from '../replica/system-transport.ts';
import { MemoryNetwork } from '../transport/memory.ts';
import { verifyBackup, writeBackup } from './backups/format.ts';
import type { Backup } from './backups/options.ts';
import { createNode } from './create-node.ts';
import { backupDirectory } from './system-backup-directory.ts';

function directory(): string {
  const parent = temporaryDirectory();
  onTestFinished(() => removeDirectory(parent));
  return join(parent, 'backups');
}

async function* image(fails: boolean): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(1);
  if (fails) throw new Error('the state is gone');
}

function backup(index: number, time: number, fails = false): Backup {
  const bytes = writeBackup({ cluster: 1, index, token: index, time }, image(fails));
  const info = { cluster: 1, index, createdAt: new Date(time), isCurrent: true };
  return { ...info, [Symbol.asyncIterator]: () => bytes };
}

async function newestIndex(dir: string): Promise<number> {
  return (await verifyBackup((await backupDirectory(dir).load())!)).index;
}

test('the newest backups are kept, in order even if the clock goes back', async () => {
  const dir = directory();
  const store = backupDirectory(dir);
  for (const [index, time] of [1000, 9000, 2000].entries())
    await store.save(backup(index, time), { keep: 2 });
  const names = ['1970-01-01T00-00-09.000Z.kbackup', '1970-01-01T00-00-09.001Z.kbackup'];
  expect([readdirSync(dir).sort(), await newestIndex(dir)]).toEqual([names, 2]);
  if (process.platform !== 'win32') expect(statSync(join(dir, names[0]!)).mode & 0o777).toBe(0o600);
});

test('a failed save leaves the earlier backups, and removes only abandoned temporary files', async () => {
  const dir = directory();
  const store = backupDirectory(dir);
  await store.save(backup(1, 1000));
  const [abandoned, running] = ['0', '1'].map(digit => `.${digit.repeat(16)}.kbackup.tmp`);
  for (const name of [abandoned!, running!, 'notes.txt']) writeFileSync(join(dir, name), '');
  utimesSync(join(dir, abandoned!), 0, 0);
  await expect(store.save(backup(2, 2000, true), { keep: 1 })).rejects.toThrow('the state is gone');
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
) {
  const header = { cluster: 1, index, token: index, time: 1, generation, formats: 5 };
  const bytes = writeBackup(header, image(false));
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
  writeFileSync(join(dir, 'checkpoint-000000000002.kbackup'), 'damaged');
  await expect(newestIndex(dir)).rejects.toThrow('damaged');
  expect(await saveCheckpoint(dir, 2, 26)).toBe(true);
  expect(readdirSync(dir)).toHaveLength(3);
});

test("a checkpoint does not replace another service's", async () => {
  const store = backupDirectory(directory());
  const save = (service: string, index: number) => {
    const header = { cluster: 1, index, token: 1, time: 1, generation: 1, formats: 5, service };
    const bytes = writeBackup(header, image(false));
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
