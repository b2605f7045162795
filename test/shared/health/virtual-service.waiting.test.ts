// The verdict and the log of a service in states that may last for days.

import { expect, test, vi } from 'vitest';
import { openMetrics } from '../../../src/library/entry/index.ts';
import { LeasedService } from '../../library/instances/leased-service.ts';
import { Service } from '../../library/instances/virtual-service.ts';
import { MemoryBackups } from '../../support/memory-backups.ts';
import { NodeCluster } from '../../support/node-cluster.ts';

vi.setConfig({ testTimeout: 60_000 });

function problemLog() {
  const lines: string[] = [];
  const at = (level: string) => (text: string) => {
    const title = /(problem [A-Z]|verdict )[^:]*/.exec(text);
    if (title) lines.push(`${level} ${title[0]}`);
  };
  return { lines, logger: { info: at('info'), warn: at('warn'), error: at('error') } };
}

test('a standby reports no outage while it knows that the holder of the lease runs', async () => {
  const service = new LeasedService();
  const { lines, logger } = problemLog();
  await service.cluster(1);
  const { sendMessage, takeMessages, ...store } = service.store.connect();
  const [standby] = await service.group(1, { name: 'b', logger, checkpoint: { store } });
  await service.clock.advance(30_000);
  expect(standby.health().problem).toContain('standby');
  for (let i = 0; i < 120; i++) {
    expect(standby.health().verdict).toBe('degraded');
    await service.clock.advance(500);
  }
  expect(openMetrics(standby)).toContain('problem="NOT_JOINED"} 2');
  expect(lines).toEqual(['warn problem NOT_JOINED (b)', 'warn verdict degraded']);
  service.store.fault = 'down';
  await service.clock.advance(30_000);
  expect(standby.health().verdict).toBe('unavailable');
});

test('an instance logs its wait to join as a warning', async () => {
  const service = new LeasedService();
  const { lines, logger } = problemLog();
  service.store.fault = 'down';
  await service.group(1, { name: 'a', logger });
  await service.clock.advance(15_000);
  expect(lines).toContain('warn problem NOT_JOINED (a)');
  expect(lines).toContain('warn verdict unavailable');
});

test('a job that fails every other run does not fill the log', async () => {
  const service = new Service();
  const { lines, logger } = problemLog();
  const [node] = await service.start(1, { foundersMin: 1, logger });
  let runs = 0;
  node.schedule('a', { everyMs: 20_000, onError() {} }, () => {
    if (++runs < 10 && runs % 2 === 1) throw new Error('no database');
  });
  const begins = 'warn problem JOB_FAILING (a)';
  const ends = 'info problem JOB_FAILING (a) is over';
  await service.clock.advance(240_000);
  expect(lines).toEqual([begins, ends, begins]);
  expect(node.health().problems).toEqual([]);
  await service.clock.advance(600_000);
  expect(lines).toEqual([begins, ends, begins, ends]);
});

test('a client sees the problems of jobs, and has its name in its own', async () => {
  const service = new Service();
  const [node] = await service.start(1, { foundersMin: 1 });
  node.schedule('a', { everyMs: 5000, onError() {} }, () => Promise.reject(new Error('no')));
  const client = await service.client({ name: 'script' });
  await service.clock.advance(10_000);
  expect(client.health().problems).toMatchObject([{ name: 'JOB_FAILING' }]);
  service.network.isolate(client.id);
  await service.clock.advance(15_000);
  expect(client.health().problems[0]).toMatchObject({ name: 'NOT_JOINED', subject: 'script' });
});

test('a node that is cut off or catching up still reports a hung run, but no finished one', async () => {
  const cluster = new NodeCluster();
  const { clock, network } = cluster;
  const options = { heartbeatMs: 200, electionMs: 1000 };
  for (const id of [1, 2, 3]) await cluster.start(id, { with: [1, 2, 3], options });
  const leader = await cluster.leader();
  const late = cluster.node((leader.id % 3) + 1);
  const hung = () => late.health().problems.flatMap(p => (p.name === 'JOB_HUNG' ? p.subject : []));
  leader.schedule('hangs', { everyMs: 5000 }, () => new Promise<void>(() => {}));
  await clock.advance(45_000);
  let isRunning = false;
  leader.schedule('a', { everyMs: 10_000 }, async () => {
    isRunning = true;
    await new Promise<void>(end => clock.after(8000, end));
  });
  await clock.until(() => isRunning, 20_000);
  await clock.advance(1000);
  network.isolate(late.id);
  await clock.advance(40_000);
  expect(late.health().verdict).toBe('unavailable');
  expect(hung()).toEqual(['hangs']);

  network.healAll();
  for (let ms = 0; ms < 5000 && late.leader === 0; ms++) await clock.advance(1);
  expect(late.health().problem).toContain('catching up');
  expect(hung()).toEqual(['hangs']);
});

test('a node that resumes from a pause reports no run as hung that has ended meanwhile', async () => {
  let held: (() => void)[] | null = null;
  const cluster = new (class extends NodeCluster {
    protected override open(...[options, surroundings]: Parameters<NodeCluster['open']>) {
      const { clock } = surroundings;
      const pausing = {
        now: () => clock.now(),
        wall: () => clock.wall!(),
        endOfTurn: (run: () => void) => clock.endOfTurn(run),
        after: (ms: number, fire: () => void) =>
          clock.after(ms, () => (held === null ? fire() : held.push(fire))),
      };
      return super.open(options, { ...surroundings, clock: options.id === 3 ? pausing : clock });
    }
  })();
  const { clock, network } = cluster;
  const options = { heartbeatMs: 200, electionMs: 1000 };
  for (const id of [1, 2, 3]) await cluster.start(id, { with: [1, 2, 3], options });
  const leader = await cluster.leader();
  expect(leader.id).not.toBe(3);
  let isRunning = false;
  leader.schedule('a', { everyMs: 10_000 }, async () => {
    isRunning = true;
    await new Promise<void>(end => clock.after(8000, end));
  });
  await clock.until(() => isRunning, 20_000);
  await clock.advance(1000);
  held = [];
  network.isolate(3);
  await clock.advance(40_000);
  expect(cluster.node(3).leader).toBe(leader.id);
  expect(
    cluster
      .node(3)
      .health()
      .problems.map(({ name }) => name),
  ).not.toContain('JOB_HUNG');
});

test('a backup that failed while the clock was ahead is no problem once none is due', async () => {
  const service = new Service();
  const store = new MemoryBackups();
  const backups = { store, everyMs: 3_600_000, restore: false };
  const [node] = await service.start(1, { foundersMin: 1, backups });
  await service.clock.until(() => node.metrics().backups === 1);
  vi.spyOn(store, 'save').mockRejectedValue(new Error('the bucket is full'));
  const ahead = service.clock.wall() + 48 * 3_600_000;
  const wall = vi.spyOn(service.clock, 'wall').mockReturnValue(ahead);
  await service.clock.advance(2000);
  expect(node.health().problems).toMatchObject([{ name: 'BACKUP_FAILING' }]);
  wall.mockRestore();
  expect(node.health().problems).toEqual([]);
});
