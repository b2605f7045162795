// The parts of a driver work together: each event reaches the calls, timers and queues that it concerns, and no others.

import assert from 'node:assert/strict';
import { test } from 'vitest';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { HalfAppliedError } from '../../../src/core/engine/driver/errors.ts';
import { Persister } from '../../../src/core/engine/driver/persister.ts';
import type { Ready } from '../../../src/core/engine/raft/io.ts';
import type { Done } from '../../../src/core/engine/storage/disk.ts';
import { forEachCombination } from '../../support/combinations.ts';
import { Dice } from '../../support/dice.ts';
import { encode, Outcome, ReadOutcome } from '../../support/driver-cluster.ts';
import { FakeDisk } from '../../support/fake-store.ts';
import { JournalDisk, JournalMachine } from '../../support/journal-machine.ts';
import { command, message, ScriptedCore } from '../../support/scripted-core.ts';
import { scriptedDriver, VOTERS } from '../../support/scripted-driver.ts';

const follower = (more = {}) =>
  Object.assign(new ScriptedCore(), { leader: 2, isLeader: false }, more);
const metaAt = (index: number) => ({ last: { term: 1, index }, config: VOTERS, configIndex: 0 });
const fileAt = (index: number) => ({
  meta: metaAt(index),
  bytes: encode(JSON.stringify({ applied: { term: 1, index }, commands: [], names: [] })),
});

test('writes are reported in order, also while thousands pass through a queue that never empties', () => {
  const dice = new Dice(1);
  const writes = new Map<number, Done>();
  const reported: number[] = [];
  let submitted = 0;
  const store = { append: (_: unknown, done: Done) => writes.set(submitted, done) };
  const persister = new Persister(store as never, {
    persisted: (ready, _, wrote) =>
      assert.deepEqual([reported.push(ready), wrote], [ready, ready % 3 !== 0]),
    persistFailed: assert.ifError,
  });
  while (submitted < 2400) {
    const mayEmpty = submitted < 200;
    if (writes.size > (mayEmpty ? 0 : 3) && dice.chance(0.5)) {
      const number = dice.pick([...writes.keys()].slice(0, 2));
      writes.get(number)!(null);
      writes.delete(number);
    } else {
      const ready = { number: ++submitted, mustPersist: submitted % 3 !== 0 } as Ready;
      persister.submit(ready, 10 * submitted, submitted);
    }
    const durable = Math.min(submitted + 1, ...writes.keys()) - 1;
    assert.equal(persister.persistedReady, durable);
    assert.equal(reported.length, durable);
    assert.equal(persister.inFlight, submitted - durable);
    assert.equal(persister.oldestTicks(submitted + 1), submitted - durable);
    assert.equal(persister.oldestMs(10 * (submitted + 1)), 10 * (submitted - durable));
  }
});

test('a forwarded call ends early only with its leader or the link to it, and otherwise at its timeout', () =>
  forEachCombination(
    {
      event: ['unreachable', 'leader'],
      peer: [0, 1, 2, 3],
      call: ['propose', 'placed', 'membership', 'read'],
      requestTimeoutMs: [100, 101],
    },
    async ({ event, peer, call, requestTimeoutMs }) => {
      const core = follower();
      const { driver, clock, transport, say } = await scriptedDriver({
        core,
        limits: { requestTimeoutMs },
      });
      const sink = call === 'read' ? new ReadOutcome() : new Outcome();
      if (sink instanceof ReadOutcome) driver.read(sink);
      else if (call === 'membership') driver.changeMembership([], encode('abc'), -1, sink);
      else driver.propose(encode('abc'), sink);
      await clock.settle();
      assert.equal(driver.report().pendingBytes, call === 'read' ? 0 : 3);
      const first = { term: 1, index: 1 };
      if (call === 'placed')
        await say({ receipts: [{ batch: core.of('propose')[0]!.batch, first, refusal: null }] });
      if (event === 'unreachable') transport.events!.unreachable(peer);
      else core.leader = peer;
      await say({});
      const isLost = event === 'unreachable' ? peer === 2 : peer !== 0 && peer !== 2;
      const endsEarly = isLost && (call === 'propose' || call === 'membership');
      await clock.advance(99);
      assert.equal(sink.error?.code, endsEarly ? 'LEADER_CHANGED' : undefined);
      // Calls expire at the sweeps, every 50 ms.
      await clock.advance(1);
      assert.equal(sink.done, endsEarly || requestTimeoutMs === 100);
      await clock.advance(50);
      assert.deepEqual([sink.answers, driver.report().pendingBytes], [1, 0]);
    },
  ));

