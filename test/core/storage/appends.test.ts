// Appends that overlap on a slow disk, which may fail at any moment: each gets one answer, in order, and none is lost.

import assert from 'node:assert/strict';
import { promiseHooks } from 'node:v8';
import { onTestFinished, test, vi } from 'vitest';
import type { Done } from '../../../src/core/engine/storage/disk.ts';
import { StorageError } from '../../../src/core/engine/storage/log-store.ts';
import { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { MemoryFile } from '../../../src/core/engine/storage/memory/file.ts';
import { type FileLogStore, openLogStore } from '../../../src/core/engine/storage/open.ts';
import { finishSalvage } from '../../../src/core/engine/storage/salvage/rewrite.ts';
import { scanLog } from '../../../src/core/engine/storage/salvage/scan-log.ts';
import { forEachCombination } from '../../support/combinations.ts';
import { Dice } from '../../support/dice.ts';
import {
  append,
  batch,
  entries,
  entry,
  FIRST_STATE,
  hardState,
  IDENTITY,
  image,
  LogModel,
  snapshotAt,
} from '../conformance/storage-fixtures.ts';
import { open as openUsed, usedDirectory, writeFile } from './procedures.ts';

const options = { segmentBytes: 4096, alignBytes: 512, trailingEntries: 0, batchBytesTarget: 1500 };
const open = (disk: MemoryDisk) => openLogStore({ disk, identity: IDENTITY, options });
const turn = async () => {
  for (let i = 0; i < 30; i++) await null;
};

const RUNS = ['a close', 'a failed write', 'a wrong append'].flatMap(end =>
  [1, 2, 3, 4].map(seed => ({ end, seed })),
);

test.each(RUNS)('appends overlap until $end, seed $seed', async ({ end, seed }) => {
  const dice = new Dice(seed);
  const disk = new MemoryDisk();
  const store = await open(disk);
  await store.bootstrap(FIRST_STATE);
  const waiting: (() => void)[] = [];
  disk.schedule = complete => waiting.push(complete);
  let completions = 0;
  const complete = async () => {
    assert.ok(++completions < 5000, 'the log makes no progress');
    waiting.splice(dice.between(0, waiting.length - 1), 1)[0]?.();
    await turn();
  };
  const failures: unknown[] = [];
  const answers: unknown[] = [];
  store.onFailure = error => failures.push(error);
  let timings = '';
  store.timeSyncs({ start: () => (timings += '('), stop: () => (timings += ')') });
  const model = new LogModel();
  const images: unknown[] = [];
  let term = 1;
  let committed = 0;
  const lastIndex = () => model.state.entries.at(-1)?.index ?? model.state.snapshot.last.index;
  const appendOne = () => {
    const from = dice.chance(0.3) ? dice.between(committed, lastIndex()) + 1 : lastIndex() + 1;
    const added = entries(from, from + dice.between(0, 3), ++term, dice.pick([1, 1, 600]));
    const parts = { hardState: hardState(term), entries: added };
    model.append(parts);
    const number = images.push(image(model.state));
    store.append(batch(parts), error => assert.equal(answers.push(error), number));
  };
  for (let step = 0; step < 150; step++) {
    const kind = dice.pick(['append', 'flush', 'complete', 'complete', 'complete']);
    if (kind === 'append') appendOne();
    else if (kind === 'flush') store.flush();
    else await complete();
    if (dice.chance(0.95) || lastIndex() === committed) continue;
    committed = dice.between(committed + 1, lastIndex());
    const meta = snapshotAt(
      committed,
      model.state.entries.find(one => one.index === committed)!.term,
    );
    model.compact(meta);
    let isCompacted = false;
    void store.compact(meta).then(() => (isCompacted = true));
    while (!isCompacted) await complete();
    assert.equal(answers.length, images.length);
    const copy = disk.clone();
    copy.crash();
    assert.deepEqual(image((await open(copy)).recovered), image(model.state));
  }

  // A disk should throw only StorageErrors, but the log must stop at any other error too.
  const error = seed % 2 ? new StorageError('IO', 'no answer') : new Error('no answer');
  if (end === 'a failed write')
    disk.fault = ({ kind }) => (kind === 'writeAndSync' ? { kind: 'fail', error } : null);
  for (let i = 0; i < 5; i++) appendOne();
  if (end === 'a wrong append') store.append(batch({ entries: [entry(9999, term)] }), () => {});
  while (end !== 'a close' && store.failure === null) await complete();
  let isClosed = false;
  const closed = store.close().finally(() => (isClosed = true));
  await turn();
  if (end !== 'a close') {
    await assert.rejects(append(store, {}), store.failure!);
    await assert.rejects(store.compact(snapshotAt(lastIndex(), term)), store.failure!);
  }
  while (!isClosed) await complete();
  await closed;
  assert.deepEqual([answers.length, store.queuedBytes], [images.length, 0]);
  assert.match(timings, /^(\(\))+$/);
  const acknowledged = answers.lastIndexOf(null) + 1;
  assert.ok(answers.every((answer, i) => answer === (i < acknowledged ? null : store.failure)));
  assert.deepEqual(failures, end === 'a close' ? [] : [store.failure]);
  if (end === 'a failed write')
    assert.deepEqual([store.failure!.code, store.failure!.message], ['IO', 'no answer']);
  if (end !== 'a close') return assert.ok(acknowledged <= images.length - 5);
  assert.equal(acknowledged, images.length);
  await assert.rejects(store.compact(snapshotAt(lastIndex(), term)), /closed/);
  await assert.rejects(append(store, {}), /closed/);
  const copy = disk.clone();
  copy.crash();
  assert.deepEqual(image((await open(copy)).recovered), image(model.state));
});

test('a busy log allocates no promise, and reuses two buffers', async () => {
  const store = await openLogStore({ disk: new MemoryDisk(), identity: IDENTITY });
  await store.bootstrap(FIRST_STATE);
  await append(store, { entries: entries(1, 1, 1) });
  const buffers = new Set<unknown>();
  const writes: Done[] = [];
  const spy = vi.spyOn(MemoryFile.prototype, 'writeAndSync');
  spy.mockImplementation((_, { buffer }, done) => {
    buffers.add(buffer);
    writes.push(done);
  });
  onTestFinished(() => spy.mockRestore());
  let promises = 0;
  let acknowledged = 0;
  const stop = promiseHooks.onInit(() => promises++);
  for (let index = 2; index < 32; index++) {
    store.append(batch({ entries: entries(index, index, 1) }), () => acknowledged++);
    if (index === 3) store.flush();
    if (index % 3 === 2) writes.shift()?.(null);
  }
  stop();
  // The first append schedules a write. Later writes are started by the one before.
  assert.deepEqual([promises, buffers.size, acknowledged], [1, 2, 25]);
});

test('a close waits for a segment that is being begun, and leaves no operation or open file', () =>
  forEachCombination(
    { completed: Array.from({ length: 16 }, (_, i) => i), fails: [true, false] },
    async ({ completed, fails }) => {
      const disk = new MemoryDisk();
      let files = 0;
      disk.fault = ({ kind }) => {
        files += Number(kind === 'open') - Number(kind === 'close');
        return null;
      };
      const store = await open(disk);
      await store.bootstrap(FIRST_STATE);
      const waiting: (() => void)[] = [];
      disk.schedule = complete => waiting.push(complete);
      store.append(batch({ entries: entries(1, 3, 1, 3000) }), () => {});
      let isClosed = false;
      for (let step = 0; !isClosed; step++) {
        assert.ok(step < 100);
        if (step === completed) {
          if (fails) store.append(batch({ entries: [entry(9, 1)] }), () => {});
          void store.close().then(() => (isClosed = true));
        } else waiting.shift()?.();
        await turn();
      }
      assert.deepEqual([waiting.length, files], [0, 0]);
    },
  ));

test('a call that a log has to refuse or ignore says why, and touches no file', async () => {
  const hole = [entry(9, 1)];
  const calls: Record<string, (store: FileLogStore) => Promise<void>> = {
    append: store => append(store, { entries: hole }),
    bootstrap: store => store.bootstrap({ ...FIRST_STATE, entries: hole }),
    'compact again': store => store.compact(snapshotAt(2, 1)),
    'compact another term': store => store.compact(snapshotAt(3, 9)),
    release: store => store.releaseCompacted(),
  };
  const answers = {
    new: ['before bootstrap', 'hole', 'is empty', 'is empty', 'ignored'],
    begun: ['hole', 'exists', 'ignored', 'no entry 3 of term 9', null],
    closed: ['closed', 'exists', 'ignored', 'no entry 3 of term 9', 'ignored'],
    failed: ['no answer', 'exists', 'ignored', 'no entry 3 of term 9', null],
  };
  const values = { phase: ['new', 'begun', 'closed', 'failed'], call: Object.keys(calls) } as const;
  await forEachCombination(values, async ({ phase, call }) => {
    const answer = answers[phase][values.call.indexOf(call)];
    if (!answer) return;
    const disk = new MemoryDisk();
    const store = await openLogStore({
      disk,
      identity: IDENTITY,
      options: { ...options, trailingEntries: 9 },
    });
    if (phase !== 'new') {
      await store.bootstrap({ ...FIRST_STATE, entries: entries(1, 1, 1, 3000) });
      for (const index of [2, 3]) await append(store, { entries: entries(index, index, 1, 3000) });
      await store.compact(snapshotAt(2, 1));
    }
    if (phase === 'closed') await store.close();
    await new Promise(setImmediate);
    disk.fault = () => ({ kind: 'fail', error: new StorageError('IO', 'no answer') });
    if (phase === 'failed') await assert.rejects(store.releaseCompacted());
    const { operations } = disk;
    const said = await calls[call]!(store).then(() => 'ignored', String);
    assert.deepEqual([said.includes(answer), disk.operations], [true, operations], said);
  });
});

test('a start asks for room only on a full disk, and then tries once more', () =>
  forEachCombination(
    { code: ['FULL', 'IO'], hasPart: [true, false], canMakeRoom: [true, false], fails: [1, 2] },
    async ({ code, hasPart, canMakeRoom, fails }) => {
      const disk = await usedDirectory();
      if (hasPart) await writeFile(disk, 'snapshots/from-3-a.part', 'a part');
      let attempts = 0;
      let asked = 0;
      const error = new StorageError(code, 'no');
      disk.fault = ({ kind }) =>
        kind === 'allocate' && ++attempts <= fails ? { kind: 'fail', error } : null;
      const makeRoom = canMakeRoom ? async () => void asked++ : undefined;
      const outcome = await openLogStore({ disk, identity: IDENTITY, options, makeRoom }).then(
        () => 'open',
        error => error.code,
      );
      const retries = code === 'FULL' && (hasPart || canMakeRoom);
      assert.deepEqual(
        [outcome, asked],
        [retries && fails === 1 ? 'open' : code, Number(retries && canMakeRoom)],
      );
      assert.equal(disk.peek('snapshots/from-3-a.part') !== null, hasPart && code === 'IO');
    },
  ));

test('a salvage writes a large log whole, in portions of 4 MiB', async () => {
  const disk = await usedDirectory();
  await writeFile(disk, 'condemned', 'a salvage');
  const data = new Uint8Array(1.5 * 1024 * 1024);
  const state = { ...FIRST_STATE, entries: entries(1, 5, 1).map(one => ({ ...one, data })) };
  await finishSalvage(disk, 'salvaged-1', { identity: IDENTITY, state, snapshot: null });
  const { records } = await scanLog(disk, IDENTITY);
  const runs = records.flatMap(one =>
    one.kind === 'entries' ? one.entries.map(({ index }) => index).join() : [],
  );
  // The log cuts each portion into batches below that size.
  assert.deepEqual(runs, ['1,2', '3', '4,5']);
  assert.equal((await openUsed(disk)).recovered!.entries.length, 5);
});
