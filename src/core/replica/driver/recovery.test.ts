// A start from files of which one is damaged. The log has entries up to 20.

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
import type { LogId, SnapshotMeta } from '../../raft/types.ts';
import { MemoryDisk } from '../../storage/memory/disk.ts';
import { type FileLogStore, openLogStore } from '../../storage/open.ts';
import type { Machine } from './machine.ts';
import { recover } from './recovery.ts';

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
async function start(applied: LogId): Promise<number> {
  await store.close();
  store = await openLogStore({ disk, identity: IDENTITY });
  const machine = {
    applied,
    async restore(last: LogId, content: AsyncIterable<Uint8Array>) {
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
