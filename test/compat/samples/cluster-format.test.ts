// The bytes that announce and record cluster formats 5 to 13. Their commands are in json-shapes.txt.

import { expect, test } from 'vitest';
import { resultOf } from '../../../src/core/engine/driver/apply/apply-batch.ts';
import type { Entry } from '../../../src/core/engine/raft/types.ts';
import {
  IDENTITY_FILE,
  readIdentity,
  writeIdentity,
} from '../../../src/core/engine/storage/identity.ts';
import { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { ByteReader, ByteWriter } from '../../../src/core/engine/wire/bytes.ts';
import { decodeEntries } from '../../../src/core/engine/wire/entry.ts';
import {
  decodeIntroduction,
  encodeIntroduction,
} from '../../../src/core/engine/wire/introduction.ts';
import { timesIn } from '../../../src/library/node/backups/log/logged-transactions.ts';
import {
  contentOf,
  directData,
  stampedData,
  type UserCommand,
} from '../../../src/library/node/formats/envelope.ts';
import {
  applyPageCommand,
  encodePageCommand,
} from '../../../src/library/run-format/page-command.ts';
import type { StoredPart } from '../../../src/library/run-format/page-parts.ts';
import { sqliteReplay } from '../../../src/library/sqlite/machine/sqlite-database.ts';
import { pageTables } from '../../support/page-tables.ts';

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

test('the stamp of a command in format 14', () => {
  const stamp = { time: 300, seed: 1, extraSeed: [2, 3, 2 ** 32 - 1], format: 14 } as const;
  const hex = '010bac02010000000200000003000000ffffffff37';
  expect(Buffer.from(stampedData(Uint8Array.of(0x37), stamp)).toString('hex')).toBe(hex);
  expect(contentOf(Buffer.from(hex, 'hex'))).toMatchObject({ stamp, command: { 0: 0x37 } });
});

test('the binary commands of `kontiki run` in format 13', () => {
  const bytes = (hex: string) => Buffer.from(hex, 'hex');
  const end = { format: 2, pageSize: 0, pageCount: 0, untidy: 1 };
  const first = bytes('0102030405060708');
  const parts: [StoredPart, string][] = [
    [
      { batch: 1, isStaged: true, end: null, pages: [[2 ** 28 + 1, first]] },
      '010aac02' + '00010101' + '00818080800108' + '0102030405060708',
    ],
    [
      { batch: 1, isStaged: true, end, pages: [[-2, bytes('')]] },
      '010aac02' + '00020103' + '02000001' + '010200',
    ],
    [
      { batch: 2, isStaged: false, end, pages: [[2 ** 28 + 1, bytes('01020304ff06070809')]] },
      '010aac02' + '00030202' + '02000001' + '02818080800109' + '0404ff060708' + '010009' + '00',
    ],
  ];
  using sql = pageTables();
  for (const [i, [part, hex]] of parts.entries()) {
    const stored = () => (part.isStaged ? undefined : first);
    const command = encodePageCommand({ epoch: 0, sequence: i + 1 }, part, stored);
    expect(Buffer.from(directData(command, 300)).toString('hex')).toBe(hex);
    const entry = { kind: 'command', data: bytes(hex) } as unknown as Entry;
    expect(timesIn(entry, sqliteReplay())).toEqual([300]);
    expect(applyPageCommand(sql, (contentOf(entry.data) as UserCommand).command)).toBe(0);
  }
  expect(sql.pointer()).toEqual({ ...end, cluster: 0, epoch: 0, batch: 2, sequence: 3 });
  expect(sql.rows()).toEqual([
    ['268435457', 2, '01020304FF06070809'],
    ['-2', 1, ''],
  ]);
});
