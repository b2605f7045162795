import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import { STATE_MARK, stateMarkData } from '../../../core/engine/driver/apply/state-mark.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { openDatabase } from '../../kv/lmdb/open.ts';
import { systemDatabaseHost } from '../../kv/lmdb/system-host.ts';
import { databaseHistory } from './salvage-database.ts';

test('a database in which a read has found damage still shows what it has applied', async () => {
  const dir = testDirectory();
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
