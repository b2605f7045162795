// One node of a bank on sqliteDatabase(), which its parent calls over IPC. Version 2 adds a column, and fills it with random text.

import { randomUUID } from 'node:crypto';
import { subscribe } from 'node:diagnostics_channel';
import { StatementSync } from 'node:sqlite';
import { createNode, fileStorage, tcpTransport } from 'kontiki';
import { database, sqliteDatabase } from 'kontiki/sqlite';
import { correctClocks, stopWithClocks } from './stopped-clocks.mjs';

const { id, peers, directory, version, thread, leaseReads } = JSON.parse(process.argv[2]);
const MIGRATIONS = [
  `CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL);
   INSERT INTO accounts VALUES (0, 0), (1, 0);
   CREATE TABLE transfers (number INTEGER NOT NULL, source DEFAULT 0 REFERENCES accounts ON DELETE CASCADE)`,
  'ALTER TABLE transfers ADD COLUMN at TEXT',
].slice(0, version);
const RENAME = 'ALTER TABLE next RENAME TO accounts';
const REBUILD = `PRAGMA foreign_keys = OFF;
  CREATE TABLE next (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL, rebuilt);
  INSERT INTO next (id, balance) SELECT id, balance FROM accounts; DROP TABLE accounts; ${RENAME}`;

const sockets = new Set();
let isCutOff = false;
for (const side of ['client', 'server'])
  subscribe(`net.${side}.socket`, ({ socket }) => {
    sockets.add(socket.on('close', () => sockets.delete(socket)));
    if (isCutOff) queueMicrotask(() => socket.destroy());
  });

const node = await createNode({
  id,
  peers,
  machine: sqliteDatabase(),
  snapshotCount: 200,
  trailingEntries: 50,
  compareMs: 500,
  thread,
  leaseReads,
  storage: fileStorage(directory),
  transport: tcpTransport(),
});
node.closed.then(() => process.exit(0));
process.on('SIGTERM', () => node.close());
process.on('disconnect', () => process.exit(1));
const db = database(node);
const migrated = (async () => {
  // A fault may hit the migration. A service would then exit, and be started again.
  while (await node.ready.then(migrate).catch(() => !node.isClosing));
})();

function migrate() {
  return db.transaction(
    async tx => {
      const { user_version: applied } = await tx.get('PRAGMA user_version');
      for (const script of MIGRATIONS.slice(applied)) await tx.exec(script);
      if (applied < version) await tx.run(`PRAGMA user_version = ${version}`);
    },
    { holdMs: 60_000 },
  );
}

async function transfer(tx, number) {
  const { balance } = await tx.get('SELECT balance FROM accounts WHERE id = 1');
  await tx.run('UPDATE accounts SET balance = iif(id, 1, -1) * ?', balance + 1);
  const { lastInsertRowid } = await tx.run('INSERT INTO transfers (number) VALUES (?)', number);
  if (version >= 2)
    await tx.run('UPDATE transfers SET at = ? WHERE rowid = ?', randomUUID(), lastInsertRowid);
  return lastInsertRowid;
}

/** Repeats a call that has certainly had no effect. */
async function retrying(call) {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (error.outcome !== 'not-applied' || node.isClosing) throw error;
    }
  }
}

/** Reads the number of transfers three times in a row. */
async function page() {
  const { balance: first } = await db.get('SELECT balance FROM accounts WHERE id = 1');
  const { count } = await db.get('SELECT count(*) AS count FROM transfers');
  const { balance: last } = await db.get('SELECT balance FROM accounts WHERE id = 1');
  return [first, count, last];
}

let held;
const calls = {
  transfer: number =>
    migrated.then(() => db.transaction(tx => transfer(tx, number), { key: `transfer-${number}` })),
  isLeader: () => node.isLeader,
  page: () => migrated.then(page),
  /** Stops the process as soon as it has a lease that would serve a read. */
  async stopWithLease() {
    while (!Number.isFinite(node.driver.leaseCell.readIndex)) await page();
    stopWithClocks();
  },
  correctClocks,
  state: async () => ({
    balances: await db.all('SELECT balance FROM accounts'),
    transfers: await db.all('SELECT rowid, * FROM transfers'),
  }),
  /** Resolves once a transaction is open, whose commit would spoil the bank. */
  hold: () =>
    retrying(
      () =>
        new Promise((isOpen, failed) => {
          const { promise, resolve: commit } = Promise.withResolvers();
          const ended = db.transaction(tx =>
            transfer(tx, -1)
              .then(() => isOpen())
              .then(() => promise),
          );
          ended.catch(failed);
          held = { commit, ended };
        }),
    ),
  commitHeld() {
    held.commit();
    return held.ended.then(
      () => 'committed',
      ({ outcome }) => outcome,
    );
  },
  cutOff(isOn) {
    isCutOff = isOn;
    if (isOn) for (const socket of sockets) socket.destroy();
  },
  rebuild: () => retrying(() => db.exec(REBUILD)),
  isRebuilt: async () => 'rebuilt' in (await db.get('SELECT * FROM accounts')),
  /** The holder runs the statement in its draft first. */
  crashInRebuild(atRun) {
    const { run } = StatementSync.prototype;
    let runs = 0;
    StatementSync.prototype.run = function (...values) {
      if (this.sourceSQL === RENAME && ++runs === atRun) process.kill(process.pid, 'SIGKILL');
      return run.apply(this, values);
    };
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
