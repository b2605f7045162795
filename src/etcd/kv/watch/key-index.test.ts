import { expect, test, vi } from 'vitest';
import { seededRandom } from '../../../../test/core/conformance/storage-fixtures.ts';
import { type WatcherGroup, WatchIndex } from './key-index.ts';
import type { Watcher } from './watcher.ts';

const keyOf = (n: number) => Buffer.from(String(n).padStart(4, '0'));
const watcherOf = (from: Buffer, to: Buffer | null, noPut = false) =>
  ({ from, to, options: { noPut, noDelete: false } }) as unknown as Watcher;

function watchersOf(index: WatchIndex, key: Buffer): Watcher[] {
  const found: WatcherGroup[] = [];
  index.find(key, found);
  return found.flatMap(({ watchers }) => [...watchers]);
}

test.each([1, 2, 3])('finds each watcher of a key once while they come and go, seed %i', seed => {
  const random = seededRandom(seed);
  const below = (n: number) => Math.floor(random() * n);
  const index = new WatchIndex();
  const all: Watcher[] = [];
  for (let step = 0; step < 4000; step++) {
    // The number of watchers rises and falls by hundreds, so that the tree is rebuilt for both reasons.
    if (all.length === 0 || below(10) < (step % 1000 < 500 ? 9 : 1)) {
      const n = below(100);
      const oneKey = Buffer.from(`${keyOf(n)}\0`);
      const to = below(10) === 0 ? [null, oneKey][below(2)]! : keyOf(n + 1 + below(5));
      all.push(watcherOf(keyOf(n), to, below(4) === 0));
      index.add(all.at(-1)!);
    } else index.remove(all.splice(below(all.length), 1)[0]!);
    if (below(4) !== 0) continue;
    const key = keyOf(below(105));
    const covers = ({ from, to }: Watcher) =>
      key.compare(from) >= 0 && (!to || key.compare(to) < 0);
    const found = watchersOf(index, key).map(watcher => all.indexOf(watcher));
    expect(found.sort((a, b) => a - b)).toEqual([...all.keys()].filter(i => covers(all[i]!)));
  }
});

test('a short watch does not sort the other watches again', () => {
  const index = new WatchIndex();
  for (let n = 0; n < 1000; n++) index.add(watcherOf(keyOf(n), keyOf(n + 1)));
  watchersOf(index, keyOf(0));
  const sort = vi.spyOn(Array.prototype, 'sort');
  let found = 0;
  for (let n = 2000; n < 2500; n++) {
    const watcher = watcherOf(keyOf(n), keyOf(n + 1));
    index.add(watcher);
    found += watchersOf(index, keyOf(n)).length;
    index.remove(watcher);
  }
  const sorts = sort.mock.calls.length;
  sort.mockRestore();
  expect([found, sorts]).toEqual([500, 0]);
});
