// Files that come and go at the same time, on a disk whose operations take a while each, so that they
// overlap in many ways.

import { expect, test, vi } from 'vitest';
import {
  IDENTITY,
  seededRandom,
  snapshotAt,
} from '../../../../../test/core/conformance/storage-fixtures.ts';
import { IS_PROOF } from '../../../../../test/support/proof.ts';
import type { SnapshotWriter } from '../log-store.ts';
import { MemoryDisk } from '../memory/disk.ts';
import { type FileLogStore, openLogStore } from '../open.ts';

const OLD = snapshotAt(5, 2);
const NEW = snapshotAt(9, 2);
const CONTENT = Uint8Array.of(1, 2, 3);
const RUNS = IS_PROOF ? 200 : 50;

function open(seed: number): Promise<FileLogStore> {
  const random = seededRandom(seed);
  const schedule = (complete: () => void) => void pause(random).then(complete);
  return openLogStore({ disk: new MemoryDisk({ schedule }), identity: IDENTITY });
}

async function pause(random: () => number): Promise<void> {
  for (let left = random() * 12; left > 0; left--) await Promise.resolve();
}

async function write(begun: Promise<SnapshotWriter>, bytes: Uint8Array): Promise<void> {
  const writer = await begun;
  await writer.write(bytes);
  await writer.finish();
}

async function read(store: FileLogStore): Promise<Uint8Array> {
  const reader = (await store.openSnapshot(NEW))!;
  return reader.read(0, reader.size);
}

test.each(['own', 'received'])('a file (%s) is not removed while it is written', async kind => {
  const peer = await open(0);
  await write(peer.createSnapshot(NEW), CONTENT);
  const raw = await read(peer);
  for (let seed = 1; seed <= RUNS; seed++) {
    const store = await open(seed);
    await write(store.createSnapshot(OLD), CONTENT);
    const written =
      kind === 'own'
        ? write(store.createSnapshot(NEW), CONTENT)
        : write(store.receiveSnapshot(1, NEW), raw);
    const removed = pause(seededRandom(seed)).then(() => store.removeSnapshotsExcept(NEW.last));
    await Promise.all([written, removed]);
    expect(await read(store)).toEqual(raw);
    await store.close();
  }
});

test('a copy of the state leaves the log the room to go on', async () => {
  const disk = new MemoryDisk();
  const store = await openLogStore({ disk, identity: IDENTITY });
  const spare = vi.spyOn(disk, 'spareBytes').mockResolvedValue(2_000_000);
  const writer = await store.createSnapshot(NEW);
  await writer.write(new Uint8Array(1_500_000));
  spare.mockResolvedValue(10_000);
  await expect(writer.write(new Uint8Array(1_500_000))).rejects.toMatchObject({ code: 'FULL' });
  await writer.abort();
  spare.mockRestore();
  await write(store.createSnapshot(NEW), CONTENT);
  await store.close();
});
