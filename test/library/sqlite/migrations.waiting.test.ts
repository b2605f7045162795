// Migrations and new commands of a SQLite state machine, in rolling updates on real files.

import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  type Database,
  type SqliteContext,
  sqliteMachine,
} from '../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { until } from '../../support/process-wait.ts';
import {
  balances,
  bank,
  bankWithNotes,
  COMMANDS,
  FIRST,
  FileCluster,
  SECOND,
  TRANSFER,
} from './bank.ts';

const NOTE = { type: 'note', id: 'a', text: 'hello' } as const;
const SOON = { timeoutMs: 1000 };
const notes = ({ db }: { db: Database }) => db.prepare('SELECT note FROM accounts').all();

/** The error of a call that waits for a migration. An election after a restart can use up an attempt's time. */
function refusalOf(call: () => Promise<unknown>) {
  const attempt = async () => {
    const error = await call().then(
      () => new Error('the call has succeeded'),
      error => error,
    );
    return ['TIMEOUT', 'NO_LEADER'].includes(error.code) ? null : error;
  };
  return until('the cluster has a leader', attempt, 60_000);
}

/** A second version whose old command uses the new column. */
const careless = (checksSchema = false) =>
  sqliteMachine({
    migrations: [FIRST, SECOND],
    commands: {
      ...COMMANDS,
      transfer(db: Database, command: typeof TRANSFER, { schemaVersion }: SqliteContext) {
        try {
          if (!checksSchema || schemaVersion >= 2)
            db.exec("SELECT 1; UPDATE accounts SET note = 'moved'");
        } catch {
          // Catching the error must not hide it.
        }
        return COMMANDS.transfer(db, command);
      },
    },
  });

async function filled(): Promise<FileCluster> {
  const cluster = new FileCluster();
  await cluster.startAll();
  await cluster.fill(1);
  return cluster;
}

const REBUILT = [
  'CREATE TABLE users (id INTEGER PRIMARY KEY); CREATE TABLE posts (author REFERENCES users ON DELETE CASCADE)',
  'INSERT INTO users VALUES (1), (2); INSERT INTO posts VALUES (1), (2)',
  `PRAGMA foreign_keys=OFF;--> statement-breakpoint
   CREATE TABLE next (id INTEGER PRIMARY KEY, plan); INSERT INTO next SELECT id, 1 FROM users;
   DROP TABLE users; ALTER TABLE next RENAME TO users; PRAGMA foreign_keys=ON;`,
  'DELETE FROM users WHERE id = 2',
];
const rebuilding = (migrations: string[]) => () =>
  sqliteMachine({ migrations, commands: { nothing() {} } });
const authors = ({ db }: { db: Database }) =>
  db.prepare('SELECT author FROM posts', { returnArrays: true, readBigInts: true }).all();

