// A shared map and a slow watcher against a Map, through writes and snapshots.

import { expect, test } from 'vitest';
import { Dice } from '../../../../test/support/dice.ts';
import { stormClock } from '../../../../test/support/storm-seeds.ts';
import type { CoordinationCommand } from '../host.ts';
import { logMap } from './log-map.ts';
import { type MapCommand, MapTable } from './map-table.ts';
import { SharedMap } from './shared-map.ts';

function open() {
  const table = new MapTable();
  const clock = stormClock();
  const store = logMap(
    {
      table,
      clock,
      encode: value => JSON.stringify(value),
      propose: async <T>({ order }: CoordinationCommand) => table.apply(order as MapCommand) as T,
      read: async query => query(),
      isFetching: () => false,
    },
    'm',
  );
  return { table, clock, store, map: new SharedMap<number>(store, 'm') };
}

test.each([1, 2, 3])('reads and a slow watcher follow the writes, seed %i', async seed => {
  const dice = new Dice(seed);
  const { table, clock, map } = open();
  const model = new Map<string, number>();
  const seen = new Map<string, number>();
  const stop = new AbortController();
  let events = 0;
  const watching = (async () => {
    for await (const { key, value } of map.watch({ signal: stop.signal })) {
      expect(value).toBe(model.get(key));
      events++;
      if (value === undefined) seen.delete(key);
      else seen.set(key, value);
      await new Promise<void>(resolve => clock.after(1, resolve));
    }
  })();
  for (let step = 0; step < 200; step++) {
    const key = dice.pick(['a', 'b', 'c', 'd']);
    const expected = dice.pick([undefined, 1, 2]);
    const value = dice.pick([undefined, 1, 2]);
    const kind = dice.pick(['write', 'write', 'compare', 'snapshot']);
    const isWritten = kind !== 'compare' || model.get(key) === expected;
    if (isWritten && value === undefined) model.delete(key);
    else if (isWritten) model.set(key, value!);
    if (kind === 'compare') expect(await map.compareAndSet(key, expected, value)).toBe(isWritten);
    else if (kind === 'write') await (value === undefined ? map.delete(key) : map.set(key, value));
    else table.load(new Map([['m', new Map([...model].map(([k, v]) => [k, `${v}`]))]]));
    expect([await map.get(key), await map.entries()]).toEqual([model.get(key), [...model]]);
    await clock.advance(dice.pick([0, 0, 1]));
    if (step % 10 !== 9) continue;
    await clock.advance(20);
    const before = events;
    table.apply({ map: 'other', key, text: `${step}` });
    await clock.advance(20);
    expect([seen, events]).toEqual([model, before]);
  }
  stop.abort();
  await watching;
});

test('a watch ends with the error of its node', async () => {
  const { table, map } = open();
  const next = map.watch().next();
  table.end(new Error('the disk has failed'));
  await expect(next).rejects.toThrow('the disk has failed');
});

test('each call refuses a key that is no string, and an unknown option', async () => {
  const { map, store } = open();
  for (const name of ['', 5]) expect(() => new SharedMap(store, name as string)).toThrow('a name');
  const calls = [
    (key: string, options: object) => map.get(key, options),
    (key: string, options: object) => map.set(key, 1, options),
    (key: string, options: object) => map.delete(key, options),
    (key: string, options: object) => map.compareAndSet(key, 1, 2, options),
  ];
  for (const call of calls) {
    await expect(call(5 as never, {})).rejects.toThrow('a map key must be a string');
    await expect(call('', { timeoutMs: 1, ttlMs: 1 })).rejects.toThrow('no option ttlMs');
    await expect(call('', 5000 as never)).rejects.toThrow('are an object');
  }
  await expect(map.entries({ prefix: 'a' } as object)).rejects.toThrow('no option prefix');
  await expect(map.watch({ timeoutMs: 1 } as object).next()).rejects.toThrow('no option timeoutMs');
});
