// A replica of the web application with its node, from this build or another.

import { join } from 'node:path';
import { drizzle } from 'drizzle-orm/libsql';
import * as columns from 'drizzle-orm/sqlite-core';
import { ownDrizzleOf } from './own-drizzle.mjs';
import { webCalls } from './web.mjs';

export async function open({ library, id, peers, listen, directory, thread = false }) {
  const { createNode, fileStorage, tcpTransport } = await import(library);
  const { database, libsqlClient, sqliteDatabase, withRequest } = await import(
    join(library, '../../sqlite/index.js')
  );
  const own = await ownDrizzleOf(library);
  const node = await createNode({
    id,
    peers,
    storage: fileStorage(directory),
    transport: tcpTransport({ listen }),
    thread,
    machine: sqliteDatabase(),
  });
  const inScope = withRequest && (run => withRequest(node, run));
  return {
    ...webCalls({
      plain: database(node),
      // Release 0.7 has only its own driver.
      drizzle: libsqlClient ? drizzle({ client: libsqlClient(node) }) : own.drizzle(node),
      table: columns.sqliteTable,
      columns,
      inScope,
    }),
    ready: () => node.ready,
    isLeader: () => node.isLeader,
  };
}
