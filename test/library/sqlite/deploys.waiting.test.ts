// Careless releases of a SQLite state machine, on real files.

import { randomUUID } from 'node:crypto';
import { cpSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { backupDirectory } from '../../../src/library/entry/index.ts';
import { type Database, sqliteMachine } from '../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { testCluster } from '../../../src/verify/testing/index.ts';
import { until } from '../../support/process-wait.ts';
import { balances, bank, COMMANDS, FIRST, FileCluster, SECOND, TRANSFER } from './bank.ts';

/** The bank, whose transfers call this first. */
const bankWith =
  (before: (db: Database) => unknown, migrations = [FIRST]) =>
  () =>
    sqliteMachine({
      migrations,
      commands: {
        ...COMMANDS,
        transfer: (db, command: typeof TRANSFER) => {
          before(db);
          return COMMANDS.transfer(db, command);
        },
      },
    });

async function filled(ids = [1, 2, 3]): Promise<FileCluster> {
  const cluster = new FileCluster({ compareMs: 500 }, ids);
  await cluster.startAll();
  await cluster.fill(1);
  for (const id of ids) await cluster.node(id).read(balances);
  return cluster;
}

const balancesOn = (cluster: FileCluster, id: number) =>
  until(`node ${id} serves`, () => cluster.node(id).read(balances), 60_000);

/** Cuts node 3 off once it has the migration in its log, so that node 2 restores the majority first. */
async function delayCopyOfNode3(cluster: FileCluster): Promise<void> {
  const migrated = '1 the schema has reached migration 2';
  await until('node 1 has migrated', () => cluster.log.includes(migrated), 60_000);
  const committed = cluster.node(1).report().raft.commitIndex;
  await until('node 3 has the entry', () => cluster.node(3).report().raft.last.index >= committed);
  cluster.network.cut(1, 3);
}

describe('a careless release', { timeout: 180_000 }, () => {
  test.each(['finished', 'undone'])(
    'that needs its new column too early keeps the quorum, and can be %s',
    async end => {
      const cluster = await filled();
      cluster.machine = bankWith(db => db.exec('UPDATE accounts SET note = NULL'), [FIRST, SECOND]);
      for (const id of [3, 2]) await cluster.restart(id);
      const session = cluster.node(1).session();
      for (let i = 0; i < 5; i++) await session.propose(TRANSFER);
      if (end === 'undone') cluster.machine = bank;
      for (const id of end === 'undone' ? [2, 3] : [1]) {
        await cluster.stop(id);
        await cluster.start(id);
      }
      if (end === 'finished') await delayCopyOfNode3(cluster);
      await balancesOn(cluster, 2);
      cluster.network.healAll();
      await cluster.node(2).session().propose(TRANSFER);
      for (const id of [1, 2, 3]) expect(await balancesOn(cluster, id)).toEqual({ a: 93, b: 107 });
    },
  );

  test('an edited row is reported, and a repair keeps it in a backup', async () => {
    const cluster = await filled();
    await cluster.stop(3);
    const db = new (sqlite().DatabaseSync)(cluster.file(3));
    db.exec("UPDATE accounts SET balance = 5 WHERE id = 'a'");
    db.close();
    const node = await cluster.start(3);
    // The pause before a pass is a multiple of the last slice's time, which is long on a busy machine.
    const alarm = await until('it is reported', () => node.health().alarms?.[0], 150_000);
    expect(alarm).toContain('the table accounts');
    await node.repair({ keep: 1 });
    expect([await balancesOn(cluster, 3), node.health().alarms]).toEqual([
      { a: 99, b: 101 },
      undefined,
    ]);
    const replaced = join(cluster.directory(3), 'replaced');
    const backups = {
      store: backupDirectory(replaced),
      restoreFrom: readdirSync(replaced)[0]!,
      rehearsal: true,
    };
    const [restored] = await new FileCluster({ backups }, [1]).startAll();
    expect(await restored!.read(balances)).toEqual({ a: 5, b: 101 });
  });

  test('a start names the command within which two processes have ended', async () => {
    const cluster = await filled([1]);
    const directory = cluster.directory(1);
    const copy = join(cluster.root, 'copy');
    const filter = (path: string) => !statSync(path).isSocket();
    cluster.machine = bankWith(() => cpSync(directory, copy, { recursive: true, filter }));
    await (await cluster.restart(1)).propose(TRANSFER);
    await cluster.restart(1);
    await cluster.stop(1);
    expect(cluster.log.join()).not.toContain('skipCommands');
    const putCopyBack = () => {
      rmSync(directory, { recursive: true });
      renameSync(copy, directory);
    };
    putCopyBack();
    await (await cluster.start(1)).read(balances);
    await cluster.stop(1);
    expect(cluster.log.join(), 'after one crash').not.toContain('skipCommands');
    putCopyBack();
    cluster.machine = bank;
    await cluster.start(1);
    expect(cluster.log.join()).toMatch(/index (\d+) of the type "transfer".*skipCommands: \[\1\]/);
  });

  test('a test cluster names the command that stores a random value', async () => {
    const machine = bankWith(db => db.prepare('INSERT INTO files VALUES (?)').run(randomUUID()));
    const run = async () => {
      const cluster = await testCluster(3, { machine });
      try {
        for (const id of ['a', 'b']) await cluster.propose({ type: 'open', id, balance: 9 });
        for (let i = 0; i < 3; i++) await cluster.propose(TRANSFER);
      } finally {
        await cluster.close();
      }
    };
    await expect(run()).rejects.toThrow(/"transfer".*the table files/);
  });
});
