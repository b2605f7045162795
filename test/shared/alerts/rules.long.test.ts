// The rules of docs/alerts.yml, evaluated by promtool over what record.ts has recorded of real members.

import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { testDirectory } from '../../support/directories.ts';
import { b64, must } from '../../support/json-calls.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { hasProgram } from '../../support/requirements.ts';

const RULES = join(import.meta.dirname, '../../../docs/alerts.yml');
const hasPromtool = hasProgram('promtool');

/** All alerts that fire in an hour, and those that still do twenty minutes after the trouble has ended. */
const HOURS: [hour: string, fired: string[], lasting: string[]][] = [
  ['good', [], []],
  ['slow-disk', ['etcdHighFsyncDurations', 'etcdHighCommitDurations', 'etcdGRPCRequestsSlow'], []],
  ['full-disk', ['etcdMembersDown'], []],
  [
    'lost-leader',
    [
      'etcdMembersDown',
      'etcdInsufficientMembers',
      'etcdNoLeader',
      'etcdHighNumberOfFailedGRPCRequests',
      'etcdHighNumberOfFailedProposals',
      'etcdGRPCRequestsSlow',
    ],
    [],
  ],
  [
    'full-database',
    [
      'etcdDatabaseQuotaLowSpace',
      'etcdExcessiveDatabaseGrowth',
      'etcdHighNumberOfFailedGRPCRequests',
      'kontikiAlarm',
    ],
    [],
  ],
  ['stalling-member', ['etcdMemberCommunicationSlow', 'etcdGRPCRequestsSlow'], []],
  ['restless-leader', ['etcdHighNumberOfLeaderChanges'], []],
  ['broken-audit-log', ['kontikiAuditLogFails'], []],
  ['broken-backup-dir', ['kontikiBackupFails', 'kontikiBackupOverdue'], []],
  ['rollout', [], []],
  ['kubectl-scale', ['kontikiMembersMismatch'], []],
  ['election', [], []],
  ['worsening', ['kontikiWarning', 'kontikiDegraded', 'kontikiOutage'], []],
];

/** Hours that are not recorded: the values of one metric on one member. */
const WRITTEN: Readonly<Record<string, readonly [metric: string, values: string]>> = {
  rollout: ['kontiki_members_mismatch', '0x10 1x5 0x45'],
  'kubectl-scale': ['kontiki_members_mismatch', '0x10 1x30 0x20'],
  election: ['kontiki_health', '0x10 4 2 2 0x47'],
  worsening: ['kontiki_health', '1x15 2x10 3x5 0x30'],
};

function seriesOf(hour: string): object[] {
  const [metric, values] = WRITTEN[hour] ?? [];
  if (values) return [{ series: `${metric}{job="etcd",instance="a"}`, values }];
  const text = gunzipSync(
    readFileSync(new URL(`hours/${hour}.tsv.gz`, import.meta.url)),
  ).toString();
  return [...text.matchAll(/(.*)\t(.*)/g)].map(([, series, values]) => ({ series, values }));
}

function firing(within: string, names: readonly string[]): object {
  const expr = `group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[${within}]))`;
  return {
    expr,
    eval_time: '60m',
    exp_samples: names.map(name => ({ labels: `{alertname="${name}"}`, value: 1 })),
  };
}

test.runIf(hasPromtool).each(HOURS)(
  'the hour %s raises its alerts and no others',
  (hour, fired, lasting) => {
    const directory = testDirectory();
    const one = {
      interval: '1m',
      input_series: seriesOf(hour),
      promql_expr_test: [firing('1h', fired), firing('1m', lasting)],
    };
    writeFileSync(
      join(directory, 'test.yml'),
      JSON.stringify({ rule_files: [RULES], tests: [one] }),
    );
    const { status, stdout, stderr } = spawnSync('promtool', [
      'test',
      'rules',
      join(directory, 'test.yml'),
    ]);
    expect(status, `${stdout}${stderr}`).toBe(0);
  },
);

test("today's server has every metric that a rule reads, and fills its histograms", async () => {
  await using cluster = await ProcessCluster.create({ size: 2 });
  for (const member of cluster.members) mkdirSync(`${member.dataDir}.backups`);
  for (const member of cluster.members)
    member.spawn([
      '--auto-members',
      `--audit-log=${member.dataDir}.audit`,
      `--backup-dir=${member.dataDir}.backups`,
    ]);
  await cluster.ready();
  const { endpoint, clientUrl } = cluster.member(0);
  await must({ way: 'gRPC', endpoint }, 'kv/put', { key: b64('k') });
  await must({ way: 'gRPC', endpoint }, 'maintenance/alarm', {
    action: 'ACTIVATE',
    alarm: 'NOSPACE',
  });
  const names = readFileSync(RULES, 'utf8').match(/\w+_\w+(?=\{job)/g)!;
  const lacking = async (): Promise<string[]> => {
    const text = await (await fetch(`${clientUrl}/metrics`)).text();
    return names.filter(
      name =>
        !new RegExp(`^${name}\\b.* ${name.endsWith('_bucket') ? '[1-9]' : ''}`, 'm').test(text),
    );
  };
  await expect.poll(lacking, { timeout: 20_000, interval: 250 }).toEqual([]);
});
