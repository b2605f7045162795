// The bytes that announce and record cluster formats 5 to 13. Their commands are in json-shapes.txt.

import { expect, test } from 'vitest';
import { resultOf } from '../../../src/core/replica/driver/apply/apply-batch.ts';
import { IDENTITY_FILE, readIdentity, writeIdentity } from '../../../src/core/storage/identity.ts';
import { MemoryDisk } from '../../../src/core/storage/memory/disk.ts';
import { ByteReader, ByteWriter } from '../../../src/core/wire/bytes.ts';
import { decodeEntries } from '../../../src/core/wire/entry.ts';
import { decodeIntroduction, encodeIntroduction } from '../../../src/core/wire/introduction.ts';
import { contentOf, stampedData } from '../../../src/library/node/formats/envelope.ts';

const NODE = { cluster: 1, birth: 2, run: 3, address: 'a', returns: false, isLed: true, index: 4 };

test.each([
  ['a node', '01020301610001040000000001', { origin: null }],
  ['a recovered node', '01020301610001040005060001', { origin: { birth: 5, index: 6 } }],
  ['an instance', '0102030161000104000000027b7d01', { origin: null, card: '{}' }],
])('the handshake of %s that keeps an upgrade unfinished', (_, hex, more) => {
  const introduction = { ...NODE, members: [], holdsUpgrade: true, ...more };
  const writer = new ByteWriter(32);
  encodeIntroduction(writer, { ...introduction, formats: 4, reads: 5 });
  expect(Buffer.from(writer.view()).toString('hex')).toBe(hex);
  expect(decodeIntroduction(new ByteReader(Buffer.from(hex, 'hex')))).toEqual(introduction);
});

test.each([
  [5, '341b9360'],
  [6, '551990e2'],
  [7, '75e7919c'],
  [8, '9501eae7'],
  [9, 'b5ffeb99'],
  [10, '3e2acade'],
  [11, '1ed4cba0'],
])('the identity file after the upgrade to format %d', async (formats, checksum) => {
  const identity = { clusterId: 1, nodeId: 2, birth: 3, begun: true, formats };
  const disk = new MemoryDisk();
  await writeIdentity(disk, identity);
  expect(new TextDecoder().decode(disk.peek(IDENTITY_FILE)!)).toBe(
    `kontiki data directory\nformat ${formats}\ncluster 1\nnode 2\nbirth 3\nstate begun\nchecksum ${checksum}\n`,
  );
  expect(await readIdentity(disk, [IDENTITY_FILE])).toEqual(identity);
});

test.each([
  [5, '0107020300', 7],
  [6, '0107021300808080808080800200', 2 ** 50 + 7],
])('the entry that opens a session of a server in format %d', (_, hex, id) => {
  expect(decodeEntries(new ByteReader(Buffer.from(hex, 'hex'))).map(resultOf)).toEqual([id]);
});

test('the stamp of a command in format 13', () => {
  const stamp = { time: 300, seed: 1, extraSeed: [2, 3, 2 ** 32 - 1] } as const;
  const hex = '0109ac02010000000200000003000000ffffffff37';
  expect(Buffer.from(stampedData(Uint8Array.of(0x37), stamp)).toString('hex')).toBe(hex);
  expect(contentOf(Buffer.from(hex, 'hex'))).toMatchObject({ stamp, command: { 0: 0x37 } });
});
