// The applier and its parts, compared with models on random logs.

import assert from 'node:assert/strict';
import { test } from 'vitest';
import { Applier } from '../../../src/core/engine/driver/apply/applier.ts';
import { CONFIG_DATA } from '../../../src/core/engine/driver/apply/apply-batch.ts';
import { ApplyQueue, type Restore } from '../../../src/core/engine/driver/apply/apply-queue.ts';
import { BatchSize } from '../../../src/core/engine/driver/apply/batch-size.ts';
import { replayEntries } from '../../../src/core/engine/driver/apply/rebuild.ts';
import { stateMarkOf } from '../../../src/core/engine/driver/apply/state-mark.ts';
import { LIMITS, type ReplyCodec } from '../../../src/core/engine/driver/driver-types.ts';
import { createBatch, ProposalTracker } from '../../../src/core/engine/driver/proposals.ts';
import { markData, markOf } from '../../../src/core/engine/raft/extensions/marks.ts';
import { type Entry, ORIGIN, type SnapshotMeta } from '../../../src/core/engine/raft/types.ts';
import { jsonCodec } from '../../../src/library/node/interfaces/state-machine.ts';
import { Dice } from '../../support/dice.ts';
import { encode, Outcome } from '../../support/driver-cluster.ts';
import { FakeDisk, FakeStore } from '../../support/fake-store.ts';
import { JournalMachine } from '../../support/journal-machine.ts';
import { command, noop } from '../../support/scripted-core.ts';
import { VOTERS } from '../../support/scripted-driver.ts';
import { stormClock } from '../../support/storm-seeds.ts';
import { Model, SESSIONS_MAX } from './model.ts';
import { BREAKS, Process, SlowMachine } from './slow-parts.ts';

const replies = jsonCodec as ReplyCodec;
const bytesOf = (entries: readonly Entry[]) => entries.reduce((n, { data }) => n + data.length, 0);

test.each([1, 2, 3])('the queue hands out the longest batch that is allowed, seed %i', seed => {
  const dice = new Dice(seed);
  const queue = new ApplyQueue();
  const data = new Uint8Array(40_000);
  const isRestore = (item: Entry | Restore): item is Restore => 'meta' in item;
  const model: (Entry | Restore)[] = [];
  for (let step = 0, index = 0; step < 1000; step++) {
    const kind = dice.pick(['push', 'push', 'take', 'take', 'take', 'snapshot', 'skip']);
    if (kind === 'push') {
      const entries = Array.from({ length: dice.between(1, 4) }, () => ({
        ...noop(++index),
        data: data.subarray(0, dice.pick([0, 0, 1, 16_384, 16_384, 40_000])),
      }));
      queue.push(entries);
      model.push(...entries);
    } else if (kind === 'snapshot' && dice.chance(0.5)) {
      model.push({ meta: {} as SnapshotMeta, ready: step });
      queue.pushSnapshot(model.at(-1) as Restore);
    } else if (kind === 'skip') {
      assert.equal(queue.skipToSnapshot(), model.some(isRestore));
      model.splice(0, model.findIndex(isRestore));
    } else if (queue.snapshot !== null) {
      queue.passSnapshot();
      model.shift();
    } else if (model.length > 0) {
      const max = dice.between(1, 5);
      const batch = model.splice(0, 1) as Entry[];
      const fits = (next?: Entry | Restore) =>
        next && !isRestore(next) && batch.length < max && bytesOf([...batch, next]) <= 32_768;
      while (fits(model[0])) batch.push(model.shift() as Entry);
      const indexes = (entries: readonly Entry[]) => entries.map(entry => entry.index).join();
      assert.equal(indexes(queue.take(max)), indexes(batch));
      if (dice.chance(0.2)) {
        queue.putBack(batch);
        model.unshift(...batch);
      }
    }
    const entries = model.filter(item => !isRestore(item)) as Entry[];
    assert.deepEqual(
      [queue.backlog, queue.backlogBytes, queue.isEmpty, queue.hasSnapshot],
      [entries.length, bytesOf(entries), model.length === 0, model.some(isRestore)],
    );
    assert.equal(queue.snapshot, model[0] && isRestore(model[0]) ? model[0] : null);
  }
});

