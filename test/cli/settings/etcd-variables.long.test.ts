// ETCD_* variables for flags that etcd lacks. They may belong to another program, such as a backup script.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { environmentFlags } from '../../../src/cli/serve/go-flags.ts';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { SERVE_FLAGS, USED_FLAGS } from '../../../src/cli/serve/serve-flags.ts';
import { backupDirLocation } from '../../../src/etcd/server/backup/location.ts';
import { systemServerHost } from '../../../src/etcd/server/system-host.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

const DEFAULTS = serveSettings([], {}).config;
const DIR = { ETCD_BACKUP_DIR: '/backups' };

test.each([
  ['BACKUP_KEEP', '7'],
  ['BACKUP_SCHEDULE', '0 3 * * *'],
  ['BACKUP_TIME_ZONE', 'UTC'],
  ['BACKUP_COMMAND', 'etcdctl snapshot save'],
  ['BACKUP_COMMAND_TIMEOUT', '5m'],
  ['BACKUP_DIR', 'default.etcd/member/backups'],
  ['RECOVER_FROM', 's3://bucket/snapshot.db'],
  ['REFUSE_EMPTY_CLUSTER', 'never'],
  ['AUTO_MEMBERS', 'true'],
])('%s=%s alone is a warning after ETCD_, and otherwise an error', (name, text) => {
  expect(serveSettings([], { [`ETCD_${name}`]: text })).toMatchObject({
    config: DEFAULTS,
    warnings: [expect.stringContaining(`ETCD_${name}`)],
  });
  expect(() => serveSettings([], { [`KONTIKI_${name}`]: text })).toThrow();
  const flag = name.toLowerCase().replaceAll('_', '-');
  expect(() => serveSettings([`--${flag}=${text}`], {})).toThrow();
});

test.each(['UI', 'UI_ACTIONS', 'AUTO_MEMBERS', 'AUTO_REPAIR', 'AUTO_DEFRAG'])(
  'ETCD_%s with an invalid value is a warning',
  name => {
    const { config, warnings } = serveSettings([], { [`ETCD_${name}`]: 'weekly' });
    expect([config, warnings.length]).toEqual([DEFAULTS, 1]);
  },
);

test.each([
  { ETCD_BACKUP_SCHEDULE: 'daily' },
  { ETCD_BACKUP_SCHEDULE: 'daily', ETCD_BACKUP_TIME_ZONE: 'UTC' },
  { ETCD_BACKUP_SCHEDULE: '@daily', ETCD_BACKUP_TIME_ZONE: 'local' },
  { ETCD_BACKUP_SCHEDULE: '@daily', ETCD_BACKUP_TIME_ZONE: 'UTC', ETCD_BACKUP_KEEP: '30d' },
  { ETCD_BACKUP_COMMAND_TIMEOUT: 'none' },
])('%j turns off the backups of ETCD_BACKUP_DIR, but not those of --backup-dir', env => {
  const { config, warnings } = serveSettings([], { ...DIR, ...env });
  expect(config.backup?.schedule.kind).toBe('off');
  expect(warnings.at(-1)).toContain('makes no backups');
  const { backup } = serveSettings(['--backup-dir=/backups'], env).config;
  expect(backup?.schedule.kind).toMatch(/interval|cron/);
});

test('an invalid ETCD_BACKUP_KEEP removes no backup', () => {
  const { config } = serveSettings(['--backup-dir=/backups'], { ETCD_BACKUP_KEEP: '0' });
  expect(config.backup?.keep).toBe(Number.MAX_SAFE_INTEGER);
});

test('ETCD_REFUSE_EMPTY_CLUSTER=yes keeps its protection', () => {
  const { config } = serveSettings([], { ETCD_REFUSE_EMPTY_CLUSTER: 'yes' });
  expect(config.refuseEmptyCluster).toBe(true);
});

test('usable variables act like their flags', () => {
  const settings = Object.entries({
    'backup-dir': '/backups',
    'backup-schedule': '0 3 * * *',
    'backup-time-zone': 'Europe/Berlin',
    'backup-keep': '7',
    'backup-command': 'ship',
    'backup-command-timeout': '1m',
    'refuse-empty-cluster': 'true',
    'recover-from': 'default:ab',
    'initial-cluster': 'default=http://localhost:2380',
    'auto-members': 'true',
  });
  const env = Object.fromEntries(settings.map(([name, text]) => [variableOf(name), text]));
  const flags = settings.map(([name, text]) => `--${name}=${text}`);
  expect(serveSettings([], env)).toEqual(serveSettings(flags, {}));
});

test.each([
  [true, DIR],
  [true, { ...DIR, ETCD_BACKUP_SCHEDULE: 'daily' }],
  [false, { KONTIKI_BACKUP_DIR: '/backups' }],
  [false, { ...DIR, KONTIKI_BACKUP_KEEP: '7' }],
  [false, { ...DIR, ETCD_REFUSE_EMPTY_CLUSTER: 'true' }],
])('a new cluster starts without its backup directory: %s for %j', (expected, env) => {
  expect(serveSettings([], env).config.backup?.isDirOptional).toBe(expected);
});

test('an optional directory may be missing or foreign, but a damaged backup is never skipped', async () => {
  const dataDir = temporaryDirectory();
  onTestFinished(() => removeDirectory(dataDir));
  const logger = { debug() {}, info() {}, warn: vi.fn(), error() {} };
  const { signal } = new AbortController();
  const find = async (backupDir: string, isDirOptional: boolean) => {
    const location = backupDirLocation(systemServerHost, {
      backupDir,
      isDirOptional,
      dataDir,
      logger,
    });
    const [backup] = await location.list(signal);
    return backup === undefined ? null : location.verify(backup.id, signal);
  };
  writeFileSync(join(dataDir, 'snapshot.db'), '');
  for (const dir of [join(dataDir, 'missing'), join(dataDir, 'snapshot.db'), dataDir]) {
    await expect(find(dir, false)).rejects.toThrow(dir);
    expect(await find(dir, true)).toBeNull();
  }
  expect(logger.warn).toHaveBeenCalledTimes(3);
  writeFileSync(join(dataDir, 'kontiki-20260131T030000Z-ab-1.db'), 'damaged');
  await expect(find(dataDir, true)).rejects.toThrow('Replace it with a good copy');
});

test("ETCD_* sets every flag of etcd, and of Kontiki's own flags only those that 0.4 had", () => {
  const text = readFileSync(new URL('etcd-flags.txt', import.meta.url), 'utf8');
  const ofEtcd: string[] = text.match(/^[a-z][\w-]*/gm)!;
  const env = Object.fromEntries([...SERVE_FLAGS.names].map(name => [variableOf(name), 'x']));
  const { given } = environmentFlags(env, SERVE_FLAGS.names);
  expect(ofEtcd.filter(name => !given.has(name))).toEqual([]);
  const own = USED_FLAGS.map(({ name }) => name).filter(name => !ofEtcd.includes(name));
  expect(own.filter(name => given.has(name)).sort(), 'this list is frozen').toEqual([
    'allow-insecure-peers',
    'audit-log',
    'audit-log-maxbackups',
    'audit-log-maxsize',
    'auto-defrag',
    'auto-members',
    'auto-repair',
    'backup-command',
    'backup-command-timeout',
    'backup-dir',
    'backup-keep',
    'backup-schedule',
    'backup-time-zone',
    'peer-secret-file',
    'recover-from',
    'refuse-empty-cluster',
    'ui',
    'ui-actions',
  ]);
});

function variableOf(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;
}
