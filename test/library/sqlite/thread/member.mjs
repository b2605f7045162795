// One member of joinCluster() with the default thread, certificates and continuous backup, which its parent calls over IPC.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { backupDirectory, joinCluster } from 'kontiki';
import { database, sqliteDatabase } from 'kontiki/sqlite';

const { id, peers, directory } = JSON.parse(process.argv[2]);
const beside = name => join(directory, '..', name);
const node = await joinCluster({
  name: 'threads',
  machine: sqliteDatabase(),
  dataDir: directory,
  peers: Object.values(peers),
  address: peers[id],
  tls: { caFile: beside('ca.pem'), certFile: beside('node.pem'), keyFile: beside('node.key') },
  backups: { store: backupDirectory(beside('backups')), everyMs: 3_600_000, continuous: true },
  electionMs: 2000,
  requestTimeoutMs: 30_000,
  logger: { info: console.error, warn: console.error, error: console.error },
});
process.on('disconnect', () => process.exit(1));
const db = database(node);

const calls = {
  isLeader: () => node.isLeader,
  isReady: () => node.health().isReady,
  term: () => node.report().raft.currentTerm,
  exec: sql => db.exec(sql),
  count: async () => (await db.get('SELECT count(*) AS count FROM t')).count,
  /** Creates the file, and blocks the main thread for this long and until the file is gone. */
  block(ms, file) {
    const cell = new Int32Array(new SharedArrayBuffer(4));
    writeFileSync(file, '');
    Atomics.wait(cell, 0, 0, ms);
    while (existsSync(file)) Atomics.wait(cell, 0, 0, 20);
  },
};
process.on('message', async ({ call, name, args }) => {
  try {
    process.send({ call, value: await calls[name](...args) });
  } catch (error) {
    process.send({ call, error: error.message });
  }
});
process.send({ call: 0 });
