// One node with sqliteDatabase(), Drizzle and the default settings.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { drizzle } from 'drizzle-orm/libsql';
import * as columns from 'drizzle-orm/sqlite-core';
import { SCHEMA } from './bank.mjs';
import { drizzleCalls } from './drizzle.mjs';

const THIS_BUILD = join(import.meta.dirname, '../../../dist/node/index.js');

export async function open({ id, peers, directory, importFrom, library = THIS_BUILD }) {
  const { createNode, fileStorage, tcpTransport } = await import(library);
  const { database, libsqlClient, sqliteDatabase } = await import(
    join(library, '../../sqlite/index.js')
  );
  // Resets the peak of memory, which loading Drizzle has set.
  writeFileSync('/proc/self/clear_refs', '5');
  const node = await createNode({
    id,
    peers,
    storage: fileStorage(directory),
    transport: tcpTransport(),
    machine: sqliteDatabase({ importFrom }),
  });
  const db = drizzle({ client: libsqlClient(node) });
  return {
    ...drizzleCalls(db, columns.sqliteTable, columns),
    ready: () => node.ready,
    isLeader: () => node.isLeader,
    cpuMs: () => (process.cpuUsage().user + process.cpuUsage().system) / 1000,
    slicesMs: () => [],
    setUp: () => database(node).exec(SCHEMA),
    /** Null until this node has the state. */
    files: () =>
      database(node)
        .get('SELECT max(rowid) AS count FROM files')
        .catch(() => null),
    peakMb: () =>
      (1024 * /VmHWM:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]) / 1e6,
  };
}
