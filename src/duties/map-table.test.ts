import { expect, test } from 'vitest';
import { MapTable } from './map-table.ts';

test('an order counts only where the expected text is', () => {
  const table = new MapTable();
  const at = { map: 'm', key: 'k' };
  expect(table.apply({ ...at, text: '1', expected: '0' })).toBe(false);
  expect(table.apply({ ...at, text: '1', expected: null })).toBe(true);
  expect(table.apply({ ...at, text: '2', expected: null })).toBe(false);
  expect(table.apply({ ...at, text: '2', expected: '1' })).toBe(true);
  expect(table.get('m', 'k')).toBe('2');
  expect(table.apply({ ...at, expected: '2' })).toBe(true);
  expect(table.entries('m')).toEqual([]);
});

test('maps are the same after a snapshot, and listeners know that all may have changed', () => {
  const table = new MapTable();
  table.apply({ map: 'm', key: 'k', text: '1' });
  const names = new Map<string, Uint8Array>();
  table.save(names);
  const copy = new MapTable();
  const heard: unknown[] = [];
  const stop = copy.listen({ changed: (...what) => heard.push(what), ended() {} });
  copy.apply({ map: 'm', key: 'old', text: '1' });
  copy.load(names);
  stop();
  copy.apply({ map: 'm', key: 'k', text: '2' });
  expect(heard).toEqual([
    ['m', 'old'],
    [null, ''],
  ]);
  expect(copy.entries('m')).toEqual([['k', '2']]);
  table.apply({ map: 'm', key: 'k' });
  table.save(names);
  expect(names.size).toBe(0);
});
