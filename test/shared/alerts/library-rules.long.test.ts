// The rules of docs/library-alerts.yml, evaluated by promtool over the metrics of instances and launchers in virtual time.
// A scrape every virtual second counts as one a minute.

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openMetrics } from '../../../src/library/entry/index.ts';
import { Store } from '../../library/instances/memory-store.ts';
import { type Node, Service } from '../../library/instances/virtual-service.ts';
import { applicationOf, serving } from '../../library/run/scenes.ts';
import type { VirtualLaunchers } from '../../library/run/virtual-launchers.ts';
import { testDirectory } from '../../support/directories.ts';
import { hasProgram } from '../../support/requirements.ts';

const RULES = join(import.meta.dirname, '../../../docs/library-alerts.yml');
const ALL = [...readFileSync(RULES, 'utf8').matchAll(/- alert: Kontiki(\w+)/g)].map(m => m[1]!);
const MINUTES = 25;
const hasPromtool = hasProgram('promtool');
const SILENT = { logger: { error() {}, warn() {} } };
const EVERY_SECOND = { cron: '* * * * * *', onError() {} };

/** Starts the nodes to scrape. It may return something to do before each scrape. */
type Story = (service: Service, nodes: Node[]) => Promise<(() => unknown) | undefined>;

const STORIES: [name: string, firing: string[], story: Story][] = [
  [
    'a healthy service whose leader is replaced',
    [],
    async (service, nodes) => {
      nodes.push(...(await service.start(3)));
      for (const node of nodes) node.schedule('job', EVERY_SECOND, () => {});
      service.clock.after(5000, () => void nodes.find(node => node.isLeader)!.close());
    },
  ],
  [
    'a job that fails, one without a function, and a broken store',
    ['ScheduleFails', 'ScheduleLacksFunction', 'SavesFail', 'Warning', 'Degraded'],
    async (service, nodes) => {
      const store = new Store();
      const checkpoint = { store: store.connect(), everyMs: 1000 };
      const [node] = await service.start(1, { ...SILENT, foundersMin: 1, checkpoint });
      store.gate = () => Promise.reject(new Error('full'));
      nodes.push(node);
      node.schedule('fails', EVERY_SECOND, () => Promise.reject(new Error('no')));
      const dropped = node.schedule('dropped', EVERY_SECOND, () => {});
      service.clock.after(2000, () => void dropped.stop());
    },
  ],
  [
    'a run that hangs for an hour',
    ['ScheduleOverdue', 'Warning'],
    async (service, nodes) => {
      const [node] = await service.start(1, { ...SILENT, foundersMin: 1 });
      nodes.push(node);
      node.schedule('hangs', EVERY_SECOND, () => new Promise(() => {}));
      await service.clock.advance(2000);
      const wall = service.clock.wall.bind(service.clock);
      service.clock.wall = () => wall() + 3_600_000;
    },
  ],
  [
    'a backup that hangs',
    ['BackupOverdue', 'Warning'],
    async (service, nodes) => {
      const store = { load: async () => null, save: () => new Promise(() => {}) };
      const backups = { store, everyMs: 1000, timeoutMs: 120_000, restore: false };
      nodes.push(...(await service.start(1, { ...SILENT, foundersMin: 1, backups })));
      await service.clock.advance(62_000);
    },
  ],
  [
    'a partition of all, while a lock is held',
    ['NoLeader', 'LocksLost', 'Degraded', 'Outage'],
    async (service, nodes) => {
      nodes.push(...(await service.start(3, SILENT)));
      await service.done(nodes[0]!.lock('x', { ttlMs: 3000 }));
      service.clock.after(15_000, () => nodes.map(({ id }) => service.network.isolate(id)));
    },
  ],
  [
    'two clusters',
    ['SplitBrain'],
    async (service, nodes) => {
      for (const cluster of 'ab')
        nodes.push(...(await service.start(1, { foundersMin: 1, cluster })));
    },
  ],
  [
    'a leader that changes twice a minute',
    ['LeaderChangesOften', 'Warning'],
    async (service, nodes) => {
      nodes.push(...(await service.start(3)));
      const transfer = () => {
        const leader = nodes.find(node => node.isLeader)!;
        return service.done(leader.transferLeadership(nodes.find(node => node !== leader)!.id));
      };
      return () => transfer().then(transfer);
    },
  ],
];

