// Clusters of sqliteDatabase(), in memory and on files.

import { onTestFinished } from 'vitest';
import type { Settings } from '../../../src/core/replica/settings.ts';
import { devCluster, type KontikiNode } from '../../../src/library/entry/index.ts';
import {
  database,
  type SqlClient,
  type SqliteDatabase,
  sqliteDatabase,
} from '../../../src/library/sqlite/index.ts';
import { FileCluster } from './bank.ts';

export const ACCOUNTS = `
  CREATE TABLE accounts (id TEXT PRIMARY KEY, balance INTEGER NOT NULL CHECK (balance >= 0));
  INSERT INTO accounts VALUES ('a', 100), ('b', 100)`;

/** Reads, computes and writes, so that it loses an update unless it is isolated. */
export async function transfer(tx: SqlClient, amount = 1): Promise<number> {
  const [a, b] = (await tx.values<[number]>('SELECT balance FROM accounts ORDER BY id')).flat();
  await tx.run("UPDATE accounts SET balance = ? WHERE id = 'b'", b! + amount);
  await tx.run("UPDATE accounts SET balance = ? WHERE id = 'a'", a! - amount);
  return a! - amount;
}

export async function balancesIn(db: SqlClient): Promise<unknown[]> {
  return (await db.values('SELECT balance FROM accounts ORDER BY id')).flat();
}

export async function memoryCluster(size = 3, settings: Settings = {}) {
  const log: string[] = [];
  const write = (text: string) => void log.push(text);
  const cluster = await devCluster(size, {
    machine: () => sqliteDatabase(),
    logger: { warn: write, error: write },
    requestTimeoutMs: 20_000,
    electionMs: 1000,
    ...settings,
  });
  onTestFinished(() => cluster.close());
  return { cluster, log, db: database(cluster) };
}

export class DatabaseCluster extends FileCluster {
  override machine: () => object = () => sqliteDatabase();

  sql(id: number): KontikiNode<SqliteDatabase> {
    return this.node(id) as never;
  }

  db(id: number): SqlClient {
    return database(this.sql(id));
  }
}

export async function fileCluster(options = {}, ids = [1, 2, 3]): Promise<DatabaseCluster> {
  const cluster = new DatabaseCluster({ electionMs: 1000, ...options }, ids);
  await cluster.startAll();
  return cluster;
}
