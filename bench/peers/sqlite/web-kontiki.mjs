// A replica of the web application with its node, from this build or another.

import { join } from 'node:path';
import { drizzle } from 'drizzle-orm/libsql';
import * as columns from 'drizzle-orm/sqlite-core';
import { webCalls } from './web.mjs';

export async function open({ library, id, peers, listen, directory, thread, leaseReads }) {
  const { createNode, fileStorage, tcpTransport } = await import(library);
  const { database, libsqlClient, sqliteDatabase, withRequest } = await import(
    join(library, '../../sqlite/index.js')
  );
  const node = await createNode({
    id,
    peers,
    storage: fileStorage(directory),
    transport: tcpTransport({ listen }),
    thread,
    ...(leaseReads !== undefined && { leaseReads }),
    machine: sqliteDatabase(),
  });
  const inScope = run => withRequest(node, run);
  return {
    ...webCalls({
      plain: database(node),
      drizzle: drizzle({ client: libsqlClient(node) }),
      table: columns.sqliteTable,
      columns,
      inScope,
    }),
    ready: () => node.ready,
    isLeader: () => node.isLeader,
  };
}
