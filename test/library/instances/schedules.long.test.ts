// Scheduled runs on instances, in virtual time.

import { expect, test } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { jobPage } from '../../../src/library/frameworks/console/jobs.ts';
import { Store } from './memory-store.ts';
import { type Node, Service } from './virtual-service.ts';

test('a rolling update of voters and learners, each during its run, does every run once', async () => {
  const service = new Service();
  const options = { voters: 3 } as const;
  const nodes: Node[] = await service.start(5, options);
  const begun = [] as string[];
  const ended = [] as string[];
  let running: Node | null = null;
  const schedule = (node: Node) =>
    node.schedule('job', { cron: '*/5 * * * * *', drainMs: 8000, ttlMs: 2000 }, async run => {
      begun.push(run.key);
      running = node;
      await pause(service.clock, 4000);
      run.check();
      ended.push(run.key);
      running = null;
    });
  nodes.forEach(schedule);
  const closed = new Set<boolean>();
  for (let update = 0; update < 5; update++) {
    await service.clock.until(() => running !== null, 10_000);
    const old: Node = running!;
    closed.add(old.instances.find(({ id }) => id === old.id)!.votes);
    schedule(await service.done(service.open(options)));
    await service.done(old.close());
  }
  await service.clock.until(() => running === null, 10_000);
  expect([closed.size, ended]).toEqual([2, begun]);
  expect(new Set(begun).size).toBe(begun.length);
});

test('an instance that joins later runs the stored schedules, and drains them', async () => {
  const service = new Service();
  const [voter] = await service.start(3, { voters: 3 });
  await service.done(voter.schedules.upsert('job', { handler: 'mail', at: 1, data: 'ann' }));
  const [later] = await service.start(1, { voters: 3, drainMs: 5000 });
  const seen: unknown[] = [];
  later.schedules.handle('mail', run => pause(service.clock, 2000 * seen.push(run.data)));
  await service.clock.until(() => seen.length > 0, 5000);
  await service.done(later.close());
  expect([seen, await service.done(voter.schedules.list())]).toEqual([['ann'], []]);
});

test('stored schedules run in the new cluster after the loss of a majority', async () => {
  const service = new Service();
  const [survivor, ...lost] = await service.start(3, { voters: 3 });
  const { cluster, schedules } = survivor;
  const ids: string[] = [];
  for (const node of [...lost, survivor]) node.schedules.handle('mail', run => ids.push(run.id));
  await service.done(schedules.upsert('job', { handler: 'mail', at: service.clock.wall() + 2000 }));
  await service.done(Promise.all(lost.map(node => node.kill())));
  await service.start(2, { voters: 3 });
  await service.clock.advance(5000);
  expect([ids, survivor.cluster === cluster]).toEqual([['job'], false]);
});

test('an upsert outlasts a crash, and a missing handler is reported once until it is back', async () => {
  const service = new Service();
  const errors: string[] = [];
  const logger = { error: (text: string) => void errors.push(text) };
  const options = {
    anyReplicaCount: true,
    checkpoint: { store: new Store().connect(), everyMs: 600_000 },
    logger,
  };
  const [old] = await service.start(1, options);
  await service.clock.advance(3000);
  for (const id of ['a', 'b'])
    await service.done(old.schedules.upsert(id, { handler: 'mail', at: 1 }));
  await service.clock.advance(1500);
  await service.done(old.kill());
  const [node] = await service.start(1, options);
  node.schedule('a', '* * * * * *', () => {});
  await service.clock.advance(61_000);
  expect(errors.join()).toContain('upsert() has stored a schedule with that id');
  expect(node.health().alarms).toEqual([expect.stringContaining('has the handler "mail"')]);
  expect(node.scheduleMetrics()).toMatchObject([{ schedule: 'handler:mail', lacksFunction: 1 }]);
  const { rows } = await jobPage(node.inspector, {});
  expect(rows).toMatchObject([{ handler: 'mail' }, { handler: 'mail' }]);
  expect(node.health().problems).toMatchObject(Array(2).fill({ name: 'JOB_NOT_RUNNING' }));
  node.schedules.handle('mail', () => {});
  await service.clock.advance(1000);
  const after = await jobPage(node.inspector, {});
  expect([node.health().alarms, after.rows]).toEqual([undefined, []]);
  expect(node.scheduleMetrics()).toMatchObject([{ schedule: 'handler:mail', runs: 2 }]);
});

test('a handler whose only node crashes during a one-off job is reported until the job is removed', async () => {
  const service = new Service();
  const [node, worker] = await service.start(3);
  worker.schedules.handle('mail', () => new Promise(() => {}));
  await service.done(node.schedules.upsert('job', { handler: 'mail', at: 1 }));
  await service.clock.advance(1000);
  await service.done(worker.kill());
  await service.clock.advance(100_000);
  expect(node.health().alarms).toEqual([expect.stringContaining('has the handler "mail"')]);
  expect(node.scheduleMetrics()).toMatchObject([{ lacksFunction: 1 }]);
  await service.done(node.schedules.remove('job'));
  expect(node.health().alarms).toBeUndefined();
});

test('a one-off job that is interrupted and not run again counts as failed', async () => {
  const service = new Service();
  const [node] = await service.start(1, {
    anyReplicaCount: true,
    checkpoint: { store: new Store().connect() },
  });
  const handler = node.schedules.handle('mail', { drainMs: 0 }, () => pause(service.clock, 1500));
  await service.done(node.schedules.upsert('job', { handler: 'mail', at: 1, crashed: 'skip' }));
  await service.clock.until(() => node.scheduleMetrics()[0]!.running === 1);
  await service.done(handler.stop());
  await service.clock.advance(1000);
  expect(node.scheduleMetrics()).toMatchObject([{ lastRunFailed: 1 }]);
});