test('a snapshot follows the entries before it, unless they are not to be applied', () =>
  forEachCombination(
    {
      cause: ['none', 'held', 'stalled', 'stalls', 'breaks'],
      index: [2, 3, 5],
      second: [null, 2, 9],
    },
    async ({ cause, index, second }) => {
      const machine = Object.assign(new JournalMachine(), {
        reset: () => assert.fail('a rebuild'),
      });
      const limits = { applyEntriesMax: 1 };
      const { driver, core, store, say, commit } = await scriptedDriver({
        machine,
        limits,
        mayStall: true,
      });
      for (const at of [2, 3, 5, 9]) store.disk.files.set(at, fileAt(at));
      const seen: string[] = [];
      machine.onApply = text => {
        seen.push(text);
        if (text !== 'c1' || cause === 'none') return;
        throw new (cause === 'breaks' ? HalfAppliedError : KontikiError)(
          'MACHINE_FAILED',
          'unknown',
          'a bug.',
        );
      };
      if (cause === 'held') driver.restrict({ refusal: null, isQuarantined: false, copyFrom: 2 });
      if (cause === 'stalled') await commit(1);
      const committed = [1, 2, 3].slice(cause === 'stalled' ? 1 : 0).map(i => command(i, `c${i}`));
      core.say({ committed });
      if (second !== null) core.say({ snapshot: metaAt(index) });
      await say({ snapshot: metaAt(second === null ? index : Math.max(index, second)) });
      const isSkipped = cause === 'held' || (index < 3 && cause !== 'stalled');
      const expected = isSkipped ? [] : cause === 'none' ? ['c1', 'c2', 'c3'] : ['c1'];
      assert.deepEqual(seen, expected);
      const last = Math.max(index, second ?? 0);
      await commit(last + 1);
      assert.deepEqual([driver.appliedIndex, driver.report().error], [last + 1, null]);
    },
  ));

test('a turn applies for one time slice, in batches that follow the cost of the commands', () =>
  forEachCombination(
    { eachMs: [0, 1, 2, 11], applyEntriesMax: [1, 128] },
    async ({ eachMs, applyEntriesMax }) => {
      const { driver, core, machine, clock } = await scriptedDriver({
        tickMs: 1e6,
        limits: { applyEntriesMax },
      });
      machine.onApply = () => clock.skip(eachMs);
      core.say({ committed: Array.from({ length: 20 }, (_, i) => command(i + 1, 'a')) });
      driver.campaign();
      await clock.turn();
      const first = Math.min(16, applyEntriesMax);
      assert.equal(driver.appliedIndex, eachMs === 0 ? 20 : Math.max(first, Math.ceil(2 / eachMs)));
      await clock.settle();
      const second = applyEntriesMax === 1 || eachMs > 1 ? 1 : eachMs === 1 ? 2 : 4;
      assert.deepEqual([driver.appliedIndex, machine.batches[1]!.length], [20, second]);
    },
  ));

test.each([1, 64, 65, 66, 5000])(
  '%i Readys are all processed, a bounded number in each turn',
  async count => {
    const { driver, core, clock, transport } = await scriptedDriver();
    for (let round = 0; round < count; round++) core.say({ messages: [message(round)] });
    driver.campaign();
    await clock.turn();
    assert.equal(transport.sent.length, Math.min(count, 64 * 65));
    await clock.settle();
    assert.ok(transport.sent.every((sent, i) => 'round' in sent && sent.round === i));
    assert.deepEqual([transport.sent.length, driver.hasWork], [count, false]);
  },
);

test('a commit that no append carries leaves by itself, in a turn of its own', async () => {
  const { core, clock, transport, say } = await scriptedDriver();
  core.untoldCommit = 5;
  await say({});
  core.onStep = () => {
    core.untoldCommit = 0;
    core.say({ messages: [message(1)] });
  };
  await clock.advance(2);
  assert.deepEqual(
    [core.of('tellCommit').map(({ index }) => index), transport.sent],
    [[5], [message(1)]],
  );
});

test.each([0, 20_000])(
  'a node that heartbeats keep asleep closes a snapshot 30 s after its last chunk, which was at %i ms',
  async lastAt => {
    const core = follower({ quietTicks: 1000 });
    const { store, clock, transport, say, commit } = await scriptedDriver({ core });
    await commit(1, 5);
    store.disk.files.set(5, fileAt(5));
    let closedAt: number | undefined;
    const reader = (await store.openSnapshot(metaAt(5)))!;
    store.openSnapshot = async () =>
      Object.assign(reader, { close: async () => (closedAt = clock.now()) });
    for (let ms = 0; ms <= 60_000; ms += 1000) {
      if (ms === 0 || ms === lastAt)
        await say({ snapshotReads: [{ to: 3, meta: null, offset: 0, afresh: false }] });
      await clock.advance(1000);
      transport.events!.receive([message(1)]);
    }
    assert.equal(closedAt, lastAt + 30_000);
  },
);

test.each([9, 10])(
  'a durable state at index %i beside a log from 10 serves only if it is whole',
  async index => {
    const disk = new FakeDisk();
    disk.write({
      hardState: { currentTerm: 1, votedFor: 0, commitIndex: 10 },
      snapshot: metaAt(10),
      entries: [],
    });
    const machine = Object.assign(new JournalMachine(new JournalDisk()), {
      applied: { term: 1, index },
    });
    const { driver, store, say } = await scriptedDriver({ disk, machine });
    const refusals = () => {
      const write = new Outcome();
      const read = new ReadOutcome();
      driver.propose(encode('a'), write);
      driver.read(read);
      return [driver.lacksState, write.error?.code, read.error?.code];
    };
    const serving = [false, undefined, undefined];
    assert.deepEqual(refusals(), index < 10 ? [true, 'NO_LEADER', 'NO_LEADER'] : serving);
    store.disk.files.set(12, fileAt(12));
    await say({ snapshot: metaAt(12) });
    assert.deepEqual(refusals(), serving);
  },
);
