import { expect, test } from 'vitest';
import { MapTable } from '../../../shared/coordination/maps/map-table.ts';
import { MapView } from './map-view.ts';

test('after a restore, only a cursor from before the snapshot has a gap', () => {
  const maps = new MapTable();
  let applied = 0;
  const view = new MapView({ inspector: { maps, appliedIndex: () => applied } } as never);
  maps.load(new Map(), 10);
  applied = 20;
  const hasGap = (cursor: number) => view.changes({ map: 'm', prefix: '', cursor }).hasGap;
  expect([9, 10, 15].map(hasGap)).toEqual([true, false, false]);
});
