import { expect, test } from 'vitest';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { MapTable } from '../../../shared/coordination/maps/map-table.ts';
import type { MapAnswer } from '../../node/calls/remote-map.ts';
import { MapReader } from './map-reader.ts';

test('a watch gets only the changed keys, or the whole map if changes may be missing', () => {
  const table = new MapTable();
  const reader = new MapReader(table, 'a');
  let after = 'other@0';
  const poll = () => {
    const answer = jsonCodec.decode(reader.read({ map: 'm', after })!) as MapAnswer;
    after = answer.cursor;
    return answer.isWhole ? 'whole' : answer.entries;
  };
  const overflow = () => {
    for (let i = 0; i < 10_000; i++) table.apply({ map: 'other', key: 'k', text: `${i}` });
  };
  for (const [i, loseChanges] of [
    () => {},
    overflow,
    () => table.load(new Map()),
    () => reader.release(),
  ].entries()) {
    loseChanges();
    expect(poll()).toBe('whole');
    table.apply({ map: 'm', key: `k${i}`, text: '1' });
    expect(poll()).toEqual([[`k${i}`, '1']]);
    expect(poll()).toEqual([]);
  }
});

test('a map that does not fit a message can still be read by key', () => {
  const table = new MapTable();
  const text = 'x'.repeat(2 ** 20);
  for (let i = 0; i < 33; i++) table.apply({ map: 'm', key: `${i}`, text });
  const reader = new MapReader(table, 'a');
  expect(reader.read({ map: 'm' })).toBeNull();
  expect(reader.read({ map: 'm', key: '0' })).not.toBeNull();
});
