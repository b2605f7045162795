// PostgreSQL with the durability of three nodes.

import { until } from '../../../test/support/process-wait.ts';
import { type startPostgres, startStandby } from '../servers.ts';
import type { Testbed } from '../testbed.ts';
import type { Worker } from '../worker.ts';

/** Adds the standbys, and resolves to a client with this many connections. */
export async function quorumOf(
  testbed: Testbed,
  connection: Awaited<ReturnType<typeof startPostgres>>,
  callers: number,
): Promise<Worker> {
  for (const name of ['a', 'b']) await startStandby(testbed, connection, name);
  const worker = await testbed.startWorker('./sqlite/postgres.mjs', { connection, callers });
  await until('both standbys stream', async () => (await worker.call('standbys')) === 2);
  return worker;
}
