import { describe, expect, test } from 'vitest';
import { compared, type Member, type Other, WINNERS } from './member.ts';

function leaving(m = compared(), withinMs = 9000) {
  m.agreement.handOver(withinMs, () => m.did.push('released'));
  return m;
}

/** Advances the clock by each of these times, and returns for each whether the member has been released. */
const releasedAfter = (m: Member, ...times: number[]) =>
  times.map(ms => m.step(ms) && m.did.includes('released'));
const mayStopAfter = (m: Member, ...times: number[]) =>
  times.map(ms => {
    m.clock.skip(ms);
    return m.agreement.mayStop();
  });

function lastMember(m = compared()) {
  Object.assign(m.node, { presentMembers: [], isOnlyVoter: true });
  return leaving(m.lead());
}

describe('a member that leaves', () => {
  test('a leaving member holds commands until a round covers all its answers, and then forwards them', () => {
    const m = compared();
    m.router.commandsInFlight = 1;
    expect([leaving(m).verbs(), m.round()!.isLeaving, m.agreement.route(true)]).toEqual([
      '',
      false,
      'hold',
    ]);
    expect(m.agreement.holdReason).toBe('it is stopping');
    m.router.commandsInFlight = 0;
    expect([m.verbs(), m.did, m.round()!.isLeaving]).toEqual(['begin', [], true]);
    m.command();
    m.agreement.acknowledged();
    expect([m.verbs(), m.verbs(), m.did, m.agreement.route(true), m.record.wasRead]).toEqual([
      '',
      '',
      ['released'],
      2,
      false,
    ]);
    expect(m.agreement.departure).toMatchObject({ isSuperseded: false, delaysLeave: false });
  });

  test('a leaving member is not released by a round that began before its last answer, or that it has missed', () => {
    const m = compared();
    const round = m.apply({ do: 'begin', expected: [1] });
    expect(leaving(m).step()).toMatchObject([{ report: { isLeaving: false } }]);
    m.apply({ do: 'end', round });
    m.driver.leader = 0;
    m.round();
    expect(releasedAfter(m, 0)).toEqual([false]);
  });

  test('a leaving member waits until a remaining member has its state', () => {
    const m = compared();
    m.answer();
    leaving(m).round([{ isLeaving: true }, { state: 2 }]);
    expect([releasedAfter(m, 0), m.agreement.route(true)]).toEqual([[false], 'hold']);
    m.apply({ do: 'holds', round: m.record.table.decidedAt, node: 3 });
    expect([releasedAfter(m, 0), m.agreement.route(true)]).toEqual([[true], 3]);
  });

  test.each<[Other[]]>([[[{ isLeaving: true }, { isLeaving: true }]], [[{}, { state: 2 }]]])(
    'a leaving member is released if one remaining member has its state, or if all leaving members have it: %j',
    others => {
      const m = leaving();
      m.round(others);
      expect([releasedAfter(m, 0), m.did]).toEqual([[true], ['released']]);
    },
  );

  test.each([
    [1, []],
    [2, ['1 saves 1']],
  ])(
    'a leaving member gives up after its timeout, and saves its state if another member differed (state %d)',
    (state, saves) => {
      const m = leaving(compared([{}, { state }]));
      expect([releasedAfter(m, 8999, 1), m.did]).toEqual([
        [false, true],
        [...saves, 'released'],
      ]);
    },
  );

  test('a leaving member waits only two seconds for a leader', () => {
    const m = leaving();
    m.step(500);
    m.node.leader = 0;
    expect(releasedAfter(m, 1999, 1)).toEqual([false, true]);
  });

  test.each([
    [[2], [false, false, true]],
    [[], [true, true, true]],
  ])(
    'a leaving member waits up to a second for forwarded calls, if it has a link to the answerer (links %j)',
    (links, released) => {
      const m = leaving();
      m.round();
      [m.router.hasBacklog, m.node.links] = [true, links];
      expect(releasedAfter(m, 0, 999, 1)).toEqual(released);
    },
  );

  test('a leaving member saves its outvoted state, fetches no other state, and must write no checkpoint', async () => {
    const m = compared();
    const { departure } = m.agreement;
    m.answer();
    leaving(m).round(WINNERS);
    await m.secure();
    expect([m.did, departure.isSuperseded]).toEqual([['1 saves 1'], false]);
    expect([m.verbs(), m.did[1], departure.isSuperseded, m.agreement.route(true)]).toEqual([
      '',
      'released',
      true,
      2,
    ]);
    m.node.presentMembers = [];
    m.step();
    expect(departure.isSuperseded).toBe(true);
    m.node.isOnlyVoter = true;
    expect(departure.isSuperseded).toBe(false);
  });

  test('the last member keeps answering as it leaves, and waits for a successor that joins in time', () => {
    const m = lastMember();
    const { departure } = m.agreement;
    expect([m.did, m.agreement.route(true), departure.delaysLeave]).toEqual([
      ['released'],
      'local',
      false,
    ]);
    m.node.presentMembers = [2];
    expect([8999, 1].map(ms => m.step(ms) && departure.delaysLeave)).toEqual([true, false]);
    expect([compared(), leaving()].map(one => one.agreement.departure.delaysLeave)).toEqual([
      false,
      false,
    ]);
  });

  test.each([false, true])(
    'a leaving member needs another round if it has been alone since its last one (hand-over complete: %s)',
    isComplete => {
      const m = leaving();
      m.round();
      if (isComplete) m.step();
      m.node.presentMembers = [];
      m.step();
      m.node.presentMembers = [2];
      expect([m.verbs(), m.agreement.route(true)]).toEqual(['begin', 'hold']);
    },
  );
});

