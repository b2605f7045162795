import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type DiskFile, writeAndSync } from '../disk.ts';
import { NodeDisk } from './disk.ts';

const { O_DIRECT, O_DSYNC } = fs.constants;
const SIZE = 64 * 1024;
const hasDirect =
  process.platform === 'linux' && [0xef53, 0x5846_5342].includes(fs.statfsSync(tmpdir()).type);

async function allocated(expectsLargeWrites = false, system = {}) {
  const root = fs.mkdtempSync(join(tmpdir(), 'kontiki-direct-'));
  vi.spyOn(fs.promises, 'statfs').mockResolvedValue({
    ...fs.statfsSync(root),
    bavail: 1e9,
    ...system,
  });
  const file = await new NodeDisk(root).open('log', 'new');
  onTestFinished(async () => {
    vi.restoreAllMocks();
    await file.close();
    fs.rmSync(root, { recursive: true });
  });
  await file.allocate(SIZE, expectsLargeWrites);
  return { file, reservedBytes: 512 * fs.statSync(join(root, 'log')).blocks };
}

/** What the kernel says of the descriptor that took the write. */
async function flagsOfWrite(file: DiskFile, offset: number, length: number) {
  const write = vi.spyOn(fs, 'write');
  await writeAndSync(file, offset, new Uint8Array(length));
  const info = fs.readFileSync(`/proc/self/fdinfo/${write.mock.lastCall![0]}`, 'utf8');
  return Number.parseInt(/flags:\s+(\d+)/.exec(info)![1]!, 8) & (O_DIRECT | O_DSYNC);
}

test.each([false, true])(
  'writes of any shape are read back among zeros (large: %s)',
  async isLarge => {
    const { file } = await allocated(isLarge);
    const expected = Buffer.alloc(SIZE);
    for (const [i, [at, length]] of (
      [
        [0, 8192],
        [8192, 512],
        [12_288, 4096],
        [100, 4096],
        [4096, 4096],
      ] as const
    ).entries()) {
      await writeAndSync(file, at, expected.subarray(at, at + length).fill(i + 1));
      expect(expected.equals(await file.read(0, 2 * SIZE))).toBe(true);
    }
  },
);

describe.runIf(hasDirect)('on ext4 and XFS', () => {
  test('whole blocks pass the cache by, and every write is synced', async () => {
    const { file } = await allocated();
    expect(await flagsOfWrite(file, 4096, 8192)).toBe(O_DIRECT | O_DSYNC);
    expect(await flagsOfWrite(file, 512, 4096)).toBe(O_DSYNC);
    expect(await flagsOfWrite(file, 0, 5 * 1024 * 1024)).toBe(O_DSYNC);
  });

  test('another file system gets no direct writes', async () => {
    const { file } = await allocated(false, { type: 0x6969 });
    expect(await flagsOfWrite(file, 0, 4096)).toBe(O_DSYNC);
  });

  test('another file system syncs each piece of zeros, so that they never add up', async () => {
    const sync = vi.spyOn(fs, 'fdatasync');
    await allocated();
    expect(sync).toHaveBeenCalledTimes(0);
    const { file } = await allocated(false, { type: 0x6969 });
    await file.allocate(2 * SIZE);
    expect(sync).toHaveBeenCalledTimes(2);
  });

  test('space is reserved, except for large writes on a disk with plenty of room', async () => {
    expect((await allocated(true)).reservedBytes).toBeLessThan(SIZE);
    expect((await allocated(true, { bavail: 1000 })).reservedBytes).toBeGreaterThanOrEqual(SIZE);
    expect((await allocated(false)).reservedBytes).toBeGreaterThanOrEqual(SIZE);
  });
});
