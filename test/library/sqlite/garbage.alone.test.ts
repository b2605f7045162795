// A finished transaction must be freed by a minor collection. Otherwise V8 copies it twice, and collections take three times as long.

import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Kysely, sql } from 'kysely';
import { expect, test } from 'vitest';
import { database, libsqlClient, type SqlNode } from '../../../src/library/sqlite/index.ts';
import { kontikiDialect } from '../../../src/library/sqlite/kysely.ts';
import { memoryCluster } from './database.ts';

const ROW_BYTES = 100_000;
const TRANSACTIONS = 50;
const SELECT = `SELECT hex(zeroblob(${ROW_BYTES / 2}))`;

/** Each returns a function that runs one transaction. */
const DRIVERS: Record<string, (node: SqlNode) => () => Promise<unknown>> = {
  'database()': node => () => database(node).transaction(tx => tx.all(SELECT)),
  'kontiki/kysely': node => {
    const db = new Kysely({ dialect: kontikiDialect(node) });
    return () => db.transaction().execute(tx => sql.raw(SELECT).execute(tx));
  },
  'libsqlClient()': node => {
    const client = libsqlClient(node);
    return () => client.batch([SELECT]);
  },
};

function oldBytes(): number {
  return getHeapSpaceStatistics().find(one => one.space_name === 'old_space')!.space_used_size;
}

test.each(Object.entries(DRIVERS))(
  'the rows of a transaction through %s do not reach the old generation',
  async (_, driver) => {
    setFlagsFromString('--expose-gc');
    const gc = runInNewContext('gc');
    const transaction = driver((await memoryCluster(1)).cluster);
    await transaction();
    gc();
    const before = oldBytes();
    for (let i = 0; i < TRANSACTIONS; i++) await transaction();
    // An object is promoted when it survives for the second time.
    for (let i = 0; i < 2; i++) gc({ type: 'minor' });
    expect(oldBytes() - before).toBeLessThan((TRANSACTIONS * ROW_BYTES) / 2);
  },
);
