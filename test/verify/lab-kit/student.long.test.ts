import { expect, test, vi } from 'vitest';
import { isScenario, STUDENT_CHECKS } from '../../../lab/checks.ts';
import { ADDED_FIELDS, ALL_DESIGNS, CORRECT_VARIANTS } from './correct-variants.ts';
import { type Edit, OTHER_BUGS, RARE_BUGS } from './student-bugs.ts';
import { expectNamed, firstFailure, resultOf } from './students.ts';

vi.setConfig({ testTimeout: 300_000 });

test.each([...OTHER_BUGS, ...RARE_BUGS])('the lab names the bug: $name', expectNamed);

// student.proof.test.ts runs all checks on each variant.
test.each(Object.entries(CORRECT_VARIANTS))('a Raft passes 2A with %s', async (_, edits) => {
  expect(
    await firstFailure(
      edits,
      1,
      STUDENT_CHECKS.filter(({ part }) => part === '2A'),
    ),
  ).toBeNull();
});

test('a Raft with all common designs passes', async () => {
  expect(await firstFailure(ALL_DESIGNS, 1)).toBeNull();
});

const NO_DISK: Edit[] = [
  ['this.host.save({', 'void ({'],
  ['host.load()', '{}'],
];
const without = (...heads: string[]): Edit[] =>
  heads.map(head => [head, `${head} throw new Error('not implemented');`]);
const NO_SNAPSHOTS = without(
  '): InstallSnapshotReply {',
  'snapshot(index: number, data: string): void {',
);

test.each([
  ['2A', [...NO_DISK, ...NO_SNAPSHOTS, ...without('): StartResult {')]],
  ['2B', [...NO_DISK, ...NO_SNAPSHOTS]],
  ['2C', NO_SNAPSHOTS],
])('the small cases of %s need no later part', async (part, edits) => {
  const cases = STUDENT_CHECKS.find(check => check.part === part && !isScenario(check))!;
  expect(await resultOf(cases.name, edits)).toMatchObject({
    failure: null,
    cases: expect.any(Number),
  });
});

test('the small cases keep the fields that a Raft adds to its messages', async () => {
  expect(await resultOf('snapshot-cases', ADDED_FIELDS)).toMatchObject({
    failure: null,
    cases: expect.any(Number),
  });
});
