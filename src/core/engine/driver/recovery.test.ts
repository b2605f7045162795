// A start from a log, a state and snapshot files, of which one may be damaged. The log has entries up to 20.

import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'vitest';
import {
  append,
  CONFIG,
  entries,
  FIRST_STATE,
  IDENTITY,
  snapshotAt,
} from '../../../../test/core/conformance/storage-fixtures.ts';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { KontikiError } from '../../base/errors.ts';
import type { LogId, SnapshotMeta } from '../raft/types.ts';
import { MemoryDisk } from '../storage/memory/disk.ts';
import { type FileLogStore, openLogStore } from '../storage/open.ts';
import type { Machine } from './machine.ts';
import { hasOtherVoters, recover } from './recovery.ts';

const DAMAGED_AT = 600_000;

let disk: MemoryDisk;
let store: FileLogStore;
let notes: string[];

beforeEach(async () => {
  disk = new MemoryDisk();
  notes = [];
  store = await openLogStore({ disk, identity: IDENTITY });
  await store.bootstrap(FIRST_STATE);
  await append(store, { entries: entries(1, 20, 1) });
});

async function writeFile(meta: SnapshotMeta): Promise<void> {
  const writer = await store.createSnapshot(meta);
  await writer.write(new Uint8Array(1_000_000).fill(7));
  await writer.finish();
}

function damage(index: number): void {
  const file = disk.files().find(path => path.includes(`${index}-1.snap`))!;
  disk.poke(file, DAMAGED_AT, new Uint8Array([0]));
}

/** Where the machine stands after a start at `applied`. */
async function start(
  applied: LogId,
  beforeRestore = (_isOptional: boolean) => {},
): Promise<number> {
  await store.close();
  store = await openLogStore({ disk, identity: IDENTITY });
  const machine = {
    applied,
    async restore(last: LogId, content: AsyncIterable<Uint8Array>, isOptional: boolean) {
      beforeRestore(isOptional);
      for await (const _ of content);
      this.applied = last;
    },
  };
  const events = { log: (_level: string, text: string) => notes.push(text) };
  const clock = new VirtualClock();
  const recovery = recover(store, machine as unknown as Machine, CONFIG, clock, events);
  await Promise.all([recovery, clock.settle()]);
  return machine.applied.index;
}

describe('a node whose newest snapshot file is damaged', () => {
  test('starts from its state machine where the log goes on from there', async () => {
    await writeFile(snapshotAt(15, 1));
    damage(15);
    assert.equal(await start({ term: 1, index: 10 }), 10);
  });

  test('starts from the log where all of it is there, and says so', async () => {
    await writeFile(snapshotAt(15, 1));
    damage(15);
    assert.equal(await start({ term: 0, index: 0 }), 0);
    assert.match(notes.join(), /index 15 is damaged/);
    // Else the log might come to stand on it.
    assert.equal(store.newestSnapshot, null);
  });

  test('starts from the file before it where the log still begins there', async () => {
    await writeFile(snapshotAt(8, 1));
    await store.compact(snapshotAt(8, 1));
    await writeFile(snapshotAt(15, 1));
    damage(15);
    assert.equal(await start({ term: 0, index: 0 }), 8);
    assert.equal(store.newestSnapshot?.last.index, 8);
  });

  test('starts without a state where the log begins with that file, which stays until others have sent one', async () => {
    await writeFile(snapshotAt(15, 1));
    await store.compact(snapshotAt(15, 1));
    damage(15);
    assert.equal(await start({ term: 1, index: 10 }), 10);
    assert.match(notes.join(), /state up to index 15 is lost/);
    assert.equal(store.newestSnapshot?.last.index, 15);
  });
});

describe('a start from intact files', () => {
  const at = (index: number, term = 1) => ({ term, index });

  test.each([
    // The state's index, that of the newest file, and the state's after the start.
    [0, 20, 20],
    [10, 15, 10],
    [20, 15, 20],
  ])(
    'with a state at %i and a file at %i begins at %i, and keeps the file',
    async (applied, file, expected) => {
      await writeFile(snapshotAt(file, 1));
      assert.equal(await start(at(applied)), expected);
      assert.deepEqual([notes, store.newestSnapshot?.last.index], [[], file]);
    },
  );

  test('uses no file of another term, and warns of one beyond the log', async () => {
    await writeFile(snapshotAt(15, 2));
    assert.deepEqual([await start(at(0)), notes], [0, []]);
    await writeFile(snapshotAt(21, 1));
    assert.equal(await start(at(0)), 0);
    assert.match(notes.join(), /reaches index 21 and is not used, because the log ends at 20/);
  });

  test('refuses a state beyond the log, or of another term', async () => {
    await assert.rejects(start(at(21)), { code: 'STORAGE_LOST' });
    await assert.rejects(start(at(20, 2)), { code: 'STORAGE_MISMATCH' });
  });

  test('lets the machine decline only a file that the log can replace', async () => {
    const decline = (code: 'VERSION_AHEAD' | 'MACHINE_FAILED') => (isOptional: boolean) => {
      throw new KontikiError(code, 'unknown', `optional: ${isOptional}`);
    };
    await writeFile(snapshotAt(15, 1));
    await assert.rejects(start(at(0), decline('MACHINE_FAILED')), /optional: true/);
    assert.equal(await start(at(0), decline('VERSION_AHEAD')), 0);
    assert.match(notes.join(), /is of a newer version/);
    await writeFile(snapshotAt(15, 1));
    await store.compact(snapshotAt(15, 1));
    await assert.rejects(start(at(0), decline('VERSION_AHEAD')), /optional: false/);
  });
});

test('only the sole voter of the newest configuration has no peer to send it a state', () => {
  const among = (voters: number[]) => {
    const [entry] = entries(1, 1, 1);
    return hasOtherVoters(2, {
      ...FIRST_STATE,
      entries: [{ ...entry!, config: { ...CONFIG, voters } }],
    });
  };
  assert.deepEqual([[2], [1], [2, 3], []].map(among), [false, true, true, true]);
});
