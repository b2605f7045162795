// A replica of the web application with its node, from this build or another.

import { join } from 'node:path';
import * as columns from 'drizzle-orm/sqlite-core';
import { webCalls } from './web.mjs';

export async function open({ library, id, peers, directory }) {
  const { createNode, fileStorage, tcpTransport } = await import(library);
  const { database, sqliteDatabase, withRequest } = await import(
    join(library, '../../sqlite/index.js')
  );
  const { drizzle } = await import(join(library, '../../sqlite/drizzle.js'));
  const node = await createNode({
    id,
    peers,
    storage: fileStorage(directory),
    transport: tcpTransport(),
    machine: sqliteDatabase(),
  });
  const inScope = withRequest && (run => withRequest(node, run));
  return {
    ...webCalls({
      plain: database(node),
      drizzle: drizzle(node),
      table: columns.sqliteTable,
      columns,
      inScope,
    }),
    ready: () => node.ready,
    isLeader: () => node.isLeader,
  };
}
