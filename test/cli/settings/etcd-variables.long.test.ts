// ETCD_* variables for flags that etcd lacks.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { environmentFlags } from '../../../src/cli/serve/go-flags.ts';
import { serveSettings } from '../../../src/cli/serve/serve-config.ts';
import { SERVE_FLAGS, USED_FLAGS } from '../../../src/cli/serve/serve-flags.ts';
import { backupDirLocation } from '../../../src/etcd/server/backup/location.ts';
import { systemServerHost } from '../../../src/etcd/server/system-host.ts';
import { testDirectory } from '../../support/directories.ts';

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
])('%s=%s alone is an error, with either prefix and as a flag', (name, text) => {
  expect(() => serveSettings([], { [`ETCD_${name}`]: text })).toThrow();
  expect(() => serveSettings([], { [`KONTIKI_${name}`]: text })).toThrow();
  const flag = name.toLowerCase().replaceAll('_', '-');
  expect(() => serveSettings([`--${flag}=${text}`], {})).toThrow();
});

test.each(['UI', 'UI_ACTIONS', 'AUTO_MEMBERS', 'AUTO_REPAIR', 'AUTO_DEFRAG'])(
  'ETCD_%s with an invalid value is an error that names the variable',
  name => {
    expect(() => serveSettings([], { [`ETCD_${name}`]: 'weekly' })).toThrow(`ETCD_${name}: `);
  },
);

test.each(['KONTIKI', 'ETCD', 'KONTIKI_UI'])(
  'the variables that Kubernetes sets for a Service, here %s_*, change no setting',
  service => {
    const env = {
      [`${service}_SERVICE_HOST`]: '10.96.0.7',
      [`${service}_SERVICE_PORT`]: '2379',
      [`${service}_SERVICE_PORT_CLIENT`]: '2379',
      [`${service}_PORT`]: 'tcp://10.96.0.7:2379',
      [`${service}_PORT_2379_TCP`]: 'tcp://10.96.0.7:2379',
      [`${service}_PORT_2379_TCP_ADDR`]: '10.96.0.7',
    };
    expect(serveSettings([], env).config).toEqual(serveSettings([], {}).config);
  },
);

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

test('a missing or foreign backup directory is not taken for an empty one, and a damaged backup is never skipped', async () => {
  const dataDir = testDirectory();
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const { signal } = new AbortController();
  const find = async (backupDir: string) => {
    const location = backupDirLocation(systemServerHost, {
      backupDir,
      dataDir,
      logger,
    });
    const [backup] = await location.list(signal);
    return backup === undefined ? null : location.verify(backup.id, signal);
  };
  writeFileSync(join(dataDir, 'snapshot.db'), '');
  for (const dir of [join(dataDir, 'missing'), join(dataDir, 'snapshot.db'), dataDir]) {
    await expect(find(dir)).rejects.toThrow(dir);
  }
  writeFileSync(join(dataDir, 'kontiki-20260131T030000Z-ab-1.db'), 'damaged');
  await expect(find(dataDir)).rejects.toThrow('Replace it with a good copy');
});

test("ETCD_* sets every flag of etcd, and of Kontiki's own flags only those of a frozen list", () => {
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
