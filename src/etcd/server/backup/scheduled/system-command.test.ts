import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { testDirectory } from '../../../../../test/support/directories.ts';
import { runBackupCommand } from './system-command.ts';

let dir: string;
beforeEach(() => {
  dir = testDirectory();
});

function run(command: string, timeoutMs = 60_000): Promise<void> {
  const file = { path: join(dir, 'a b.db'), time: 0, cluster: 'a', revision: 7 };
  const task = { signal: new AbortController().signal, progress() {} };
  return runBackupCommand({ command, timeoutMs }, file, task);
}

test('the command gets the file in its environment, and a failure carries its output', async () => {
  await run('echo "$BACKUP_REVISION $BACKUP_DIR" > "$BACKUP_FILE"');
  expect(readFileSync(join(dir, 'a b.db'), 'utf8')).toBe(`7 ${dir}\n`);
  await expect(run('echo no bucket >&2; exit 3')).rejects.toThrow(/code 3.*no bucket$/);
});

test('a command that ignores SIGTERM is killed after its timeout', async () => {
  await expect(run('trap "" TERM; sleep 600', 100)).rejects.toThrow('did not end within');
});
