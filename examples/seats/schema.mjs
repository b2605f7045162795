// After each change, generate a migration and commit it:
//   npx drizzle-kit generate --dialect sqlite --schema schema.mjs
// The previous release keeps running during a rollout, so it must work on the new schema.

import { sql } from 'drizzle-orm';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';

export const seats = sqliteTable('seats', {
  id: text().primaryKey(),
  owner: text().notNull(),
  booked: text().notNull().default(sql`CURRENT_TIMESTAMP`),
});

export const occupancy = sqliteTable('occupancy', {
  run: text().primaryKey(),
  seats: integer().notNull(),
});
