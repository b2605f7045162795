// A directory of an old release records FORMATS_MIN before it holds anything that this release has written, and no earlier.

import { expect, test } from 'vitest';
import {
  append,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  snapshotAt,
} from '../../../test/core/conformance/storage-fixtures.ts';
import { FORMATS_MIN } from '../wire/message.ts';
import { writeIdentity } from './identity.ts';
import { type LogStore, StorageError } from './log-store.ts';
import { MemoryDisk } from './memory/disk.ts';
import { openLogStore } from './open.ts';

const OLD_FORMAT = 9;
const open = (disk: MemoryDisk) => openLogStore({ disk, identity: IDENTITY });

async function oldDirectory(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const store = await open(disk);
  await store.bootstrap(FIRST_STATE);
  await store.close();
  await writeIdentity(disk, { ...IDENTITY, begun: true, formats: OLD_FORMAT });
  return disk;
}

test('a start and a vote leave the format as it is', async () => {
  const disk = await oldDirectory();
  const store = await open(disk);
  await append(store, { hardState: hardState(5, 1) });
  await store.close();
  expect((await open(disk)).identity.formats).toBe(OLD_FORMAT);
});

const WRITES: Record<string, (store: LogStore) => Promise<unknown>> = {
  entries: store => append(store, { hardState: hardState(1, 1), entries: entries(1, 3, 1) }),
  'a snapshot': async store => (await store.createSnapshot(snapshotAt(9, 1))).finish(),
};

test.each(Object.entries(WRITES))('no failure leaves %s in the old format', async (_, write) => {
  let isWritten = false;
  for (let operations = 0; !isWritten; operations++) {
    const disk = await oldDirectory();
    const store = await open(disk);
    let left = operations;
    disk.fault = () => (left-- > 0 ? null : { kind: 'fail', error: new StorageError('IO', 'EIO') });
    isWritten = await write(store).then(
      () => true,
      () => false,
    );
    disk.crash({ unsynced: 'lost' });
    disk.fault = null;
    const { identity, recovered, newestSnapshot } = await open(disk);
    const hasNewData = recovered!.entries.length > 0 || newestSnapshot !== null;
    if (isWritten) expect(hasNewData).toBe(true);
    if (hasNewData) expect(identity.formats).toBe(FORMATS_MIN);
  }
});