describe('the end of a graceful shutdown', () => {
  test('a stopping leader takes no more commands, and waits up to a second for those in flight', () => {
    const m = lastMember();
    m.router.commandsInFlight = 1;
    expect([mayStopAfter(m, 0, 999, 1), m.agreement.route(true)]).toEqual([
      [false, false, true],
      'hold',
    ]);
  });

  test.each([
    [[1], true, 'begin'],
    [[], true, ''],
    [[1], false, ''],
  ])(
    'the last member runs a round only if it has standbys (%j) and its state has changed (%s)',
    (versions, hasChanged, verbs) => {
      const m = lastMember();
      m.store.standbyServer.versions = versions;
      if (hasChanged) m.command();
      expect([m.agreement.mayStop(), m.verbs()]).toEqual([verbs === '', verbs]);
    },
  );

  test('a stopping member runs no round for standbys if other voters remain', () => {
    const m = lastMember();
    m.node.isOnlyVoter = false;
    m.store.standbyServer.versions = [1];
    m.command();
    expect([m.agreement.mayStop(), m.verbs()]).toEqual([true, '']);
  });

  test('a stopping standby waits for a new round, and asks for none while an earlier round is open', () => {
    const m = compared().standBy();
    m.read();
    m.apply({ do: 'begin', expected: [2] });
    expect([m.agreement.mayStop(), m.verbs()]).toEqual([false, '']);
  });

  test('a stopping leader waits until the log has recorded the loss of its own state', async () => {
    const m = leaving(compared().lead(), 0);
    m.round(WINNERS);
    m.read();
    m.agreement.mayStop();
    await m.clock.turn();
    expect([m.did, m.agreement.mayStop()]).toEqual([['released', '1 saves 1'], false]);
  });

  function readStandby() {
    const m = compared().standBy();
    expect(compared().standBy().agreement.mayStop()).toBe(true);
    m.read();
    expect([m.agreement.mayStop(), m.step()]).toEqual([
      false,
      [{ do: 'begin', expected: [2, 3, 1] }],
    ]);
    return m;
  }

  test('a stopping standby whose state was read waits up to two seconds for a round', () => {
    expect(mayStopAfter(readStandby(), 1999, 1)).toEqual([false, true]);
    const m = readStandby();
    m.round();
    m.read();
    expect([m.agreement.mayStop(), m.record.wasRead]).toEqual([true, true]);
  });

  test.each<[string, (m: Member) => unknown]>([
    ['the loss is recorded', m => [m.apply(m.step()[0]!), m.step()]],
    ['two seconds have passed', m => m.clock.skip(1)],
    ['no leader is left', m => (m.store.standby!.leader = 0)],
  ])('a stopping standby saves its outvoted state, and waits until %s', async (_, end) => {
    const m = readStandby();
    m.round(WINNERS);
    expect(mayStopAfter(m, 500)).toEqual([false]);
    await m.clock.turn();
    expect([mayStopAfter(m, 1999), m.did, m.record.wasRead]).toEqual([
      [false],
      ['1 saves 1'],
      false,
    ]);
    end(m);
    expect(m.agreement.mayStop()).toBe(true);
  });
});

test('an outvoted member does not leave until a remaining member has the kept state, and saves no state that nobody has seen', () => {
  const m = leaving();
  m.round([{ ...WINNERS[0], isLeaving: true }, { state: 3 }]);
  expect([releasedAfter(m, 0), m.agreement.departure.isSuperseded]).toEqual([[false], false]);
  m.node.leader = 0;
  expect([releasedAfter(m, 2000), m.agreement.departure.delaysLeave]).toEqual([[true], false]);
  m.agreement.mayStop();
  expect([m.did, m.agreement.mayStop()]).toEqual([['released'], true]);
});

test('an outvoted standby leaves at once, and reports its loss without asking for a round', async () => {
  const m = compared().standBy();
  m.round(WINNERS);
  m.read();
  leaving(m).step();
  m.agreement.mayStop();
  await m.clock.turn();
  expect([m.did, m.verbs()]).toEqual([['released', '1 saves 1'], 'lost']);
});
