import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { backupFileName } from '../../../src/etcd/server/backup/backup-dir.ts';
import { storedBackups } from '../../../src/etcd/server/backup/location.ts';
import { withSnapshot } from '../../../src/etcd/server/backup/snapshot-file.ts';
import { systemServerHost } from '../../../src/etcd/server/system-host.ts';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

vi.mock('../../../src/etcd/server/backup/snapshot-file.ts', { spy: true });

test('backups are listed without synchronous reads on this thread, and I/O errors are reported', async () => {
  const dir = temporaryDirectory();
  onTestFinished(() => removeDirectory(dir));
  const list = () => storedBackups(systemServerHost, dir, new AbortController().signal);
  const name = (revision: number) => backupFileName({ time: 0, cluster: 'a', revision });
  writeFileSync(join(dir, name(1)), 'damaged');
  expect(await list()).toMatchObject([{ id: name(1), lineage: null }]);
  expect(withSnapshot).not.toHaveBeenCalled();

  symlinkSync('missing', join(dir, name(2)));
  await expect(list()).rejects.toThrow(`can't read the backup ${name(2)} (ENOENT`);
}, 120_000);
