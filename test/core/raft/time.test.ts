import { describe, expect, test } from 'vitest';
import { NO_NODE } from '../../../src/core/engine/raft/types.ts';
import { voters } from '../../support/core-cluster.ts';
import { FIVE, follower, leader, newLeader, Replica } from './replica.ts';

const BROKEN = { kind: 'unreachable', peer: 2 } as const;
const QUARANTINE = { kind: 'quarantine', isQuarantined: true } as const;

describe('the election timer', () => {
  test.each([
    [0, 10],
    [0.1, 11],
    [0.2, 12],
    [0.4, 11],
    [0.9, 13],
  ])(
    'of a follower without a link ends within a heartbeat interval of the minimum (draw %d)',
    (draw, ticks) => {
      const r = follower({ hurriesWithoutLink: true, heartbeatTicks: 3, random: () => draw });
      r.do(BROKEN);
      expect(r.ticksUntilCampaign()).toBe(ticks);
    },
  );

  test('is never made longer by a broken link', () => {
    const r = follower({ hurriesWithoutLink: true });
    r.do(BROKEN);
    expect(r.ticksUntilCampaign()).toBe(10);
  });

  test('in quarantine ends last, also without a link, and a repeated quarantine does not restart it', () => {
    const r = follower({ hurriesWithoutLink: true });
    r.do(QUARANTINE, BROKEN);
    r.tick(5);
    r.do(QUARANTINE);
    expect(r.ticksUntilCampaign()).toBe(35);
  });

  test('restarts when a large message of the leader makes progress', () => {
    const r = follower();
    r.tick(5);
    r.do({ kind: 'moving', peer: 2 });
    expect(r.ticksUntilCampaign()).toBe(10);
  });
});

describe('a leader', () => {
  test('Lead1: sends heartbeats at their interval', () => {
    const r = leader({ heartbeatTicks: 3 });
    const interval = () => r.ticksUntil(({ sent }) => sent.length > 0);
    expect([interval(), interval()]).toEqual([3, 3]);
  });

  test.each([
    ['its election', () => {}],
    ['an acknowledgement', (r: Replica) => r.tick(4, 3)],
    [
      'the progress of a large message',
      (r: Replica) => [r.tick(4), r.do({ kind: 'moving', peer: 3 })],
    ],
  ])('§6.2: steps down when more than an election timeout has passed since %s', (_, contact) => {
    const r = newLeader({ config: voters(1, 3, 5) });
    contact(r);
    expect(r.ticksUntil(() => !r.raft.isLeader)).toBe(11);
  });

  test.each([0, 1])(
    'gives each write an election timeout, from the end of the %d before it',
    earlier => {
      const r = leader();
      r.isDiskSlow = true;
      for (let i = 0; i <= earlier; i++) r.propose(1);
      if (earlier > 0) {
        r.tick(6, 2);
        r.persist();
      }
      expect(r.ticksUntil(() => !r.raft.isLeader, 2)).toBe(11);
    },
  );

  test('ignores the links of nodes that are no members', () => {
    expect(leader().do({ kind: 'moving', peer: 9 }, { kind: 'unreachable', peer: 9 }).sent).toEqual(
      [],
    );
  });
});

test('a follower ignores the inputs for a leader', () => {
  const r = follower();
  expect(
    r.do({ kind: 'suspended' }, { kind: 'transfer', to: 2 }, { kind: 'tellCommit', index: 1 }).sent,
  ).toEqual([]);
  expect([r.raft.untoldCommit, r.raft.leadsNow(0)]).toEqual([0, false]);
});

describe('a driver may sleep', () => {
  const IDLE = { heartbeatTicks: 4 };
  const overTime = (r: Replica, length: number) =>
    Array.from({ length }, () => {
      const { quietTicks } = r.raft;
      r.tick();
      return quietTicks;
    });

  test('on a follower until a heartbeat is overdue, and never up to an election', () => {
    expect(overTime(follower(IDLE), 8)).toEqual([6, 5, 4, 3, 2, 1, 1, 1]);
    expect(follower({ heartbeatTicks: 9 }).raft.quietTicks).toBe(7);
    expect(new Replica(IDLE).raft.quietTicks).toBe(1);
  });

  test('on a leader until its next heartbeat, unless it could soon lose its quorum', () => {
    expect(overTime(leader(IDLE), 10)).toEqual([4, 3, 2, 1, 4, 3, 2, 1, 1, 1]);
    expect(overTime(leader({ ...IDLE, electionTicks: 9 }), 6)).toEqual([4, 3, 2, 1, 1, 1]);
  });

  test.each([
    ['a write', (r: Replica) => Object.assign(r, { isDiskSlow: true }).propose(1)],
    ['a quarantine', (r: Replica) => r.do(QUARANTINE)],
    ['a transfer of leadership', (r: Replica) => r.do({ kind: 'transfer', to: 2 })],
    [
      'the transfer of a snapshot',
      (r: Replica) => r.hear('appendAccepted', 2, { lacksState: true }),
    ],
  ])('for only one tick during %s', (_, begin) => {
    const r = leader(IDLE);
    begin(r);
    expect(r.raft.quietTicks).toBe(1);
  });
});

describe('§3.10: a transfer of leadership', () => {
  const to = (id: number) => ({ kind: 'transfer', to: id }) as const;

  test('waits until its target has the whole log', () => {
    const r = leader();
    r.propose(1);
    expect(r.do(to(2)).sent).toEqual([]);
    expect(r.acks(2).sent[0]).toMatchObject({ kind: 'timeoutNow', to: 2 });
  });

  test('lasts an election timeout, which only another target restarts', () => {
    const r = leader();
    r.do(to(2));
    r.tick(4, 2);
    expect(r.do(to(3)).sent).toMatchObject([{ kind: 'timeoutNow', to: 3 }]);
    r.tick(4, 2);
    expect(r.do(to(3)).sent).toEqual([]);
    expect(r.ticksUntil(() => r.state.transferTarget === NO_NODE, 2)).toBe(6);
  });

  test('from a quarantine goes to the longest log among the voters with a state, and keeps that target', () => {
    const r = newLeader({ config: FIVE });
    r.propose(1, 1);
    r.do(QUARANTINE);
    r.hear('appendAccepted', 2, { lacksState: true });
    r.tick();
    expect(r.state.transferTarget).toBe(NO_NODE);
    r.hear('appendAccepted', 3, { match: 2 });
    r.hear('appendAccepted', 4, { match: 3 });
    r.tick(2, 5);
    expect(r.state.transferTarget).toBe(4);
  });

  test('from a quarantine ends the leadership if its target does not campaign in time', () => {
    const r = leader();
    r.do(QUARANTINE);
    r.tick();
    expect(r.ticksUntil(() => !r.raft.isLeader, 2)).toBe(10);
  });
});
