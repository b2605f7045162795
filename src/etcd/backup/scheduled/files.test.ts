import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { backupFileName, listBackups } from '../backup-dir.ts';
import { runBackupCommand } from './command.ts';
import { prepareDirectory, removeOldBackups } from './files.ts';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'kontiki-backups-'));
});
afterEach(() => rmSync(dir, { recursive: true }));

const name = (second: number, cluster: string) =>
  backupFileName({ time: second * 1000, cluster, revision: 7 });

test("only this cluster's old backups and unfinished files are removed", async () => {
  const kept = [
    `.${name(9, 'b')}.01234567.part`,
    name(1, 'b'),
    name(3, 'a'),
    name(4, 'a'),
    'my.db',
  ];
  for (const file of [...kept, name(2, 'a'), `.${name(9, 'a')}.01234567.part`])
    writeFileSync(join(dir, file), '');
  await prepareDirectory(dir, 'a');
  await removeOldBackups(dir, 'a', 2);
  expect(readdirSync(dir).sort()).toEqual(kept);
  expect((await listBackups(dir)).at(-1)).toEqual({
    path: join(dir, 'kontiki-19700101T000004Z-a-7.db'),
    time: 4000,
    cluster: 'a',
    revision: 7,
  });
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
