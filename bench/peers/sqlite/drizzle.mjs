// The calls that Drizzle makes on both databases.

import { and, eq, gte, sql } from 'drizzle-orm';
import { transfersFor } from './bank.mjs';

/** @param columns The module `sqlite-core` or `pg-core`, with its function for tables. */
export function drizzleCalls(db, table, { integer }) {
  const accounts = table('accounts', { id: integer().primaryKey(), balance: integer() });
  const transfers = table('transfers', { source: integer(), target: integer(), amount: integer() });
  const add = (tx, amount, condition) =>
    tx
      .update(accounts)
      .set({ balance: sql`${accounts.balance} + ${amount}` })
      .where(condition);
  const transfer = ({ source, target, amount }) =>
    db.transaction(async tx => {
      const hasEnough = and(eq(accounts.id, source), gte(accounts.balance, amount));
      const [taken] = await add(tx, -amount, hasEnough).returning({ id: accounts.id });
      if (taken === undefined) throw new Error('not enough money');
      await add(tx, amount, eq(accounts.id, target));
      await tx.insert(transfers).values({ source, target, amount });
    });
  const read = ({ source }) => db.select().from(accounts).where(eq(accounts.id, source));
  return { transfers: transfersFor(transfer), reads: transfersFor(read) };
}
