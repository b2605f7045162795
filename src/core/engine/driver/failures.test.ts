// The ends of a driver and of its calls: failures in each of its parts, stop(), timeouts and lost results.

import { expect, test, vi } from 'vitest';
import { encode, Outcome, ReadOutcome } from '../../../../test/support/driver-cluster.ts';
import { JournalMachine } from '../../../../test/support/journal-machine.ts';
import { command, message, noop } from '../../../../test/support/scripted-core.ts';
import { scriptedDriver, TICK_MS, VOTERS } from '../../../../test/support/scripted-driver.ts';
import { StorageError } from '../storage/log-store.ts';
import { HalfAppliedError } from './errors.ts';

type Rig = Awaited<ReturnType<typeof scriptedDriver>>;

const META = { last: { term: 1, index: 5 }, config: VOTERS, configIndex: 0 };
const eio = () => Promise.reject(new StorageError('IO', 'EIO'));
const throwing = (error: Error) => () => {
  throw error;
};

test.each<[string, (rig: Rig) => unknown]>([
  ['a tick', ({ clock }) => clock.advance(TICK_MS)],
  ['a message', ({ transport }) => transport.events!.receive([message(1)])],
  ['a call', ({ driver }) => driver.campaign()],
  ['a transfer', ({ driver }) => driver.transferLeadership(2, new ReadOutcome())],
  ['a turn', ({ driver }) => driver.read(new ReadOutcome())],
])('an exception of the core at %s stops the node', async (_, act) => {
  const stopped = vi.fn();
  const rig = await scriptedDriver({ events: { stopped } });
  rig.core.onStep = throwing(new Error('a bug'));
  await act(rig);
  await rig.clock.settle();
  expect(stopped.mock.calls).toMatchObject([[{ code: 'INTERNAL' }]]);
});

/** Each entry replaces a method with `fail`, and lets the driver call it. */
const DISK_WORK: Record<string, (rig: Rig, fail: () => Promise<never>) => Promise<void>> = {
  'the flush of a backlog': ({ machine, commit }, flush) => {
    Object.assign(machine, { backlogBytes: Infinity, flush });
    return commit(1);
  },
  'a rebuild': ({ machine, commit }, reset) => {
    Object.assign(machine, {
      reset,
      onApply: throwing(new HalfAppliedError('MACHINE_FAILED', 'not-applied', 'a')),
    });
    return commit(1);
  },
  'a restore': ({ store, say }, openSnapshot) => {
    Object.assign(store, { openSnapshot });
    return say({ snapshot: META });
  },
  'a compaction': ({ store, commit }, compact) => {
    Object.assign(store, { compact });
    return commit(1, 3);
  },
  'a received chunk': ({ store, say }, receiveSnapshot) => {
    Object.assign(store, { receiveSnapshot });
    return say({
      snapshotWrites: [{ from: 2, meta: META, offset: 0, data: encode('a'), done: false }],
    });
  },
  'a sent chunk': ({ store, say }, openSnapshot) => {
    Object.assign(store, { openSnapshot });
    return say({ snapshotReads: [{ to: 2, meta: META, offset: 0, afresh: false }] });
  },
};

test.each(Object.keys(DISK_WORK))('a disk error in %s stops the node', async name => {
  const rig = await scriptedDriver({ limits: { snapshotCount: 3 } });
  await DISK_WORK[name]!(rig, eio);
  expect(rig.driver.report().error).toMatchObject({ code: 'STORAGE_FAILED', text: 'EIO' });
});

test.each<[string, Partial<JournalMachine>, string]>([
  ['too few results', { apply: () => [] }, 'gave 0 results for 1 commands'],
  [
    'an exception in commit()',
    { commit: throwing(new Error('a bug')) },
    'threw while applying: a bug',
  ],
  ['a commit that does not move the state', { commit() {} }, 'assertion failed'],
  [
    'a flush beyond the durable state',
    { flush: async () => ({ term: 1, index: 1 }) },
    'assertion failed',
  ],
])('a state machine with %s stops the node before a compaction', async (_, fault, text) => {
  const machine = Object.assign(new JournalMachine(), fault);
  const { driver, store, commit } = await scriptedDriver({ machine, limits: { snapshotCount: 1 } });
  await commit(1);
  expect([driver.report().error?.text, store.compactions]).toEqual([
    expect.stringContaining(text),
    [],
  ]);
});

