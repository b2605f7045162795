import { expect, test } from 'vitest';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import type { Report } from './decision.ts';
import { Answered, decide } from './decision.ts';

type Member = Partial<Report> & { state?: number; results?: number; refusals?: number };

/** The members are numbered from the oldest, which leads. Each has its own state unless it names one. */
function reportsOf(members: readonly Member[]): Report[] {
  return members.map(({ state, results = 0, refusals = 0, ...rest }, i) => ({
    node: i + 1,
    since: i,
    isLeader: i === 0,
    version: 1,
    readableFrom: 1,
    code: 0,
    answered: Answered.NOTHING,
    wasRead: false,
    isOutvoted: false,
    isLeaving: false,
    print: { results, refusals, migration: 0, shape: 0, parts: [['state', state ?? i + 1, 0]] },
    ...rest,
  }));
}

const ANSWERED = { answered: Answered.RESULT };
const READ = { wasRead: true };
const LEAVING = { ...ANSWERED, isLeaving: true };

test.each<[string, Member[], number[]]>([
  ['callers have read, if nobody has seen the other state', [{}, READ, { state: 1 }], [2]],
  ['has answered on a leaving member, if nobody has seen the other state', [LEAVING, {}], [1]],
  ['a remaining member has, if all results agree', [LEAVING, { ...LEAVING, state: 1 }, READ], [3]],
  ['the newest member has, if all results agree', [ANSWERED, READ], [2]],
  [
    'the majority has, although the newest member has another',
    [ANSWERED, { state: 1 }, READ],
    [1, 2],
  ],
  ['has answered callers, if the results differ', [LEAVING, { ...READ, results: 1 }], [1]],
  ['has refused fewer commands', [{ ...ANSWERED, results: 1, refusals: 1 }, ANSWERED], [2]],
  ['no earlier round has outvoted', [{ ...ANSWERED, isOutvoted: true }, {}], [2]],
  ['all remaining members can read', [{ ...ANSWERED, version: 2, readableFrom: 2 }, {}], [2]],
  ['the leader has, if nothing else decides', [{}, {}], [1]],
])('a round keeps the state that %s', (_, members, kept) => {
  expect(decide(reportsOf(members), NO_NODE).kept.map(({ node }) => node)).toEqual(kept);
});

test('a round keeps the state that the operator has chosen, even if another has answered callers', () => {
  expect(decide(reportsOf([ANSWERED, {}]), 2).kept).toMatchObject([{ node: 2 }]);
});

test('reports in cluster format 9 lead to the same decision as in release 0.8', () => {
  const reports = reportsOf([LEAVING, ANSWERED]).map(({ wasRead: _, ...report }) => report);
  expect(decide(reports, NO_NODE)).toMatchObject({ kept: [{ node: 1 }], answerer: { node: 2 } });
});
