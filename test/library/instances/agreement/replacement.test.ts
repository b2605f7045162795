import { describe, expect, test } from 'vitest';
import { KontikiError } from '../../../../src/core/base/errors.ts';
import { compared, type Member, REFUSAL, WINNERS } from './member.ts';

function outvoted(before: (m: Member) => unknown = () => {}) {
  const m = compared();
  before(m);
  m.round(WINNERS);
  return m;
}
const answers = (m: Member) => m.answer();
const MISSED = new KontikiError('VERSION_AHEAD', 'not-applied', 'no such type');

describe('an outvoted state', () => {
  test('a member holds all calls while its unseen outvoted state is replaced, and then forwards commands for ten minutes', async () => {
    const m = outvoted();
    expect([m.agreement.route(false), m.verbs(), m.copyFrom]).toEqual(['hold', 'fetch', 2]);
    expect(m.agreement.holdReason).toContain('taking the state');
    await m.restore(2);
    expect(m.agreement.route(false)).toBe('hold');
    expect([m.step(599_999), m.agreement.route(true), m.copyFrom]).toEqual([
      [{ do: 'holds', node: 1, round: m.record.table.decidedAt }],
      2,
      0,
    ]);
    m.step(1);
    expect([m.agreement.route(true), m.did, m.problems]).toEqual(['local', [], '']);
  });

  test.each([answers, (m: Member) => m.read()])(
    'an outvoted state that callers have seen is saved and reported once, before it is replaced: %#',
    async seen => {
      const m = outvoted(seen);
      await m.secure();
      expect([m.did, m.copyFrom, m.record.table.losses[0]!.isSaved]).toEqual([
        ['1 saves 1'],
        0,
        true,
      ]);
      expect(m.verbs()).toBe('fetch');
      await m.restore(2);
      expect(m.texts.slice(1)).toEqual([expect.stringMatching(/^alarm: .*in total.*is set aside/)]);
    },
  );

  test('the replacement of an outvoted state waits up to a second for calls in flight', () => {
    const m = outvoted(({ router }) => router.inFlight++);
    expect([m.verbs(), m.verbs(999), m.verbs(1)]).toEqual(['', '', 'fetch']);
  });

  test('an outvoted state stays while the store fails to save it: the member reports a problem after three seconds, and retries after five', async () => {
    const m = Object.assign(outvoted(answers), { saveOutcome: 'failed' });
    await m.secure();
    const seen = [2999, 1, 1999].map(ms => [
      m.verbs(ms),
      m.did.length,
      m.problems.includes('set its state aside'),
    ]);
    expect(seen).toEqual([
      ['', 1, false],
      ['', 1, true],
      ['', 1, true],
    ]);
    m.saveOutcome = 'saved';
    m.clock.skip(1);
    await m.secure();
    expect([m.verbs(), m.problems]).toEqual([
      'fetch',
      expect.stringContaining('until it has the state'),
    ]);
  });

  test.each([false, true])(
    "an outvoted state is dropped if the store can't save states, with an alarm unless the loss is accepted (%s)",
    async isAccepted => {
      const m = Object.assign(outvoted(answers), { saveOutcome: 'unsupported' });
      if (isAccepted) m.apply({ do: 'keep', node: 2 });
      await m.secure();
      m.step(3000);
      expect([m.copyFrom, /no way to save/.test(m.texts.join())]).toEqual([2, !isAccepted]);
      expect(m.problems).toContain('until it has the state');
    },
  );

  test('an outvoted state is saved, and a loss is recorded, if the kept state was itself outvoted earlier', async () => {
    const m = Object.assign(compared(), { isMember: false });
    m.round([{ state: 2, isOutvoted: true }]);
    expect(m.record.table.losses).toMatchObject([{ isSaved: false }]);
    await Object.assign(m, { isMember: true }).secure();
    expect(m.did).toEqual(['1 saves 1']);
  });

  test('an outvoted leader transfers leadership to a voter with the kept state, or names a member that must become a voter', () => {
    const m = outvoted().lead();
    m.node.membership.config.voters = [1];
    expect([m.verbs(), m.did, m.agreement.neededVoter]).toEqual(['', [], 2]);
    m.node.membership.config.voters = [1, 3];
    expect([m.verbs(), m.did, m.agreement.neededVoter]).toEqual(['', ['transfer 3'], 3]);
  });

  test('if no running member has the kept state, an outvoted leader asks for a round, but an outvoted follower does not', () => {
    const m = outvoted();
    m.node.presentMembers = [];
    expect([m.verbs(), m.lead().verbs(3000), m.did]).toEqual(['', 'begin', []]);
    expect(m.round([])).toMatchObject({ isOutvoted: true });
  });

  test('a state that is outvoted twice in a row is a problem until a round finds it equal, and is logged once in ten minutes', async () => {
    const m = compared();
    const seen = [];
    for (const [state, ms] of [
      [1, 0],
      [1, 599_999],
      [2, 0],
      [1, 600_000],
    ] as const) {
      m.state = state;
      m.round(WINNERS);
      m.step(ms);
      await m.restore(2);
      m.step();
      seen.push([m.texts.length, m.problems.includes('again and again')]);
    }
    expect(seen).toEqual([
      [1, false],
      [1, true],
      [1, false],
      [2, false],
    ]);
  });

  test('a program without a state machine stops when it is outvoted, and its reads do not count as a loss', () => {
    const m = outvoted();
    m.machine.state.description.isAbsent = true;
    m.read();
    expect([m.verbs(), m.did, m.record.wasRead]).toEqual([
      '',
      [expect.stringContaining('fail')],
      false,
    ]);
  });
});

