import { expect, test } from 'vitest';
import { LIBRARY_WORDING } from '../../base/advice/wording.ts';
import type { Goal } from '../../members/notices.ts';
import { explainWait } from './wait-texts.ts';

const FOREIGN = 'it belongs to cluster 7/a1, this node to cluster 8';

test.each<[Goal, string, boolean]>([
  ['bootstrap', FOREIGN, true],
  ['bootstrap', 'nothing listens there', false],
  ['regainState', FOREIGN, false],
])('advice on the cluster id, with the goal %s and "%s": %s', (goal, problem, isGiven) => {
  const words = { ...LIBRARY_WORDING, otherClusterId: 'Empty it' };
  const peer = { id: 2, address: 'two', problem, isOtherCluster: problem === FOREIGN };
  const wait = { code: 'noAnswer', goal, peers: [peer] } as const;
  expect(explainWait(wait, 1, words).text.endsWith('Empty it')).toBe(isGiven);
});

test.each([
  [[1, 2, 3], true],
  [[1, 2], false],
  [[1, 9, 4], false],
])('advice for the local member 9, if a peer was started with %j: %s', (theirs, isGiven) => {
  const words = { ...LIBRARY_WORDING, otherMemberId: (id: number) => `Restart ${id}` };
  const wait = { code: 'differentInitialMembers', peer: 1, theirs, own: [1, 2, 9] } as const;
  expect(explainWait(wait, 9, words).text.endsWith('Restart 9')).toBe(isGiven);
});
