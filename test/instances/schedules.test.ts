// Scheduled runs on instances and their guests, in virtual time.

import { expect, test } from 'vitest';
import { pause } from '../../src/base/clock.ts';
import { type Node, Service } from './virtual-service.ts';

test('a rolling update of voters and guests, each during its run, does every run once', async () => {
  const service = new Service();
  const options = { voters: 3 } as const;
  const nodes: Node[] = await service.start(5, options);
  const [begun, ended] = [[] as string[], [] as string[]];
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
    closed.add(old.instances.find(({ id }) => id === old.id)!.isGuest);
    schedule(await service.done(service.open(options)));
    await service.done(old.close());
  }
  await service.clock.until(() => running === null, 10_000);
  expect([closed.size, ended]).toEqual([2, begun]);
  expect(new Set(begun).size).toBe(begun.length);
});

test('a guest manages schedules without fetching the state', async () => {
  const service = new Service();
  await service.start(3, { voters: 3 });
  const later = await service.start(4, { voters: 3, name: 'pod' });
  const isGuest = ({ id, instances }: Node) => instances.some(one => one.id === id && one.isGuest);
  const [guest, worker] = later.filter(isGuest) as [Node, Node];
  worker.schedule('job', { cron: '0 3 29 2 *' }, run => {
    return new Promise<void>(resolve => run.signal.addEventListener('abort', resolve));
  });
  await service.clock.advance(500);
  const { schedules } = guest;
  await service.done(schedules.pause('job'));
  const run = await service.done(schedules.runNow('job'));
  await service.clock.advance(500);
  expect(await service.done(schedules.list())).toMatchObject([{ running: run, isPaused: true }]);
  expect(await service.done(schedules.cancel('job'))).toEqual(run);
  await service.done(schedules.resume('job'));
  await service.clock.advance(500);
  const history = await service.done(schedules.history('job'));
  expect(history).toMatchObject([{ ...run, outcome: 'cancelled', node: worker.id, host: 'pod' }]);
  expect([guest, worker].map(isGuest)).toEqual([true, true]);
});
