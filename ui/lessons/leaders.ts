// Lessons about majorities and about who leads.

import type { Lesson, Until } from '../engine/lesson.ts';
import {
  all,
  campaigns,
  heal,
  leaderOf,
  leads,
  passes,
  put,
  server,
  settled,
  split,
  to,
  told,
} from './seen.ts';

const majority: Lesson = {
  id: 'majority',
  settings: { servers: 5, seed: 21 },
  scenes: [
    { acts: [to(1, 'timeout')], until: all(leads(1), settled) },
    { acts: [to(4, 'crash'), to(5, 'crash'), put(1, 'x=1')], until: told('done') },
    { acts: [to(3, 'crash'), put(1, 'x=2')], until: passes(120) },
    { acts: [to(4, 'restart')], until: told('done') },
    { acts: [to(3, 'restart'), to(5, 'restart')], until: settled },
  ],
};

const election: Lesson = {
  id: 'election',
  settings: { seed: 4 },
  scenes: [
    { until: campaigns },
    { until: ({ servers }) => servers.some(s => s.votedFor !== 0 && s.votedFor !== s.id) },
    { until: leads() },
    { until: settled },
    { acts: frame => [to(leaderOf(frame)!.id, 'crash')] },
    { until: campaigns },
    { until: leads() },
  ],
};

/** Two candidates have two votes each. The stop comes before their last refusals, at which the core would concede. */
const tie: Until = ({ servers }) =>
  servers.filter(({ role, votes }) => role === 'candidate' && votes.length === 2).length === 2;

const thirdTerm: Until = ({ servers }) => servers.some(({ term }) => term === 3);

const splitVote: Lesson = {
  id: 'split-vote',
  settings: { servers: 4, seed: 23 },
  scenes: [
    { acts: [to(1, 'timeout'), to(3, 'timeout')] },
    { until: tie },
    { acts: [to(1, 'timeout'), to(3, 'timeout')], until: tie },
    { until: thirdTerm },
    { until: leads() },
  ],
};

const cutOff: Lesson = {
  id: 'cut-off',
  settings: { servers: 5, seed: 2 },
  scenes: [
    { acts: [to(1, 'timeout')], until: all(leads(1), settled) },
    { acts: [split([1, 2], [3, 4, 5]), put(1, 'k1=a', 'C1')], until: passes(60) },
    { until: frame => leaderOf(frame)?.term === 2 },
    { acts: frame => [put(leaderOf(frame)!.id, 'k1=b', 'C2')], until: told('done') },
    { acts: [heal], until: frame => server(frame, 1).role === 'follower' },
    { until: all(settled, ({ requests }) => requests[0]?.state === 'lost') },
  ],
};

/** S3 is cut off, comes back, and asks for votes at once: until what it wants has come of it. */
function comesBack(until: Until): Lesson['scenes'] {
  return [
    { acts: [to(1, 'timeout')], until: all(leads(1), settled) },
    { acts: [split([1, 2])], until: passes(900) },
    { acts: [heal, to(3, 'timeout')], until },
    { until: all(leads(), settled) },
  ];
}

/** Its question has reached both others. */
const asked: Until = ({ trails }, began) =>
  trails.filter(f => f.kind === 'voteRequest' && f.sentAt >= began && !f.lost).length === 2;

/** A server that was cut off comes back and disturbs a cluster in good order. */
const returns: Lesson = {
  id: 'returns',
  settings: { seed: 5 },
  scenes: comesBack(frame => server(frame, 1).role === 'follower'),
};

const preVote: Lesson = {
  id: 'pre-vote',
  settings: { seed: 5, preVote: true, checkQuorum: true },
  scenes: comesBack(asked),
};

export const LEADER_LESSONS = { majority, election, splitVote, cutOff, returns, preVote };
