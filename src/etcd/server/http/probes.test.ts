import { expect, test } from 'vitest';
import type { Member } from '../member/member.ts';
import { checks } from './probes.ts';

test.each([
  ['is a learner', [1], [1], 503],
  ['has an uncommitted promotion', [1], [1, 2], 503],
  ['has a committed promotion', [1, 2], [1, 2], 200],
  ['has an uncommitted removal', [1, 2], [1], 503],
])('the readiness of a member that %s', async (_, committed, newest, status) => {
  const member = {
    id: 2,
    driver: { report: () => ({ raft: { config: { voters: newest } } }) },
    membership: { committedVersion: () => ({ config: { voters: committed } }) },
  } as unknown as Member;
  const url = new URL('http://localhost/readyz');
  expect(await checks(member, ['non_learner'], undefined, url)).toMatchObject({ status });
});
