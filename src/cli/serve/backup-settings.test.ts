import { expect, test } from 'vitest';
import { serveSettings } from './serve-config.ts';

const backupOf = (args: string[], env = {}) => serveSettings(args, env).config.backup;

test('a directory alone gives a day of hourly backups', () => {
  expect(backupOf([])).toBeNull();
  expect(backupOf([], { KONTIKI_BACKUP_DIR: '/backups' })).toMatchObject({
    dir: '/backups',
    schedule: { kind: 'interval', ms: 3_600_000 },
    keep: 24,
    command: null,
  });
});

test.each([
  ['--backup-keep=0', 'less than 1'],
  ['--backup-schedule=500ms', 'at least 1s'],
  ['--backup-schedule=24', 'needs a unit'],
  ['--backup-schedule=daily', '--backup-schedule'],
  ['--backup-schedule=61 * * * *', 'not a cron expression'],
  ['--backup-schedule=0 0 30 2 *', 'matches no time'],
  ['--backup-time-zone=UTC', 'needs a cron expression'],
  ['--backup-dir=s3://backups/etcd', 'not a URL'],
  ['--backup-dir=default.etcd/member/backups', "inside the member's own data"],
  ['--backup-dir=', 'needs --backup-dir'],
])('%s is refused', (flag, text) => {
  expect(() => backupOf(['--backup-dir=/backups', '--backup-keep=3', flag])).toThrow(text);
});
