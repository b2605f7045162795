// A driver that gets and sends snapshots in random chunks, and one that falls behind, each compared with a model.

import assert from 'node:assert/strict';
import { test } from 'vitest';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { BatchSize } from '../../../src/core/engine/driver/apply/batch-size.ts';
import { LIMITS } from '../../../src/core/engine/driver/driver-types.ts';
import type { SnapshotMeta } from '../../../src/core/engine/raft/types.ts';
import { diskFull } from '../../../src/core/engine/storage/log-store.ts';
import { forEachCombination } from '../../support/combinations.ts';
import { Dice } from '../../support/dice.ts';
import { JournalMachine } from '../../support/journal-machine.ts';
import { command, ScriptedCore } from '../../support/scripted-core.ts';
import { scriptedDriver, VOTERS } from '../../support/scripted-driver.ts';

const SEEDS = [1, 2, 3];
const metaAt = (index: number): SnapshotMeta => ({
  last: { term: 1, index },
  config: VOTERS,
  configIndex: 0,
});

test.each(SEEDS)(
  'a transfer continues only for its sender and snapshot, within a minute, seed %i',
  async seed => {
    const dice = new Dice(seed);
    const { core, store, clock, say, logged } = await scriptedDriver({ tickMs: 100 });
    let isFull = false;
    let writers = 0;
    const receive = store.receiveSnapshot.bind(store);
    store.receiveSnapshot = async (from, meta) => {
      const writer = await receive(from, meta);
      const write = writer.write.bind(writer);
      const finish = writer.finish.bind(writer);
      writers += 1;
      return Object.assign(writer, {
        write: (bytes: Uint8Array) => (isFull ? Promise.reject(diskFull('a file')) : write(bytes)),
        finish: () => finish().then(() => void writers--),
        abort: async () => void writers--,
      });
    };
    let current = null as { from: number; index: number; bytes: number[]; usedAt: number } | null;
    let failsSince = null as number | null;
    let pausedUntil = 0;
    for (let step = 0; step < 150; step++) {
      if (dice.chance(0.2)) {
        clock.skip(dice.pick([900, 2000, 59_900]));
        await clock.advance(100);
        if (current !== null && clock.now() - current.usedAt >= 60_000) current = null;
      }
      const from: number = (dice.chance(0.85) && current?.from) || dice.between(2, 3);
      const index: number = (dice.chance(0.85) && current?.index) || dice.between(5, 6);
      const offset = dice.chance(0.8) ? (current?.bytes.length ?? 0) : dice.between(0, 2);
      const data = Uint8Array.of(step, step);
      const done = dice.chance(0.2);
      const now = clock.now();
      isFull = dice.chance(0.1);
      core.inputs.length = 0;
      await say({ snapshotWrites: [{ from, meta: metaAt(index), offset, data, done }] });

      const answers = core.of('snapshotWritten').map(one => [one.from, one.next, one.done, one.ok]);
      if (now < pausedUntil) {
        assert.deepEqual(answers, []);
        continue;
      }
      const goesOn: boolean = current?.from === from && current.index === index && offset > 0;
      const bytes: number[] = goesOn ? current!.bytes : [];
      current = { from, index, bytes, usedAt: now };
      if (offset !== bytes.length) {
        assert.deepEqual(answers, [[from, bytes.length, false, true]]);
      } else if (isFull) {
        assert.deepEqual(answers, [[from, 0, false, true]]);
        failsSince ??= now;
        pausedUntil = now + Math.min(60_000, Math.max(1000, now - failsSince));
        current = null;
      } else {
        assert.deepEqual(answers, [[from, bytes.push(...data), done, true]]);
        if (done) {
          assert.deepEqual([...store.disk.files.get(index)!.bytes], bytes);
          assert.ok(logged.at(-1)!.endsWith(`at index ${index} (${bytes.length} bytes)`));
          [current, failsSince] = [null, null];
        }
      }
      assert.equal(writers, current === null ? 0 : 1);
    }
  },
);

test('a follower gets the chunk that it asks for, or else the start of the newest file', () =>
  forEachCombination(
    { asked: [null, 3, 4, 5], offset: [0, 1, 6, 10, 11], afresh: [false, true] },
    async ({ asked, offset, afresh }) => {
      const { core, store, say, commit } = await scriptedDriver({
        limits: { snapshotChunkBytes: 4 },
      });
      await commit(1, 6);
      for (const index of [4, 5])
        store.disk.files.set(index, {
          meta: metaAt(index),
          bytes: Uint8Array.from({ length: 10 }, (_, i) => index + i),
        });
      await say({ snapshotReads: [{ to: 3, meta: asked && metaAt(asked), offset, afresh }] });
      const index = afresh && asked === 5 ? 6 : asked === 4 && !afresh ? 4 : 5;
      const from = index === asked && offset <= 10 ? offset : 0;
      const { bytes } = store.disk.files.get(index)!;
      const chunk = {
        offset: from,
        data: bytes.slice(from, from + 4),
        done: from + 4 >= bytes.length,
      };
      assert.deepEqual(core.of('snapshotChunk'), [
        { kind: 'snapshotChunk', to: 3, meta: metaAt(index), ...chunk },
      ]);
    },
  ));

