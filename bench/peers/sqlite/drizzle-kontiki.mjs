// One node with sqliteDatabase(), Drizzle and the default settings.

import { readFileSync, writeFileSync } from 'node:fs';
import * as columns from 'drizzle-orm/sqlite-core';
import { createNode, fileStorage, tcpTransport } from '../../../dist/node/index.js';
import { drizzle } from '../../../dist/sqlite/drizzle.js';
import { sqliteDatabase } from '../../../dist/sqlite/index.js';
import { SCHEMA } from './bank.mjs';
import { drizzleCalls } from './drizzle.mjs';

export async function open({ id, peers, directory, importFrom }) {
  // Resets the peak of memory, which loading Drizzle has set.
  writeFileSync('/proc/self/clear_refs', '5');
  const node = await createNode({
    ...{ id, peers, storage: fileStorage(directory), transport: tcpTransport() },
    machine: sqliteDatabase({ importFrom }),
  });
  const db = drizzle(node);
  return {
    ...drizzleCalls(db, columns.sqliteTable, columns),
    ready: () => node.ready,
    isLeader: () => node.isLeader,
    setUp: () => db.$client.exec(SCHEMA),
    /** Null until this node has the state. */
    files: () => db.$client.get('SELECT max(rowid) AS count FROM files').catch(() => null),
    peakMb: () =>
      (1024 * /VmHWM:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]) / 1e6,
  };
}
