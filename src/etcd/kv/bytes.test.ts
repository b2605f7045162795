import { deepEqual, equal, ok } from 'node:assert/strict';
import { expect, test } from 'vitest';
import { Dice } from '../../../test/support/dice.ts';
import {
  compareBytes,
  prefixEnd,
  RecordReader,
  RecordWriter,
  SPARE_BYTES,
  searchKeys,
  spare,
  toMapKey,
  withSpareBytes,
} from './bytes.ts';

const bytesOf = (dice: Dice, length: number) =>
  Uint8Array.from({ length }, () => dice.pick([0, 1, 0xfe, 0xff]));

test('keys are ordered, found and bounded as buffers are', () => {
  const dice = new Dice(1);
  const anyKey = () => bytesOf(dice, dice.between(0, 4));
  for (let round = 0; round < 300; round++) {
    const keys = Array.from({ length: dice.between(0, 20) }, anyKey)
      .sort(Buffer.compare)
      .filter((key, i, all) => i === 0 || Buffer.compare(key, all[i - 1]!) !== 0);
    const key = anyKey();
    const before = keys.filter(other => Buffer.compare(other, key) < 0).length;
    const isThere = keys.some(other => Buffer.compare(other, key) === 0);
    equal(searchKeys(keys, key), isThere ? before : ~before);
    const end = prefixEnd(key);
    for (const other of keys) {
      equal(Math.sign(compareBytes(other, key)), Buffer.compare(other, key));
      const isInside =
        Buffer.compare(other, key) >= 0 && (end === null || Buffer.compare(other, end) < 0);
      equal(isInside, Buffer.compare(other.subarray(0, key.length), key) === 0);
    }
  }
});

test.each([0, 1, 4096, 4097, 300_000])('a key of %i bytes has a character for each', length => {
  const key = Buffer.alloc(length, 'abc\xff\0', 'latin1');
  ok(toMapKey(key) === key.toString('latin1'));
});

test('records keep their content while later ones are written', () => {
  const dice = new Dice(2);
  const writer = new RecordWriter();
  const reader = new RecordReader();
  const records = Array.from({ length: 500 }, () => {
    const number = 2 ** dice.between(0, 47) - dice.between(0, 1);
    const tail = bytesOf(dice, dice.pick([0, 31, 32, 33, 1010, 1011]));
    writer.begin(14 + tail.length);
    writer.varint(number);
    writer.ordered(number, 6);
    writer.raw(tail);
    const record = writer.end();
    return { number, tail, record, copy: writer.copyOf(record, record.length - tail.length) };
  });
  for (const { number, tail, record, copy } of records) {
    reader.reset(record);
    deepEqual(
      [reader.varint(), reader.ordered(6), record.subarray(reader.at), copy],
      [number, number, tail, tail],
    );
  }
});

test.each([
  [1, 1],
  [512, 2],
  [1024, 4],
  [1025, 256],
])('256 records of %i bytes take %i buffers', (length, count) => {
  const writer = new RecordWriter();
  const records = Array.from({ length: 256 }, () => writer.copyOf(new Uint8Array(length)));
  expect(new Set(records.map(({ buffer }) => buffer)).size).toBe(count);
});

test.each([
  [1024, false],
  [1025, true],
])('a record of %i bytes is extended in place once: %s', (length, isInPlace) => {
  const record = new Uint8Array(length + SPARE_BYTES).fill(7, 0, length).subarray(0, length);
  spare(record);
  const extended = [withSpareBytes(record), withSpareBytes(record)];
  expect(extended.map(({ buffer }) => buffer === record.buffer)).toEqual([isInPlace, false]);
  for (const bytes of extended) deepEqual(bytes, Uint8Array.of(...record, 0, 0, 0, 0));
});
