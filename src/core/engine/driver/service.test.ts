// A node that keeps running without serving calls: restricted by its owner, or stalled by its state machine.

import { expect, test, vi } from 'vitest';
import { encode, Outcome, ReadOutcome } from '../../../../test/support/driver-cluster.ts';
import { JournalMachine } from '../../../../test/support/journal-machine.ts';
import { message } from '../../../../test/support/scripted-core.ts';
import { scriptedDriver, VOTERS } from '../../../../test/support/scripted-driver.ts';
import { KontikiError } from '../../base/errors.ts';
import type { Message } from '../raft/messages.ts';
import { UNRESTRICTED } from './service.ts';

async function setup(mayStall = true, voters = VOTERS.voters) {
  const events = { stalled: vi.fn() };
  const rig = await scriptedDriver({ mayStall, events });
  const { core, store, driver, say } = rig;
  const report = { ...core.report(), commitIndex: 3, config: { ...VOTERS, voters } };
  core.report = () => report;
  return {
    ...rig,
    events,
    report,
    told: () => [
      core.of('quarantine').at(-1)?.isQuarantined,
      core.of('wantSnapshot').at(-1)?.index,
    ],
    refusal() {
      const read = new ReadOutcome();
      driver.read(read);
      return read.error?.text;
    },
    async install(index: number) {
      const source = new JournalMachine();
      source.commit({ term: 1, index }, new Map());
      const meta = { last: source.applied, config: VOTERS, configIndex: 0 };
      const writer = await store.createSnapshot(meta);
      for await (const piece of source.snapshot().content()) await writer.write(piece);
      await writer.finish();
      await say({ snapshot: meta });
    },
  };
}

const breakAt = (machine: JournalMachine, text: string, error: Error) => {
  machine.onApply = command => {
    if (command === text) throw error;
  };
};

test("a restricted node refuses calls, but applies entries and proposes the node's own commands", async () => {
  const { clock, core, driver, machine, commit, told, refusal } = await setup();
  driver.restrict({ refusal: 'it differs', isQuarantined: true, copyFrom: 0 });
  driver.announce(encode('a'), new Outcome());
  await commit(1);
  expect([told(), machine.commands]).toEqual([[true, 0], ['c1']]);
  expect(core.of('propose')[0]!.proposals).toEqual([
    { kind: 'command', data: encode('a'), session: 0, sequence: 0 },
  ]);
  expect(refusal()).toContain('because it differs.');
  driver.restrict(UNRESTRICTED);
  expect([told(), refusal()]).toEqual([[false, 0], undefined]);
  driver.beginClose();
  driver.restrict({ ...UNRESTRICTED, isQuarantined: true });
  await clock.settle();
  expect([told(), refusal()]).toEqual([[false, 0], expect.stringContaining('stopped')]);
});

test("a node that is to be copied applies nothing until it has the chosen leader's snapshot", async () => {
  const { core, driver, machine, transport, commit, told, refusal, install, report } =
    await setup();
  const restriction = { refusal: 'it is copied', isQuarantined: true, copyFrom: 2 };
  await commit(1, 3);
  driver.restrict(restriction);
  expect(told(), 'the next entry is not committed').toEqual([true, 0]);
  report.commitIndex = 4;
  driver.restrict(restriction);
  await commit(4);
  expect([told(), machine.applied.index]).toEqual([[true, 4], 3]);
  const snapshot = (from: number) => ({ kind: 'snapshot', from, to: 1, term: 1 }) as Message;
  transport.events!.receive([snapshot(3), snapshot(2), { ...message(1), from: 3 }]);
  expect(core.of('receive').map(({ message }) => `${message.kind} ${message.from}`)).toEqual([
    'snapshot 2',
    'append 3',
  ]);
  await install(4);
  await commit(5);
  expect([told(), refusal(), machine.commands]).toEqual([[false, 0], undefined, ['c5']]);
});

test('a stalled voter keeps running, and a snapshot of the failed batch brings it back', async () => {
  const { driver, machine, store, commit, told, refusal, install, events } = await setup();
  breakAt(machine, 'c3', new Error('a bug'));
  await commit(1);
  await commit(2, 3);
  await commit(4);
  expect(events.stalled.mock.calls).toMatchObject([[{ code: 'MACHINE_FAILED' }, 3]]);
  expect([told()[0], refusal()]).toEqual([true, expect.stringContaining('has stalled')]);
  driver.restrict({ ...UNRESTRICTED, copyFrom: 2 });
  expect([told(), driver.report().applyBacklog, store.disk.files.size]).toEqual([[true, 3], 1, 0]);
  await install(3);
  await commit(4);
  expect([told(), refusal(), machine.commands]).toEqual([[false, 0], undefined, ['c4']]);
});

test('a stalled node neither saves nor flushes its half of a batch', async () => {
  const { driver, machine, store, commit } = await setup();
  const flush = vi.spyOn(machine, 'flush');
  breakAt(machine, 'c3', new Error('a bug'));
  await commit(1);
  await commit(2, 3);
  await driver.takeLastSnapshot();
  await driver.stop();
  expect([store.disk.files.size, flush.mock.calls]).toEqual([0, []]);
});

test.each([
  ['its owner forbids a stall', false, [1, 2, 3], 'MACHINE_FAILED'],
  ['it is the only voter', true, [1], 'MACHINE_FAILED'],
  ['it is no voter', true, [2, 3], 'MACHINE_FAILED'],
  ['its disk has failed', true, [1, 2, 3], 'STORAGE_FULL'],
] as const)('a node whose machine fails stops if %s', async (_, mayStall, voters, code) => {
  const { driver, machine, commit } = await setup(mayStall, [...voters]);
  breakAt(machine, 'c1', new KontikiError(code, 'unknown', 'a failure.'));
  await commit(1);
  expect(driver.report().error).toMatchObject({ code });
});
