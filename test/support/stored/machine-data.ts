// The samples named `machines`: two killed nodes, one with objectMachine() and one with sqliteDatabase(). Their logs have
// random numbers, idempotency keys, and commands to which later releases give another effect.

import { join } from 'node:path';
import type { Library } from './lagging-data.ts';

interface Account {
  cents: number;
  readonly code: number;
}

interface Bank {
  readonly accounts: Map<string, Account>;
}

/** Opens both nodes with the library of any release. */
export async function openMachines(library: Library, directory: string) {
  const settings = (name: string) => ({
    id: 1,
    peers: { 1: 'node-1:7000' },
    storage: library.fileStorage(join(directory, name)),
    transport: library.memoryTransport(new library.MemoryNetwork({ schedule: setImmediate })),
    logger: {},
  });
  let kept: Account | undefined;
  const machine = library.objectMachine({
    state: { accounts: new Map() } as Bank,
    commands: {
      open({ accounts }: Bank, { name }: { name: string }, { random }) {
        accounts.set(name, { cents: 0, code: random() });
        return accounts.get(name)!.code;
      },
      overdraw({ accounts }: Bank) {
        accounts.get('ada')!.cents -= 5;
        throw new Error('overdrawn');
      },
      keep: ({ accounts }: Bank) => void (kept = accounts.get('ada')),
      depositThroughKept: () => (kept!.cents += 7),
    },
  });
  const objects = await library.createNode({ ...settings('objects'), machine });
  const sql = await library.createNode({ ...settings('sql'), machine: library.sqliteDatabase() });
  const db = library.database(sql);
  await Promise.all([objects.ready, sql.ready]);

  const openAccount = () => objects.propose({ type: 'open', name: 'ada' }, { key: 'first' });
  const addUser = () =>
    db.transaction(
      tx => tx.get('INSERT INTO users (code) VALUES (hex(randomblob(8))) RETURNING *'),
      {
        key: 'first',
      },
    );
  return {
    async write(): Promise<void> {
      await openAccount();
      await objects.propose({ type: 'overdraw' }).catch(() => {});
      await objects.propose({ type: 'keep' });
      await objects.propose({ type: 'depositThroughKept' }).catch(() => {});
      await db.exec(`CREATE TABLE users (id INTEGER PRIMARY KEY, code TEXT);
        CREATE TABLE keys (user INTEGER REFERENCES users (id) ON DELETE CASCADE)`);
      await addUser();
      await db.run('INSERT INTO keys VALUES (1)');
      const replaceUser = `PRAGMA foreign_keys = OFF; BEGIN; DELETE FROM users;
        INSERT INTO users (code) VALUES (hex(randomblob(8))); COMMIT; PRAGMA foreign_keys = ON`;
      await db.exec(replaceUser).catch(() => {});
    },
    /** The states, and the answers to retries of the commands with keys. */
    read: async () => ({
      retries: [await openAccount(), await addUser()],
      accounts: await objects.read(({ state }) => structuredClone([...state.accounts])),
      users: await db.all('SELECT * FROM users'),
      keys: await db.all('SELECT * FROM keys'),
    }),
    async [Symbol.asyncDispose](): Promise<void> {
      await Promise.all([objects.kill(), sql.kill()]);
    },
  };
}
