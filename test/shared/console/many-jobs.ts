// A service whose stored schedules have each failed ten times, in virtual time, with its console on a port.

import { createServer } from 'node:http';
import { vi } from 'vitest';
import { wallOf } from '../../../src/core/base/clock.ts';
import { createConsole } from '../../../src/library/frameworks/console.ts';
import { ScheduleTable } from '../../../src/shared/coordination/schedules/schedule-table.ts';
import type { Attempt, Schedule } from '../../../src/shared/coordination/schedules/state.ts';
import { testCluster } from '../../../src/verify/testing/index.ts';
import { listen } from './service.ts';

export const ERROR = 'connection refused in: select '.padEnd(1000, 'orders.customer_id, ');
const YEARLY = '0 0 1 1 *';

export interface ManyJobs extends AsyncDisposable {
  readonly url: string;
  /** The number of times that a whole history was read. */
  historiesRead: number;
}

/** Besides the failing `names`, it has the jobs `audit` (healthy), `cleanup` (paused) and `orphan` (no handler). */
export async function manyJobs(names: readonly string[]): Promise<ManyJobs> {
  const cluster = await testCluster(1, { logger: { warn() {}, error() {} } });
  const node = cluster.node(1);
  for (const name of ['audit', 'cleanup']) node.schedule(name, YEARLY, () => {});
  node.schedules.handle('Billing', () => {});
  await cluster.tick(1000);
  const get = vi.spyOn(ScheduleTable.prototype, 'get');
  void node.inspector.schedules().named(['audit']);
  const table = get.mock.contexts.at(-1) as ScheduleTable;
  get.mockRestore();

  let isOpen = true;
  const server = createServer(createConsole(node, { authorize: () => true, actions: true }));
  const service: ManyJobs = {
    url: await listen(server),
    historiesRead: 0,
    async [Symbol.asyncDispose]() {
      isOpen = false;
      server.close().closeAllConnections();
      await ticking;
      await cluster.close();
    },
  };
  await cluster.run(
    Promise.all(
      names.map(name => node.schedules.upsert(name, { handler: 'Billing', cron: YEARLY })),
    ),
  );
  // Running that many attempts would take minutes.
  const history = failures(wallOf(node.inspector.clock), () => service.historiesRead++);
  for (const name of names) (table.get(name) as Schedule).history = history;
  await cluster.run(node.schedules.upsert('orphan', { handler: 'missing', cron: YEARLY }));
  await cluster.run(node.schedules.pause('cleanup'));
  const ticking = (async () => {
    while (isOpen) await Promise.all([cluster.tick(20), new Promise(wake => setTimeout(wake, 20))]);
  })();
  return service;
}

function failures(now: number, onOldestRead: () => void): Attempt[] {
  return Array.from({ length: 10 }, (_, i) => ({
    due: now - 60_000 * (10 - i),
    attempt: 1,
    outcome: 'failed',
    node: 1,
    host: 'api-0',
    ms: 30 + i,
    get error() {
      if (i === 0) onOldestRead();
      return ERROR;
    },
  }));
}
