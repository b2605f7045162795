import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs, { existsSync } from 'node:fs';
import { chmod, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { IDENTITY } from '../../../../../test/core/conformance/storage-fixtures.ts';
import { spareBytesOf } from '../disk.ts';
import { openLogStore } from '../open.ts';
import { directoriesAbove, NodeDisk } from './disk.ts';

/** A user without rights; the one that may do everything is refused nothing. */
const NOBODY = 65_534;

let root: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'kontiki-node-disk-'));
});
afterEach(() => rm(root, { recursive: true, force: true }));

test('the name of a new data directory is synced with all that is above it', async () => {
  expect(directoriesAbove('/var/lib/kontiki')).toEqual(['/var/lib', '/var', '/']);
  const disk = new NodeDisk(join(root, 'new', 'data'));
  await disk.makeDir('log');
  await expect(disk.syncDir('')).resolves.toBeUndefined();
});

test('the directories above are synced once after each lock, and again if that has failed', async () => {
  const data = join(root, 'data');
  const disk = new NodeDisk(data);
  const synced: unknown[] = [];
  const { open } = fs.promises;
  let isFailing = true;
  const spy = vi.spyOn(fs.promises, 'open').mockImplementation(async (name, flags, mode) => {
    if (flags === 'r') synced.push(name);
    if (isFailing && name === root) throw new Error('EIO');
    return open(name, flags, mode);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  const sync = async (): Promise<unknown[]> => {
    synced.length = 0;
    await disk.syncDir('');
    return [...synced];
  };
  const all = [data, ...directoriesAbove(data)];
  await (await disk.lock('lock')).release();
  await expect(sync()).rejects.toThrow('EIO');
  isFailing = false;
  expect([await sync(), await sync()]).toEqual([all, [data]]);
  await (await disk.lock('lock')).release();
  expect(await sync()).toEqual(all);
});

test('space for the log is filled with zeros in one call, however long a turn of the event loop is', async () => {
  const file = await new NodeDisk(root).open('segment', 'new');
  const calls = (['write', 'writev'] as const).map(name => vi.spyOn(fs, name));
  try {
    const bytes = 5.5 * 1024 * 1024;
    await file.allocate(bytes);
    expect(calls.flatMap(({ mock }) => mock.calls)).toHaveLength(1);
    expect((await readFile(join(root, 'segment'))).equals(Buffer.alloc(bytes))).toBe(true);
  } finally {
    for (const call of calls) call.mockRestore();
    await file.close();
  }
});

describe('the lock of a data directory', () => {
  async function holder(): Promise<ChildProcess> {
    const script = fileURLToPath(
      new URL('../../../../../test/core/conformance/hold-lock.ts', import.meta.url),
    );
    const child = spawn(process.execPath, ['--import', 'tsx', script, root], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await once(child.stdout!, 'data');
    return child;
  }

  test.each<[string, (content: Buffer) => Buffer]>([
    ['cut', content => content.subarray(0, 4096)],
    ['without its first page', content => content.fill(0, 0, 4096)],
    ['without its second page', content => content.fill(0, 2500, 6596)],
  ])('is there when its file is %s', async (_, damage) => {
    const disk = new NodeDisk(root);
    await (await disk.lock('lock')).release();
    const file = join(root, 'lock.mdb');
    await writeFile(file, damage(await readFile(file)));
    await (await disk.lock('lock')).release();
  });

  test('locks a second process out, names the first, and goes with it at kill -9', async () => {
    const child = await holder();
    const disk = new NodeDisk(root);
    await expect(disk.lock('lock')).rejects.toMatchObject({ code: 'LOCKED' });
    await expect(disk.lock('lock')).rejects.toThrow(`held by process ${child.pid}`);
    const exited = once(child, 'exit');
    child.kill('SIGKILL');
    await exited;
    const lock = await disk.lock('lock');
    await lock.release();
  });

  test('keeps a second store of the same process out until the first is closed', async () => {
    const open = () => openLogStore({ disk: new NodeDisk(root), identity: IDENTITY });
    const first = await open();
    const message = expect.stringContaining(`process ${process.pid}, which is this one`);
    await expect(open()).rejects.toMatchObject({ code: 'LOCKED', message });
    await first.close();
    await (await open()).close();
  });

  test('keeps a copy of a directory from the log that both link to', async () => {
    const open = (name: string) =>
      openLogStore({ disk: new NodeDisk(join(root, name)), identity: IDENTITY });
    for (const name of ['first', 'elsewhere']) fs.mkdirSync(join(root, name));
    fs.symlinkSync(join(root, 'elsewhere'), join(root, 'first/log'));
    await (await open('first')).close();
    fs.cpSync(join(root, 'first'), join(root, 'copy'), { recursive: true });
    const first = await open('first');
    await expect(open('copy')).rejects.toThrow('elsewhere is held by');
    await first.close();
    await (await open('copy')).close();
  });

  test('goes to exactly one of many that want it at the same time', async () => {
    const disk = new NodeDisk(root);
    for (let round = 0; round < 5; round++) {
      const wanted = Array.from({ length: 8 }, () => disk.lock('lock').catch(() => null));
      const got = (await Promise.all(wanted)).filter(lock => lock !== null);
      expect(got).toHaveLength(1);
      await got[0]!.release();
    }
  });

  test('is given back when the store cannot be opened', async () => {
    const disk = new NodeDisk(root);
    await (await openLogStore({ disk, identity: IDENTITY })).close();
    const stranger = { ...IDENTITY, clusterId: 1 };
    await expect(openLogStore({ disk, identity: stranger })).rejects.toMatchObject({
      code: 'IDENTITY_MISMATCH',
    });
    await (await openLogStore({ disk, identity: IDENTITY })).close();
  });
});

test.runIf(existsSync('/dev/full'))('a full disk is a StorageError FULL', async () => {
  const file = await new NodeDisk('/dev').open('full', 'never');
  const full = { name: 'StorageError', code: 'FULL' };
  await expect(file.write(0, new Uint8Array(10))).rejects.toMatchObject(full);
  const error = await new Promise(resolve => file.writeAndSync(0, new Uint8Array(10), resolve));
  expect(error).toMatchObject(full);
  await file.close();
});

test('files and directories are private to their owner', async () => {
  const disk = new NodeDisk(join(root, 'data'));
  await disk.makeDir('log');
  await (await disk.open('secret', 'new')).close();
  expect((await stat(join(root, 'data/secret'))).mode & 0o077).toBe(0);
  expect((await stat(join(root, 'data/log'))).mode & 0o077).toBe(0);
});

test('a file of another user is a StorageError DENIED', async () => {
  const disk = new NodeDisk(root);
  await (await disk.open('theirs', 'new')).close();
  await chmod(join(root, 'theirs'), 0);
  await chmod(root, 0o755);
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) process.seteuid!(NOBODY);
  try {
    await expect(disk.open('theirs', 'never')).rejects.toMatchObject({ code: 'DENIED' });
  } finally {
    if (isRoot) process.seteuid!(0);
  }
});

test('an error names the file', async () => {
  await expect(new NodeDisk(root).open('absent', 'never')).rejects.toThrow(join(root, 'absent'));
});

test('a file system that reports no size has room for a snapshot', async () => {
  vi.spyOn(fs.promises, 'statfs').mockResolvedValue({
    ...fs.statfsSync(root),
    blocks: 0,
    bavail: 0,
  });
  expect(await new NodeDisk(root).spareBytes()).toBe(Number.POSITIVE_INFINITY);
});

test('free space is counted in fragments where Node reports their size', async () => {
  const spareBytes = (sizes: object) => {
    vi.spyOn(fs.promises, 'statfs').mockResolvedValue({
      ...fs.statfsSync(root),
      blocks: 1e6,
      bavail: 5e5,
      ...sizes,
    });
    return new NodeDisk(root).spareBytes();
  };
  const expected = spareBytesOf({ totalBytes: 4096e6, freeBytes: 2048e6 });
  expect(await spareBytes({ bsize: 1024 * 1024, frsize: 4096 })).toBe(expected);
  for (const frsize of [undefined, 0])
    expect(await spareBytes({ bsize: 4096, frsize })).toBe(expected);
});
