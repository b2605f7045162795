import { describe, expect, test } from 'vitest';
import {
  differenceOf,
  type Fingerprint,
} from '../../../../src/library/instances/agreement/fingerprint.ts';
import { keepState } from '../../../../src/library/instances/agreement/repair.ts';
import { hasLoss } from '../../../../src/library/instances/agreement/table.ts';
import type { CallRoute } from '../../../../src/library/instances/replica/call-router.ts';
import { compared, Member, type Other, REFUSAL, RESULT, WINNERS } from './member.ts';

describe('a member', () => {
  test('a member begins the first round once its command types are known, and retries after a second or in a new term', () => {
    const m = new Member();
    m.hasAnnouncedTypes = false;
    expect(m.verbs()).toBe('');
    m.hasAnnouncedTypes = true;
    expect([m.verbs(), m.verbs(999), m.verbs(1)]).toEqual(['begin', '', 'begin']);
    m.driver.term += 1;
    expect(m.verbs()).toBe('begin');
  });

  test.each<[string, (m: Member) => unknown]>([
    ['without a leader', m => (m.driver.leader = 0)],
    ['before its admission', m => (m.isMember = false)],
    ['while its replica is replaced', m => (m.isRunning = false)],
    ['while it applies entries', m => (m.machine.isSettled = false)],
    ['after its stop', m => m.agreement.stop()],
    [
      'while it rebuilds its state',
      m => [m.step(), m.command(), m.step(), m.machine.applied.index--],
    ],
  ])('a member proposes no round %s', (_, arrange) => {
    const m = new Member();
    arrange(m);
    expect(m.verbs(1000)).toBe('');
  });

  test('a new member answers no command until a round after its admission is decided', () => {
    const m = new Member();
    m.isMember = false;
    const routes = [m.agreement.route(true), m.agreement.route(false)];
    m.round();
    Object.assign(m, { isMember: true }).node.admittedAt = 8;
    expect([m.verbs(), m.agreement.holdReason]).toEqual([
      'holds,begin',
      expect.stringContaining('being compared'),
    ]);
    routes.push(m.agreement.route(true));
    m.round();
    routes.push(m.agreement.route(true));
    expect([routes, m.verbs(), m.verbs(), m.did]).toEqual([
      ['hold', 'local', 'hold', 'local'],
      '',
      '',
      ['forget'],
    ]);
  });

  test('a round expects reports from the running members with a state machine, and from the holders of the kept state', () => {
    const m = compared([{}]);
    Object.assign(m.node, { presentMembers: [4, 6] }).membership.members = new Set([
      1, 2, 3, 4, 5, 6,
    ]);
    m.machine.tables.types.withoutMachine = [6];
    m.apply({ do: 'keep', node: 2 });
    expect(m.step()).toEqual([{ do: 'begin', expected: [1, 2, 4] }]);
  });

  test('a member reports the strongest kind of answer that it has given since the last round', () => {
    const m = compared();
    m.answer(REFUSAL);
    expect(m.round()).toMatchObject({ answered: 1, wasRead: false, print: { refusals: 1 } });
    m.answer();
    m.agreement.acknowledged();
    expect(m.round()).toMatchObject({ answered: 2, wasRead: true, print: { refusals: 0 } });
    expect(m.round()).toMatchObject({
      answered: 0,
      wasRead: false,
      print: { results: 0, migration: 0 },
      since: 50,
      version: 3,
      readableFrom: 2,
      code: 77,
    });
  });

  test.each([
    ['another member', 3, [2, 3], 1000],
    ['the answerer', 2, [2], 5000],
    ['an answerer that is not connected', 2, [3], 1000],
    ['a removed member', 4, [2, 3], 0],
  ])('a member ends a round after the timeout for %s', (_, node, presentMembers, ms) => {
    const m = compared();
    m.node.presentMembers = presentMembers;
    const round = m.apply({ do: 'begin', expected: [1, node] });
    for (const command of m.step(77)) m.apply(command);
    if (ms > 0) expect(m.verbs(ms - 1)).toBe('');
    expect(m.step(1)).toEqual([{ do: 'end', round }]);
  });

  test('a member steps once after a change, and every 50 ms only while a round is open', async () => {
    const m = compared();
    const stepsIn = async (ms: number) => {
      m.router.advances = 0;
      await m.clock.advance(ms);
      return m.router.advances;
    };
    expect(await stepsIn(200)).toBe(1);
    m.apply({ do: 'begin', expected: [2] });
    expect([await stepsIn(149), await stepsIn(1)]).toEqual([3, 1]);
  });

  test.each<[string, Other, object, CallRoute]>([
    ['the same program', {}, {}, 'local'],
    ['other code of its version', { code: 5 }, {}, 2],
    ['another version', { code: 5, version: 4 }, {}, 'local'],
    ['other code, and is reached through the leader', { code: 5 }, { links: [3], leader: 3 }, 3],
    ['other code, and is down', { code: 5 }, { presentMembers: [3] }, 'local'],
  ])(
    'a member chooses the route of commands when the answerer runs %s',
    (_, answerer, facts, route) => {
      const m = compared([answerer, {}]);
      Object.assign(m.node, facts);
      expect([m.agreement.route(true), m.agreement.route(false)]).toEqual([route, 'local']);
    },
  );
});

