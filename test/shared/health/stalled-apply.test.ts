import { expect, test } from 'vitest';
import { ProgressCheck } from '../../../src/core/replica/status/progress-check.ts';
import { makeProblem } from '../../../src/shared/health/problems.ts';

function problemsAfterFiveSeconds(raft: object, more = {}) {
  const base = { role: 'leader', currentTerm: 2, appliedIndex: 10, last: { index: 20 } };
  const report = { state: 'running', stalled: false, raft: { ...base, ...raft }, ...more } as never;
  const check = new ProgressCheck();
  expect(check.problems(report, 0)).toEqual([]);
  return check.problems(report, 5000);
}

test.each([
  ['leader', 'WRITES_STALLED'],
  ['follower', 'MEMBER_LAGGING'],
])('a %s that does not finish a committed entry names that entry', (role, name) => {
  const raft = { role, commitIndex: 20 };
  expect(problemsAfterFiveSeconds(raft)).toMatchObject([
    { name, detail: expect.stringContaining('entry 11.') },
  ]);
  const [withinBatch] = problemsAfterFiveSeconds(raft, { unfinishedIndex: 14 });
  expect(withinBatch!.detail).toContain('entry 14.');
});

test('only a leader whose entries are not committed advises to check disks and links', () => {
  const textOf = (commitIndex: number) => {
    const [problem] = problemsAfterFiveSeconds({ commitIndex });
    return JSON.stringify(makeProblem({ kind: 'server' }, 'WRITES_STALLED', problem));
  };
  expect(textOf(10)).toContain('disks and links');
  expect(textOf(20)).not.toMatch(/disk|link/);
});
