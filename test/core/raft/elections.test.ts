import { describe, expect, test } from 'vitest';
import { NO_NODE } from '../../../src/core/engine/raft/types.ts';
import { entry, voters } from '../../support/core-cluster.ts';
import { at, FIVE, follower, leader, type Options, Replica } from './replica.ts';

const CAMPAIGN = { kind: 'campaign' } as const;
const PRE_VOTE = { preVote: true, term: 2 };

function candidate(options?: Options) {
  const r = new Replica({ preVote: false, ...options });
  r.do(CAMPAIGN);
  return r;
}

describe('a campaign', () => {
  test.each([true, false])(
    'does not claim a transfer, and repeats after a timeout (preVote %s)',
    preVote => {
      const r = new Replica({ preVote });
      r.tick(5);
      const first = r.do(CAMPAIGN);
      const { sent } = preVote ? r.hear('voteReply', 2, PRE_VOTE) : first;
      expect(sent).toMatchObject([2, 3].map(to => ({ to, preVote: false, transfer: false })));
      expect(r.ticksUntilCampaign()).toBe(10);
    },
  );

  test('is not begun by a leader', () => {
    expect(leader().do(CAMPAIGN).sent).toEqual([]);
  });

  test('is begun on request while a leader without a lease is heard', () => {
    expect(follower().do(CAMPAIGN).sent).toHaveLength(2);
  });

  test('is not begun by an ineligible voter, which forgets its silent leader and waits again', () => {
    const r = follower();
    r.do({ kind: 'eligible', isEligible: false });
    expect(r.hear('timeoutNow', 2).sent).toEqual([]);
    expect(r.tick(10).sent).toEqual([]);
    expect(r.raft.leader).toBe(NO_NODE);
    r.do({ kind: 'eligible', isEligible: true });
    expect(r.ticksUntilCampaign()).toBe(10);
  });

  test.each([
    ['whose addition is not committed', voters(4, 5), voters(1, 4, 5), 0, 10],
    ['whose removal is not committed', voters(1, 4, 5), voters(4, 5), 0, 10],
    ['whose removal is committed', voters(1, 4, 5), voters(4, 5), 1, Infinity],
  ])('§4.2.2: of a voter %s', (_, config, next, commit, ticks) => {
    const entries = [{ ...entry(1, 1, '', 'config'), config: next }];
    expect(new Replica({ config, entries, commit }).ticksUntilCampaign()).toBe(ticks);
  });

  test('counts the own vote only when the write of its term has ended', () => {
    const r = new Replica({ id: 2, config: FIVE, preVote: false });
    r.isDiskSlow = true;
    r.do(CAMPAIGN);
    r.do(CAMPAIGN);
    r.persist();
    expect(r.raft.election.votes).toEqual([]);
    for (const id of [1, 3]) r.hear('voteReply', id, { granted: false });
    r.persist();
    expect(r.raft.election.votes).toEqual([2]);
  });

  test('keeps a grant when an older refusal of the same voter follows', () => {
    const r = candidate({ config: FIVE });
    r.hear('voteReply', 2);
    for (const id of [2, 3]) r.hear('voteReply', id, { granted: false });
    r.tick(3);
    expect(r.raft.election).toEqual({ votes: [1, 2], elapsedTicks: 3, timeoutTicks: 10 });
  });

  test('does not count the grant of an earlier term', () => {
    const r = candidate();
    r.hear('voteReply', 2, { term: 1 });
    expect(r.state.role).toBe('candidate');
  });

  test.each([true, false])(
    'ends when no majority is left, and waits a whole timeout (preVote %s)',
    preVote => {
      const r = candidate({ preVote, config: voters(1, 2, 3, 4) });
      r.tick(4);
      r.hear('voteReply', 2, { preVote, granted: false });
      expect(r.state.role).not.toBe('follower');
      r.hear('voteReply', 3, { preVote, granted: false });
      expect(r.state).toMatchObject({ role: 'follower', leader: NO_NODE });
      expect(r.ticksUntilCampaign()).toBe(10);
    },
  );

  test.each([
    [[2, 3], true, 'candidate'],
    [[4, 5], true, 'candidate'],
    [[2, 4], true, 'leader'],
    [[2, 3], false, 'follower'],
    [[4, 5], false, 'follower'],
  ])('§4.3: needs both halves of a joint configuration: %j answer %s', (ids, granted, role) => {
    const r = candidate({ config: { ...voters(1, 2, 3), outgoing: [1, 4, 5] } });
    for (const id of ids) r.hear('voteReply', id, { granted });
    expect(r.state.role).toBe(role);
  });

  test('leaves no election timer running once it is won', () => {
    const r = candidate();
    r.tick(3);
    r.hear('voteReply', 2);
    expect(r.raft.election).toMatchObject({ elapsedTicks: 0, votes: [] });
  });
});

