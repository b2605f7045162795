import { expect, test, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { logMap } from './log-map.ts';
import { MapTable } from './map-table.ts';
import { SharedMap } from './shared-map.ts';

const holding = (text: string) => new Map([['m', new Map([['key', text]])]]);

test('a watch that has waited for a fetch gives the deletion that a later snapshot brings', async () => {
  const table = new MapTable();
  let isFetching = false;
  const read = async () => {
    table.load(holding('2'));
    isFetching = false;
  };
  const parts = { table, read, clock: new VirtualClock(), isFetching: () => isFetching };
  const watch = logMap(parts as never, 'm')
    .watch(undefined)
    [Symbol.asyncIterator]();
  table.load(holding('1'));
  await watch.next();
  isFetching = true;
  table.load(new Map());
  expect((await watch.next()).value).toEqual(['key', new TextEncoder().encode('2')]);
  table.load(new Map());
  table.apply({ map: 'm', key: 'later', text: '3' });
  expect((await watch.next()).value).toEqual(['key', undefined]);
});

test('a watch that begins during a fetch gives nothing outdated, and repeats a read that fails', async () => {
  const table = new MapTable();
  const clock = new VirtualClock();
  const reads: number[] = [];
  const read = async () => {
    if (reads.push(clock.now()) < 3) throw new Error('no leader');
    table.load(new Map([['m', new Map([['new', '2']])]]));
  };
  table.load(holding('1'));
  const parts = { table, read, clock, isFetching: () => reads.length < 3 };
  const first = new SharedMap(logMap(parts as never, 'm'), 'm').watch().next();
  await clock.advance(200);
  expect([(await first).value, reads]).toEqual([{ key: 'new', value: 2 }, [0, 50, 100]]);
});

test('a watch of a large map lets other work run, and stops listening when it ends', async () => {
  const table = new MapTable();
  const clock = new VirtualClock();
  for (let i = 0; i < 2500; i++) table.apply({ map: 'm', key: `${i}`, text: '1' });
  const close = vi.fn();
  vi.spyOn(table, 'listen').mockReturnValue(close);
  const map = new SharedMap(logMap({ table, clock, isFetching: () => false } as never, 'm'), 'm');
  let count = 0;
  const watching = (async () => {
    for await (const _ of map.watch()) if (++count === 2500) break;
  })();
  await new Promise(setImmediate);
  expect(count).toBe(1000);
  await clock.advance(10);
  await watching;
  expect(close).toHaveBeenCalledOnce();
});

test('listeners get the index of each change, no write that changes nothing, and the end', () => {
  const table = new MapTable();
  const [early, late] = [1, 2].map(() => ({ changed: vi.fn(), ended: vi.fn() }));
  table.listen(early!);
  for (const index of [4, 5]) table.apply({ map: 'm', key: 'k', text: '1' }, index);
  expect(table.sizes()).toEqual([['m', 1]]);
  table.apply({ map: 'm', key: 'k' }, 6);
  expect([table.sizes(), table.lines()]).toEqual([[], null]);
  table.load(new Map(), 9);
  table.end(null);
  table.listen(late!);
  expect(early!.changed.mock.calls).toEqual([
    ['m', 'k', 4],
    ['m', 'k', 6],
    [null, '', 9],
  ]);
  for (const { ended } of [early!, late!]) expect(ended).toHaveBeenCalledExactlyOnceWith(null);
});
