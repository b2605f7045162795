import { describe, expect, test } from 'vitest';
import {
  choosing,
  EMPTY_ROSTER,
  failed,
  offered,
  placed,
  type RosterChange,
  registered,
  replacing,
  reporting,
  served,
} from './roster.ts';
import {
  ableMembers,
  campaigns,
  type FirstData,
  firstData,
  isCutOff,
  isProven,
  keepsElection,
  leavesToOthers,
  mayRun,
  retryDelayMs,
  type SuccessionFacts,
  unfitMembers,
} from './succession.ts';

const ALL = [1, 2, 3];
const FAILURE = { node: '1', release: 'v2', at: 0, reason: 'exited', exitCode: 1 };

const starts = (id: number, release: string, members = ALL): RosterChange =>
  registered(id, { release, hasBackups: false }, members);
const serves = (node: number, release: string): RosterChange =>
  served({ epoch: 1, node, host: '', port: 0, key: '' }, release);

const V1 = [...ALL.map(id => starts(id, 'v1')), serves(1, 'v1')];
const V2_ON_1 = [...V1, starts(1, 'v2'), serves(1, 'v2')];

function factsOf(self: number, history: RosterChange[], members = ALL): SuccessionFacts {
  const roster = history.reduce((before, change) => change(before), EMPTY_ROSTER);
  return { self, roster, members, hasData: true, queue: [], vacantMs: 60_000 };
}

describe('rule new-release', () => {
  test.each<[string, RosterChange[], number[], number[]]>([
    ['a migration', V2_ON_1, ALL, [1]],
    ['a restart of the previous release', [...V2_ON_1, starts(2, 'v1')], ALL, [1]],
    ['a crash after readiness', [...V2_ON_1, failed(1, FAILURE, true)], ALL, [1]],
    ['a failed start', [...V1, starts(1, 'v2'), failed(1, FAILURE, true)], ALL, ALL],
    ['a rollback', [...V2_ON_1, starts(2, 'v2'), starts(2, 'v1')], ALL, ALL],
    ['a deploy without the last node', [...V2_ON_1, starts(2, 'v3')], ALL, [1, 2]],
    ['a scale-down', V2_ON_1, [2, 3], [2, 3]],
    ['a restore under the previous release', [...V2_ON_1, starts(1, 'v1')], ALL, ALL],
    ['a restore on other members', [...V2_ON_1, starts(4, 'v1', [4])], [4], [4]],
  ])('who may run the application after %s', (_, history, members, expected) => {
    for (const may of [campaigns, keepsElection])
      expect(members.filter(id => may(factsOf(id, history, members)))).toEqual(expected);
  });

  test('a release that was superseded before its first start does not run, and holds up no rollout', () => {
    const facts = factsOf(1, [...V1, starts(1, 'v2'), starts(2, 'v3'), serves(2, 'v3')]);
    expect([campaigns(facts), isProven(facts)]).toEqual([false, true]);
  });
});

describe('rule reachability', () => {
  const misses = (id: number, ...others: number[]) => reporting(id, { host: '', port: 0 }, others);

  test.each<[string, RosterChange[], number[], boolean]>([
    ['both others miss it', [misses(2, 1), misses(3, 1)], ALL, true],
    ['one of two misses it', [misses(2, 1)], ALL, false],
    ['the only other that runs misses it', [misses(2, 1)], [1, 2], true],
    ['only a node that has stopped misses it', [misses(3, 1)], [1, 2], false],
    ['only one other can be reached', [misses(2, 1, 3), misses(3, 1)], ALL, true],
    ['no other can be reached', [misses(2, 1, 3), misses(3, 1, 2)], ALL, false],
    ['the other has another release', [starts(2, 'v2'), misses(2, 1)], [1, 2], false],
  ])('whether node 1 yields if %s', (_, changes, queue, expected) => {
    expect(isCutOff({ ...factsOf(1, [...V1, ...changes]), queue })).toBe(expected);
  });
});

