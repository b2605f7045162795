// The checksums of the applied position and the undo journal (src/etcd/kv/lmdb/journal.ts) across a rollback and an upgrade.

import { expect, test } from 'vitest';
import { Table } from '../../../src/etcd/kv/backend/backend.ts';
import { Overlay } from '../../../src/etcd/kv/backend/overlay.ts';
import * as current from '../../../src/etcd/kv/lmdb/environment.ts';
import { systemDatabaseHost } from '../../../src/etcd/kv/lmdb/system-host.ts';
import { testDirectory } from '../../support/directories.ts';
import { bytes } from '../../support/kv-commands.ts';
import { buildReleased, hasHistory, LAST_RELEASE, RELEASED } from '../../support/released.ts';

function layer(value: string): Overlay {
  const changes = new Overlay();
  changes.put(Table.LIVE, bytes('key'), bytes(value), false);
  return changes;
}

test.runIf(hasHistory()).each(RELEASED.slice(1))(
  'a database that %s left in the middle of a command opens',
  async commit => {
    const older: typeof current = await import(await buildReleased(commit, 'kv/lmdb/environment'));
    const path = testDirectory();
    const turns = commit === LAST_RELEASE ? [older, current, older, current] : [older, current];
    for (const [index, release] of turns.entries()) {
      const environment = release.openNewest(path, {
        host: systemDatabaseHost,
        mapBytes: 2 ** 24,
        viewsMax: 4,
      });
      const found = environment.view();
      expect(environment.position().index).toBe(index);
      if (index > 0) expect(found.get(Table.LIVE, bytes('key'))).toEqual(bytes(`${index}`));
      found.release();
      await environment.write(layer(`${index + 1}`), { term: 1, index: index + 1 });
      const before = environment.view();
      await environment.writePart(layer('unfinished'), before);
      before.release();
      await environment.release();
    }
  },
);
