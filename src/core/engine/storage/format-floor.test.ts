// A directory of an old release records FORMATS_MIN before it holds anything that this release has written, and no earlier.

import { expect, test } from 'vitest';
import {
  append,
  CONFIG,
  entries,
  FIRST_STATE,
  hardState,
  IDENTITY,
  snapshotAt,
} from '../../../../test/core/conformance/storage-fixtures.ts';
import { forEachCombination } from '../../../../test/support/combinations.ts';
import { FORMATS_MIN, WIRE_VERSION } from '../wire/message.ts';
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

test('the format is raised once, with the first data of a cluster, and is never lowered', () =>
  forEachCombination(
    {
      formats: [FORMATS_MIN - 1, FORMATS_MIN, WIRE_VERSION],
      voters: [null, [], [1]],
      write: ['vote', 'entry', 'install', 'file'],
      restarts: [true, false],
    },
    async ({ formats, voters, write, restarts }) => {
      if (voters === null && (write !== 'file' || restarts)) return;
      const disk = new MemoryDisk();
      await writeIdentity(disk, { ...IDENTITY, begun: false, formats });
      let store = await open(disk);
      const snapshot = { ...snapshotAt(0, 0), config: { ...CONFIG, voters: voters ?? [] } };
      if (voters !== null) await store.bootstrap({ ...FIRST_STATE, snapshot });
      if (restarts) await store.close();
      const changes: string[] = [];
      disk.fault = ({ kind, path }) => {
        if (/rename|makeDir/.test(kind)) changes.push(path);
        return null;
      };
      if (restarts) store = await open(disk);
      for (const index of [1, 2]) {
        if (write === 'vote') await append(store, { hardState: hardState(index, 1) });
        else if (write === 'entry') await append(store, { entries: entries(index, index, 1) });
        else if (write === 'install') await append(store, { snapshot: snapshotAt(index, 1) });
        else await store.receiveSnapshot(1, snapshotAt(index, 1));
      }
      await store.close();
      const isLate = voters?.length === 0 && write !== 'vote';
      expect(changes).toEqual(isLate && formats < FORMATS_MIN ? ['identity.tmp'] : []);
      const floor = isLate || voters?.length === 1 ? FORMATS_MIN : 0;
      expect((await open(disk)).identity.formats).toBe(Math.max(formats, floor));
    },
  ));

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
