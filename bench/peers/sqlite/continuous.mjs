// One node with sqliteDatabase() and a backup directory.

import { randomUUID } from 'node:crypto';
import {
  backupDirectory,
  createNode,
  fileStorage,
  tcpTransport,
} from '../../../dist/node/index.js';
import { database, sqliteDatabase } from '../../../dist/sqlite/index.js';

const CALLERS = 64;

export async function open({ id, peers, directory, location, continuous }) {
  let isBackedUp = false;
  const info = text => {
    isBackedUp ||= text.startsWith('saved a backup');
    if (text.includes('the stored log:')) console.error(text);
  };
  const node = await createNode({
    id,
    peers,
    machine: sqliteDatabase(),
    storage: fileStorage(directory),
    transport: tcpTransport(),
    backups: { store: backupDirectory(location), everyMs: 86_400_000, continuous },
    logger: { info, warn() {}, error: console.error },
  });
  const db = database(node);
  return {
    ready: () => node.ready,
    isLeader: () => node.isLeader,
    isBackedUp: () => isBackedUp,
    /** Resolves to the transactions per second. */
    async insert(count) {
      await db.exec('CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, customer, cents)');
      const began = performance.now();
      let left = count;
      const call = async () => {
        while (left-- > 0)
          await db.run('INSERT INTO orders VALUES (NULL, ?, ?)', randomUUID(), left);
      };
      await Promise.all(Array.from({ length: CALLERS }, call));
      return (1000 * count) / (performance.now() - began);
    },
    rows: async () => (await db.values('SELECT count(*) FROM orders'))[0][0],
    closeNode: () => node.close(),
    peakMb: () => (1024 * process.resourceUsage().maxRSS) / 1e6,
  };
}
