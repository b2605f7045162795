import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { removeDirectory, temporaryDirectory } from '../../../test/support/process-ports.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { openDatabase } from '../../kv/lmdb/open.ts';
import { systemDatabaseHost } from '../../kv/lmdb/system-host.ts';
import { STATE_MARK, stateMarkData } from '../../replica/driver/apply/state-mark.ts';
import { REVISION_BUMP, restoredRevision } from '../backup/location.ts';
import { databaseHistory, revisionBumpAt } from './salvage-database.ts';

const NOW = Date.UTC(2027, 0, 1);

test('a salvage skips a billion revisions, but not past what a later restore would choose', () => {
  expect(revisionBumpAt(500, NOW)).toBe(REVISION_BUMP);
  const restored = restoredRevision(500, NOW);
  const salvaged = restored + revisionBumpAt(restored, NOW + 60_000);
  expect(salvaged).toBeGreaterThan(restored + 1_000_000);
  expect(restoredRevision(restored, NOW + 61_000)).toBeGreaterThan(salvaged);
});

test('a database in which a read has found damage still shows what it has applied', async () => {
  const dir = temporaryDirectory();
  onTestFinished(() => removeDirectory(dir));
  const mark = { index: 4, term: 2, value: 77 };
  const applied = { index: 9, term: 2 };
  const kv = new KvMachine(await openDatabase(systemDatabaseHost, dir, () => {}));
  kv.commit(applied, new Map([[STATE_MARK, stateMarkData(mark)]]));
  await kv.close();
  writeFileSync(join(dir, 'state-1', 'damaged'), 'a record is damaged');
  expect(await databaseHistory(systemDatabaseHost, dir)).toMatchObject({
    committed: [mark, applied],
    marks: [mark],
  });
});
