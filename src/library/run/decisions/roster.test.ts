import { expect, test } from 'vitest';
import {
  choosing,
  EMPTY_ROSTER,
  failed,
  failuresOf,
  offered,
  placed,
  type RosterChange,
  registered,
  replacing,
  reporting,
  seeded,
  served,
  stoppedServing,
  withAccess,
  withHistory,
} from './roster.ts';

const ALL = [1, 2, 3];
const after = (...changes: RosterChange[]) =>
  changes.reduce((roster, change) => change(roster), EMPTY_ROSTER);
const starts = (id: number, release: string, members = ALL) =>
  registered(id, { release, hasBackups: false }, members);
const SERVING = { epoch: 5, node: 1, host: 'one', port: 1, key: 'key' };
const V1 = [starts(1, 'v1'), starts(2, 'v1'), served(SERVING, 'v1')];
const failure = (release: string, at: number, node = 'one') => ({
  node,
  release,
  at,
  reason: 'exited',
  exitCode: 1,
});

test('a registration ends all offers, forgets former members, and ends only its own epoch', () => {
  const offer = offered(1, { kind: 'none' });
  expect(after(...V1, offer).launchers[1]!.offer).toEqual({ kind: 'none' });
  expect(after(...V1, offer, starts(2, 'v1')).launchers[1]!.offer).toBeUndefined();
  expect(Object.keys(after(...V1, starts(2, 'v1', [2, 3])).launchers)).toEqual(['2']);
  expect([1, 2].map(id => after(...V1, starts(id, 'v1')).serving)).toEqual([null, SERVING]);
  const withDir = registered(1, { release: 'v1', hasBackups: true, ignored: ['logs'] }, ALL);
  expect(after(withDir).launchers[1]).toEqual({
    release: 'v1',
    hasBackups: true,
    ignored: ['logs'],
    proven: null,
  });
});

test.each<[string, RosterChange[], number, string | null, string | undefined]>([
  ['the first start', [starts(1, 'v1')], 1, null, undefined],
  ['a restart', [...V1, starts(2, 'v1')], 2, 'v1', undefined],
  ['a deploy', [...V1, starts(2, 'v2')], 2, 'v1', 'v2'],
  [
    'a rollback',
    [...V1, starts(2, 'v2'), failed(2, failure('v2', 1), true), starts(2, 'v1')],
    2,
    'v1',
    'v1',
  ],
  ['a new member with another release', [...V1, starts(3, 'v0')], 3, 'v0', undefined],
  [
    'a release that another node has proven',
    [...V1, starts(2, 'v2'), served(SERVING, 'v2')],
    2,
    'v2',
    'v2',
  ],
  ['the start of another release', [...V1, served(SERVING, 'v2')], 2, 'v1', undefined],
])(
  'rule new-release: the proven and the deployed release after %s',
  (_, changes, id, proven, deployed) => {
    const roster = after(...changes);
    expect([roster.launchers[id]!.proven, roster.deployed]).toEqual([proven, deployed]);
  },
);

test('a start that serves ends every choice, and the failures of its release only', () => {
  const fails = (id: number) => failed(id, failure('any', 1), true);
  const before = [...V1, starts(2, 'v2'), fails(1), fails(2), choosing(1, true), choosing(2, true)];
  expect(after(...before, served(SERVING, 'v1')).launchers).toEqual({
    1: { release: 'v1', hasBackups: false, proven: 'v1' },
    2: { release: 'v2', hasBackups: false, proven: null, hasFailed: true },
  });
});

test('a failure ends the choice of its node, and marks only a release on trial', () => {
  const roster = after(...V1, choosing(2, true), failed(2, failure('v1', 1), false));
  expect([roster.launchers[2], roster.failure]).toEqual([
    after(...V1).launchers[2],
    failure('v1', 1),
  ]);
});

test('only the serving epoch can record its stop', () => {
  expect(after(...V1, stoppedServing(4, 'late'))).toEqual(after(...V1));
  expect(after(...V1, stoppedServing(5, null))).toEqual({ ...after(...V1), serving: null });
  expect(after(...V1, stoppedServing(5, 'why')).stop).toEqual({ epoch: 5, reason: 'why' });
});

test("the fields of a launcher's record are set and removed, and an unknown launcher gets none", () => {
  const place = { machine: 'a', path: '/data' };
  const address = { host: 'one', port: 1 };
  const set = [replacing(1, true), choosing(1, true), placed(1, place), reporting(1, address, [2])];
  const plain = after(...V1).launchers[1]!;
  const kept = { ...plain, place, address, unreached: [2] };
  expect(after(...V1, ...set).launchers[1]).toEqual({ ...kept, replaces: true, isChosen: true });
  const unset = [replacing(1, false), choosing(1, false), placed(1, undefined)];
  expect(after(...V1, ...set, ...unset).launchers[1]).toStrictEqual(kept);
  expect(after(...set)).toEqual(EMPTY_ROSTER);
});

test('the access stays unless a new one is given', () => {
  const access = { mode: 0o600, uid: 1, gid: 2 };
  const roster = after(withAccess(access, seeded('one')), withAccess(undefined, seeded('two')));
  expect(roster).toEqual({ ...EMPTY_ROSTER, access, seed: 'two' });
});

test('the history counts each failure once, and has the last five releases, the newest first', () => {
  const fails = (release: string, at: number, node?: string) =>
    withHistory(at > 1, failed(1, failure(release, at, node), false));
  const historyOf = (...changes: RosterChange[]) =>
    failuresOf(after(...changes)).map(one => `${one.release} ${one.count} ${one.hasServed}`);
  expect(historyOf()).toEqual([]);
  expect(historyOf(fails('a', 1), fails('a', 1))).toEqual(['a 1 false']);
  expect(historyOf(fails('a', 1), fails('a', 1, 'two'))).toEqual(['a 2 false']);
  expect(historyOf(fails('a', 1), fails('b', 1), fails('a', 2))).toEqual(['a 2 true', 'b 1 false']);
  expect(historyOf(...[...'abcdef'].map(one => fails(one, 1))).map(one => one[0])).toEqual([
    ...'fedcb',
  ]);
  expect(historyOf(failed(1, failure('of 0.12', 1), false))).toEqual(['of 0.12 1 undefined']);
});
