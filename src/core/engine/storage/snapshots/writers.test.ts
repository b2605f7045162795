import { expect, onTestFinished, test, vi } from 'vitest';
import { IDENTITY, snapshotAt } from '../../../../../test/core/conformance/storage-fixtures.ts';
import { MemoryDisk } from '../memory/disk.ts';
import { MemoryFile } from '../memory/file.ts';
import { openLogStore } from '../open.ts';

// The kernel reports a failed write-back only once, so the last sync alone would succeed.
test('a large snapshot is written during a sync, and is not finished if that sync fails', async () => {
  const store = await openLogStore({ disk: new MemoryDisk(), identity: IDENTITY });
  const writer = await store.createSnapshot(snapshotAt(9, 2));
  const sync = Promise.withResolvers<void>();
  const spy = vi.spyOn(MemoryFile.prototype, 'sync').mockReturnValueOnce(sync.promise);
  onTestFinished(() => spy.mockRestore());
  await writer.write(new Uint8Array(11 * 1024 * 1024));
  expect(spy).toHaveBeenCalledOnce();
  sync.reject(new Error('EIO'));
  await expect(writer.finish()).rejects.toThrow('EIO');
  await writer.abort();
  expect(store.newestSnapshot).toBeNull();
  await store.close();
});