describe('migrations', { timeout: 180_000 }, () => {
  test('rebuild a table with foreign keys off, which are on again for the next one', async () => {
    const cluster = new FileCluster();
    cluster.machine = rebuilding(REBUILT);
    for (const node of await cluster.startAll()) expect(await node.read(authors)).toEqual([[1n]]);
  });

  test('name their mistakes before the node starts', () => {
    const migrating = (script: string) => rebuilding([...REBUILT.slice(0, 2), script]);
    expect(migrating('SELECT 1; DROP TABLE users')).toThrow(
      /PRAGMA foreign_keys = OFF. It stops at `DROP TABLE users`/,
    );
    expect(migrating('PRAGMA foreign_keys = OFF; DELETE FROM users')).toThrow(
      'rows of posts refer to missing rows of users',
    );
    expect(migrating(`SELECT '${'x'.repeat(17e6)}'`)).toThrow(
      /migration 3 has \d+ bytes, but the limit is/,
    );
  });

  test('the first read after a migration has the new column', async () => {
    const cluster = await filled();
    const rows = ({ db }: { db: Database }) => [
      ...db.prepare('SELECT * FROM accounts LIMIT 1').all(),
      db.prepare('SELECT * FROM accounts').get(),
    ];
    cluster.machine = bankWithNotes;
    for (const id of [1, 2, 3]) await (await cluster.restart(id)).read(rows);
    await cluster.node(1).session().propose(NOTE);
    expect(await cluster.node(1).read(rows)).toMatchObject([{ note: 'hello' }, { note: 'hello' }]);
  });

  test('a migration and its command wait for the last node, and then allow no rollback', async () => {
    const cluster = await filled();
    cluster.machine = bankWithNotes;
    const first = await cluster.restart(1);
    await cluster.restart(2);
    const early = { code: 'VERSION_AHEAD', outcome: 'not-applied' };
    const refusal = await refusalOf(() => first.propose(NOTE, SOON));
    expect(refusal).toMatchObject(early);
    expect(refusal.message).toMatch(/node (2, )?3 has not started with the same migrations/);
    expect(await refusalOf(() => first.read(notes, SOON))).toMatchObject(early);
    expect(await first.propose(TRANSFER)).toBe(98);
    expect(await first.read(({ schemaVersion }) => schemaVersion)).toBe(1);
    const waiting = Promise.all([first.propose(NOTE), first.read(notes)]);
    await cluster.restart(3);
    expect((await waiting)[0]).toBe(1);
    expect(await cluster.node(3).read(notes)).toEqual([{ note: 'hello' }, { note: null }]);
    await cluster.stop(3);
    cluster.machine = bank;
    await expect(cluster.start(3)).rejects.toThrow(
      /applied 2 migrations, but this program has only 1/,
    );
    cluster.machine = () => bankWithNotes(`${SECOND} NOT NULL DEFAULT ''`);
    await expect(cluster.start(3)).rejects.toThrow(/migration 2 of this program differs/);
    cluster.machine = () => bankWithNotes(`\r\n  ${SECOND.replaceAll(' ', '\t')}`);
    expect(await (await cluster.start(3)).propose(NOTE)).toBe(1);
  });

  test('no call goes ahead of a migration that waits for no other node', async () => {
    const cluster = new FileCluster({}, [1]);
    await cluster.startAll();
    await cluster.fill(0);
    await cluster.stop();
    cluster.machine = () => bankWithNotes('UPDATE accounts SET balance = 10 * balance');
    const node = await cluster.start(1);
    const read = node.read(({ schemaVersion }) => schemaVersion);
    const written = node.propose(TRANSFER);
    await node.ready;
    expect(node.localRead(({ schemaVersion }) => schemaVersion)).toBe(2);
    expect([await read, await written]).toEqual([2, 999]);
  });

  test('a new member gets a copy, and so never runs an edited command on old entries', async () => {
    const cluster = await filled();
    const commands = { ...COMMANDS, transfer: () => 0 };
    cluster.machine = () => sqliteMachine({ migrations: [FIRST], commands });
    const added = await cluster.start(4, { join: true });
    await (await cluster.leader()).members.add(4, { address: cluster.options(4).peers[4]! });
    expect(await added.read(balances)).toEqual({ a: 99, b: 101 });
  });

  test('an update can be rolled back until the last node has it', async () => {
    const cluster = await filled();
    cluster.machine = bankWithNotes;
    for (const id of [1, 2]) await cluster.restart(id);
    cluster.machine = bank;
    for (const id of [1, 2]) await cluster.restart(id);
    expect(await cluster.node(1).propose(TRANSFER)).toBe(98);
    expect(await cluster.node(3).read(({ schemaVersion }) => schemaVersion)).toBe(1);
  });

  test('a new command without a migration waits for all nodes too', async () => {
    const cluster = await filled();
    const commands = { ...COMMANDS, note: () => 7 };
    cluster.machine = () => sqliteMachine({ migrations: [FIRST], commands });
    for (const id of [1, 2]) await cluster.restart(id);
    expect((await refusalOf(() => cluster.node(1).propose(NOTE, SOON))).code).toBe('VERSION_AHEAD');
    await cluster.restart(3);
    expect(await cluster.node(1).propose(NOTE)).toBe(7);
  });

  test('a migration that fails on the data changes nothing, is reported, and can be corrected', async () => {
    const cluster = await filled();
    const failing = `${SECOND}; CREATE UNIQUE INDEX one ON accounts (length(id))`;
    cluster.machine = () => bankWithNotes(failing);
    for (const id of [1, 2, 3]) await cluster.restart(id);
    const problem = await until('it is reported', () =>
      cluster
        .node(1)
        .health()
        .problems.find(({ name }) => name === 'MIGRATION_PENDING'),
    );
    expect(problem.detail).toMatch(/migration 2 fails: UNIQUE constraint failed/);
    const refusal = await refusalOf(() => cluster.node(2).propose(NOTE, SOON));
    expect(refusal.message).toMatch(/migration 2 fails/);
    expect(await cluster.node(2).propose(TRANSFER)).toBe(98);
    cluster.machine = bankWithNotes;
    cluster.log.length = 0;
    for (const id of [1, 2, 3]) await cluster.restart(id);
    expect(await cluster.node(2).propose(NOTE)).toBe(1);
    expect(cluster.log.filter(line => /^1 migration 2 fails/.test(line))).toEqual([]);
  });

  test('a migration that fails after it has filled a full-text index stops no node', async () => {
    const cluster = new FileCluster({}, [1]);
    await cluster.startAll();
    await cluster.fill(0);
    await cluster.stop();
    const failing = `CREATE VIRTUAL TABLE f USING fts5(id); INSERT INTO f SELECT id FROM accounts;
      UPDATE accounts SET balance = -1`;
    cluster.machine = () => bankWithNotes(failing);
    const node = await cluster.start(1);
    expect(await node.propose(TRANSFER)).toBe(99);
    expect(cluster.log.join()).toMatch(/migration 2 fails: CHECK/);
  });

  test('a database that no node has made is refused, because the other nodes lack its rows', async () => {
    const cluster = new FileCluster({}, [1]);
    mkdirSync(dirname(cluster.file(1)), { recursive: true });
    const mine = new (sqlite().DatabaseSync)(cluster.file(1));
    mine.exec('CREATE TABLE mine (v)');
    await expect(cluster.start(1)).rejects.toThrow(/STORAGE_MISMATCH.*no node has made/);
    expect(mine.prepare('SELECT name FROM sqlite_schema').all()).toEqual([{ name: 'mine' }]);
    mine.close();
  });

  test('an old command that needs the new schema stalls the updated node, and no node diverges', async () => {
    const cluster = await filled();
    cluster.machine = careless;
    const updated = await cluster.restart(1);
    await expect(updated.propose(TRANSFER, SOON)).rejects.toMatchObject({ outcome: 'not-applied' });
    await using session = cluster.node(2).session();
    expect(await session.propose(TRANSFER)).toBe(98);
    // It fetches a copy instead of stopping if a busy machine delays the follower's statuses.
    const hasCopy = () => cluster.log.includes('1 this node serves calls again');
    await until('node 1 ends its stall', () => updated.report().state !== 'running' || hasCopy());
    const reason = /needs a migration after number 1.*schemaVersion/;
    expect(cluster.log.find(line => /^1 .*has stalled/.test(line))).toMatch(reason);
    if (!hasCopy()) await expect(updated.closed).rejects.toThrow(reason);
    cluster.machine = () => careless(true);
    expect(await (await cluster.restart(1)).read(balances)).toEqual({ a: 98, b: 102 });
  });

  test('after a stop of all nodes such a command waits, and a new member does not replay its old uses', async () => {
    const cluster = await filled();
    await cluster.node(3).read(balances);
    await cluster.stop();
    cluster.machine = careless;
    const [first] = await Promise.all([cluster.start(1), cluster.start(2)]);
    const waiting = first.propose(TRANSFER);
    await first.read(balances);
    await cluster.start(3);
    expect(await waiting).toBe(98);
    for (const id of [1, 2, 3]) await cluster.restart(id);
    const added = await cluster.start(4, { join: true });
    await (await cluster.leader()).members.add(4, { address: cluster.options(4).peers[4]! });
    expect(await added.read(balances)).toEqual({ a: 98, b: 102 });
  });
});
