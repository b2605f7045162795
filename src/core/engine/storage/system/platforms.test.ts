// Which calls a disk makes on systems that the tests do not run on.

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { NodeDisk } from './disk.ts';
import { isWhole } from './lmdb-lock.ts';
import { openLockFile } from './os-lock.ts';

let root: string;
beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'kontiki-platforms-'));
});
afterEach(() => {
  vi.restoreAllMocks();
  fs.rmSync(root, { recursive: true, force: true });
});

function pretend(name: 'platform' | 'arch', value: string): void {
  const real = process[name];
  Object.defineProperty(process, name, { value });
  onTestFinished(() => void Object.defineProperty(process, name, { value: real }));
}

async function writeAndSync(): Promise<Error | null> {
  const file = await new NodeDisk(root).open('log', 'new');
  const written = new Promise<Error | null>(done => file.writeAndSync(0, Uint8Array.of(7), done));
  return written.finally(() => file.close());
}

test('on Linux a batch of the log is one write with O_DSYNC', async () => {
  pretend('platform', 'linux');
  const open = vi.spyOn(fs, 'open');
  const fsync = vi.spyOn(fs, 'fsync');
  expect(await writeAndSync()).toBeNull();
  expect(Number(open.mock.lastCall![1]) & fs.constants.O_DSYNC).not.toBe(0);
  expect(fsync).not.toHaveBeenCalled();
});

test.each(['darwin', 'win32'])('on %s a batch is written, then synced', async platform => {
  pretend('platform', platform);
  const synced: number[] = [];
  vi.spyOn(fs, 'fsync').mockImplementation((_, done) => {
    synced.push(...fs.readFileSync(join(root, 'log')));
    done(null);
  });
  expect(await writeAndSync()).toBeNull();
  expect(synced).toEqual([7]);
});

test('on macOS a batch whose sync fails has failed', async () => {
  pretend('platform', 'darwin');
  vi.spyOn(fs, 'fsync').mockImplementation((_, done) => done(new Error('EIO')));
  expect(await writeAndSync()).toMatchObject({ code: 'IO' });
});

test('on Windows no directory is opened for a sync', async () => {
  await expect(new NodeDisk(root).syncDir('absent')).rejects.toThrow('ENOENT');
  pretend('platform', 'win32');
  await expect(new NodeDisk(root).syncDir('absent')).resolves.toBeUndefined();
});

test.each([
  ['darwin', 0x24, 'EAGAIN'],
  ['win32', 0x1000_0000, 'EBUSY'],
])('on %s open() takes the lock, or tells that it is held', async (platform, flags, code) => {
  pretend('platform', platform);
  const open = vi.spyOn(fs.promises, 'open').mockRejectedValue({ code });
  expect(await openLockFile(join(root, 'lock'))).toBeNull();
  expect(Number(open.mock.lastCall![1]) & flags).toBe(flags);
});

test("on 32-bit ARM the mark of LMDB's lock file is at byte 16", () => {
  const page = Buffer.alloc(4096);
  page.writeUInt32LE(0xbeefc0de, 16);
  fs.writeFileSync(join(root, 'lock.mdb'), Buffer.concat([page, page]));
  pretend('arch', 'arm');
  expect(isWhole(join(root, 'lock.mdb'))).toBe(true);
  pretend('arch', 'arm64');
  expect(isWhole(join(root, 'lock.mdb'))).toBe(false);
});
