// The snapshot files of a node and its start from them, in every combination of state, log and files.

import assert from 'node:assert/strict';
import { test } from 'vitest';
import { KontikiError } from '../../../src/core/base/errors.ts';
import { LIMITS } from '../../../src/core/engine/driver/driver-types.ts';
import { storageError } from '../../../src/core/engine/driver/errors.ts';
import { recover } from '../../../src/core/engine/driver/recovery.ts';
import { SnapshotBackoff } from '../../../src/core/engine/driver/snapshots/backoff.ts';
import { SnapshotMaker } from '../../../src/core/engine/driver/snapshots/maker.ts';
import type { Input } from '../../../src/core/engine/raft/io.ts';
import { type LogId, ORIGIN, type SnapshotMeta } from '../../../src/core/engine/raft/types.ts';
import { StorageError } from '../../../src/core/engine/storage/log-store.ts';
import { forEachCombination } from '../../support/combinations.ts';
import { FakeDisk, FakeStore } from '../../support/fake-store.ts';
import { JournalDisk, JournalMachine } from '../../support/journal-machine.ts';
import { noop } from '../../support/scripted-core.ts';
import { VOTERS } from '../../support/scripted-driver.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

/** The log begins after this index. */
const BASE = 10;
const idAt = (index: number): LogId => (index === 0 ? ORIGIN : { term: 1, index });
const metaAt = (last: LogId, value = 1): SnapshotMeta => {
  return { last, config: VOTERS, configIndex: 0, marks: [{ index: 1, term: 1, value }] };
};

const STATES = {
  isDurable: [true, false],
  applied: [BASE, 20],
  /** The newest file. A machine in memory also has the one at BASE. */
  file: [0, 5, BASE, 15, 20, 25],
  flaw: ['none', 'damaged', 'other history'],
  trouble: ['none', 'receiving', 'restoring', 'isRebuilding', 'isStalled', 'lacksState'],
} as const;

type State = { readonly [K in keyof typeof STATES]: (typeof STATES)[K][number] };

interface Expected {
  readonly base?: number;
  /** The index of the file that is written. */
  readonly written?: number | undefined;
  /** Whether old files are removed, and whether the newest may go although a follower could use it. */
  readonly removes?: 'old' | 'flushed' | undefined;
}

/** Runs an action in each state that can occur, and compares the log and the files with `expectedIn`. */
function inEachState(
  act: (maker: SnapshotMaker, state: State) => unknown,
  expectedIn: (state: State) => Expected | null,
): Promise<void> {
  return forEachCombination(STATES, async state => {
    const { isDurable, applied, file, flaw, trouble } = state;
    const expected = expectedIn(state);
    if (expected === null || (file === 0 && flaw !== 'none') || (!isDurable && file < BASE)) return;
    const store = new FakeStore(1, new FakeDisk());
    const { files } = store.disk;
    const bytes = new Uint8Array(0);
    if (!isDurable) files.set(BASE, { meta: metaAt(idAt(BASE)), bytes });
    if (file > 0)
      files.set(file, { meta: metaAt(idAt(file), flaw === 'other history' ? 2 : 1), bytes });
    const before = [...files.keys()];
    const machine = new JournalMachine(isDurable ? new JournalDisk() : null);
    machine.applied = idAt(BASE);
    await machine.flush();
    machine.applied = idAt(applied);
    const applier = { [trouble]: true, metaAt, forgetBefore() {}, settled: async () => true };
    const inputs: Input[] = [];
    const base = () => store.compactions.at(-1)?.last.index ?? BASE;
    const parts = { machine, store, applier, limits: { ...LIMITS, snapshotCount: 10 }, events: {} };
    const maker = new SnapshotMaker(
      { ...parts, clock: new VirtualClock(), lastIndex: BASE } as never,
      {
        step: input => inputs.push(input),
        compactedIndex: base,
        isReceiving: () => trouble === 'receiving',
        fail: assert.ifError,
      },
    );
    if (flaw === 'damaged') maker.markDamaged(file);
    await act(maker, state);
    for (let i = 0; i < 60; i++) await null;

    const { base: newBase = BASE, written, removes } = expected;
    assert.equal(base(), newBase);
    assert.equal(inputs.length, newBase === BASE ? 0 : 1);
    assert.ok(machine.durable.index >= newBase || files.has(newBase), 'the log has its state');
    assert.equal([...files].find(([, one]) => one.bytes !== bytes)?.[0], written);
    const all = [...new Set([...before, ...(written ? [written] : [])])];
    const newest = Math.max(...all);
    const isSound = flaw === 'none' || newest === written;
    const isOfUse = isSound && newest >= newBase && (removes === 'old' || newest > applied);
    // Without a durable state, only the file at the log's base makes the others unnecessary.
    const mayRemove = isDurable || (newest === newBase && (isSound || flaw === 'damaged'));
    const kept = isDurable && !isOfUse ? [] : [newest];
    const left = removes && mayRemove && trouble !== 'receiving' ? kept : all;
    if (removes !== undefined || written === undefined)
      assert.deepEqual(new Set(files.keys()), new Set(left.filter(Number.isFinite)));
  });
}

