// An operator finds the statements that cost the most, on whichever node they run.

import { expect, onTestFinished, test, vi } from 'vitest';
import { createConsole } from '../../../src/library/frameworks/console.ts';
import { StatementCosts } from '../../../src/library/sqlite/engine/statement-costs.ts';
import { runHere } from '../../cli/program.ts';
import { ACCOUNTS, fileCluster } from './database.ts';
import { serve } from './libsql/serve.ts';

test('a frequent statement stays first among many others, and is forgotten after ten minutes', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const costs = new StatementCosts(() => {});
  const run = (sql: string, ms: number) => costs.timed(sql, () => vi.advanceTimersByTime(ms));
  for (let i = 0; i < 1000; i++) {
    run(`select ${'"users"."column", '.repeat(30)} 1 from "users" where id = ${i}`, 3);
    run(`SELECT * FROM t${i}`, 10);
  }
  vi.advanceTimersByTime(300_000);
  expect(costs.highest[0]).toEqual({
    kind: 'run',
    sql: 'select ... from "users" where id = ?',
    count: 1000,
    totalMs: 3000,
    maxMs: 3,
  });
  vi.advanceTimersByTime(300_000);
  expect([costs.highest, costs.totalMs]).toEqual([[], 13_000]);
});

test('the status of another node and the metrics show them, without values', {
  timeout: 60_000,
}, async () => {
  const cluster = await fileCluster({}, [1, 2]);
  await cluster.db(2).exec(ACCOUNTS);
  await cluster.db(2).transaction(tx => tx.run("DELETE FROM accounts WHERE id = 'secret'"));
  const url = await serve(createConsole(cluster.node(1), { authorize: () => true }));
  const status = async () => (await runHere(['status', '--url', url, '-o', 'table'])).stdout;
  await expect
    .poll(status, { timeout: 50_000, interval: 200 })
    .toMatch(/MOST TIME.*id = '\.\.\.'.*WRITE LOCK.*id = '\.\.\.'/s);
  const metrics = cluster.node(2).metrics();
  expect(metrics.transactions).toBeGreaterThanOrEqual(2);
  for (const name of ['statementSeconds', 'writeLockWaitSeconds', 'databaseBytes'] as const)
    expect(metrics[name], name).toBeGreaterThan(0);
});
