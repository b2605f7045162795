import { expect, test } from 'vitest';
import { ByteWriter } from '../../../core/engine/wire/bytes.ts';
import { crc32c } from '../../../core/engine/wire/crc32c.ts';
import { decodeRecord, EMPTY_HEAD, encodeRecord } from './record.ts';

test('a record with any changed byte, or cut short, counts as damaged', () => {
  const record = {
    sequence: 3,
    cluster: 2,
    after: 9,
    last: 9,
    covered: 1,
    bytes: 200,
    entries: [],
    outcomes: { code: 0xfedcba98, after: 3, upTo: 9, refused: [4, 9], results: 0x89abcdef },
  };
  const { data } = encodeRecord(record);
  expect(decodeRecord({ sequence: 3, data })).toEqual(record);
  for (const [i, byte] of data.entries()) {
    for (const damaged of [data.with(i, byte ^ 1), data.subarray(0, i)])
      expect(decodeRecord({ sequence: 3, data: damaged })).toEqual({
        ...EMPTY_HEAD,
        sequence: 3,
        entries: [],
      });
  }
});

test('a record of a later release names that release', () => {
  const writer = new ByteWriter();
  writer.raw(Uint8Array.of(2, ...new TextEncoder().encode('7.8.9       ')));
  writer.u32(crc32c(writer.view()));
  expect(() => decodeRecord({ sequence: 1, data: writer.view() })).toThrow(
    'start version 7.8.9 or later',
  );
});
