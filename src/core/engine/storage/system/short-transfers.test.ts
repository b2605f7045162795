// A system call may transfer fewer bytes than it was asked to, after a signal or on a nearly full disk.

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { DiskFile } from '../disk.ts';
import { NodeDisk } from './disk.ts';

const BYTES = Uint8Array.from({ length: 1000 }, (_, i) => 1 + (i % 251));
const OFFSET = 70;
const WRITES: Record<string, (file: DiskFile) => Promise<void>> = {
  write: file => file.write(OFFSET, BYTES),
  writeAndSync: file =>
    new Promise((resolve, reject) => {
      file.writeAndSync(OFFSET, BYTES, error => (error === null ? resolve() : reject(error)));
    }),
};

type Transfer = (
  fd: number,
  bytes: Uint8Array,
  from: number,
  length: number,
  at: number,
  done: (error: Error | null, count: number) => void,
) => void;

/** Each call transfers at most the next of these numbers of bytes, and later calls the last. */
function limit(name: 'read' | 'write', ...sizes: number[]): { calls: number } {
  const real = fs[name] as unknown as Transfer;
  const counter = { calls: 0 };
  const short: Transfer = (fd, bytes, from, length, at, done) => {
    const size = sizes[counter.calls++] ?? sizes.at(-1)!;
    if (size === 0) process.nextTick(done, null, 0);
    else real(fd, bytes, from, Math.min(length, size), at, done);
  };
  vi.spyOn(fs, name).mockImplementation(short as never);
  return counter;
}

let root: string;
let file: DiskFile;

beforeEach(async () => {
  root = fs.mkdtempSync(join(tmpdir(), 'kontiki-short-'));
  file = await new NodeDisk(root).open('file', 'new');
});
afterEach(async () => {
  vi.restoreAllMocks();
  await file.close();
  fs.rmSync(root, { recursive: true });
});

for (const [name, write] of Object.entries(WRITES)) {
  test(`${name}() continues a short write at the byte where it ended`, async () => {
    const writes = limit('write', 1, 511, 300);
    await write(file);
    expect(writes.calls).toBe(4);
    expect([...fs.readFileSync(join(root, 'file'))]).toEqual([...new Uint8Array(OFFSET), ...BYTES]);
  });

  test(`${name}() takes a write of no bytes for a full disk`, async () => {
    limit('write', 300, 0);
    await expect(write(file)).rejects.toMatchObject({ code: 'FULL' });
  });
}

test('read() continues a short read up to its length, or to the end of the file', async () => {
  await file.write(OFFSET, BYTES);
  const reads = limit('read', 1, 130);
  expect(await file.read(OFFSET, 900)).toEqual(BYTES.subarray(0, 900));
  expect(reads.calls).toBe(8);
  expect(await file.read(OFFSET, 5000)).toEqual(BYTES);
});
