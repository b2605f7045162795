import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testDirectory } from '../../../../test/support/directories.ts';
import { apply, put } from '../../../../test/support/kv-commands.ts';
import { until } from '../../../../test/support/process-wait.ts';
import { MemoryBackend } from '../../kv/backend/memory.ts';
import { KvMachine } from '../../kv/kv-machine.ts';
import { AccessGate } from '../access/gate.ts';
import type { AuditConfig } from '../config/config.ts';
import { silentLogger } from '../config/logger.ts';
import { systemMemberHost } from '../member/system-host.ts';
import { keyField, openAuditLog } from './audit-log.ts';
import { AuditQueue } from './audit-queue.ts';
import { AuditFile } from './system-audit-file.ts';

function configOf(fileBytesMax = 1e6): AuditConfig & { directory: string } {
  const directory = testDirectory();
  return { directory, path: join(directory, 'audit'), fileBytesMax, olderFilesMax: 2 };
}

/** One run of a member whose store has `stored` already; the whole lines of the file after it. */
async function run(config: AuditConfig, keys: string[], stored: string[] = []): Promise<unknown[]> {
  const kv = new KvMachine(new MemoryBackend());
  for (const key of stored) apply(kv, put(key, ''));
  const { audit } = new AccessGate(kv, await openAuditLog(systemMemberHost, config, silentLogger));
  for (const key of keys) apply(kv, put(key, 'secret'));
  await until('lines are written', () => audit!.queue.counts.written > 0);
  const lines = readFileSync(config.path, 'utf8').split('\n');
  return lines.filter(line => line.endsWith('}')).map(line => JSON.parse(line));
}

test('a key is text within its line, and the value is left out', async () => {
  const key = '"}\n{"user":"root';
  const line = { time: expect.any(String), op: 'put', revision: 2, key, user: '', address: '' };
  expect(await run(configOf(), [key])).toEqual([line]);
  expect(keyField('key', Uint8Array.of(255))).toEqual({ keyBase64: '/w==' });
});

test('what a restart applies again is logged once, also behind half a line', async () => {
  const config = configOf();
  await run(config, ['a', 'b']);
  appendFileSync(config.path, '{"time":"20');
  expect(await run(config, ['a', 'b', 'c'])).toMatchObject([
    { key: 'a' },
    { key: 'b' },
    { key: 'c' },
  ]);
});

test('revisions that the member did not apply itself are named as a gap', async () => {
  const lines = await run(configOf(), ['c'], ['a', 'b']);
  expect(lines).toMatchObject([{ op: 'gap', from: 2, revision: 3 }, { key: 'c' }]);
});

test('the oldest file goes when a new one begins', async () => {
  const config = configOf(3);
  const file = new AuditFile(config);
  for (const line of 'abcd') await file.append(`${line}\n`);
  const read = (name: string): string => readFileSync(join(config.directory, name), 'utf8');
  expect(readdirSync(config.directory).sort().map(read)).toEqual(['d\n', 'c\n', 'b\n']);
});

test('a path that is no file is refused at the start', async () => {
  const config = configOf();
  await expect(
    openAuditLog(systemMemberHost, { ...config, path: config.directory }, silentLogger),
  ).rejects.toThrow(/--audit-log: .* not a regular file/);
});

test('a full disk costs bounded memory, and what is dropped is named afterwards', async () => {
  let last = '';
  const append = async (lines: string): Promise<void> => {
    if (queue.counts.failures === 0) throw new Error('ENOSPC');
    last = lines;
  };
  const queue: AuditQueue = new AuditQueue(systemMemberHost, { append }, silentLogger);
  for (let revision = 1; revision <= 20; revision++) queue.add('x'.repeat(2 ** 20), revision);
  await until('the disk has room again', () => queue.counts.written === 17);
  expect(queue.counts).toEqual({ written: 17, dropped: 4, failures: 1 });
  expect(JSON.parse(last)).toMatchObject({ op: 'gap', from: 17, revision: 20 });
});