describe('regular rounds', () => {
  const expectPause = (m: Member, ms: number) =>
    expect([m.verbs(), m.verbs(ms - 1), m.verbs(1)]).toEqual(['', '', 'begin']);

  test('regular rounds are frequent after a membership change, and then slow down to compareMs', () => {
    const m = compared().lead();
    m.clock.skip(50_000);
    m.node.membership.index += 1;
    for (const ms of [1000, 1000, 2000, 4000, 4000]) {
      m.round();
      m.command();
      expectPause(m, ms);
    }
  });

  test('regular rounds become rarer while each finds a difference', () => {
    const m = compared().lead();
    m.clock.skip(900_000);
    for (const ms of [4, 8, 16, 32, 64, 128, 256, 512, 600]) {
      m.round([{}, { state: 2 }]);
      m.apply({ do: 'fetch' });
      expectPause(m, 1000 * ms);
    }
  });

  test('regular rounds spend at most 0.5 % of the time on scans, and are ten minutes apart while the state is unchanged', () => {
    const m = Object.assign(compared().lead(), { scanMs: 30 });
    expectPause(m, 600_000);
    m.round();
    m.machine.tables.lastChangeIndex = m.record.table.decidedAt + 1;
    expectPause(m, 6000);
  });

  test('only a leader begins regular rounds, and only after a first command and with another instance or a standby', () => {
    expect(compared().verbs(600_000)).toBe('');
    const m = compared().lead();
    m.node.presentMembers = [];
    expect(m.verbs(600_000)).toBe('');
    m.store.standbyServer.versions = [1];
    expect(m.verbs()).toBe('begin');
    const unused = new Member().lead();
    unused.record.beginCluster();
    expect(unused.verbs(600_000)).toBe('');
    unused.command();
    expect(unused.verbs()).toBe('begin');
  });
});