test("a session's command stops a node without a codec for replies", async () => {
  const { driver, say } = await scriptedDriver();
  await say({ committed: [{ ...command(1, 'a'), session: 1, sequence: 1 }] });
  expect(driver.report().error?.text).toContain('needs a reply codec');
});

test.each([
  [7, 5],
  [5, 7],
])(
  'stop() stores the commit index %i as far as the log is durable, %i, even if the machine fails',
  async (commitIndex, stableIndex) => {
    const { core, store, machine, driver, logged } = await scriptedDriver();
    const report = { ...core.report(), commitIndex, stableIndex };
    core.report = () => report;
    Object.assign(machine, { flush: eio });
    await driver.stop();
    expect(store.disk.hardState).toEqual({ currentTerm: 1, votedFor: 1, commitIndex: 5 });
    expect([logged, machine.closed]).toEqual([['warn closing the state machine: EIO'], true]);
    await expect(driver.start()).rejects.toThrow('already started');
  },
);

test('each call has its own timeout, and an entry that is no command has no result', async () => {
  const { clock, core, driver, say } = await scriptedDriver();
  const outcomes = [100, 200, 200, undefined].map(timeoutMs => {
    const outcome = new Outcome();
    driver.propose(encode('a'), outcome, timeoutMs);
    return outcome;
  });
  const answersAfter = async (ms: number) => {
    await clock.advance(ms);
    return outcomes.map(({ answers }) => answers).join('');
  };
  expect([await answersAfter(99), await answersAfter(1), await answersAfter(100)]).toEqual([
    '0000',
    '1000',
    '1110',
  ]);
  const { batch } = core.of('propose').at(-1)!;
  await say({
    receipts: [{ batch, first: { term: 1, index: 1 }, refusal: null }],
    committed: [noop(1)],
  });
  expect(outcomes[3]).toMatchObject({ result: null, index: 1, error: null });
  expect(driver.report()).toMatchObject({ pendingProposals: 0, pendingBytes: 0 });
});

test('a snapshot loses the results up to its index, also of a late receipt, and no others', async () => {
  const leader = await scriptedDriver({ limits: { snapshotCount: 2 } });
  await leader.commit(1, 2);
  const { clock, store, driver, say, commit } = await scriptedDriver();
  const outcomes = Array.from({ length: 4 }, () => new Outcome());
  for (const [i, outcome] of outcomes.entries())
    driver.propose(encode('a'), outcome, i < 2 ? 1000 : 2000);
  await clock.settle();
  const placed = (batch: number, index: number) => ({
    receipts: [{ batch, first: { term: 1, index }, refusal: null }],
  });
  store.disk.files.set(2, leader.store.disk.files.get(2)!);
  await say({ ...placed(1, 1), snapshot: leader.store.compactions[0]! });
  await say(placed(2, 2));
  await commit(3);
  expect(outcomes.map(({ error, index }) => error?.code ?? index)).toEqual([
    'RESULT_LOST',
    'RESULT_LOST',
    'RESULT_LOST',
    3,
  ]);
});

test('commands are refused while applying lags by a quarter of their timeout, and taken once it has caught up', async () => {
  const machine = Object.assign(new JournalMachine(), { unfinishedIndex: 7 });
  const { clock, driver, say, commit } = await scriptedDriver({
    machine,
    limits: { requestTimeoutMs: 400 },
  });
  const hold = (copyFrom: number) =>
    driver.restrict({ refusal: null, isQuarantined: false, copyFrom });
  const isLateAfter = async (ms: number) => {
    clock.skip(ms);
    await say({});
    return driver.isLate;
  };
  hold(2);
  await commit(1);
  expect([await isLateAfter(100), await isLateAfter(1)]).toEqual([false, true]);
  hold(0);
  expect(await isLateAfter(0)).toBe(false);
  await commit(2);
  hold(2);
  await commit(3);
  expect([await isLateAfter(100), driver.report().unfinishedIndex]).toEqual([false, 7]);
});