const hasState = ({ trouble }: State) => trouble === 'none' || trouble === 'receiving';
/** The present state is written unless a sound file has it. */
const writtenIn = ({ file, applied, flaw }: State) =>
  file === applied && flaw === 'none' ? undefined : applied;
const compaction = (state: State): Expected =>
  state.applied === BASE
    ? {}
    : { base: 20, written: state.isDurable ? undefined : writtenIn(state), removes: 'old' };

test('a due snapshot compacts the log, and leaves only a file that is of use', () =>
  inEachState(
    (maker, { applied }) => maker.appliedTo(applied),
    // The applier reports no progress in its other troubles.
    state => (hasState(state) ? compaction(state) : state.trouble === 'restoring' ? {} : null),
  ));

test('the last snapshot is taken only of a whole state', () =>
  inEachState(
    maker => maker.takeLast({ keepsLogAfter: null }),
    state => (hasState(state) ? compaction(state) : {}),
  ));

test('the last snapshot before a rollback compacts only up to the named file', () =>
  inEachState(
    maker => maker.takeLast({ keepsLogAfter: 15 }),
    state => {
      if (state.isDurable) return null;
      if (!hasState(state) || state.applied === BASE) return {};
      return { base: state.file === 15 ? 15 : BASE, written: writtenIn(state) };
    },
  ));

test('releaseLog() frees all that a durable machine has flushed', () =>
  inEachState(
    maker => maker.releaseLog(),
    ({ isDurable, trouble, applied }) =>
      isDurable && trouble !== 'restoring' && trouble !== 'lacksState'
        ? { base: applied, removes: 'flushed' }
        : {},
  ));

test.each([
  [29_999, false],
  [30_000, true],
  [30_000, false],
])("a durable machine's file goes after 30 s without a transfer (%i ms, sent: %s)", (ms, isSent) =>
  inEachState(
    maker => [5, 5 + ms].map(now => maker.sweep(now, isSent)),
    state => {
      const isDue = ms === 30_000 && !isSent && state.isDurable && hasState(state);
      return isDue && state.file <= state.applied ? { removes: 'flushed' } : {};
    },
  ),
);

test('a follower gets a sound file from which the log continues, or a new one', () =>
  inEachState(
    async (maker, state) => {
      const { file, flaw, applied, trouble } = state;
      const meta = metaAt(idAt(file), flaw === 'other history' ? 2 : 1);
      const isUseful = flaw === 'none' && file >= BASE && file <= applied;
      assert.equal(maker.isUseful(meta), isUseful && trouble !== 'lacksState');
      const made = await maker.makeForFollower();
      assert.deepEqual(made, hasState(state) ? metaAt(idAt(applied)) : null);
    },
    state => {
      const written = writtenIn(state);
      if (state.trouble === 'lacksState') return {};
      if (hasState(state))
        return written ? { written, base: state.isDurable ? BASE : written } : null;
      return state.file === 0 && state.trouble !== 'isRebuilding' ? {} : null;
    },
  ));