test('a batch grows while it is quick, and after a slow one fits the time slice', () => {
  const dice = new Dice(1);
  const size = new BatchSize({ ...LIMITS, applySliceMs: 5 }, undefined);
  for (let step = 0, max = 16; step < 500; step++) {
    assert.equal(size.max, max);
    const commands = dice.between(0, max);
    const ms = dice.pick([0, 1, 5, 10, 10, 11, 20, 40]);
    size.recordDuration(commands, ms);
    if (commands === 0) continue;
    max = ms <= 10 ? Math.min(128, 2 * max) : Math.max(1, Math.floor((5 * commands) / ms));
  }
});

/** A random committed log, with what a state at each of its indexes has to contain. */
class History {
  readonly model = new Model();
  readonly entries: Entry[] = [];

  constructor(dice: Dice, length: number) {
    const sessions = [1];
    for (let index = 1; index <= length; index++) {
      const session = dice.pick(sessions.slice(-SESSIONS_MAX - 1));
      const plain = command(
        index,
        `${index > 30 && dice.chance(0.05) ? BREAKS : 'command'} ${index}`,
      );
      const inSession = { ...plain, session, sequence: dice.pick([1, 2, 2, 3, 10]) };
      const config = { ...VOTERS, learners: [index] };
      const other = dice.pick<Partial<Entry>>([
        { kind: 'openSession' },
        { kind: 'openSession' },
        { kind: dice.pick(['closeSession', 'openSession']), session },
        { kind: 'config', config, data: encode(dice.pick(['', 'a', `at ${index}`])) },
        { data: markData(index) },
        {},
      ]);
      const entry = dice.pick([plain, inSession, inSession, { ...noop(index), ...other }]);
      if (entry.kind === 'openSession') sessions.push(index + entry.session);
      this.entries.push(entry);
      this.model.commit(entry);
    }
  }

  readonly entryAt = (index: number) => this.entries[index - 1];

  metaAt(index: number): SnapshotMeta {
    const entries = this.entries.slice(0, index);
    const last = entries.findLast(({ config }) => config !== null);
    const marks = entries.flatMap(entry => markOf(entry) ?? []);
    const config = { config: last?.config ?? VOTERS, configIndex: last?.index ?? 0 };
    return { last: index ? { term: 1, index } : ORIGIN, ...config, ...(marks.length && { marks }) };
  }

  /** Brings a machine to this index, as a rebuild does. */
  async replay(machine: JournalMachine, index: number): Promise<void> {
    const parts = { machine, replies, clock: stormClock(), sessionsMax: SESSIONS_MAX };
    const { entryAt } = this;
    assert.ok(
      await replayEntries({ ...parts, entryAt, isStopped: () => false }, { term: 1, index }),
    );
    assert.equal(machine.applied.index, index);
    this.check(machine);
  }

  check(machine: JournalMachine): void {
    const { index } = machine.applied;
    assert.equal(machine.commands.join(), this.model.commandsAt(index).join());
    assert.deepEqual(stateMarkOf(machine), this.metaAt(index).marks?.at(-1));
    const newest = this.entries.slice(0, index).findLast(one => one.config && one.data.length > 0);
    assert.deepEqual([...machine.bookkeeping(CONFIG_DATA)][0]?.[1], newest?.data);
  }

  answerTo({ kind, index, session, config, data }: Entry): unknown {
    if (kind !== 'command') return kind === 'openSession' ? index + session : config;
    const effect = this.model.effects.get(Buffer.from(data).toString())!;
    return 'code' in effect ? effect.code : effect.result;
  }
}

const SEEDS = Array.from({ length: 12 }, (_, i) => i + 1);

