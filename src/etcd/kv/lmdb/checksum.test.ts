import { expect, test, vi } from 'vitest';
import { CHECKSUM_BYTES, checkedLength, checksumOf, writeChecksum } from './checksum.ts';

const KEY = Uint8Array.of(1, 2, 3, 4, 5);
const LENGTHS = [...Array(41).keys(), 1023, 1024, 1031];

function recordOf(length: number, offset: number): Uint8Array {
  const record = new Uint8Array(offset + length + CHECKSUM_BYTES).subarray(offset);
  const value = new Uint8Array(length).map((_, i) => i * 151 + length);
  record.set(value);
  writeChecksum(checksumOf(KEY, value), record, length);
  return record;
}

function isAccepted(key: Uint8Array, record: Uint8Array, size = record.length): boolean {
  try {
    return checkedLength(key, record, size) === size - CHECKSUM_BYTES;
  } catch {
    return false;
  }
}

test.each([0, 1])('a record at offset %i is accepted only if no byte has changed', offset => {
  for (const length of LENGTHS) {
    const record = recordOf(length, offset);
    expect(isAccepted(KEY, record)).toBe(true);
    expect(isAccepted(KEY.subarray(1), record)).toBe(false);
    expect(isAccepted(KEY, record, record.length - 1)).toBe(false);
    const missed = [...record.keys()].filter(at => {
      record[at]! ^= 1 << (at % 8);
      const isMissed = isAccepted(KEY, record);
      record[at]! ^= 1 << (at % 8);
      return isMissed;
    });
    expect(missed).toEqual([]);
  }
});

test('a record is verified a word at a time, from both ends in turn', () => {
  const record = recordOf(4000, 0);
  const multiply = vi.spyOn(Math, 'imul');
  checkedLength(KEY, record, record.length);
  const factors = multiply.mock.calls.map(([, factor]) => factor);
  multiply.mockRestore();
  expect(factors.length).toBeLessThan(1010);
  expect(factors.filter((factor, i) => factor !== factors[i - 1]).length).toBeGreaterThan(990);
});
