// One node of a bank, which its parent calls over IPC. Version 2 adds a column, and fills it once the schema has it.

import { createNode, fileStorage, tcpTransport } from 'kontiki';
import { sqliteMachine } from 'kontiki/sqlite';

const { id, peers, directory, version, thread } = JSON.parse(process.argv[2]);
const MIGRATIONS = [
  `CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL);
   INSERT INTO accounts VALUES (0, 0), (1, 0);
   CREATE TABLE transfers (number INTEGER NOT NULL, receipt BLOB NOT NULL)`,
  'ALTER TABLE transfers ADD COLUMN at TEXT',
];

const machine = sqliteMachine({
  migrations: MIGRATIONS.slice(0, version),
  commands: {
    transfer(db, { number, bytes }, { schemaVersion }) {
      db.exec('UPDATE accounts SET balance = balance + 2 * id - 1');
      const insert = db.prepare('INSERT INTO transfers (number, receipt) VALUES (?, zeroblob(?))');
      const { lastInsertRowid } = insert.run(number, bytes);
      if (schemaVersion >= 2)
        db.prepare('UPDATE transfers SET at = datetime() WHERE rowid = ?').run(lastInsertRowid);
      return lastInsertRowid;
    },
  },
});
const node = await createNode({
  id,
  peers,
  machine,
  snapshotCount: 200,
  trailingEntries: 50,
  compareMs: 500,
  thread,
  storage: fileStorage(directory),
  transport: tcpTransport(),
});
node.closed.then(() => process.exit(0));
process.on('SIGTERM', () => node.close());
process.on('disconnect', () => process.exit(1));

const calls = {
  transfer: (number, bytes) =>
    node.propose({ type: 'transfer', number, bytes }, { key: `transfer-${number}` }),
  isLeader: () => node.isLeader,
  state: () =>
    node.read(({ db, schemaVersion }) => ({
      schemaVersion,
      balances: db.prepare('SELECT balance FROM accounts').all(),
      transfers: db
        .prepare('SELECT rowid, * FROM transfers')
        .all()
        .map(({ receipt, ...row }) => row),
    })),
};
process.on('message', async ({ call, name, args }) => {
  try {
    process.send({ call, value: await calls[name](...args) });
  } catch (error) {
    process.send({ call, error: error.message });
  }
});
process.send({ call: 0 });
