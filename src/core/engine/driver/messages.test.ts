// The messages that the driver filters, repeats or changes between the core and the transport.

import { expect, test, vi } from 'vitest';
import { encode, Outcome, ReadOutcome } from '../../../../test/support/driver-cluster.ts';
import { JournalMachine } from '../../../../test/support/journal-machine.ts';
import { message, noop, ScriptedCore } from '../../../../test/support/scripted-core.ts';
import { scriptedDriver, TICK_MS, VOTERS } from '../../../../test/support/scripted-driver.ts';
import type { Message } from '../raft/messages.ts';
import { type Entry, ORIGIN } from '../raft/types.ts';

const receipt = (batch: number, to: number): Message => ({
  kind: 'forwardReceipt',
  from: 1,
  to,
  term: 1,
  batch,
  first: ORIGIN,
  refusal: null,
});

test('a peer whose link is back gets its part of the last 256 receipts again, the oldest first', async () => {
  const { clock, transport, say } = await scriptedDriver();
  const all = Array.from({ length: 600 }, (_, i) => receipt(i, 2 + (i % 2)));
  await say({ messages: [...all, message(1)] });
  for (const peer of [2, 3]) {
    transport.sends.length = 0;
    transport.events!.connected!(peer);
    await clock.settle();
    expect(transport.sent).toEqual(all.slice(-256).filter(({ to }) => to === peer));
  }
});

test.each(['connected', 'heard'])(
  'proposals for an unreachable leader leave once it is %s',
  async how => {
    const core = Object.assign(new ScriptedCore(), { leader: 2, isLeader: false });
    const { clock, transport, driver } = await scriptedDriver({ core });
    const back = async (peer: number) => {
      if (how === 'connected') transport.events!.connected!(peer);
      else transport.events!.receive([{ ...message(1), from: peer }]);
      await clock.advance(how === 'connected' ? 0 : TICK_MS);
      return core.of('propose').length;
    };
    transport.events!.unreachable(2);
    driver.propose(encode('a'), new Outcome());
    await clock.settle();
    expect([await back(3), await back(2)]).toEqual([0, 1]);
  },
);

test('a backlog caps the acknowledgements and refuses forwarded proposals, until half of it is gone', async () => {
  const machine = Object.assign(new JournalMachine(), { runsAlone: () => true });
  const { core, transport, driver, say, commit } = await scriptedDriver({
    machine,
    limits: { applyBacklogBytesMax: 8 },
  });
  const report = { ...core.report(), last: { term: 1, index: 6 } };
  core.report = () => report;
  const sentFor = async (match: number) => {
    transport.sends.length = 0;
    transport.events!.receive([
      { kind: 'forward', from: 2, to: 1, term: 1, batch: 5, proposals: [] },
    ]);
    await say({ messages: [{ kind: 'appendAccepted', from: 1, to: 2, term: 1, match, round: 1 }] });
    return transport.sent;
  };
  driver.restrict({ refusal: null, isQuarantined: false, copyFrom: 2 });
  await commit(1, 4);
  expect([driver.backlogShare, await sentFor(9)]).toMatchObject([1, [{ match: 9 }]]);
  await commit(5);
  const refusal = { ...receipt(5, 2), refusal: 'overloaded' };
  expect([await sentFor(5), await sentFor(7)]).toMatchObject([
    [refusal, { match: 5 }],
    [refusal, { match: 6 }],
  ]);
  transport.sends.length = 0;
  transport.events!.receive([message(1)]);
  await say({ messages: [message(2)] });
  expect([core.of('receive').at(-1)!.message, transport.sent]).toEqual([message(1), [message(2)]]);
  driver.restrict({ refusal: null, isQuarantined: false, copyFrom: 0 });
  await say({});
  expect(await sentFor(9)).toMatchObject([{ match: 9 }]);
});

test('a term that is over a million ahead is ignored and logged once, except on a new node', async () => {
  const { core, transport, logged } = await scriptedDriver();
  const receive = (...terms: number[]) =>
    transport.events!.receive(terms.map(term => ({ ...message(1), term })));
  receive(1_000_001, 1_000_002, 1_000_003);
  core.currentTerm = 0;
  receive(2e6);
  expect([core.of('receive').map(({ message }) => message.term), logged.length]).toEqual([
    [1_000_001, 2e6],
    1,
  ]);
});

test('a node has joined at the first append that is not stale, and one that abstains hears no votes', async () => {
  const joined = vi.fn();
  const { core, transport, driver } = await scriptedDriver({ events: { joined } });
  const at = (term: number, index: number, leaderCommit: number) => ({
    ...message(1),
    term,
    prev: { term, index },
    leaderCommit,
  });
  const votes = ['voteRequest', 'voteReply'].map(
    kind => ({ kind, from: 2, to: 1, term: 1 }) as Message,
  );
  driver.abstains = true;
  transport.events!.receive([...votes, receipt(1, 1), at(0, 9, 9), at(1, 5, 3), at(1, 6, 8)]);
  expect([joined.mock.calls, core.of('receive').length]).toEqual([[[5]], 4]);
});

