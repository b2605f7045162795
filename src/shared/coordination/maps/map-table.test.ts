import { expect, test } from 'vitest';
import { jsonCodec } from '../../../core/base/json-codec.ts';
import { Pace } from '../../../core/base/pace.ts';
import { systemClock } from '../../../core/base/system-clock.ts';
import { decodeMaps, encodeLines, linesOf } from './map-image.ts';
import { MapTable } from './map-table.ts';

const pace = new Pace(systemClock);

test('an order counts only where the expected text is', () => {
  const table = new MapTable();
  const at = { map: 'm', key: 'k' };
  expect(table.apply({ ...at, text: '1', expected: '0' })).toBe(false);
  expect(table.apply({ ...at, text: '1', expected: null })).toBe(true);
  expect(table.apply({ ...at, text: '2', expected: null })).toBe(false);
  expect(table.apply({ ...at, text: '2', expected: '1' })).toBe(true);
  expect(table.get('m', 'k')).toBe('2');
  expect(table.apply({ ...at, expected: '2' })).toBe(true);
  expect(table.keys('m')).toEqual([]);
});

test('maps are the same after a snapshot, and listeners know that all may have changed', async () => {
  const table = new MapTable();
  table.apply({ map: 'm', key: 'k', text: '1' });
  const image = await encodeLines(table.lines()!, pace);
  const copy = new MapTable();
  const heard: unknown[] = [];
  const stop = copy.listen({ changed: (map, key) => heard.push([map, key]), ended() {} });
  copy.apply({ map: 'm', key: 'old', text: '1' });
  copy.load(await decodeMaps(image, pace));
  stop();
  copy.apply({ map: 'm', key: 'k', text: '2' });
  expect(heard).toEqual([
    ['m', 'old'],
    [null, ''],
  ]);
  expect([copy.keys('m'), copy.texts('m')]).toEqual([['k'], ['2']]);
  table.apply({ map: 'm', key: 'k' });
  expect(table.lines()).toBe(null);
});

test('an image in lines and one in one piece are read by both readers, whatever the texts hold', async () => {
  const odd = ['', ']', ',', '\n', '{"$map":[', '"],["', '\ud800', '\ufeff', 'x'.repeat(70_000)];
  const entries = (texts: string[]) =>
    new Map(texts.flatMap(a => texts.map(b => [a + b, b] as const)));
  const maps = new Map(
    odd.slice(0, -1).map((name, i) => [name, entries(i === 0 ? odd : odd.slice(0, -1))]),
  );
  const image = await encodeLines(linesOf(maps), pace);
  expect(await decodeMaps(image, pace)).toEqual(maps);
  expect(jsonCodec.decode(image)).toEqual(maps);
  expect(await decodeMaps(jsonCodec.encode(maps), pace)).toEqual(maps);
});

test('an image has the maps as they were when it was begun', async () => {
  const table = new MapTable();
  table.apply({ map: 'm', key: 'k', text: '1' });
  const lines = table.lines()!;
  table.apply({ map: 'm', key: 'k', text: '2' });
  expect([...lines].join('')).toBe('{"$map":[["m",{"$map":[["k","1"]]}]]}');
});