describe('rule first-data', () => {
  const file = (id: number, hash: string) => offered(id, { kind: 'file', hash });
  const none = (id: number) => offered(id, { kind: 'none' });
  const at = (id: number, path: string) => placed(id, { machine: `${id}`, path });

  test.each<[RosterChange[], FirstData, number[]]>([
    [[none(1), none(3)], { kind: 'unheard', nodes: [2] }, []],
    [ALL.map(none), { kind: 'empty' }, ALL],
    [[file(1, 'a'), none(2), file(3, 'a')], { kind: 'file', hash: 'a', holders: [1, 3] }, [1, 3]],
    [[file(1, 'a'), none(2), file(3, 'b')], { kind: 'different', nodes: [1, 3] }, []],
    [[file(1, 'a'), none(2), offered(3, { kind: 'earlier' })], { kind: 'earlier', nodes: [3] }, []],
    [[...ALL.map(none), at(1, '/a'), at(2, '/b')], { kind: 'misplaced', nodes: [1, 2] }, []],
  ])('the first data, and who may begin with it: %#', (changes, first, runners) => {
    const factsAt = (id: number) => ({
      ...factsOf(id, [...ALL.map(one => starts(one, 'v1')), ...changes]),
      hasData: false,
    });
    expect(firstData(factsAt(1).roster, ALL)).toEqual(first);
    expect(ALL.filter(id => campaigns(factsAt(id)))).toEqual(runners);
  });

  test('nothing begins without members, and only a registered member runs', () => {
    expect(firstData(EMPTY_ROSTER, [])).toEqual({ kind: 'unheard', nodes: [] });
    expect([mayRun(factsOf(1, V1, [2, 3])), mayRun(factsOf(4, V1, [4]))]).toEqual([false, false]);
    expect(isProven(factsOf(4, V1, [4]))).toBe(false);
  });
});

test.each<[string, RosterChange[], boolean]>([
  ['nothing', [], false],
  ['a new release', [starts(2, 'v2')], true],
  ['a release that has failed', [starts(2, 'v2'), failed(2, FAILURE, true)], false],
  ['a replacement', [replacing(2, true)], true],
  ['a choice', [choosing(2, true)], true],
])('whether the active node yields to a waiter with %s', (_, changes, yields) => {
  const factsAt = (id: number, queue: number[]) => ({ ...factsOf(id, [...V1, ...changes]), queue });
  expect(keepsElection(factsAt(1, [1, 3, 2]))).toBe(!yields);
  expect([keepsElection(factsAt(1, [1, 3])), keepsElection(factsAt(2, [2, 1]))]).toEqual([
    true,
    true,
  ]);
});

test('rule new-release: another release leaves a vacant election to the last one for a moment', () => {
  const history = [...V1, starts(2, 'v2'), failed(2, FAILURE, true)];
  const campaignsAfter = (id: number, vacantMs: number) =>
    campaigns({ ...factsOf(id, history), vacantMs });
  expect([campaignsAfter(1, 0), campaignsAfter(2, 499), campaignsAfter(2, 500)]).toEqual([
    true,
    false,
    true,
  ]);
});

test.each<[string, RosterChange[], number[], number[]]>([
  ['the first start', ALL.map(id => starts(id, 'v1')), [], ALL],
  ['a start that has served', V1, ALL, ALL],
  ['a deploy', [...V1, starts(1, 'v2')], [2, 3], ALL],
  ['a failed deploy', [...V1, starts(1, 'v2'), failed(1, FAILURE, true)], [2, 3], [2, 3]],
  ['a migration', V2_ON_1, ALL, [1]],
  ['a crash after the migration', [...V2_ON_1, failed(1, FAILURE, true)], [2, 3], [1]],
])('rule new-release: who is ready, and who could run, after %s', (_, history, ready, able) => {
  expect(ALL.filter(id => isProven(factsOf(id, history)))).toEqual(ready);
  expect(ableMembers(factsOf(1, history))).toEqual(able);
});

test('rule data-kind: once there is data, a member with the other flag is unfit', () => {
  const withDir = registered(2, { release: 'v1', hasBackups: false, ignored: [] }, ALL);
  const facts = factsOf(1, [...V1, withDir], [...ALL, 4]);
  expect(
    [facts, { ...facts, isFolder: true }, { ...facts, hasData: false }].map(unfitMembers),
  ).toEqual([[2], [1, 3], []]);
  expect(ableMembers(facts)).toEqual([1, 3, 4]);
});

test('rule unfit-standby: a node without a copy tries only if it is first, or has a replacement', () => {
  const leaves = (queue: number[], ...changes: RosterChange[]) =>
    leavesToOthers({ ...factsOf(1, [...V1, ...changes]), queue });
  expect([leaves([]), leaves([1, 2]), leaves([2, 1]), leaves([2], replacing(1, true))]).toEqual([
    false,
    false,
    true,
    false,
  ]);
});

test('the delay after a failure doubles up to 30 s', () => {
  expect([1, 2, 3, 6, 7].map(retryDelayMs)).toEqual([0, 1000, 2000, 16_000, 30_000]);
});
