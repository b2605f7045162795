import { expect, test } from 'vitest';
import { LOCATION_CHECK } from '../../../src/core/replica/backup-loss.ts';
import { backupFileName } from '../../../src/etcd/server/backup/backup-dir.ts';
import { BackupFileCheck } from '../../../src/etcd/server/backup/scheduled/file-check.ts';
import type { BackupJob } from '../../../src/etcd/server/backup/scheduled/make-backup.ts';
import { hexId } from '../../../src/etcd/server/config/identity.ts';
import { VirtualClock } from '../../../src/verify/testing/virtual-clock.ts';

const LAST = { member: 1, time: 60_500, revision: 5 };
const nameAt = (time: number) => backupFileName({ time, cluster: hexId(7), revision: 5 });
const RECORDED = nameAt(60_000);
const NEXT = nameAt(120_000);

/** The problem of a member with --backup-command, after one check of each listing. */
async function problemAfter(...listings: string[][]): Promise<string | null> {
  const background = new VirtualClock();
  let names: string[] = [];
  const job = {
    host: { background, files: { readdir: async () => names }, backups: { verify() {} } },
    member: { id: 1, members: { shownId: () => 7 }, membership: {}, logger: { error() {} } },
    config: { dir: '/backups', command: 'upload' },
  } as unknown as BackupJob;
  const stamp = async (path: string) => ({ version: path, changedAt: 0 });
  const check = new BackupFileCheck(job, stamp, () => LAST);
  for (names of listings) await background.advance(LOCATION_CHECK.everyMs + 1000);
  check.stop();
  return check.problem;
}

test('a command may move the next backup after a check has seen it', async () => {
  expect(await problemAfter([], [NEXT], [])).toBeNull();
});

test('a file that has stayed may be replaced by the next, but not vanish', async () => {
  expect(await problemAfter([RECORDED], [NEXT])).toBeNull();
  expect(await problemAfter([RECORDED], [])).toContain('is missing');
  expect(await problemAfter([RECORDED, NEXT], [])).toContain('is missing');
});
