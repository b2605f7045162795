// promtool evaluates every query of the Grafana dashboards over metrics that this test records from today's code.
// Each scrape counts as one minute.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openMetrics } from '../../../src/library/entry/index.ts';
import { Store } from '../../library/instances/memory-store.ts';
import { Service } from '../../library/instances/virtual-service.ts';
import { testDirectory } from '../../support/directories.ts';
import { ask, b64, must } from '../../support/json-calls.ts';
import { MemoryBackups } from '../../support/memory-backups.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { hasProgram } from '../../support/requirements.ts';
import { run } from './tools.ts';

interface Panel {
  readonly title: string;
  readonly targets?: readonly { readonly expr: string; readonly legendFormat?: string }[];
}

/** The text of /metrics for each instance. */
type Scrape = readonly string[];

const hasPromtool = hasProgram('promtool');

function inputSeries(scrapes: readonly Scrape[]): object[] {
  const series = new Map<string, string[]>();
  for (const [minute, scrape] of scrapes.entries()) {
    for (const [instance, text] of scrape.entries()) {
      for (const [, name, labels = '', value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
        const key = `${name}{job="one",instance="${instance}",${labels}}`;
        // A series that appears with the first event of its kind was zero before.
        series.set(key, [...(series.get(key) ?? Array(minute).fill('0')), value!]);
      }
    }
  }
  return [...series].map(([name, values]) => ({ series: name, values: values.join(' ') }));
}

/** Every query must give a number with the labels of its legend, and the panels in `values` exactly that number. */
function check(
  dashboard: string,
  scrapes: readonly Scrape[],
  values: Record<string, number>,
): void {
  const { panels } = JSON.parse(readFileSync(`deploy/grafana/${dashboard}.json`, 'utf8'));
  const yields = (expr: string, value: number) => ({
    expr: expr.replaceAll('$job', 'one').replaceAll('$__rate_interval', '10m'),
    eval_time: `${scrapes.length - 1}m`,
    exp_samples: [{ labels: '{}', value }],
  });
  const queries = (panels as Panel[]).flatMap(({ title, targets = [] }) =>
    targets.map(({ expr, legendFormat = '' }) => {
      if (title in values) return yields(`sum(${expr})`, values[title]!);
      const [, label] = /\{\{(\w+)\}\}/.exec(legendFormat) ?? [];
      const labelled = label ? `unless on (${label}) vector(0)` : '';
      return yields(`group(abs(${expr}) < Inf ${labelled})`, 1);
    }),
  );
  expect(panels.map((panel: Panel) => panel.title)).toEqual(
    expect.arrayContaining(Object.keys(values)),
  );
  const directory = testDirectory();
  const tests = [{ interval: '1m', input_series: inputSeries(scrapes), promql_expr_test: queries }];
  writeFileSync(join(directory, 'test.yml'), JSON.stringify({ tests }));
  run('promtool', 'test', 'rules', join(directory, 'test.yml'));
}

test.runIf(hasPromtool)("the server's dashboard", { timeout: 90_000 }, async () => {
  await using cluster = await ProcessCluster.create({ size: 2 });
  const backups = join(cluster.directory, 'backups');
  mkdirSync(backups);
  for (const member of cluster.members) member.spawn([`--backup-dir=${backups}`]);
  await cluster.ready();
  const scrape = () =>
    Promise.all(cluster.members.map(async one => (await fetch(`${one.clientUrl}/metrics`)).text()));
  const first = await scrape();
  const door = { way: 'gRPC', endpoint: cluster.member(0).endpoint } as const;
  await must(door, 'kv/put', { key: b64('k') });
  await ask(door, 'kv/range', { key: b64('k'), revision: 1000 });
  await must(door, 'maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' });
  const inBackground = [
    'etcd_debugging_mvcc_keys_total',
    'etcd_debugging_server_alarms',
    'etcd_disk_backend_commit_duration_seconds_count',
    'etcd_network_peer_round_trip_time_seconds_count',
    'kontiki_backup_last_success_timestamp_seconds',
  ].map(name => new RegExp(`^${name}\\b.* ([1-9].*)$`, 'm'));
  const last = await until(
    'the members have measured their background work',
    async () => {
      const texts = await scrape();
      return inBackground.every(metric => metric.test(texts[0]!)) ? texts : null;
    },
    60_000,
  );
  // The counters of a member that has just started are zero.
  const start = first.map(text => text.replace(/^(\w+_bucket\b.*) \S+$/gm, '$1 0'));
  check('server', [start, last], { Alarms: 1, Keys: 1, 'Connected peers': 2 });
});

test.runIf(hasPromtool)("the library's dashboard", async () => {
  const service = new Service();
  const nodes = await service.start(3, {
    checkpoint: { store: new Store().connect(), everyMs: 1000 },
    backups: { store: new MemoryBackups(), everyMs: 1000, restore: false },
  });
  const everySecond = { cron: '* * * * * *', onError() {} };
  for (const node of nodes) {
    node.schedule('works', everySecond, () => {});
    node.schedule('fails', everySecond, () => Promise.reject(new Error('no')));
  }
  const scrapes: Scrape[] = [];
  for (let minute = 0; minute < 4; minute++) {
    await service.done(nodes[0].lock(`lock ${minute}`));
    await service.done(nodes[0].propose(1));
    await service.clock.advance(2000);
    scrapes.push(nodes.map(node => openMetrics(node)));
  }
  check('library', scrapes, { Leaders: 1, 'Nodes with a leader': 3, 'Failing jobs': 1 });
});
