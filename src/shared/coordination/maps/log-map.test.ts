import { expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { logMap } from './log-map.ts';
import { MapTable } from './map-table.ts';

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