test('the pause after failed snapshots doubles from a second to a minute, until one succeeds', async () => {
  const clock = new VirtualClock();
  let logged = '';
  const backoff = new SnapshotBackoff(clock, { log: (_, text) => (logged = text) });
  for (const _ of [1, 2]) {
    for (const seconds of [1, 1, 2, 4, 8, 16, 32, 60, 60]) {
      assert.ok(!backoff.isActive);
      backoff.diskFull('a file');
      assert.ok(logged.endsWith(` in ${seconds} s.`), logged);
      clock.skip(1000 * seconds - 1);
      assert.ok(backoff.isActive);
      clock.skip(1);
    }
    backoff.reset();
  }
});

const READ_ERRORS = {
  damaged: new StorageError('CORRUPT', 'damaged'),
  unreadable: new StorageError('IO', 'EIO'),
  newer: new KontikiError('VERSION_AHEAD', 'unknown', 'newer'),
};

test('a start takes the newest state that fits the log, and otherwise says what is lost', () =>
  forEachCombination(
    {
      applied: [0, 1, BASE, 20, 21],
      base: [0, BASE],
      baseFile: ['sound', 'missing', 'damaged', 'unreadable'],
      ahead: [0, 15, 20, 21],
      aheadFile: ['sound', 'other term', 'damaged', 'unreadable', 'newer'],
      voters: [[1], [2], [1, 2]],
    },
    async ({ applied, base, baseFile, ahead, aheadFile, voters }) => {
      if ((base === 0 && baseFile !== 'missing') || (ahead === 0 && aheadFile !== 'sound')) return;
      const disk = new FakeDisk();
      const snapshot = { ...metaAt(idAt(base)), config: { ...VOTERS, voters: [...voters] } };
      const entries = Array.from({ length: 20 - base }, (_, i) => noop(base + 1 + i));
      disk.write({ hardState: { currentTerm: 1, votedFor: 0, commitIndex: 0 }, snapshot, entries });
      const bytes = new Uint8Array(0);
      const last = { index: ahead, term: aheadFile === 'other term' ? 2 : 1 };
      if (baseFile !== 'missing') disk.files.set(base, { meta: snapshot, bytes });
      if (ahead > 0) disk.files.set(ahead, { meta: metaAt(last), bytes });
      const machine = Object.assign(new JournalMachine(), { applied: idAt(applied) });
      machine.restore = async last => {
        const condition = last.index === base ? baseFile : aheadFile;
        if (condition in READ_ERRORS) throw READ_ERRORS[condition as keyof typeof READ_ERRORS];
        machine.applied = last;
      };
      const warnings: string[] = [];
      const events = { log: (_: string, text: string) => warnings.push(text) };
      const outcome = await recover(
        new FakeStore(1, disk),
        machine,
        VOTERS,
        new VirtualClock(),
        events,
      ).then(
        () => machine.applied.index,
        error => storageError(error).code,
      );

      const triesAhead =
        ahead > 0 && ahead <= 20 && aheadFile !== 'other term' && (applied === 0 || applied < base);
      const usesAhead = triesAhead && aheadFile === 'sound';
      const needsBase = !usesAhead && applied < base;
      const isLost = needsBase && baseFile !== 'sound';
      if ((triesAhead && aheadFile === 'unreadable') || (needsBase && baseFile === 'unreadable'))
        return assert.equal(outcome, 'STORAGE_FAILED');
      if (isLost && voters.join() === '1') return assert.equal(outcome, 'STORAGE_CORRUPT');
      if (applied > 20) return assert.equal(outcome, 'STORAGE_LOST');
      assert.equal(outcome, usesAhead ? ahead : isLost ? applied : Math.max(applied, base));
      const isRemoved = triesAhead && !usesAhead;
      assert.equal(disk.files.has(ahead), ahead > 0 && !isRemoved);
      assert.equal(disk.files.has(base), baseFile !== 'missing');
      const said = [
        isLost && `the state up to index ${base} is lost`,
        isRemoved &&
          `the snapshot at index ${ahead} is ${aheadFile === 'newer' ? 'of a newer' : 'damaged'}`,
        ahead > 20 && 'a snapshot reaches index 21 and is not used, because the log ends at 20',
      ].filter(text => text !== false);
      assert.deepEqual(
        warnings.map((text, i) => text.slice(0, said[i]?.length)),
        said,
      );
    },
  ));
