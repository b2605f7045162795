// What formats 4 store for comparing histories and answers, byte for byte.

import { expect, test } from 'vitest';
import { markOf } from '../../../src/core/engine/raft/extensions/marks.ts';
import { ByteReader, ByteWriter } from '../../../src/core/engine/wire/bytes.ts';
import {
  decodeEntries,
  decodeSnapshotMeta,
  encodeSnapshotMeta,
} from '../../../src/core/engine/wire/entry.ts';
import { decodeChecksumFile } from '../../../src/library/node/consistency/results/result-checksums.ts';
import { voters } from '../../support/core-cluster.ts';

const MARK = { index: 2, term: 3, value: 300 };
const META = { last: { term: 3, index: 9 }, configIndex: 1, config: voters(7) };
const readerOf = (hex: string) => new ByteReader(Buffer.from(hex, 'hex'));

test('the first entry of a leadership has its mark', () => {
  expect(decodeEntries(readerOf('01020301082c01000000000000')).map(markOf)).toEqual([MARK]);
});

test.each([
  ['without marks, as every release has it', '0309010107000000', META],
  ['with marks', '0309018120010203ac020107000000', { ...META, marks: [MARK] }],
])('the head of a snapshot %s', (_, hex, meta) => {
  const writer = new ByteWriter(32);
  encodeSnapshotMeta(writer, meta);
  expect(Buffer.from(writer.view()).toString('hex')).toBe(hex);
  expect(decodeSnapshotMeta(readerOf(hex))).toEqual(meta);
});

test('the file `answers`', () => {
  const text =
    '[{"version":2,"indexes":{"$bytes":"AwI="},"hashes":{"$bytes":"BwAAAAgAAAA="}}]\n7787c7b5\n';
  expect(decodeChecksumFile(text)).toEqual([
    { version: 2, since: 0, indexes: [3, 5], hashes: [7, 8] },
  ]);
});