// The applier runs only when it has asked for that or has new input, so a missing call of wake() fails too.
test.each(SEEDS)('a restarted applier follows its log and snapshots, seed %i', async seed => {
  const dice = new Dice(seed);
  const clock = stormClock();
  const history = new History(dice, seed % 4 === 0 ? 300 : 90);
  const { entries, model, entryAt } = history;
  const store = new FakeStore(1, new FakeDisk());
  const saveSnapshot = async (index: number) => {
    const machine = new JournalMachine();
    await history.replay(machine, index);
    const parts: Uint8Array[] = [];
    for await (const part of machine.snapshot().content()) parts.push(part);
    const bytes = Buffer.concat(parts);
    store.disk.files.set(index, { meta: history.metaAt(index), bytes });
    return history.metaAt(index);
  };
  let base = await saveSnapshot(dice.pick([0, 20]));
  const machine = new SlowMachine(null, new Process(dice, clock));
  const start: number = dice.pick([0, 20, dice.between(21, 30), dice.between(21, 30)]);
  const first = new JournalMachine();
  await history.replay(first, start);
  await JournalMachine.prototype.restore.call(machine, first.applied, first.snapshot().content());

  const tracker = new ProposalTracker(LIMITS, start);
  const sinks = new Map(entries.slice(start).map(({ index }) => [index, new Outcome()]));
  for (const _ of sinks) tracker.reserve(0);
  const payload = { kind: 'propose', proposals: [] } as const;
  tracker.add(createBatch(1, Infinity, payload, [...sinks.values()], 0), 1);
  tracker.receipt({ batch: 1, first: { term: 1, index: start + 1 }, refusal: null });

  let applied = start;
  let queued = start;
  let ready = 0;
  let persisted = 0;
  let isAwake = false;
  const skipped = new Set<number>();
  const configs: number[] = [];
  const wake = () => void (isAwake = true);
  const reach = (index: number) => {
    assert.equal(machine.applied.index, (applied = index));
    history.check(machine);
    assert.deepEqual(applier.metaAt(machine.applied), history.metaAt(index));
    assert.equal(applier.sessions, model.sessionsAt(index));
    assert.ok(!applier.lacksState && !applier.isRebuilding && !applier.isMidBatch);
  };
  const hardState = { currentTerm: 1, votedFor: 0, commitIndex: 0 };
  const state = { hardState, snapshot: base, entries: entries.slice(10, 50) };
  const limits = { ...LIMITS, sessionsMax: SESSIONS_MAX, applyEntriesMax: dice.pick([3, 128]) };
  const events = { configApplied: ({ index }: Entry) => void configs.push(index) };
  if (base.last.index === 0) state.entries = entries.slice(0, 50);
  const applier: Applier = new Applier(
    { machine, store, clock, limits, events, replies, tracker, state },
    {
      applied: reach,
      restored({ last }) {
        for (let index = applied + 1; index <= last.index; index++) skipped.add(index);
        reach(last.index);
        wake();
      },
      entryAt: index => (index > base.last.index ? entryAt(index) : undefined),
      logBase: () => base.last,
      wake,
      rebuilt: () => {
        reach(applied);
        wake();
      },
      stall: () => false,
      fail: assert.ifError,
    },
  );
  assert.equal(applier.lacksState, start < base.last.index);
  if (!applier.lacksState)
    assert.deepEqual(applier.metaAt({ term: 1, index: 99 }), {
      ...history.metaAt(start),
      last: { term: 1, index: 99 },
    });

  for (let step = 0; applied < entries.length; step++) {
    assert.ok(step < 3000, `the applier has stopped at ${applied}`);
    const room = entries.length - queued;
    if ((applier.lacksState && ready === 0) || (room > 25 && dice.chance(0.01))) {
      base = await saveSnapshot((queued += dice.between(20, 25)));
      applier.enqueueSnapshot(base, ++ready);
      assert.equal(applier.replaceableAt, null);
      wake();
    } else if (room > 0 && dice.chance(0.3)) {
      applier.enqueue(entries.slice(queued, (queued += Math.min(room, dice.between(1, 8)))));
      wake();
    }
    if (persisted < ready && dice.chance(0.3)) {
      persisted++;
      wake();
    }
    if (isAwake) {
      isAwake = false;
      if (applier.run(persisted)) wake();
    }
    assert.equal(applier.isMidBatch, machine.isMidBatch && !applier.restoring);
    assert.ok(applier.restoring || !machine.isRestoring);
    if (applier.restoring) assert.equal(applier.replaceableAt, null);
    if (applier.isRebuilding) assert.ok(applier.restoring || applier.replaceableAt === null);
    assert.ok(applier.backlog <= queued - applied);
    await clock.advance(1);
  }

  const rest = [applier.backlog, applier.backlogBytes, applier.lagMs(clock.now())];
  assert.deepEqual([...rest, applier.replaceableAt], [0, 0, 0, applied + 1]);
  const own = entries.slice(start).filter(({ index }) => !skipped.has(index));
  assert.deepEqual(
    configs,
    own.flatMap(({ index, config }) => (config ? [index] : [])),
  );
  for (const [index, { result, error }] of sinks) {
    const expected = skipped.has(index) ? 'RESULT_LOST' : history.answerTo(entryAt(index)!);
    assert.deepEqual(error?.code ?? result, expected);
  }
  for (let index = base.last.index; index <= applied; index++) {
    applier.forgetBefore(index);
    const meta = history.metaAt(index);
    assert.deepEqual(applier.metaAt(meta.last), meta);
    assert.equal(applier.metaAt(ORIGIN).configIndex, meta.configIndex);
  }
});
