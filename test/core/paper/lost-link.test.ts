import { expect, test } from 'vitest';
import { CoreCluster } from '../../support/core-cluster.ts';

/** Node 10 draws a timeout of 95 ticks. */
function followerWithoutLinkTo(peer: number, settings = {}) {
  const times = { electionTicks: 50, heartbeatTicks: 5 };
  const c = new CoreCluster([1, 3, 10], { ...times, hurriesWithoutLink: true, ...settings });
  c.elect(1);
  c.step(10, { kind: 'unreachable', peer });
  return c;
}

function ticksToCampaign(c: CoreCluster) {
  let ticks = 0;
  for (; ticks < 200 && c.take(m => m.kind === 'voteRequest').length === 0; ticks++)
    c.step(10, { kind: 'tick' });
  return ticks;
}

test('a follower without a link to its leader waits one election timeout and a heartbeat at the most', () => {
  expect(ticksToCampaign(followerWithoutLinkTo(1))).toBe(55);
});

test('it keeps its timeout for the link to another follower, without preVote, and unless it is told to hurry', () => {
  expect(ticksToCampaign(followerWithoutLinkTo(3))).toBe(95);
  expect(ticksToCampaign(followerWithoutLinkTo(1, { preVote: false }))).toBe(95);
  expect(ticksToCampaign(followerWithoutLinkTo(1, { hurriesWithoutLink: false }))).toBe(95);
});
