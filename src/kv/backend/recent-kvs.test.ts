import { expect, test } from 'vitest';
import { seededRandom } from '../../../test/conformance/storage-fixtures.ts';
import { RecentKvs } from './recent-kvs.ts';

const kvOf = (main: number, sub: number) =>
  Buffer.alloc(20 + ((main + 13 * sub) % 900), `${main}.${sub};`);

test('keeps all changes of a transaction, not only the first', () => {
  const recent = new RecentKvs();
  const places = Array.from({ length: 10_000 }, (_, i) => [2 + Math.floor(i / 100), i % 100]);
  for (const [main, sub] of places) recent.offer(main!, sub!, kvOf(main!, sub!));
  const hits = places.filter(([main, sub]) => recent.get(main!, sub!) !== undefined);
  expect(hits.length).toBeGreaterThan(9900);
});

test('never returns the bytes of another revision, however often its ring is overwritten', () => {
  const [recent, random] = [new RecentKvs(64 * 1024), seededRandom(1)];
  const pick = (from: number[]) => from[Math.floor(random() * from.length)]!;
  let [hits, wrong] = [0, 0];
  for (let i = 0; i < 50_000; i++) {
    const main = pick([2, 2 ** 32, 2 ** 39 - 4, 2 ** 47]) + Math.floor(random() * 8);
    const sub = pick([0, 2 ** 14 - 4, 2 ** 15]) + Math.floor(random() * 8);
    const known = recent.get(main, sub);
    if (known === undefined) recent.offer(main, sub, kvOf(main, sub));
    else if (kvOf(main, sub).equals(known)) hits += 1;
    else wrong += 1;
  }
  expect(wrong).toBe(0);
  expect(hits).toBeGreaterThan(5000);
});
