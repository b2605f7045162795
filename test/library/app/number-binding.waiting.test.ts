// The binding of an unedited application's whole numbers, which must stay the same for the life of a database.

import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { withBinder } from '../../../src/library/app/preload/number-binding.ts';
import { SQLITE3 } from '../../../src/library/sqlite/drivers/sqlite3/real-drivers.ts';
import { sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { bootstrapInFormat } from '../../support/older-format.ts';
import { until } from '../../support/process-wait.ts';
import { hasSqlite } from '../../support/requirements.ts';
import { BackedUpCluster } from '../sqlite/continuous/cluster.ts';
import { DatabaseCluster } from '../sqlite/database.ts';

const WHOLE = 4_711_000_000;
const [AS_DRIVER, AS_BEFORE] = [WHOLE, BigInt(WHOLE)];
const CREATE = 'CREATE TABLE t (a)';

/** The different ways in which the nodes bind a whole number. */
async function bindings(cluster: DatabaseCluster): Promise<unknown[]> {
  const ask = (id: number) => withBinder(cluster.sql(id), SQLITE3, async bind => bind(WHOLE));
  return [...new Set(await Promise.all([...cluster.nodes.keys()].map(ask)))];
}

async function finishUpgrade(cluster: DatabaseCluster): Promise<void> {
  for (const id of [...cluster.nodes.keys()]) await cluster.restart(id);
  const isFinished = () => [...cluster.nodes.values()].every(node => node.clusterFormat > 11);
  await until('the upgrade is finished', isFinished, 90_000);
}

async function restore(cluster: BackedUpCluster): Promise<void> {
  await cluster.stored(await cluster.write('INSERT INTO t VALUES (0)'));
  await cluster.stop();
  cluster.loseDisks();
  await cluster.startAll();
}

describe.runIf(hasSqlite())('the binding of whole numbers', { timeout: 120_000 }, () => {
  test("is the real driver's in a new or imported database, also after a restart and a restore", async () => {
    const [empty, imported] = [new BackedUpCluster([1, 2, 3]), new BackedUpCluster()];
    const importFrom = join(imported.root, 'old.db');
    const file = new (sqlite().DatabaseSync)(importFrom);
    file.exec('CREATE TABLE old (a)');
    file.close();
    imported.machine = () => sqliteDatabase({ importFrom });
    for (const cluster of [empty, imported]) {
      await cluster.withBackup(() => cluster.startAll());
      expect(await bindings(cluster), 'before the first write').toEqual([AS_DRIVER]);
      await cluster.write(CREATE);
      await cluster.restart(1);
      expect(await bindings(cluster)).toEqual([AS_DRIVER]);
      await restore(cluster);
      expect(await bindings(cluster), 'after a restore').toEqual([AS_DRIVER]);
      await cluster.write('INSERT INTO t VALUES (1)');
      expect(await bindings(cluster)).toEqual([AS_DRIVER]);
      expect(cluster.log.join()).not.toContain('still bound as integers');
    }
  });

  test('stays that of 0.10 in its databases, through the upgrade and a restore, and is logged once', async () => {
    bootstrapInFormat(11);
    const cluster = new BackedUpCluster([1, 2, 3]);
    await cluster.withBackup(() =>
      Promise.all(cluster.ids.map(id => cluster.start(id, { finishUpgrade: false }))),
    );
    expect(await bindings(cluster), 'before the first write').toEqual([AS_BEFORE]);
    await cluster.write(CREATE);
    expect(await bindings(cluster)).toEqual([AS_BEFORE]);
    expect(
      cluster.log.filter(line => /^1 .*still bound as integers.*To switch/.test(line)),
    ).toHaveLength(1);
    await finishUpgrade(cluster);
    await cluster.write('INSERT INTO t VALUES (1)');
    expect(await bindings(cluster), 'after the upgrade').toEqual([AS_BEFORE]);
    bootstrapInFormat(12);
    await restore(cluster);
    expect(await bindings(cluster), 'after a restore').toEqual([AS_BEFORE]);
    await cluster.write('INSERT INTO t VALUES (2)');
    expect([cluster.node(1).clusterFormat, await bindings(cluster)]).toEqual([12, [AS_BEFORE]]);
  });

  test('is the same on all nodes if the upgrade is finished before the first write', async () => {
    bootstrapInFormat(11);
    const cluster = new DatabaseCluster({}, [1, 2, 3]);
    await Promise.all([1, 2, 3].map(id => cluster.start(id, { finishUpgrade: id !== 1 })));
    expect(await bindings(cluster)).toEqual([AS_BEFORE]);
    await cluster.restart(1);
    await until('the upgrade is finished', () => cluster.node(1).clusterFormat > 11, 90_000);
    await cluster.db(2).exec(CREATE);
    expect(await bindings(cluster)).toEqual([AS_DRIVER]);
  });
});
