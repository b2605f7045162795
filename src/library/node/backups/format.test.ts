import { randomBytes } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { firstIndex } from './first-index.ts';
import { BackupReader, verifyBackup, writeBackup, writeCompressedBackup } from './format.ts';

const HEADER = { cluster: 7, index: 30, token: 31, time: 1_800_000_000_000 };

async function bytesOf(pieces: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all);
}

function sample(header = HEADER, write = writeBackup): Promise<Buffer> {
  async function* image() {
    yield* [Uint8Array.of(1, 2, 3), new Uint8Array(0), Uint8Array.of(4)];
  }
  return bytesOf(write(header, image()));
}

test('a backup is read back from chunks of any size', async () => {
  const reader = new BackupReader([...(await sample())].map(byte => Uint8Array.of(byte)));
  expect(await reader.header()).toEqual(HEADER);
  expect([...(await bytesOf(reader.image()))]).toEqual([1, 2, 3, 4]);
  expect(reader.checksum).toBe((await verifyBackup(await sample())).checksum);
  expect(reader.checksum).not.toBe(
    (await verifyBackup(await sample({ ...HEADER, index: 31 }))).checksum,
  );
});

test.each([writeBackup, writeCompressedBackup])(
  'every flipped bit, truncation and addition is detected (%#)',
  async write => {
    const good = await sample(HEADER, write);
    const variants: Buffer[] = [Buffer.concat([good, Buffer.of(0)])];
    for (let at = 0; at < good.length; at++)
      variants.push(
        good.subarray(0, at),
        Buffer.from(good).fill(good[at]! ^ (1 << (at % 8)), at, at + 1),
      );
    for (const bytes of variants)
      await expect(verifyBackup(bytes)).rejects.toMatchObject({
        code: expect.stringMatching(/^STORAGE_/),
      });
  },
);

test('a compressed backup holds several blocks of data that does not shrink', async () => {
  const pieces = Array.from({ length: 33 }, () => randomBytes(65_536));
  async function* image() {
    yield* pieces;
  }
  const reader = new BackupReader(writeCompressedBackup(HEADER, image()));
  expect(await reader.header()).toEqual(HEADER);
  expect((await bytesOf(reader.image())).equals(Buffer.concat(pieces))).toBe(true);
});

test('a newer format is refused as newer, with the release that reads it', async () => {
  const newer = Buffer.from('KONTIKI-BACKUP\n\x031.9.0       rest');
  await expect(verifyBackup(newer)).rejects.toThrow(/STORAGE_VERSION.*start version 1\.9\.0/);
});

test('text in place of bytes is refused', async () => {
  await expect(verifyBackup(['text'] as never)).rejects.toThrow(/consists of bytes/);
});

describe('the first index of a restored cluster', () => {
  test('follows the clock', () => {
    expect(firstIndex(HEADER, HEADER.time + 5)).toBe((HEADER.time + 5) * 1000);
  });

  test('exceeds the backup although the clock has gone back', () => {
    expect(firstIndex(HEADER, 0)).toBe(HEADER.time * 1000);
    expect(firstIndex({ ...HEADER, token: 2e15 }, 0)).toBeGreaterThan(2e15);
  });
});
