import { describe, expect, test } from 'vitest';
import {
  EMPTY_ROSTER,
  failed,
  type RosterChange,
  registered,
  reporting,
  served,
} from './roster.ts';
import {
  campaigns,
  isCutOff,
  isProven,
  keepsElection,
  type SuccessionFacts,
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

describe('rule 13', () => {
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

describe('rule 19', () => {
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
