import type { SqlDriverOptions } from '../../../src/library/sqlite/drivers/driver-options.ts';
import { SessionsClient } from '../../../src/library/sqlite/drivers/libsql/client.ts';
import type { IntMode } from '../../../src/library/sqlite/drivers/libsql/types.ts';
import { clientOf } from '../../../src/library/sqlite/drivers/node-client.ts';
import type { SqlSource } from '../../../src/library/sqlite/drivers/sql-client.ts';

/** A libsqlClient() that accepts BEGIN from any caller, to test the shared session on which migrators and sqlite3Driver() run. */
export function connectionClient(
  source: SqlSource,
  options: SqlDriverOptions & { readonly intMode?: IntMode } = {},
): SessionsClient {
  return new SessionsClient(clientOf(source).withOptions(options), options.intMode ?? 'number');
}