test.each(SEEDS)(
  'a node is late while a timed command waits for a quarter of the timeout, seed %i',
  async seed => {
    const dice = new Dice(seed);
    let mayFinish = 0;
    const machine = Object.assign(new JournalMachine(), {
      apply: () => null,
      resume: () => (mayFinish-- > 0 ? [null] : null),
    });
    const limits = { requestTimeoutMs: 40, applyEntriesMax: 1 };
    const { driver, core, clock } = await scriptedDriver({ machine, limits, tickMs: 1e6 });
    /** One command at a time is timed, from its commit until it is applied. */
    let timed = null as { index: number; from: number } | null;
    let committed = 0;
    let applied = 0;
    let lagMs = 0;
    for (let step = 0; step < 400; step++) {
      clock.skip(dice.pick([0, 1, 4, 5]));
      mayFinish = Number(applied < committed && dice.chance(0.6));
      const finishes = mayFinish === 1;
      if (dice.chance(0.3)) {
        core.say({ committed: [command(++committed, 'a')] });
        timed ??= { index: committed, from: clock.now() };
      }
      driver.campaign();
      await clock.turn();
      if (finishes && ++applied === timed?.index) [lagMs, timed] = [clock.now() - timed.from, null];
      assert.equal(driver.appliedIndex, applied);
      const waitMs = Math.max(lagMs, timed === null ? 0 : clock.now() - timed.from);
      assert.equal(driver.isLate, applied < committed && waitMs > 10);
    }
    driver.kill();
  },
);

test('a backlog is measured by its tightest limit, which is wider for a node that applies nothing on purpose', () =>
  forEachCombination(
    {
      cause: ['slow', 'held', 'stalled'],
      applyBacklogEntriesMax: [6, 600],
      applyBacklogBytesMax: [20, 1e9],
      heldBytesMax: [30, 1e9],
    },
    async ({ cause, heldBytesMax, ...limits }) => {
      const { driver, machine, commit } = await scriptedDriver({
        limits,
        raft: { heldBytesMax },
        mayStall: true,
      });
      const working = new Promise(() => {});
      if (cause === 'slow') Object.assign(machine, { apply: () => null, working });
      machine.onApply = () => {
        if (cause === 'stalled') throw new KontikiError('MACHINE_FAILED', 'unknown', 'a bug.');
      };
      await commit(1);
      if (cause === 'held') driver.restrict({ refusal: null, isQuarantined: false, copyFrom: 2 });
      await commit(2, 4);
      const entriesMax = cause === 'slow' ? limits.applyBacklogEntriesMax : 500_000;
      const bytesMax = Math.min(limits.applyBacklogBytesMax, heldBytesMax);
      assert.equal(driver.backlogShare, Math.max(3 / entriesMax, 6 / bytesMax));
    },
  ));

test("commands are blamed once, if each takes over 10 ms of the process's own time", () =>
  forEachCombination(
    {
      commands: [1, 3],
      eachMs: [10, 11, 30],
      cpuShare: [null, 0.5, 1, 2],
      isInternal: [true, false],
    },
    ({ commands, eachMs, cpuShare, isInternal }) => {
      let cpu = 1000;
      let reads = 0;
      const warnings: string[] = [];
      const clock = cpuShare === null ? {} : { cpu: () => (++reads ? cpu : 0) };
      const size = new BatchSize(
        LIMITS,
        (_, text) => warnings.push(/for (\d+) ms/.exec(text)![1]!),
        clock,
      );
      const isSlow = eachMs > 10 && !isInternal;
      const workMs = eachMs * Math.min(1, cpuShare ?? 1);
      for (const round of [1, 2, 3]) {
        size.begin();
        cpu += commands * eachMs * (cpuShare ?? 0);
        size.recordDuration(commands, commands * eachMs, isInternal);
        const isBlamed = isSlow && workMs > 10 && (cpuShare === null || round > 1);
        assert.deepEqual(warnings, isBlamed ? [`${workMs}`] : []);
      }
      assert.equal(reads > 0, isSlow && cpuShare !== null, 'a quick node makes no system call');
    },
  ));

test('a snapshot is due by the entries, bytes or schema since the last one, and never without a new entry', async () => {
  const dice = new Dice(1);
  const core = new ScriptedCore();
  const limits = { snapshotCount: 6, snapshotBytes: 5000 };
  const { store, machine, say } = await scriptedDriver({ core, limits });
  let logBytes = 0;
  Object.defineProperty(store, 'logBytes', { get: () => logBytes });
  machine.snapshot = () => ({
    last: machine.applied,
    async *content() {
      yield new Uint8Array(imageBytes);
    },
  });
  let imageBytes = 0;
  let lastImage = 0;
  let compactedBytes = 0;
  let last = 0;
  for (let index = 1; index <= 200; index++) {
    logBytes += dice.pick([0, 1, 2499, 2500]);
    imageBytes = dice.pick([1, 7500]);
    const obsoleteIndex = dice.pick([0, 0, 0, last, last, last, last + 1]);
    Object.assign(machine, { obsoleteIndex });
    await say({ committed: [command(index, 'a')] });
    if (
      obsoleteIndex > last ||
      index - last >= 6 ||
      logBytes - compactedBytes >= Math.max(5000, lastImage)
    )
      [last, compactedBytes, lastImage] = [index, logBytes, imageBytes];
    assert.equal(store.compactions.at(-1)?.last.index ?? 0, last);
  }
});
