// The transport's hints about peers, from its events to the core and the driver's owner.

import { expect, test, vi } from 'vitest';
import { encode, Outcome, ReadOutcome } from '../../../../test/support/driver-cluster.ts';
import { message, noop, ScriptedCore } from '../../../../test/support/scripted-core.ts';
import { scriptedDriver, TICK_MS } from '../../../../test/support/scripted-driver.ts';
import type { AbsentPeers } from './driver-types.ts';

const GRACE_MS = 4 * TICK_MS;

async function setup(leader: number) {
  const reports: AbsentPeers[] = [];
  const core = Object.assign(new ScriptedCore(), { leader, isLeader: leader === 1 });
  const events = {
    presenceChanged: (absent: AbsentPeers) => void reports.push(absent),
    leaderReached: vi.fn(),
    leaderChanged: vi.fn(),
  };
  const rig = await scriptedDriver({ core, events, raft: { heartbeatTicks: 2 } });
  const peers = rig.transport.events as Required<NonNullable<typeof rig.transport.events>>;
  return {
    ...rig,
    events,
    peers,
    reports,
    absent: () => Object.fromEntries(reports.at(-1)!),
    hear: (from: number) => peers.receive([{ ...message(1), from, to: 1 }]),
    elect(id: number) {
      Object.assign(core, { leader: id, isLeader: id === 1 });
      return rig.say({});
    },
  };
}

test('a peer that has closed its connection is gone after two heartbeats, until it is heard', async () => {
  const { clock, peers, absent, hear, reports } = await setup(1);
  await clock.advance(100);
  peers.presence(2, 'closed');
  await clock.advance(GRACE_MS - 1);
  expect(absent()).toEqual({});
  await clock.advance(1);
  expect(absent()).toEqual({ 2: { isGone: true, ms: GRACE_MS } });
  await clock.advance(60);
  expect(absent()).toEqual({ 2: { isGone: true, ms: 100 } });
  reports.length = 0;
  hear(3);
  expect(reports).toEqual([]);
  hear(2);
  expect(absent()).toEqual({});
  peers.presence(2, 'gone');
  expect(absent()).toEqual({ 2: { isGone: true, ms: Infinity } });
});

test.each(['connects', 'stops'])('the wait for a closed peer ends when the node %s', async what => {
  const { clock, peers, reports, driver } = await setup(1);
  peers.presence(2, 'closed');
  if (what === 'connects') peers.presence(2, 'connected');
  else driver.kill();
  reports.length = 0;
  await clock.advance(500);
  expect(reports).toEqual([]);
});

test('a leader that has lost its quorum is cut off, and blames nobody', async () => {
  const { peers, absent, driver, hear } = await setup(1);
  peers.presence(9, 'gone');
  peers.presence(3, 'gone');
  expect([driver.isCutOff, Object.keys(absent())]).toEqual([false, ['3']]);
  peers.presence(2, 'disconnected');
  expect([driver.isCutOff, absent()]).toEqual([true, {}]);
  hear(2);
  hear(3);
  expect(driver.isCutOff).toBe(true);
  peers.presence(2, 'connected');
  expect([driver.isCutOff, absent()]).toEqual([false, {}]);
});

test.each([
  ['the last message of its leader', 2, 30],
  ['the news of a leader', 3, 70],
  ['the end of its own term', 1, 90],
])('a new leader counts the silence of a peer from %s', async (_, leader, since) => {
  const { clock, peers, absent, hear, elect, reports } = await setup(2);
  peers.presence(3, 'connected');
  await clock.advance(30);
  hear(2);
  await clock.advance(40);
  hear(3);
  await elect(leader);
  await clock.advance(20);
  await elect(0);
  await clock.advance(70);
  await elect(1);
  await clock.advance(GRACE_MS - 1);
  hear(3);
  expect(absent()).toEqual({});
  await clock.advance(1);
  expect(absent()).toEqual({ 2: { isGone: false, ms: 200 - since } });
  hear(2);
  expect(absent()).toEqual({});
  reports.length = 0;
  await clock.advance(200);
  expect(reports).toEqual([]);
});

test('a follower tells its core only of the end of its leader, and reports no absence', async () => {
  const { clock, core, peers, absent } = await setup(2);
  peers.presence(3, 'gone');
  peers.presence(2, 'disconnected');
  expect([core.of('gone'), absent()]).toEqual([[], {}]);
  peers.presence(2, 'gone');
  peers.presence(2, 'closed');
  await clock.advance(GRACE_MS);
  peers.moving(3);
  peers.unreachable(2);
  expect(core.inputs.filter(input => 'peer' in input)).toEqual([
    { kind: 'gone', peer: 2 },
    { kind: 'gone', peer: 2 },
    { kind: 'moving', peer: 3 },
    { kind: 'unreachable', peer: 2 },
  ]);
});

test('with hints, a new or reconnected leader gets the waiting reads at once', async () => {
  const { clock, core, peers, driver, elect, events, reports } = await setup(2);
  driver.read(new ReadOutcome());
  const counts = async (change: () => unknown) => {
    await change();
    await clock.settle();
    return [core.of('readIndex').length, events.leaderReached.mock.calls.length];
  };
  expect(await counts(() => elect(3))).toEqual([1, 0]);
  expect(reports).toEqual([]);
  expect(events.leaderChanged.mock.lastCall).toEqual([3, 1, 'follower']);
  expect(await counts(() => peers.presence(2, 'connected'))).toEqual([1, 0]);
  expect(await counts(() => peers.presence(3, 'connected'))).toEqual([2, 1]);
  expect(await counts(() => elect(0))).toEqual([2, 1]);
  expect(await counts(() => elect(2))).toEqual([3, 2]);
});

test("with hints, a new term's first entry ends the wait for later entries of older terms", async () => {
  const { clock, core, peers, driver, elect, say } = await setup(2);
  peers.presence(3, 'connected');
  const outcomes = [new Outcome(), new Outcome()];
  for (const [i, outcome] of outcomes.entries()) {
    driver.propose(encode('a'), outcome);
    await clock.settle();
    const { batch } = core.of('propose').at(-1)!;
    await say({ receipts: [{ batch, first: { term: 1 + i, index: 3 + i }, refusal: null }] });
  }
  const log = [noop(1, 1), noop(2, 2)];
  Object.assign(core, { currentTerm: 2, entryAt: (index: number) => log[index - 1] });
  await elect(3);
  await say({ committed: [log[0]!] });
  expect(outcomes[0]!.done).toBe(false);
  await say({ committed: [log[1]!] });
  expect(outcomes.map(({ error }) => error?.outcome)).toEqual(['not-applied', undefined]);
});
