import assert from 'node:assert/strict';
import { describe, test } from 'vitest';
import { VirtualClock } from '../../../../../test/support/virtual-clock.ts';
import type { LogId, SnapshotMeta } from '../../raft/types.ts';
import { LIMITS } from '../driver-types.ts';
import { SnapshotMaker } from './maker.ts';

const config = { voters: [1], outgoing: [], learners: [], learnersNext: [] };
const metaAt = (last: LogId): SnapshotMeta => ({ last, config, configIndex: 0 });

/** A machine in memory at index 60 and a store whose newest file is the one given. */
function setup(newestAfterwards: number, compactedIndex = 0) {
  const removals: (LogId | null)[] = [];
  let newest: SnapshotMeta | null = null;
  const last = { term: 1, index: 60 };
  const machine = {
    applied: last,
    durable: { term: 0, index: 0 },
    flush: async () => ({ term: 0, index: 0 }),
    snapshot: () => ({ last, async *content() {} }),
  };
  const writer = {
    offset: 0,
    write: async () => {},
    abort: async () => {},
    finish: async () => {
      newest = metaAt({ term: 1, index: newestAfterwards });
    },
  };
  const store = {
    get newestSnapshot() {
      return newest;
    },
    createSnapshot: async () => writer,
    compact: async () => {},
    removeSnapshotsExcept: async (keep: LogId | null) => void removals.push(keep),
  };
  const applier = { restoring: false, isMidBatch: false, metaAt, forgetBefore() {} };
  const parts = { machine, store, applier, limits: { ...LIMITS, snapshotCount: 10 } };
  const snapshots = new SnapshotMaker(
    { ...parts, clock: new VirtualClock(), events: {}, lastIndex: 0 } as never,
    {
      step() {},
      fail: assert.fail,
      isReceiving: () => false,
      compactedIndex: () => compactedIndex,
    },
  );
  return { snapshots, removals, last, machine, applier };
}

async function settled(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

describe('Snapshots', () => {
  test('of a machine in memory replace the files before', async () => {
    const { snapshots, removals } = setup(60);
    snapshots.appliedTo(60);
    await settled();
    assert.deepEqual(removals, [{ term: 1, index: 60 }]);
  });

  test('are not made for a follower before an entry is applied', async () => {
    const { snapshots, last } = setup(60);
    last.index = 0;
    assert.equal(await snapshots.makeForFollower(), null);
    last.index = 60;
    assert.deepEqual(await snapshots.makeForFollower(), metaAt(last));
  });

  test('leave the file that the log stands on, though a received one is newer', async () => {
    const { snapshots, removals } = setup(100);
    snapshots.appliedTo(60);
    await settled();
    assert.deepEqual(removals, []);
  });

  test.each([
    ['unused', [null]],
    ['being sent', []],
    ['being installed', []],
    ['not installed', []],
    ['of a machine in memory', []],
  ])('that are %s cause the removals %j', async (state, expected) => {
    const { snapshots, removals, last, machine, applier } = setup(
      state === 'not installed' ? 100 : 60,
    );
    if (state !== 'of a machine in memory') machine.durable = { term: 1, index: 50 };
    machine.flush = async () => (machine.durable = last);
    await snapshots.makeForFollower();
    removals.length = 0;
    applier.restoring = state === 'being installed';
    for (const now of [0, 60_000]) snapshots.sweep(now, state === 'being sent');
    await settled();
    assert.deepEqual(removals, expected);
  });

  test('leave all files while a received one is yet to be restored', async () => {
    const { snapshots, removals } = setup(60, 100);
    snapshots.appliedTo(60);
    await settled();
    assert.deepEqual(removals, []);
  });
});
