import { expect, test } from 'vitest';
import { describeLoss } from './loss-report.ts';

test("a member's name and address can't add lines to the report", () => {
  const other = {
    id: 2,
    hasData: false,
    standsAside: false,
    problem: 'late',
    runsAt: 'b\x1b[2J:1',
  };
  const report = describeLoss({
    last: { term: 1, index: 5 },
    commitIndex: 5,
    voters: [1, 2],
    isFollowed: false,
    others: [other],
    nameOf: () => 'b\n  c: has no data',
  });
  expect(report).toContain(String.raw`  b\n  c: has no data: a process listens at b\u001b[2J:1,`);
});

test('a salvage that loses entries does not claim to be the only voter', () => {
  const report = describeLoss({
    last: { term: 1, index: 5 },
    commitIndex: 5,
    voters: [1],
    isFollowed: false,
    others: [],
    nameOf: String,
    salvage: {
      damage: [],
      source: 'log',
      sourceIndex: 0,
      lastKnownIndex: 9,
      isComplete: false,
      keptIn: 'd',
    },
  });
  expect(report).not.toContain('only voter');
  expect(report).toContain('Make sure that no other member runs');
});

test('the report names each unrelated backup instead of saying that none is newer', () => {
  const report = describeLoss({
    last: { term: 1, index: 5 },
    commitIndex: 5,
    voters: [1],
    isFollowed: false,
    others: [],
    nameOf: String,
    hasReadBackups: true,
    unrelatedBackups: ['b.db', 'c.db'],
  });
  expect(report).toMatch(/b\.db is of another cluster.*\n.*c\.db is of another cluster/);
  expect(report).not.toContain('No backup');
});