describe('the table', () => {
  test('the table ignores repeated commands, and commands for another round', () => {
    const m = new Member();
    const report = m.round()!;
    const round = m.apply({ do: 'begin', expected: [1, 2] });
    m.apply({ do: 'report', round: round - 1, node: 2, report });
    m.apply({ do: 'end', round: round - 1 });
    for (const _ of [1, 2]) m.apply({ do: 'report', round, node: 1, report });
    m.apply({ do: 'report', round, node: 2, report: null });
    for (const node of [3, 3, 2]) m.apply({ do: 'holds', round: round + 3 - node, node });
    m.apply({ do: 'end', round: m.apply({ do: 'begin', expected: [1] }) });
    expect(m.record.table).toMatchObject({
      round: null,
      decidedAt: round,
      holders: [1, 3],
      differences: 0,
    });
  });

  test.each<[Other, number]>([
    [{}, 0],
    [{ wasRead: true }, 1],
    [{ wasRead: true, isOutvoted: true }, 0],
  ])(
    'the table records a loss only for a state that callers have seen and that was not outvoted before: %j',
    (loser, count) => {
      const { table } = compared([{ answered: 2 }, { state: 2, ...loser }]).record;
      expect(table.losses).toEqual(
        Array(count).fill({ round: table.decidedAt, what: 'total', isSaved: false }),
      );
    },
  );

  test('the table keeps the last ten losses, and whether a state of each was saved', () => {
    const m = compared();
    const loss = (round: number, isSaved: boolean) => ({ round, isSaved, what: 'total' });
    for (let round = 1; round <= 12; round++) m.apply({ do: 'lost', loss: loss(round, false) });
    expect(m.problems).toMatch(/^ANSWERS_DIFFERED: Replicas .*index 12.*No replica has reported/);
    for (const isSaved of [true, false]) m.apply({ do: 'lost', loss: loss(12, isSaved) });
    expect(
      [loss(2, false), loss(3, false), loss(3, true), loss(12, true)].map(one =>
        hasLoss(m.record.table, one),
      ),
    ).toEqual([false, true, false, true]);
    expect(m.problems).toContain('was set aside');
  });

  test.each([
    [true, 'are set aside'],
    [false, 'could not be'],
  ])('the problem of a loss in a replay says whether a copy was saved (%s)', (isSaved, text) => {
    const m = new Member();
    m.record.recordReplayLoss(7, isSaved);
    expect(m.problems).toMatch(
      new RegExp(`After a crash, commands before index 7 .*${text}[^.]*\\.$`),
    );
  });

  test('the round after repair() keeps the chosen state, and accepts all losses up to that round', () => {
    const m = compared([{ answered: 2 }, { state: 2, wasRead: true }]);
    const index = m.apply({ do: 'keep', node: 1 });
    m.round(WINNERS);
    expect(m.record.table).toMatchObject({
      holders: [1],
      losses: [],
      keep: 0,
      acceptedAt: index + 1,
    });
    expect([hasLoss(m.record.table, { round: index + 1, what: '', isSaved: true }), m.did]).toEqual(
      [true, [`accept ${index}`]],
    );
  });

  test('the answerer stays the same when an older member returns', () => {
    const m = compared([{ since: 9 }, {}]);
    m.round();
    expect(m.record.table.answerer).toEqual({ node: 3, version: 3, code: 77 });
  });
});

describe('repair()', () => {
  function repair(m: Member, keep: number, catchUp = () => {}) {
    const driver = {
      id: 1,
      read: (sink: { ready(): void }) => [catchUp(), sink.ready()],
      propose(data: Uint8Array, sink: { applied(): void }) {
        m.driver.propose(data);
        m.apply(m.proposed.pop()!);
        sink.applied();
      },
    };
    const replica = {
      driver,
      membership: {},
      report: () => ({ raft: { leader: m.node.leader } }),
    };
    const from = m.clock.now();
    return keepState({ ...m, replica: replica as never }, keep, { timeoutMs: 300 })
      .then(
        () => 'done',
        ({ code }) => code,
      )
      .then(end => `${end} ${m.clock.now() - from}`);
  }

  test.each([
    [2, 150, 'done 200'],
    [1, 450, 'TIMEOUT 300'],
    [3, 150, 'INVALID_OPTION 0'],
  ])(
    'repair() waits for a round until its timeout, and refuses an unknown node (keep %d, round after %d ms)',
    async (keep, ms, end) => {
      const m = compared();
      const ended = repair(m, keep);
      m.clock.after(ms, () => m.round());
      await m.clock.advance(500);
      expect(await ended).toBe(end);
    },
  );

  test('repair() works on a standby, which learns of the leader and the round only when it reads', async () => {
    const m = compared().standBy();
    const ended = repair(m, 3, () => {
      m.node.leader = 3;
      if (m.record.table.keep === 3) m.round();
    });
    await m.clock.advance(500);
    expect(await ended).toBe('done 100');
  });
});

