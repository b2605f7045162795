import fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../../test/support/directories.ts';
import { removeDirectory } from '../../../test/support/process-ports.ts';
import { systemClock } from '../base/system-clock.ts';
import { ORIGIN } from '../engine/raft/types.ts';
import { EMPTY_CONFIG } from '../members/address-book.ts';
import { startMember } from './start.ts';
import { fileStorage } from './system-storage.ts';

function directory() {
  const dir = testDirectory();
  const storage = fileStorage(dir);
  const start = (clusterId: number, freeBytes = 1e9) =>
    startMember({
      clock: systemClock,
      random: Math.random,
      log() {},
      autoRepair: false,
      openStore: () =>
        storage.open({ clusterId, nodeId: 1, birth: clusterId }, { trailingEntries: 0, log() {} }),
      configuredIds: () => ({ clusterId, nodeId: 1 }),
      measureSetAside: async () => ({ ...(await storage.measureSetAside!()), freeBytes }),
      openDamaged: storage.openDamaged!,
      connect: expect.unreachable as never,
      launch: store => store,
    });
  return { dir, start };
}

test.each([
  [0, 2],
  [1, 1],
])('a log without entries in term %i ends up with identity %i', async (currentTerm, expected) => {
  const { start } = directory();
  const first = await start(1);
  const snapshot = { last: ORIGIN, config: EMPTY_CONFIG, configIndex: 0 };
  await first.bootstrap({
    hardState: { currentTerm, votedFor: 0, commitIndex: 0 },
    snapshot,
    entries: [],
  });
  await first.close();
  const second = await start(2);
  await second.close();
  expect(second.identity).toMatchObject({ clusterId: expected, birth: expected });
});

test('a repair without room names the folder to delete, and starts once it is gone', async () => {
  const { dir, start } = directory();
  const folder = join(dir, 'damaged-1');
  fs.mkdirSync(join(folder, 'db'), { recursive: true });
  fs.writeFileSync(join(folder, 'db', 'data'), crypto.getRandomValues(new Uint8Array(50_000)), {
    flush: true,
  });
  await (await start(1)).close();
  await expect(start(1, 100)).rejects.toMatchObject({
    code: 'STORAGE_FULL',
    message: expect.stringContaining(folder),
  });
  removeDirectory(folder);
  await (await start(1, 100)).close();
});
