import { expect, test } from 'vitest';
import { nextStep, type PlannedMember } from './scale-down-plan.ts';

/** Plays all steps. In `cluster`, `*` marks the leader, `-` a member that is down, and `?` a learner. */
function steps(cluster: string, keep: string): string[] {
  let members = cluster.split(' ').map(
    (word): PlannedMember => ({
      name: word.replace(/[*?-]/g, ''),
      isLeader: word.includes('*'),
      isUp: !word.includes('-'),
      isLearner: word.includes('?'),
    }),
  );
  for (const taken: string[] = []; ;) {
    const step = nextStep(members, keep.split(','));
    if (!('member' in step)) return [...taken, step.kind];
    taken.push(`${step.kind} ${step.member.name}`);
    members =
      step.kind === 'remove'
        ? members.filter(one => one !== step.member)
        : members.map(one => ({ ...one, isLeader: one === step.member }));
  }
}

test.each([
  ['m0 m1* m2', 'm0,m1,m2', 'done'],
  ['m0 m1* m2', 'm0,m1,m2,m3,m4', 'done'],
  ['m0 m9* m10', 'm0', 'transfer m0, remove m10, remove m9, done'],
  ['m0* m1 m2- m3 m4', 'm0,m1', 'remove m2, remove m4, remove m3, done'],
  ['m0- m1 m2 m3* m4', 'm0,m1,m2', 'transfer m1, remove m4, remove m3, done'],
  ['m0* m1- m2 m3 m4', 'm0,m1', 'noQuorum'],
  ['m0? m1* m2', 'm0', 'noQuorum'],
  ['m0* m1 m2', 'm0,m1,n2', 'unknownNames'],
  ['m0* m1 m2', 'other', 'unknownNames'],
  ['m0* -', 'm0,m1', 'done'],
  ['m0* -', 'm0', 'remove , done'],
])('%s, keeping %s: %s', (cluster, keep, expected) => {
  expect(steps(cluster, keep).join(', ')).toBe(expected);
});