test('the checksum of results is known for each recent index, also across a round that is not decided', () => {
  const m = compared();
  const first = m.command();
  const second = m.command();
  const round = m.apply({ do: 'begin', expected: [2] });
  const sums = [first - 1, first, second, round].map(index => m.record.resultsAt(index));
  expect([sums[0], new Set(sums).size, sums[3]]).toEqual([0, 3, sums[2]]);
  m.command(REFUSAL);
  const { results, refusals } = m.record.presentPrint(false);
  expect([results >>> 0, refusals]).toEqual([m.record.resultsAt(round + 1), 1]);
  m.record.load(m.record.encode()!, 40);
  expect([39, 40].map(index => m.record.resultsAt(index))).toEqual([undefined, results >>> 0]);
});

describe('two fingerprints whose results differ', () => {
  /** `a1` is the field `a` with the hash 1, and `a1*` has another shape. */
  const print = (parts: string, more: Partial<Fingerprint> = {}): Fingerprint => ({
    results: 0,
    refusals: 0,
    migration: 0,
    shape: 0,
    parts: parts
      .split(' ')
      .filter(Boolean)
      .map(word => [word[0]!, Number(word[1]), word.length]),
    ...more,
  });
  const RESULTS = 'the results of its commands';

  test.each([
    ['a1 b1', {}, null],
    ['a1 b2', {}, 'b'],
    ['a1', {}, 'state'],
    ['', {}, RESULTS],
    ['a2 b2', { migration: 1 }, RESULTS],
    ['a1', { shape: 1 }, null],
    ['a1 b2*', { shape: 1 }, RESULTS],
    ['c1', { shape: 1 }, RESULTS],
    ['c1', { shape: 1, results: 1 }, null],
  ])(
    'two fingerprints are compared by their fields where those have the same shape: "a1 b1" and "%s" with %j',
    (parts, more, what) => {
      const a = print('a1 b1', { results: 1 });
      const b = print(parts, more);
      expect([differenceOf(a, b), differenceOf(b, a)]).toEqual([what, what]);
    },
  );
});

test('the checksums of the last 8,192 entries are kept, and older checksums are dropped', () => {
  const m = compared();
  const indexes = Array.from({ length: 16_400 }, () => m.command());
  const known = [0, -8192, -1].map(at => m.record.resultsAt(indexes.at(at)!));
  expect(known).toEqual([
    undefined,
    expect.any(Number),
    m.record.presentPrint(false).results >>> 0,
  ]);
});

test('the checksum of results keeps its value, because it is stored and other releases compare it', () => {
  const m = compared();
  expect(m.record.resultsAt(m.command())).toMatchInlineSnapshot(`2470329606`);
});

test.each(['here', 'before a snapshot'])(
  'a round covers the reads and answers before its index, but no later ones (applied %s)',
  where => {
    const seen = [false, true].map(isLater => {
      const m = new Member();
      const report = m.round()!;
      const use = () => {
        m.answer(where === 'here' ? RESULT : REFUSAL);
        if (where === 'here') m.machine.tables.lastChangeIndex = null;
        else m.machine.lastCommandIndex = 0;
        m.record.recordRead();
      };
      if (!isLater) use();
      const round = m.apply({ do: 'begin', expected: [1] });
      if (isLater) use();
      m.apply({ do: 'report', round, node: 1, report });
      return [m.record.wasRead, m.round()!.answered > 0];
    });
    expect(seen).toEqual([
      [false, false],
      [true, true],
    ]);
  },
);

test.each<[string, (m: Member) => unknown]>([
  ['lacks a command', m => m.record.recordMissed(20, new Error() as never)],
  ['leaves', m => m.agreement.handOver(9000, () => {})],
])(
  'a member that %s keeps stepping, and reports even before its types are known',
  async (_, event) => {
    const m = compared();
    await m.clock.advance(1);
    m.hasAnnouncedTypes = false;
    event(m);
    m.router.advances = 0;
    await m.clock.advance(100);
    expect([m.router.advances > 1, m.round() === undefined]).toEqual([true, false]);
  },
);

test('among members that started together the lowest id becomes the answerer, in any order of the reports', () => {
  expect(compared([8, 7, 9].map(node => ({ node, since: 0 }))).record.table.answerer?.node).toBe(7);
});
