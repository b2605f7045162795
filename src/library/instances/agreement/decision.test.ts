import { expect, test } from 'vitest';
import { NO_NODE } from '../../../core/raft/types.ts';
import type { Report } from './decision.ts';
import { Answered, decide } from './decision.ts';

type Member = Partial<Report> & { state?: number; results?: number; refusals?: number };

/** The members are numbered from the oldest, which leads. Each has its own state unless it names one. */
function reportsOf(members: readonly Member[]): Report[] {
  return members.map(({ state, results = 0, refusals = 0, ...rest }, i) => ({
    ...{ node: i + 1, since: i, isLeader: i === 0, version: 1, readableFrom: 1, code: 0 },
    ...{ answered: Answered.NOTHING, wasRead: false, isOutvoted: false, isLeaving: false },
    print: { results, refusals, migration: 0, shape: 0, parts: [['state', state ?? i + 1, 0]] },
    ...rest,
  }));
}

const ANSWERED = { answered: Answered.RESULT };
const READ = { wasRead: true };
const LEAVING = { ...ANSWERED, isLeaving: true };

test.each<[string, Member[], number[]]>([
  ['was read, if the other is unseen', [{}, READ, { state: 1 }], [2]],
  ['leaves, if the other is unseen', [LEAVING, {}], [1]],
  ['stays, if the results agree', [LEAVING, { ...LEAVING, state: 1 }, READ], [3]],
  ['is newer, if the results agree', [ANSWERED, READ], [2]],
  ['has the majority, although it is older', [ANSWERED, { state: 1 }, READ], [1, 2]],
  ['gave the results, if they differ', [LEAVING, { ...READ, results: 1 }], [1]],
  ['has refused less', [{ ...ANSWERED, results: 1, refusals: 1 }, ANSWERED], [2]],
  ['was not outvoted before', [{ ...ANSWERED, isOutvoted: true }, {}], [2]],
  ['all can read', [{ ...ANSWERED, version: 2, readableFrom: 2 }, {}], [2]],
  ['leads, if nothing else decides', [{}, {}], [1]],
])('the state continues that %s', (_, members, kept) => {
  expect(decide(reportsOf(members), NO_NODE).kept.map(({ node }) => node)).toEqual(kept);
});

test("the operator's choice outranks all answers", () => {
  expect(decide(reportsOf([ANSWERED, {}]), 2).kept).toMatchObject([{ node: 2 }]);
});

test('reports of cluster format 9 get the decision of 0.8', () => {
  const reports = reportsOf([LEAVING, ANSWERED]).map(({ wasRead: _, ...report }) => report);
  expect(decide(reports, NO_NODE)).toMatchObject({ kept: [{ node: 1 }], answerer: { node: 2 } });
});
