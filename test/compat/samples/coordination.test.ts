// What formats 4 store for locks and maps, byte for byte.

import { expect, test } from 'vitest';
import { Pace } from '../../../src/core/base/pace.ts';
import { systemClock } from '../../../src/core/base/system-clock.ts';
import { internalCommandOf } from '../../../src/library/node/formats/envelope.ts';
import { LockTable } from '../../../src/shared/coordination/locks/lock-table.ts';
import { decodeMaps } from '../../../src/shared/coordination/maps/map-image.ts';

test('one entry renews several claims, also those that came from a snapshot', () => {
  const table = new LockTable();
  const image =
    '{"clock":900,"lines":{"$map":[["till",[{"id":"1/a","token":7,"ttlMs":1000,"endsAt":950}]]]}}';
  table.load(new Map([['locks', Buffer.from(image)]]));
  const note = internalCommandOf(
    Buffer.from('\x01\x02{"kind":"lock","order":{"do":"renewMany","tokens":[7,8]}}'),
  );
  expect(note?.kind === 'lock' && table.apply({ index: 9, term: 1 }, note.order)).toEqual([8]);
  expect(table.holder('till')?.endsAt).toBe(2500);
});

test('maps in lines', async () => {
  const image = Buffer.from('{"$map":[\n["m",{"$map":[\n["a","1"]\n,["b","2"]\n]}]\n]}\n');
  const maps = await decodeMaps(image, new Pace(systemClock));
  expect(Object.fromEntries(maps.get('m')!)).toEqual({ a: '1', b: '2' });
});
