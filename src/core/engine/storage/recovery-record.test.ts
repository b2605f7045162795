import { expect, test } from 'vitest';
import { FIRST_STATE, IDENTITY } from '../../../../test/core/conformance/storage-fixtures.ts';
import { MemoryDisk } from './memory/disk.ts';
import { openLogStore } from './open.ts';

const HEIR = { of: 77, birth: 5, index: 12 };

test('what a node was told of another cluster is there at its next start, in a file that older releases leave alone', async () => {
  const disk = new MemoryDisk({ name: 'data' });
  const open = () => openLogStore({ disk, identity: IDENTITY });
  const store = await open();
  await store.bootstrap(FIRST_STATE);
  const before = disk.peek('identity');
  await store.keepHeir(HEIR);
  await store.close();
  disk.crash();
  expect(disk.peek('identity')).toEqual(before);
  const again = await open();
  expect(again.identity.heir).toEqual(HEIR);
  await again.keepHeir(null);
  await again.close();
  disk.crash();
  const last = await open();
  expect(last.identity.heir).toBe(null);
  await last.keepHeir(HEIR);
  await last.close();
  disk.poke('followed', 9, Uint8Array.of(0x39));
  await expect(open()).rejects.toThrow(/data\/followed is damaged.*or remove the file/);
});