test('a state that lacks a command is never kept or saved, and its leader stops if no member has a better state', () => {
  const m = compared();
  m.read();
  for (const index of [20, 21, 22]) m.record.recordMissed(index, MISSED);
  expect([m.record.wrongAt, m.record.wasRead, m.round()]).toEqual([22, false, null]);
  expect(() => m.record.encode()).toThrow('no such type');
  m.node.presentMembers = [];
  m.lead().step(2999);
  expect(m.did).toEqual([]);
  m.step(1);
  expect(m.did).toEqual(['fail VERSION_AHEAD']);
  m.record.load(undefined, 30);
  expect(m.record.wrongAt).toBe(0);
});

test.each<[string, (m: Member) => unknown]>([
  ['a difference', m => m.round([{}, { state: 2 }])],
  ['a fetch', m => m.apply({ do: 'fetch' })],
])(
  'after %s, a new leader saves one checkpoint once it has applied an entry of its own term',
  (_, event) => {
    const m = compared();
    event(m);
    m.step();
    m.lead().node.term = 2;
    m.step();
    expect(m.did).toEqual([]);
    m.machine.applied.term = 2;
    m.step();
    m.step();
    expect(m.did).toEqual(['checkpoint']);
  },
);

describe('a restore', () => {
  test('an outvoted standby saves a state that is read during the restore, and reports the loss until it is recorded', async () => {
    const m = compared().standBy();
    expect(m.verbs()).toBe('');
    m.round(WINNERS);
    expect(m.verbs()).toBe('fetch');
    await m.restore(2, { meanwhile: () => m.read() });
    expect([m.did, m.texts.length, m.record.wasRead, m.verbs()]).toEqual([
      ['1 saves 1'],
      2,
      false,
      'lost',
    ]);
    m.apply(m.step(1000)[0]!);
    expect([m.verbs(1000), m.record.table.losses[0]!.isSaved]).toEqual(['', true]);
  });

  test.each([
    ['an equal state', 1, 0, false, 0],
    ['another state', 2, 0, true, 1],
    ['another state at a later index', 2, 3, false, 1],
    ['a state with further commands', 2, 3, true, 0],
  ])(
    'a restore compares the replaced state, which callers have read, with %s',
    async (_, state, ahead, changes, losses) => {
      const m = compared().standBy();
      m.read();
      const round = m.machine.applied.index + ahead;
      await m.restore(state, {
        ahead,
        mayReplay: true,
        meanwhile: () => void (changes && m.command()),
      });
      expect([m.did[0], m.step()]).toEqual([
        `replay ${round}`,
        Array(losses).fill({ do: 'lost', loss: { round, what: 'total', isSaved: true } }),
      ]);
    },
  );

  test('a restore does not check a state that is unread, is still applying entries, or is in use by a replica', () => {
    const m = compared();
    expect(m.record.beforeRestore(30, true)).toBeNull();
    m.read();
    expect(m.record.beforeRestore(30, false)).toBeNull();
    m.machine.isSettled = false;
    expect(m.record.beforeRestore(30, true)).toBeNull();
  });

  test('rounds scan the state in the replay before a restore, but not in other replays', async () => {
    const m = compared().standBy();
    m.read();
    m.isRunning = false;
    const scans = () => {
      m.round();
      return m.record.print!.parts.length;
    };
    const seen: number[] = [];
    m.store.replayUpTo = async () => void seen.push(scans());
    await m.restore(1, { mayReplay: true });
    expect([...seen, scans(), m.record.scanMs]).toEqual([1, 0, 0]);
  });
});

