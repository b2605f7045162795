// Prisma without an adapter stores dates as numbers, and adapters send text. In SQLite every number is less than any text, so
// a deletion of the rows before some date would delete all of them.

import { invalid } from '../../../../core/base/check-options.ts';
import { quoted } from '../../sql/tokens.ts';
import type { SqlClient } from '../sql-client.ts';

/** Only the first rows of a table are checked, because they are usually its oldest. */
const SAMPLED_ROWS = 100;
const DATE_COLUMNS = `SELECT t.name AS owner, c.name FROM sqlite_schema t, pragma_table_info(t.name) c
  WHERE t.type = 'table' AND t.name <> '_prisma_migrations' AND upper(c.type) IN ('DATETIME', 'TIMESTAMP')`;

export async function refuseNumericDates(db: Pick<SqlClient, 'all' | 'get'>): Promise<void> {
  const columns = await db.all<{ owner: string; name: string }>(DATE_COLUMNS);
  await Promise.all(
    columns.map(async ({ owner, name }) => {
      const sample = `SELECT ${quoted(name)} AS date FROM ${quoted(owner)} NOT INDEXED LIMIT ${SAMPLED_ROWS}`;
      if (await db.get(`SELECT 1 FROM (${sample}) WHERE typeof(date) IN ('integer', 'real')`))
        throw invalid(
          `${owner}.${name} stores dates as numbers, which would be compared with text. Use prismaAdapter(node, { timestampFormat: 'unixepoch-ms' }), or 'iso8601' if Prisma does not use that column.`,
        );
    }),
  );
}
