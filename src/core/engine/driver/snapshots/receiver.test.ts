import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'vitest';
import {
  FIRST_STATE,
  IDENTITY,
  snapshotAt,
} from '../../../../../test/core/conformance/storage-fixtures.ts';
import { VirtualClock } from '../../../../../test/support/virtual-clock.ts';
import type { Input } from '../../raft/io.ts';
import { StorageError } from '../../storage/log-store.ts';
import { MemoryDisk } from '../../storage/memory/disk.ts';
import { type FileLogStore, openLogStore } from '../../storage/open.ts';
import { SnapshotReceiver } from './receiver.ts';

const META = snapshotAt(8, 2);
const CHUNK_BYTES = 262_144;

async function fileOfPeer(): Promise<Uint8Array> {
  const sender = await openLogStore({ disk: new MemoryDisk(), identity: IDENTITY });
  const writer = await sender.createSnapshot(META);
  await writer.write(new Uint8Array(600_000).fill(7));
  await writer.finish();
  const reader = (await sender.openSnapshot(META))!;
  return (await reader.read(0, reader.size)).slice();
}

class Follower {
  readonly disk = new MemoryDisk();
  readonly clock = new VirtualClock();
  readonly failures: Error[] = [];
  readonly notes: string[] = [];
  readonly infos: string[] = [];
  readonly #inputs: Input[] = [];
  store!: FileLogStore;
  receiver!: SnapshotReceiver;

  async start(): Promise<void> {
    this.store = await openLogStore({ disk: this.disk, identity: IDENTITY });
    await this.store.bootstrap(FIRST_STATE);
    const events = {
      log: (level: string, text: string) => (level === 'info' ? this.infos : this.notes).push(text),
    };
    this.receiver = new SnapshotReceiver(this.store, this.clock, events, {
      step: input => this.#inputs.push(input),
      fail: error => this.failures.push(error),
    });
  }

  send(file: Uint8Array, offset: number): void {
    const data = file.slice(offset, offset + CHUNK_BYTES);
    const done = offset + data.length === file.length;
    this.receiver.write({ from: 1, meta: META, offset, data, done });
  }

  /** A file of this many bytes is as large as there is room for. */
  limit(bytes: number): void {
    this.disk.fault = ({ kind, path, offset, length }) => {
      const fits = !path.startsWith('snapshots/') || offset + length <= bytes;
      if (fits || kind !== 'write') return null;
      return { kind: 'fail', error: new StorageError('FULL', 'no space') };
    };
  }

  get files(): string[] {
    return this.disk.files().filter(path => path.startsWith('snapshots/'));
  }

  /** What the core was told since the last call. */
  async told() {
    await this.clock.settle();
    assert.deepEqual(this.failures, []);
    const written = this.#inputs.splice(0).filter(input => input.kind === 'snapshotWritten');
    return written.map(({ next, done, ok }) => ({ next, done, ok }));
  }
}

let file: Uint8Array;
let follower: Follower;
beforeEach(async () => {
  file = await fileOfPeer();
  follower = new Follower();
  await follower.start();
});

describe('SnapshotReceiver', () => {
  test('the start and the end of a transfer are logged once each', async () => {
    follower.send(file, 0);
    follower.send(file, CHUNK_BYTES);
    await follower.told();
    assert.deepEqual(follower.infos, ["receiving the leader's snapshot at index 8"]);
    follower.send(file, 2 * CHUNK_BYTES);
    await follower.told();
    assert.deepEqual(follower.infos.slice(1), [
      `received the leader's snapshot at index 8 (${file.length} bytes)`,
    ]);
  });

  test('an intact chunk is written', async () => {
    follower.send(file, 0);
    assert.deepEqual(await follower.told(), [{ next: CHUNK_BYTES, done: false, ok: true }]);
  });

  test('a damaged chunk begins the transfer again and stops nobody', async () => {
    file[100_000]! ^= 1;
    follower.send(file, 0);
    assert.deepEqual(await follower.told(), [{ next: 0, done: false, ok: false }]);
  });

  test('after a long break the file is asked for from its beginning, not called damaged', async () => {
    follower.send(file, 0);
    await follower.told();
    follower.clock.skip(60_000);
    follower.receiver.sweep(follower.clock.now());
    follower.send(file, CHUNK_BYTES);
    assert.deepEqual(await follower.told(), [{ next: 0, done: false, ok: true }]);
    for (let at = 0; at < file.length; at += CHUNK_BYTES) follower.send(file, at);
    assert.deepEqual((await follower.told()).at(-1), { next: file.length, done: true, ok: true });
    assert.deepEqual(follower.store.newestSnapshot, META);
  });

  describe('on a disk without room for the file', () => {
    test('removes it, and takes it once there is room and the pause is over', async () => {
      follower.limit(300_000);
      follower.send(file, 0);
      follower.send(file, CHUNK_BYTES);
      assert.deepEqual((await follower.told()).at(-1), { next: 0, done: false, ok: true });
      assert.deepEqual(follower.files, []);
      follower.disk.fault = null;
      follower.send(file, 0);
      assert.deepEqual(await follower.told(), []);
      follower.clock.skip(1000);
      for (let at = 0; at < file.length; at += CHUNK_BYTES) follower.send(file, at);
      assert.equal((await follower.told()).at(-1)?.done, true);
    });

    test('tries again with ever longer pauses, of a minute at the most', async () => {
      follower.limit(0);
      for (let second = 0; second < 600; second++) {
        follower.send(file, 0);
        await follower.told();
        follower.clock.skip(1000);
      }
      const attempts = follower.notes.length;
      assert.ok(attempts >= 10 && attempts <= 20, `${attempts}`);
    });
  });
});
