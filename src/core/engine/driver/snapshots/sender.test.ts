// What a leader does for a follower that needs a snapshot, on a real store over a disk in memory.

import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'vitest';
import {
  append,
  entries,
  FIRST_STATE,
  snapshotAt,
} from '../../../../../test/core/conformance/storage-fixtures.ts';
import { VirtualClock } from '../../../../../test/support/virtual-clock.ts';
import type { Input, SnapshotRead } from '../../raft/io.ts';
import type { LogId, SnapshotMeta } from '../../raft/types.ts';
import { StorageError } from '../../storage/log-store.ts';
import { MemoryDisk } from '../../storage/memory/disk.ts';
import { type FileLogStore, openLogStore } from '../../storage/open.ts';
import { LIMITS } from '../driver-types.ts';
import { SnapshotMaker } from './maker.ts';
import { SnapshotSender } from './sender.ts';

type Chunk = Extract<Input, { kind: 'snapshotChunk' }>;

const STATE = new Uint8Array(100_000).fill(7);
const ASKED: SnapshotRead = { to: 3, meta: null, offset: 0, afresh: false };

class Leader {
  readonly disk = new MemoryDisk();
  readonly clock = new VirtualClock();
  readonly inputs: Input[] = [];
  readonly notes: string[] = [];
  readonly failures: Error[] = [];
  /** Of the state machine; the log has entries up to 500. */
  applied: LogId = { term: 1, index: 100 };
  /** 0: the machine is in memory. */
  durableIndex = 0;
  compactedIndex = 100;
  /** While set, a file that is being written waits for it. */
  gate: Promise<void> | null = null;
  maker!: SnapshotMaker;
  sender!: SnapshotSender;
  store!: FileLogStore;

  async start(durableIndex: number): Promise<void> {
    this.durableIndex = durableIndex;
    const identity = { clusterId: 1, nodeId: 1 };
    this.store = await openLogStore({ disk: this.disk, identity });
    await this.store.bootstrap(FIRST_STATE);
    await append(this.store, { entries: entries(1, 500, 1) });
    const host = {
      step: (input: Input) => this.inputs.push(input),
      fail: (error: Error) => this.failures.push(error),
    };
    const parts = this.#parts();
    this.maker = new SnapshotMaker(parts, {
      ...host,
      isReceiving: () => false,
      compactedIndex: () => this.compactedIndex,
    });
    const { store, clock, maker } = this;
    const { applier, limits } = parts;
    const chunkBytes = limits.snapshotChunkBytes;
    this.sender = new SnapshotSender({ store, clock, chunkBytes, applier, maker }, host);
  }

  /** No file can be written: each has more bytes than there is room for. */
  fill(): void {
    this.disk.fault = ({ kind, path }) => {
      const isSnapshot = kind === 'write' && path.startsWith('snapshots/');
      return isSnapshot ? { kind: 'fail', error: new StorageError('FULL', 'no space') } : null;
    };
  }

  async read(request: SnapshotRead): Promise<void> {
    this.sender.read(request);
    await this.clock.settle();
  }

  get chunks(): Chunk[] {
    return this.inputs.filter(input => input.kind === 'snapshotChunk');
  }

  get files(): string[] {
    return this.disk.files().filter(path => path.startsWith('snapshots/'));
  }

  #parts(): ConstructorParameters<typeof SnapshotMaker>[0] {
    const { store, clock } = this;
    const applier = {
      restoring: false,
      isMidBatch: false,
      metaAt: ({ index }: LogId): SnapshotMeta => snapshotAt(index, 1),
      forgetBefore() {},
    };
    const events = { log: (_level: string, text: string) => this.notes.push(text) };
    const limits = { ...LIMITS, snapshotCount: 100 };
    const parts = { machine: this.#machine(), store, clock, limits, events, applier };
    return { ...parts, lastIndex: 0 } as never;
  }

  #machine() {
    const leader = this;
    return {
      get applied() {
        return leader.applied;
      },
      get durable() {
        return { term: 1, index: leader.durableIndex };
      },
      flush: async () => ({ term: 1, index: leader.durableIndex }),
      snapshot: () => ({ last: leader.applied, content: () => leader.#content() }),
    };
  }

  async *#content() {
    yield STATE;
    await this.gate;
    yield STATE;
  }
}

let leader: Leader;
beforeEach(() => {
  leader = new Leader();
});

// If leaders stopped for this, one lagging follower would stop one after another.
describe('a disk without room for a snapshot file', () => {
  test('does not stop the leader, whose follower gets it once there is room', async () => {
    await leader.start(100);
    leader.fill();
    for (let i = 0; i < 5; i++) await leader.read(ASKED);
    assert.deepEqual([leader.failures, leader.chunks, leader.files], [[], [], []]);
    assert.equal(leader.notes.length, 1);
    leader.disk.fault = null;
    leader.clock.skip(1000);
    await leader.read(ASKED);
    assert.equal(leader.chunks.length, 1);
  });

  test('is tried with ever longer pauses, of a minute at the most', async () => {
    await leader.start(100);
    leader.fill();
    for (let second = 0; second < 600; second++) {
      await leader.read(ASKED);
      leader.clock.skip(1000);
    }
    assert.ok(leader.notes.length >= 10 && leader.notes.length <= 20, `${leader.notes.length}`);
  });

  test('keeps the log of a machine in memory from being compacted, and no more', async () => {
    await leader.start(0);
    leader.fill();
    leader.maker.appliedTo(100);
    await leader.clock.settle();
    assert.deepEqual([leader.failures, leader.inputs, leader.files], [[], [], []]);
    leader.disk.fault = null;
    leader.clock.skip(1000);
    leader.maker.appliedTo(101);
    await leader.clock.settle();
    assert.deepEqual(leader.inputs, [{ kind: 'snapshotTaken', meta: snapshotAt(100, 1) }]);
  });
});

test('what is asked again while the file is written is answered once, from that file', async () => {
  await leader.start(100);
  let open = () => {};
  leader.gate = new Promise(resolve => {
    open = resolve;
  });
  for (const index of [100, 150, 200]) {
    leader.applied = { term: 1, index };
    await leader.read(ASKED);
  }
  // Compacted past the file: as far as the log can be held back for a follower.
  leader.compactedIndex = 150;
  open();
  await leader.clock.settle();
  assert.deepEqual(
    leader.chunks.map(({ meta }) => meta.last.index),
    [100],
  );
  assert.equal(leader.files.length, 1);
});

describe('a file that a follower found damaged', () => {
  for (const [kind, durableIndex] of Object.entries({ durable: 100, memory: 0 })) {
    test(`is replaced and removed, though the state has moved on (${kind})`, async () => {
      await leader.start(durableIndex);
      await leader.read(ASKED);
      const { meta } = leader.chunks[0]!;
      leader.applied = { term: 1, index: 120 };
      await leader.read({ ...ASKED, meta, afresh: true });
      await leader.read({ ...ASKED, meta });
      const sent = leader.chunks.map(chunk => chunk.meta.last.index);
      assert.deepEqual(sent, [100, 120, 120]);
      assert.deepEqual(leader.files, ['snapshots/0000000000000120-1.snap']);
    });
  }

  test('is not sent again, though the clock asked before there was another', async () => {
    await leader.start(100);
    await leader.read(ASKED);
    const { meta } = leader.chunks[0]!;
    leader.applied = { term: 1, index: 120 };
    leader.sender.read({ ...ASKED, to: 2 });
    leader.sender.read({ ...ASKED, meta, afresh: true });
    await leader.read(ASKED);
    assert.equal(leader.chunks.at(-1)?.meta.last.index, 120);
  });
});
