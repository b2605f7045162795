// The ticks of a node that sleeps, is late, or has a timer that fires early.

import { expect, test, vi } from 'vitest';
import { encode, Outcome, ReadOutcome } from '../../../../test/support/driver-cluster.ts';
import { message, ScriptedCore } from '../../../../test/support/scripted-core.ts';
import { scriptedDriver, TICK_MS } from '../../../../test/support/scripted-driver.ts';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import type { Message } from '../raft/messages.ts';
import { Ticks } from './ticks.ts';

function setup(quietTicks: number, batchesTicks = false) {
  const clock = new VirtualClock(1000);
  const core = Object.assign(new ScriptedCore(), { quietTicks });
  const after = vi.spyOn(clock, 'after');
  const times = { tickMs: 10, electionMs: 200, heartbeatTicks: 3 };
  const wakes: number[] = [];
  const ticks: Ticks = new Ticks(core, clock, times, {
    isIdle: () => true,
    batchesTicks: () => batchesTicks,
    onTimer() {
      wakes.push(clock.now() - 1000);
      ticks.catchUp(clock.now());
      ticks.plan(clock.now());
    },
  });
  ticks.start();
  return { clock, core, ticks, wakes, after };
}

test.each([
  [1, false, [10, 20, 30, 40, 50, 60, 70]],
  [1, true, [10, 40, 70]],
  [6, true, [10, 70]],
])(
  'with %i quiet ticks and batching %s, the node wakes at %j and steps all ticks',
  async (quiet, batches, at) => {
    const { clock, core, ticks, wakes } = setup(quiet, batches);
    await clock.advance(70);
    expect([wakes, core.inputs, ticks.isAsleep]).toEqual([
      at,
      Array(7).fill({ kind: 'tick' }),
      quiet > 3,
    ]);
    ticks.stop();
    await clock.advance(500);
    ticks.wake();
    expect([wakes, ticks.stepped]).toEqual([at, 7]);
  },
);

test.each([
  // The ticks of the sleep, of the pause, and then the stepped and skipped ones and the late heartbeats.
  [1, 3, 3, 0, 0],
  [1, 5, 3, 2, 0],
  [1, 6, 3, 3, 1],
  [5, 7, 7, 0, 0],
  [5, 9, 7, 2, 0],
  [5, 10, 7, 3, 1],
])(
  'a leader that sleeps for %i ticks and wakes after %i',
  async (quiet, pause, stepped, skipped, late) => {
    const { clock, core, ticks } = setup(quiet);
    await clock.advance(10);
    clock.skip(10 * pause + 9);
    ticks.catchUp(clock.now());
    expect([ticks.stepped - 1, ticks.skipped, ticks.lateHeartbeats]).toEqual([
      stepped,
      skipped,
      late,
    ]);
    expect(core.of('tick').map(({ missed = 0 }) => missed)).toEqual([
      0,
      skipped,
      ...Array(stepped - 1).fill(0),
    ]);
    core.isLeader = false;
    ticks.catchUp(clock.now() + 1000);
    expect(ticks.lateHeartbeats).toBe(late);
  },
);

test('an input during the sleep keeps the timer, unless the next effect moves', async () => {
  const { clock, core, ticks, after } = setup(8);
  await clock.advance(45);
  after.mockClear();
  ticks.wake();
  for (const quietTicks of [5, 8]) {
    core.quietTicks = quietTicks;
    ticks.plan(clock.now());
  }
  core.quietTicks = 2;
  ticks.plan(clock.now() + 100);
  expect([ticks.stepped, after.mock.calls.map(([ms]) => ms)]).toEqual([4, [75, 0]]);
});

test('after a timer has fired early, each sleep is a millisecond longer', async () => {
  const { clock, core, ticks, after } = setup(8);
  clock.skip(9.5);
  after.mock.calls[0]![1]();
  core.quietTicks = 1;
  ticks.plan(clock.now());
  expect(after.mock.calls.map(([ms]) => ms)).toEqual([10, 71.5, 0.5]);
});

test('the core hears of a suspension once, and of each read without a wall clock', () => {
  const { clock, core, ticks } = setup(1);
  const suspensions = (ms: number) => {
    clock.suspend(ms);
    ticks.catchUpForRead();
    return core.of('suspended').length;
  };
  expect([10, 1, 0, -11].map(suspensions)).toEqual([0, 1, 1, 2]);
  clock.skip(200);
  expect([6, 6, 6].map(suspensions), 'a slow drift is forgotten').toEqual([2, 2, 3]);
  Object.assign(clock, { wall: undefined });
  ticks.catchUp(clock.now());
  const before = core.of('suspended').length;
  expect(suspensions(0)).toBe(before + 1);
});

test('leadership is judged by the ticks that will have passed', async () => {
  const { core, driver, clock } = await scriptedDriver();
  Object.assign(core, { leadsNow: (passed: number) => passed < 5 });
  await clock.advance(23);
  expect([driver.leadsFor(46), driver.leadsFor(47), driver.isLeader]).toEqual([true, false, true]);
});

test.each<[Message, boolean]>([
  [message(1), false],
  [{ kind: 'readIndex', from: 2, to: 1, term: 1, read: 1 }, true],
])('with leases, overdue ticks are stepped before the message %#', async (received, isRead) => {
  const { core, transport, clock } = await scriptedDriver({ raft: { leaseReads: true } });
  Object.assign(clock, { wall: undefined });
  clock.skip(TICK_MS);
  transport.events!.receive([received]);
  expect(core.inputs.map(({ kind }) => kind)).toEqual([
    'tick',
    ...(isRead ? ['suspended'] : []),
    'receive',
  ]);
});

test('a node sleeps only while no call waits, and a call first steps the ticks of its sleep', async () => {
  const core = Object.assign(new ScriptedCore(), { quietTicks: 10 });
  const { clock, driver, say } = await scriptedDriver({ core });
  const ticksAfter = async (ms: number) => {
    await clock.advance(ms);
    return core.of('tick').length;
  };
  expect(await ticksAfter(50)).toBe(1);
  driver.read(new ReadOutcome());
  expect([await ticksAfter(0), await ticksAfter(10)]).toEqual([5, 6]);
  await say({ reads: [{ read: 1, index: 0 }] });
  // The sleep begins at the next tick.
  expect(await ticksAfter(50)).toBe(7);
  driver.propose(encode('a'), new Outcome());
  expect([await ticksAfter(0), await ticksAfter(10)]).toEqual([11, 12]);
});

test.each([true, false])(
  'a read steps the overdue ticks only with leases: %s',
  async leaseReads => {
    const { clock, core, driver } = await scriptedDriver({ raft: { leaseReads } });
    clock.skip(TICK_MS);
    driver.read(new ReadOutcome());
    await clock.settle();
    expect(core.of('tick').length).toBe(leaseReads ? 1 : 0);
  },
);