/** Its function is called before each scrape. */
const RUN_STORIES: [
  name: string,
  firing: string[],
  step: (world: VirtualLaunchers, minute: number) => unknown,
][] = [
  [
    'an application that crashes once',
    [],
    (world, minute) => {
      world.counts.requests += 1000;
      world.counts.answers += 1000;
      world.counts.waitMs += 5000;
      if (minute !== 5) return;
      world.counts.failed += 200;
      applicationOf(world.active!).crash(1);
      return world.clock.advance(1000);
    },
  ],
  [
    'an application whose answers wait and fail, and that crashes three times',
    ['RequestsFail', 'ReplicationSlow', 'ApplicationRestarts'],
    async (world, minute) => {
      world.counts.requests += 100;
      world.counts.failed += 2;
      world.counts.answers += 98;
      world.counts.waitMs += 20_000;
      if (![5, 8, 11].includes(minute)) return;
      applicationOf(world.active!).crash(1);
      await world.clock.advance(3000);
    },
  ],
  [
    'the loss of the active node and of a standby',
    ['ApplicationDown', 'NoLeader', 'Outage', 'Degraded'],
    async (world, minute) => {
      if (minute === 2)
        for (const one of [world.standbys[0]!, world.active!]) await world.kill(one);
    },
  ],
];

test('every rule has a story', () => {
  const firing = [...STORIES, ...RUN_STORIES].flatMap(story => story[1]);
  expect(new Set(firing)).toEqual(new Set(ALL));
});

test.skipIf(!hasPromtool).each(STORIES)('%s', { timeout: 60_000 }, async (_, firing, story) => {
  const service = new Service();
  const nodes = [] as Node[];
  const step = await story(service, nodes);
  await expectAlerts(firing, service.clock, async () => {
    await step?.();
    return openMetrics(...nodes.filter(node => node.health().isLive));
  });
});

test.skipIf(!hasPromtool).each(RUN_STORIES)('%s', { timeout: 60_000 }, async (_, firing, step) => {
  await using world = await serving();
  await expectAlerts(firing, world.clock, async minute => {
    await step(world, minute);
    const running = world.machines.filter(({ process }) => process !== null);
    return running.map(({ id }) => openMetrics(world.cluster.node(id))).join('');
  });
});

async function expectAlerts(
  firing: readonly string[],
  clock: { advance(ms: number): Promise<unknown> },
  scrape: (minute: number) => Promise<string>,
): Promise<void> {
  const series = new Map<string, string[]>();
  for (let minute = 0; minute <= MINUTES; minute++) {
    const text = await scrape(minute);
    for (const [, name, value] of text.matchAll(/^(kontiki.*)\} (\S+)$/gm)) {
      const key = `${name},job="orders"}`;
      const before = series.get(key) ?? [];
      const gap = Array.from({ length: minute - before.length }, (_, i) =>
        i === 0 && before.length > 0 ? 'stale' : '_',
      );
      series.set(key, [...before, ...gap, value!]);
    }
    await clock.advance(1000);
  }
  const fires = (name: string) => ({
    expr: `group(count_over_time(ALERTS{alertname="Kontiki${name}",alertstate="firing"}[1h]))`,
    eval_time: `${MINUTES}m`,
    exp_samples: firing.includes(name) ? [{ labels: '{}', value: 1 }] : [],
  });
  // Prometheus marks the series of a target that has gone as stale.
  const input = [...series].map(([name, all]) => ({
    series: name,
    values: `${all.join(' ')} stale`,
  }));
  const tests = [{ interval: '1m', input_series: input, promql_expr_test: ALL.map(fires) }];
  const dir = testDirectory();
  writeFileSync(join(dir, 'test.yml'), JSON.stringify({ rule_files: [RULES], tests }));
  const run = spawnSync('promtool', ['test', 'rules', join(dir, 'test.yml')], { encoding: 'utf8' });
  expect(run.status, run.stdout + run.stderr).toBe(0);
}
