import { expect, test } from 'vitest';
import { Service } from '../../../../test/library/instances/virtual-service.ts';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import { ScheduleTable } from '../../../shared/coordination/schedules/schedule-table.ts';
import { openMetrics } from '../runtime/open-metrics.ts';
import { RunningTotal } from './running-total.ts';
import { ScheduleMeter } from './schedule-meter.ts';

const SLOW = { heartbeatMs: 500, electionMs: 1000 };

test('an instance lists locks and elections with names, waiters and ages, and LOCK_HELD names the holder', async () => {
  const service = new Service();
  const [a] = await service.start(1, { foundersMin: 1, voters: 3, name: 'web-"1"' });
  const [b] = await service.start(3, { voters: 3, name: 'web-2' });
  const [last] = await service.start(1, { voters: 3, name: 'web-3' });
  const held = await service.done(a.lock('elections/x'));
  a.schedule('job', { cron: '* * * * * *' }, () => new Promise(() => {}));
  void b.elect('x', () => new Promise(() => {}));
  const waiting = last.lock('elections/x');
  await service.clock.advance(3000);
  await expect(service.done(b.lock('elections/x', { waitMs: 0 }))).rejects.toThrow(
    `held by "web-\\"1\\"" (node ${a.id})`,
  );
  await service.clock.advance(100);
  const [lock, election, ...rest] = await service.done(last.locks.list());
  expect(lock).toMatchObject({
    name: 'elections/x',
    kind: 'lock',
    holder: { node: a.id, host: 'web-"1"', token: held.token },
    waiters: [{ node: last.id, host: 'web-3' }],
  });
  expect(lock!.holder.ageMs).toBeGreaterThan(2500);
  expect(election).toMatchObject({ name: 'x', kind: 'election', holder: { host: 'web-2' } });
  expect(rest).toEqual([]);
  expect(last.instances.at(-1)).toMatchObject({ name: 'web-3' });
  expect(last.metrics()).toMatchObject({ locksHeld: 0, locksWaiting: 1 });
  expect(b.metrics()).toMatchObject({ locksHeld: 1, locksAcquired: 1, locksRefused: 1 });
  await service.done(held.release());
  await service.done(waiting);
  expect((await service.done(a.locks.list()))[0]!.holder.ageMs).toBeLessThan(500);
  expect(last.metrics().lockWaitSeconds).toBeGreaterThan(3);
});

test('each schedule has its metrics, under an escaped label, and their number is bounded', async () => {
  const cluster = new NodeCluster();
  const node = await cluster.start(1, { options: SLOW });
  const name = 'a"\\\nb';
  let runs = 0;
  node.schedule(name, { cron: '*/2 * * * * *', onError() {} }, async () => {
    await new Promise(resolve => cluster.clock.after(500, () => resolve(null)));
    if (++runs === 2) throw new Error('second');
  });
  await cluster.clock.until(() => node.scheduleMetrics()[0]?.lastRunFailed === 1, 20_000);
  const [metrics] = node.scheduleMetrics();
  expect(metrics).toMatchObject({ schedule: name, runs: 2, runsFailed: 1, runSeconds: 1 });
  expect(metrics).toMatchObject({ running: 0, overdueSeconds: 0, lacksFunction: 0 });
  expect(metrics!.lastSuccessTime).toBeGreaterThan(0);
  expect(openMetrics(node)).toContain(
    '\nkontiki_schedule_runs_total{node="1",schedule="a\\"\\\\\\nb"} 2\n',
  );
  for (let i = 0; i < 110; i++) node.schedule(`job ${i}`, { cron: '0 3 * * *' }, () => {});
  await cluster.clock.until(() => node.scheduleMetrics().length === 101);
  await cluster.clock.advance(500);
  expect(node.scheduleMetrics().map(({ schedule }) => schedule)).toHaveLength(101);
  expect(node.scheduleMetrics().at(-1)!.schedule).toBe('');
  await cluster.close();
});

test('the start and the end of a run are published', () => {
  const events: unknown[] = [];
  const channel = (name: string) => ({
    hasSubscribers: true,
    publish: (event: unknown) => void events.push([name, event]),
  });
  const parts = { id: 7, clock: new NodeCluster().clock, channel };
  const meter = new ScheduleMeter(parts, new ScheduleTable());
  const run = { name: 'a', key: 'k', due: new Date(0), attempt: 1, startedAt: new Date(5) };
  meter.started(run);
  meter.ended({ ...run, durationMs: 3, outcome: 'done' });
  expect(events).toEqual([
    ['kontiki.run.start', { node: 7, ...run }],
    ['kontiki.run.end', { node: 7, ...run, durationMs: 3, outcome: 'done' }],
  ]);
});

test('a total does not fall when a link is removed or its count is reset', () => {
  const total = new RunningTotal<string>();
  const steps = [{ a: 5, b: 7 }, { a: 6 }, { a: 2, b: 1 }];
  expect(steps.map(counts => total.update(Object.entries(counts)))).toEqual([12, 13, 16]);
});