test('the commit of an urgent entry, or one that a gate has released, is sent at once', async () => {
  const machine = Object.assign(new JournalMachine(), {
    isUrgent: ({ index }: Entry) => index % 4 === 2,
  });
  const commitGate = { commitLimit: () => 0, limitRose() {} };
  const { core, commit } = await scriptedDriver({ machine, commitGate });
  await commit(1);
  await commit(2, 4);
  core.isLeader = false;
  await commit(5, 6);
  core.untoldCommit = 6;
  commitGate.limitRose();
  expect(core.of('tellCommit').map(({ index }) => index)).toEqual([4, 6]);
});

test.each([
  [[1], [], false, ['campaign']],
  [[1], [], true, ['eligible false', 'eligible true', 'campaign']],
  [[1], [1, 2], false, []],
  [[2], [], false, []],
  [[1, 2], [], false, []],
])(
  'a node among the voters %j and %j, which waits: %s, starts with %j',
  async (voters, outgoing, awaitsEligibility, expected) => {
    const core = new ScriptedCore();
    const report = { ...core.report(), config: { ...VOTERS, voters, outgoing } };
    core.report = () => report;
    const { driver } = await scriptedDriver({ core, awaitsEligibility });
    if (awaitsEligibility) driver.becomeEligible();
    expect(
      core.inputs.map(input =>
        input.kind === 'eligible' ? `eligible ${input.isEligible}` : input.kind,
      ),
    ).toEqual(expected);
  },
);

test('the calls become these inputs of the core', async () => {
  const { clock, core, driver } = await scriptedDriver({ raft: { entryBytesMax: 1 } });
  const data = encode('a');
  const none = encode('');
  const meta = { last: ORIGIN, config: VOTERS, configIndex: 0 };
  driver.proposeAsLeader(data);
  driver.bootstrap(VOTERS, data);
  driver.bootstrapFrom(meta);
  driver.useMark(7);
  driver.quarantine(true);
  driver.propose(data, new Outcome());
  driver.openSession(new Outcome());
  driver.closeSession(4, new Outcome());
  driver.changeMembership([], data, 3, new Outcome());
  await clock.settle();
  const plain = { kind: 'command', data, session: 0, sequence: 0 };
  const sessions = [
    { ...plain, kind: 'openSession', data: none },
    { ...plain, kind: 'closeSession', data: none, session: 4 },
  ];
  expect(core.inputs).toEqual([
    { kind: 'propose', batch: 0, proposals: [plain] },
    { kind: 'found', config: VOTERS, data },
    { kind: 'foundFrom', meta },
    { kind: 'useMark', value: 7 },
    { kind: 'quarantine', isQuarantined: true },
    { kind: 'propose', batch: 1, proposals: [plain, ...sessions] },
    { kind: 'changeMembership', batch: 2, changes: [], data, expectedConfigIndex: 3 },
  ]);
});

test('a transfer is refused for its reason, and ends with the new leader or after two election timeouts', async () => {
  const { clock, core, driver, say } = await scriptedDriver();
  const to = (id: number) => {
    const outcome = new ReadOutcome();
    driver.transferLeadership(id, outcome);
    return outcome;
  };
  const codes = (all: ReadOutcome[]) => all.map(({ done, error }) => error?.code ?? done);
  const first = [to(1), to(9), to(2), to(3)];
  await clock.advance(399);
  expect(codes(first)).toEqual([true, 'TRANSFER_FAILED', false, 'TRANSFER_IN_PROGRESS']);
  await clock.advance(1);
  const second = to(3);
  Object.assign(core, { leader: 3, isLeader: false });
  await say({});
  expect(codes([first[2]!, second, to(2)])).toEqual(['TRANSFER_FAILED', true, 'NOT_LEADER']);
  expect(core.of('transfer').map(({ to }) => to)).toEqual([2, 3]);
});

test('a node that fails within a turn sends, writes and steps nothing more, and leaves no timer', async () => {
  const { clock, core, transport, store, driver, say } = await scriptedDriver();
  store.held = true;
  await say({ entries: [noop(1)], afterPersist: [message(1)] });
  const spies = [vi.spyOn(store, 'append'), vi.spyOn(core, 'step'), vi.spyOn(clock, 'after')];
  Object.assign(store, { close: async () => {} });
  core.say({ messages: [message(2)] });
  core.say({ halt: { kind: 'twoLeaders', leader: 2, other: 3, term: 1 } });
  await say({ entries: [noop(2)], messages: [message(3)] });
  spies[1]!.mockClear();
  store.release();
  transport.events!.receive([message(4)]);
  await clock.advance(100);
  expect([transport.sent, ...spies.map(({ mock }) => mock.calls)]).toEqual([[], [], [], []]);
  const { leader, isLeader, isCutOff, lacksState, isLate, backlogShare, hasWork } = driver;
  expect([leader, backlogShare, driver.logWritten()]).toEqual([0, 0, null]);
  expect([isLeader, isCutOff, lacksState, isLate, hasWork, driver.leadsFor(0)]).not.toContain(true);
});
