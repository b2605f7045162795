import { setImmediate as settle } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { EMPTY_ROSTER, type Roster, type RosterChange, registered } from '../decisions/roster.ts';
import { PlaceRecord } from './place-record.ts';

test('rule same-path: the place is recorded once, from format 14 on, and again after a failure', async () => {
  const node = { id: 1, clusterFormat: 13 };
  const place = { machine: 'a', path: '/data' };
  let roster: Roster = registered(1, { release: '', hasBackups: false }, [1])(EMPTY_ROSTER);
  const change = vi.fn(async (one: RosterChange) => void (roster = one(roster)));
  const record = new PlaceRecord({ node, state: { change }, settings: { place } } as never);
  const changesWith = async (given: Roster) => {
    change.mockClear();
    for (let i = 0; i < 2; i++) record.run(given, new AbortController().signal);
    await settle();
    return change.mock.calls.length;
  };
  expect(await changesWith(roster)).toBe(0);
  node.clusterFormat = 14;
  change.mockRejectedValueOnce(new Error('no quorum'));
  expect([
    await changesWith(EMPTY_ROSTER),
    await changesWith(roster),
    await changesWith(roster),
  ]).toEqual([0, 1, 1]);
  expect([await changesWith(roster), roster.launchers[1]!.place]).toEqual([0, place]);
});