describe('an early pre-vote', () => {
  const GONE = { kind: 'gone', peer: 2 } as const;
  function early(options?: Options) {
    const r = follower({ id: 4, config: FIVE, heartbeatTicks: 3, ...options });
    r.do(GONE);
    return r;
  }

  test('asks the silent voters again with each heartbeat interval', () => {
    const r = early();
    r.hear('voteReply', 1, PRE_VOTE);
    expect(r.ticksUntilCampaign()).toBe(3);
    expect(r.tick(3).sent).toMatchObject([{ to: 3 }, { to: 5 }]);
  });

  test.each([1, 3])('with only a quorum waits a whole heartbeat interval of %d', heartbeatTicks => {
    const r = early({ heartbeatTicks });
    for (const id of [1, 3]) r.hear('voteReply', id, PRE_VOTE);
    r.tick(heartbeatTicks);
    expect(r.state.role).toBe('preCandidate');
    expect(r.tick().sent).toMatchObject(Array(4).fill({ preVote: false }));
  });

  test('of the last voter elects it at once', () => {
    expect(early({ config: voters(4) }).state.role).toBe('leader');
  });

  test('is not begun after only a snapshot, which does not say whether its leader has a lease', () => {
    const r = new Replica();
    r.hear('snapshot', 2);
    expect(r.do(GONE).sent).toEqual([]);
  });

  test('is not begun by a learner', () => {
    expect(early({ config: { ...voters(1, 2, 3), learners: [4] } }).state.role).toBe('follower');
  });

  test('refuses a rival that goes later, and asks it again if it is a voter', () => {
    const r = early({ config: voters(1, 2, 4) });
    expect(r.hear('voteRequest', 1, PRE_VOTE).sent).toMatchObject([
      { granted: false },
      { kind: 'voteRequest', to: 1 },
    ]);
    expect(r.hear('voteRequest', 3, PRE_VOTE).sent).toMatchObject([{ granted: false }]);
  });

  test('does not keep its node from a real vote, which does not end it', () => {
    const r = early();
    expect(r.hear('voteRequest', 5).sent).toMatchObject([{ granted: true }]);
    expect(r.state.role).toBe('preCandidate');
  });
});

describe('a voter', () => {
  test('RV1: refuses an earlier term, although its vote is free', () => {
    expect(new Replica({ term: 3 }).hear('voteRequest', 2, { term: 2 }).sent).toMatchObject([
      { term: 3, granted: false },
    ]);
  });

  test('§3.8: stores a vote in its present term before it answers', () => {
    expect(new Replica().hear('voteRequest', 2)).toMatchObject({
      hardState: { votedFor: 2 },
      afterPersist: [{ granted: true }],
    });
  });

  test('refuses a pre-vote for a term in which it has voted, and stays a candidate', () => {
    const r = candidate();
    expect(r.hear('voteRequest', 2, PRE_VOTE).sent).toMatchObject([{ granted: false }]);
    expect(r.state.role).toBe('candidate');
  });

  test('§9.6: in its own pre-vote grants a lower id, and withdraws only for a better log', () => {
    const r = candidate({ id: 3, preVote: true, term: 2 });
    expect(r.hear('voteRequest', 2, { preVote: true, term: 3 }).sent).toMatchObject([
      { granted: true },
    ]);
    expect(r.state.role).toBe('preCandidate');
    r.hear('voteRequest', 2, { preVote: true, term: 3, last: at(1, 2) });
    expect(r.state.role).toBe('follower');
  });

  test.each([
    ['a late grant delays', 9, { term: 3 }, 3],
    ['an early grant does not change', 2, { term: 3 }, 8],
    ['a refusal for the log does not change', 9, { term: 3, last: at(0, 0) }, 1],
    ['a refusal for the term does not change', 9, { term: 2 }, 1],
  ])('§9.6: %s its own campaign', (_, elapsed, fields, ticks) => {
    const r = candidate({ heartbeatTicks: 3 });
    r.tick(elapsed);
    r.hear('voteRequest', 2, { preVote: true, ...fields });
    expect(r.ticksUntilCampaign()).toBe(ticks);
  });

  test.each([
    [false, 1, 1],
    [false, 2, 1],
    [false, 3, 0],
    [true, 1, 1],
    [true, 2, 0],
  ])(
    '§4.2.3: that hears a leader of term 2 (leases %s) gives a candidate of term %d %d answers',
    (leaseReads, term, count) => {
      expect(follower({ term: 2, leaseReads }).hear('voteRequest', 3, { term }).sent).toHaveLength(
        count,
      );
    },
  );

  test.each([
    ['its leader', () => follower({ random: () => 0.9 })],
    ['a restart with leases', () => new Replica({ random: () => 0.9, leaseReads: true })],
    [
      'a restart that has ended its leases',
      () => new Replica({ random: () => 0.9, hadLeaseReads: true }),
    ],
  ])('§4.2.3: ignores candidates for exactly one election timeout after %s', (_, start) => {
    const r = start();
    expect(r.ticksUntil(() => r.hear('voteRequest', 3, PRE_VOTE).sent.length > 0)).toBe(10);
  });

  test('§6.4.1: a node that may have promised before its start campaigns on request only after an election timeout', () => {
    const r = new Replica({ random: () => 0.9, hadLeaseReads: true });
    expect(r.ticksUntil(() => r.do(CAMPAIGN).sent.length > 0)).toBe(10);
  });
});

describe('a message', () => {
  test('for another node, or from this one, is dropped', () => {
    const r = follower();
    r.hear('append', 2, { to: 3, term: 5 });
    r.hear('append', 1, { term: 5 });
    expect(r.state.currentTerm).toBe(1);
  });

  const REPLIES = ['voteReply', 'appendAccepted', 'appendRejected', 'snapshotReply'] as const;

  test.each(REPLIES)(
    'All2: deposes a leader by a later term in %s, but not from a removed node',
    kind => {
      let draw = 0;
      const r = leader({ random: () => draw });
      for (const term of [2, 5]) r.hear(kind, 4, { term });
      expect(r.state).toMatchObject({ role: 'leader', currentTerm: 2 });
      draw = 0.5;
      r.hear(kind, 3, { term: 5 });
      expect(r.state).toMatchObject({ role: 'follower', currentTerm: 5, leader: NO_NODE });
      expect(r.ticksUntilCampaign()).toBe(15);
    },
  );

  test('§4.1: of a newer leader counts, although this log does not list it yet', () => {
    const r = leader();
    r.hear('append', 4, { term: 5 });
    expect(r.raft.leader).toBe(4);
  });
});