test('a state that lacks a command is dropped without a copy, even if it has answered callers', async () => {
  const m = outvoted(answers);
  m.record.recordMissed(20, MISSED);
  await m.secure();
  expect([m.did, m.copyFrom, m.record.beforeRestore(30, true)]).toEqual([[], 2, null]);
});

test('a slow save of an outvoted state starts only once, and covers only the reads before it', async () => {
  const m = outvoted();
  m.read();
  m.step();
  m.step(3000);
  expect(m.problems).toContain('until it has the state');
  await m.secure();
  m.step();
  expect([m.did, m.record.wasRead]).toEqual([['1 saves 1'], false]);
  m.read();
  expect(m.record.wasRead).toBe(true);
});

test.each([
  [true, 0],
  [false, 2],
])(
  'answers after a round are reported in the next round, unless their state was given up (%s)',
  async (isGivenUp, answered) => {
    const m = outvoted();
    m.answer();
    await (isGivenUp ? m.secure().then(() => m.step()) : m.step());
    await m.restore(2);
    expect(m.round()).toMatchObject({ answered });
  },
);

test('an outvoted state keeps only the difference between the checksums of results, so that a later round can find it equal', () => {
  const m = outvoted(one => one.command(REFUSAL));
  expect(m.record.presentPrint(false)).toMatchObject({ results: 0, refusals: 0 });
});

test.each<[string, (m: Member) => unknown]>([
  ['fails', m => (m.machine.isSettled = false)],
  ['meets an unknown command', m => m.record.recordMissed(20, MISSED)],
  ['has a round that keeps the state', m => m.round()],
])('no copy is made if the replay before a restore %s', async (_, replay) => {
  const m = compared().standBy();
  m.read();
  m.store.replayUpTo = async () => void replay(m);
  m.store.checkpoints.captureOwn = async () => m.did.push('copy');
  await m.record.beforeRestore(30, true);
  expect(m.did).toEqual([]);
});

test.each([
  [true, false],
  [false, true],
])(
  'a repeated difference is reported as a problem on a standby, but not on the last member (member: %s)',
  async (isMember, isProblem) => {
    const m = compared();
    for (const _ of [1, 2]) {
      m.round(WINNERS);
      m.step();
      await m.restore(1);
    }
    m.step();
    Object.assign(m, { isMember }).node.presentMembers = [];
    expect(m.problems.includes('again and again')).toBe(isProblem);
  },
);

test('a state that was saved before it missed a command is reported as saved', async () => {
  const m = outvoted(answers);
  m.step();
  await m.clock.turn();
  m.record.recordMissed(20, MISSED);
  expect(m.step()).toContainEqual({ do: 'lost', loss: expect.objectContaining({ isSaved: true }) });
});

test('the loss of a state that could not be copied is reported as unsaved', async () => {
  const m = compared().standBy();
  m.read();
  m.store.checkpoints.captureOwn = async () => null as never;
  await m.restore(2, { mayReplay: true });
  expect([m.did.filter(one => one.includes('saves')), m.step()]).toMatchObject([
    [],
    [{ do: 'lost', loss: { isSaved: false } }],
  ]);
});

test('reads still count as unconfirmed after a restore of an equal state', async () => {
  const m = compared().standBy();
  m.read();
  await m.restore(1, { mayReplay: true });
  expect([m.record.wasRead, m.step()]).toEqual([true, []]);
});
