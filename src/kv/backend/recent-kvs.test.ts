import { expect, test } from 'vitest';
import { RecentKvs } from './recent-kvs.ts';

test('no two changes share a place, up to the last revision', () => {
  const recent = new RecentKvs();
  const places = [1, 2, 2 ** 48 - 2].flatMap(main =>
    [0, 1, 31, 32].map(sub => [main, sub] as const),
  );
  for (const [i, place] of places.entries()) recent.offer(...place, Uint8Array.of(i));
  const expected = places.map(([, sub], i) => (sub < 32 ? i : undefined));
  expect(places.map(place => recent.get(...place)?.[0])).toEqual(expected);
});

test('a list that is larger than the cache keeps its hits, and newer versions get in after a while', () => {
  const [recent, kv] = [new RecentKvs(), new Uint8Array(4000)];
  const hitsFrom = (first: number) => {
    const mains = Array.from({ length: 6000 }, (_, i) => first + i);
    return mains.filter(main => recent.get(main, 0) ?? recent.offer(main, 0, kv)).length;
  };
  expect([hitsFrom(1), hitsFrom(1)]).toEqual([0, 4043]);
  expect(Array.from({ length: 8 }, () => hitsFrom(10_000)).at(-1)).toBe(4043);
});
