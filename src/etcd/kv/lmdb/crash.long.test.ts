// A process that applies commands is killed in the middle of its work. Whatever it had on its disk
// then must be the state of some applied index, with that index: never more, never less, never half.

import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { applyBatch } from '../../../../test/support/apply-batch.ts';
import * as kvCodec from '../../api/kv-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { Table } from '../backend/backend.ts';
import { MemoryBackend } from '../backend/memory.ts';
import { CommandTag, encodeCommand } from '../commands/command.ts';
import { KvMachine } from '../kv-machine.ts';
import { LmdbBackend } from './backend.ts';
import { systemDatabaseHost } from './system-host.ts';

interface Tools {
  kvCodec: typeof kvCodec;
  toBytes: typeof toBytes;
  CommandTag: typeof CommandTag;
  encodeCommand: typeof encodeCommand;
}

/** The command at an index of the log. Self-contained, for its text is given to the child. */
function commandAt(index: number, tools: Tools): Uint8Array {
  const { kvCodec, toBytes, CommandTag, encodeCommand } = tools;
  const mixed = Math.imul(index, 0x9e3779b1) >>> 8;
  const key = new TextEncoder().encode(`key-${mixed % 400}`);
  if (index % 50 === 0) {
    const request = { revision: Math.floor(index / 3), physical: false };
    return encodeCommand(CommandTag.COMPACT, toBytes(kvCodec.encodeCompactionRequest, request));
  }
  if (index % 7 === 0) {
    const request = { key, rangeEnd: new Uint8Array(0), prevKv: false };
    const bytes = toBytes(kvCodec.encodeDeleteRangeRequest, request);
    return encodeCommand(CommandTag.DELETE_RANGE, bytes);
  }
  const value = new Uint8Array(mixed % 900).fill(index);
  const request = { ...kvCodec.emptyPutRequest(), key, value };
  return encodeCommand(CommandTag.PUT, toBytes(kvCodec.encodePutRequest, request));
}

const tools: Tools = { kvCodec, toBytes, CommandTag, encodeCommand };
const url = (path: string) => JSON.stringify(new URL(path, import.meta.url).href);

/** Goes on from what is on disk, as a node replays its log, and kills itself while it writes. */
const child = `
import * as kvCodec from ${url('../../api/kv-codec.ts')};
import { toBytes } from ${url('../../api/proto-writer.ts')};
import { CommandTag, encodeCommand } from ${url('../commands/command.ts')};
import { KvMachine } from ${url('../kv-machine.ts')};
import { LmdbBackend } from ${url('./backend.ts')};
import { systemDatabaseHost } from ${url('./system-host.ts')};
import { MemoryBackend } from ${url('../backend/memory.ts')};
import { applyBatch } from ${url('../../../../test/support/apply-batch.ts')};
const tools = { kvCodec, toBytes, CommandTag, encodeCommand };
const commandAt = ${commandAt.toString()};
const [directory, stepsText, mode] = process.argv.slice(1);
const machine = new KvMachine(new LmdbBackend(systemDatabaseHost, directory, { flushIntervalMs: 1, flushChangesMax: 40 }));
const turn = () => new Promise(resolve => setImmediate(resolve));
const apply = (target, index) => {
  const names = new Map([['index', new TextEncoder().encode(String(index))]]);
  applyBatch(target, { term: 1, index }, [{ data: commandAt(index, tools) }], names);
};
let left = Number(stepsText);
const step = () => { if (--left <= 0) process.kill(process.pid, 'SIGKILL'); };
if (mode === 'restore') {
  const other = new KvMachine(new MemoryBackend());
  for (let index = 1; index <= 3000; index++) apply(other, index);
  const { last, content } = other.snapshot();
  const slowly = async function* () {
    for await (const chunk of content()) { step(); await turn(); yield chunk; }
  };
  const restoring = machine.restore(last, slowly());
  restoring.then(() => { left = 0; step(); });
  for (;;) { step(); await turn(); }
}
for (let index = machine.applied.index + 1; ; index++) {
  apply(machine, index);
  step();
  if (index % 16 === 0) await turn();
}
`;

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'kontiki-crash-'));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function crash(path: string, steps: number, mode: string): void {
  const args = ['--input-type=module', '-e', child, path, String(steps), mode];
  const ended = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(ended.signal, ended.stderr).toBe('SIGKILL');
}

function applyUpTo(machine: KvMachine, target: number): void {
  for (let index = machine.applied.index + 1; index <= target; index++) {
    const names = new Map([['index', new TextEncoder().encode(String(index))]]);
    applyBatch(machine, { term: 1, index }, [{ data: commandAt(index, tools) }], names);
  }
}

async function imageOf(machine: KvMachine): Promise<Buffer> {
  while (!machine.sweep(1000));
  const chunks: Uint8Array[] = [];
  for await (const chunk of machine.snapshot().content()) chunks.push(chunk);
  return Buffer.concat(chunks);
}

/** Checks the state on disk and returns its index. */
async function inspect(path: string): Promise<number> {
  const found = new KvMachine(new LmdbBackend(systemDatabaseHost, path));
  const { index } = found.applied;
  const expected = new KvMachine(new MemoryBackend());
  applyUpTo(expected, index);
  expect(found.hash(0)).toEqual(expected.hash(0));
  expect([...found.bookkeeping('')]).toEqual([...expected.bookkeeping('')]);
  expect((await imageOf(found)).equals(await imageOf(expected))).toBe(true);
  await found.close();
  return index;
}

/** Fills the disk as far as a limit on the size of files allows. */
const filler = `
import { LmdbBackend } from ${url('./backend.ts')};
import { systemDatabaseHost } from ${url('./system-host.ts')};
const backend = new LmdbBackend(systemDatabaseHost, process.argv[1], { flushIntervalMs: 1e6 });
const name = error => error.name + ': ' + error.message + ' because of ' + error.cause?.message;
backend.put(1, Uint8Array.of(1), Uint8Array.of(1), true);
backend.commit({ term: 1, index: 1 });
await backend.flush();
for (let i = 0; i < 100; i++) backend.put(1, Uint8Array.of(2, i), new Uint8Array(100_000), true);
backend.commit({ term: 1, index: 2 });
console.log(await backend.flush().catch(name));
await new Promise(resolve => setImmediate(resolve));
try {
  backend.commit({ term: 1, index: 3 });
} catch (error) {
  console.log(name(error));
}
console.log(await backend.close().catch(name));
console.log(backend.durable.index);
`;

const replacer = `
import { LmdbBackend } from ${url('./backend.ts')};
import { systemDatabaseHost } from ${url('./system-host.ts')};
const backend = new LmdbBackend(systemDatabaseHost, process.argv[1], { flushIntervalMs: 1e6 });
const replacement = await backend.replace();
for (let i = 0; i < 100; i++) replacement.put(1, Uint8Array.of(2, i), new Uint8Array(100_000));
const failure = await replacement.drain().then(() => replacement.drain()).catch(error => error);
console.log(failure.name, failure.diskProblem, failure.message);
await replacement.abandon();
await backend.close();
`;

/** Fills several databases, each of which ends where the limit is: LMDB reports a write of which nothing was taken. */
const severalFillers = `
import { LmdbBackend } from ${url('./backend.ts')};
import { systemDatabaseHost } from ${url('./system-host.ts')};
const [directory, databases] = process.argv.slice(1);
for (let n = 0; n < Number(databases); n++) {
  const backend = new LmdbBackend(systemDatabaseHost, directory + '/' + n, { flushIntervalMs: 1e6 });
  for (let index = 1; index <= 12; index++) {
    backend.put(1, Uint8Array.of(index), new Uint8Array(1_200_000), true);
    backend.commit({ term: 1, index });
    if (await backend.flush().then(() => false, () => true)) break;
  }
  await backend.close().catch(() => {});
  console.log(backend.durable.index);
}
`;

describe('a write that fails', () => {
  test('harms no memory: the process goes on, and says what happened', () => {
    const path = join(directory, 'several');
    const node = [process.execPath, '--input-type=module', '-e', severalFillers];
    const run = (limit: string, databases: string) => {
      // Without the signal the write itself tells, as it does on a full disk.
      const command = `trap '' XFSZ; ulimit -f ${limit} && exec "$0" "$@"`;
      return spawnSync('sh', ['-c', command, ...node, path, databases], { encoding: 'utf8' });
    };
    expect(run('unlimited', '1').stdout).toBe('12\n');
    const { size } = statSync(join(path, '0', 'state-1', 'data.mdb'));
    rmSync(path, { recursive: true });
    const databases = 8;
    const ended = run(`${(size - 1_200_128) / 512}`, `${databases}`);
    expect(ended.signal).toBeNull();
    expect(ended.stdout).toBe('11\n'.repeat(databases));
    expect(ended.stderr).toContain('Write error');
  }, 60_000);

  test('while a state comes from elsewhere, it says that the disk is to blame, and which', () => {
    const path = join(directory, 'replaced');
    const node = [process.execPath, '--input-type=module', '-e', replacer, path];
    const command = 'ulimit -f 4000 && exec "$0" "$@"';
    const ended = spawnSync('sh', ['-c', command, ...node], { encoding: 'utf8' });
    const expected = /^BackendError failed the database in .*replaced.* could not be written$/;
    expect(ended.stdout.trim(), ended.stderr).toMatch(expected);
  }, 60_000);

  test('it is the end: flush() rejects, commit() throws, and the state before is still there', async () => {
    const path = join(directory, 'full');
    const command = 'ulimit -f 4000 && exec "$0" "$@"';
    const node = [process.execPath, '--input-type=module', '-e', filler, path];
    const ended = spawnSync('sh', ['-c', command, ...node], { encoding: 'utf8' });
    const what = `the database in ${path} could not be written`;
    const failure = `BackendError: ${what} because of Input/output error`;
    expect(ended.stdout.trim().split('\n'), ended.stderr).toEqual([failure, failure, failure, '1']);
    expect(ended.status).toBe(0);
    const again = new LmdbBackend(systemDatabaseHost, path);
    expect(again.durable.index).toBe(1);
    expect(again.get(Table.LIVE, Uint8Array.of(1))).toEqual(Uint8Array.of(1));
    expect(again.get(Table.LIVE, Uint8Array.of(2, 1))).toBeUndefined();
    await again.close();
  }, 60_000);
});

/** Writes a group that is too large for one transaction, and kills itself after so many of them. */
const inParts = `
import { LmdbBackend } from ${url('./backend.ts')};
import { systemDatabaseHost } from ${url('./system-host.ts')};
import { InstructionList } from ${url('./native/instructions.ts')};
const [directory, killText] = process.argv.slice(1);
const backend = new LmdbBackend(systemDatabaseHost, directory, { flushIntervalMs: 1e6 });
const key = i => new TextEncoder().encode('key-' + String(i).padStart(7, '0'));
const old = new TextEncoder().encode('old');
for (let i = 0; i < 15_000; i++) backend.put(1, key(i), old, true);
backend.commit({ term: 1, index: 1 });
await backend.flush();
let transactions = 0;
const { execute } = InstructionList.prototype;
InstructionList.prototype.execute = async function () {
  await execute.call(this);
  if (++transactions === Number(killText)) process.kill(process.pid, 'SIGKILL');
};
for (let i = 0; i < 15_000; i++) backend.remove(1, key(i));
for (let i = 0; i < 20_000; i++) backend.put(2, key(i), key(i), true);
backend.commit({ term: 1, index: 2 });
if (backend.get(1, key(7)) !== undefined || backend.get(2, key(7)) === undefined) throw new Error('view');
await backend.flush();
console.log(transactions);
await backend.close();
`;

async function contentAfterParts(path: string, killAt: number) {
  const args = ['--input-type=module', '-e', inParts, path, String(killAt)];
  const ended = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(ended.stderr).toBe('');
  const found = new LmdbBackend(systemDatabaseHost, path);
  const count = (table: 1 | 2) => {
    const cursor = found.scan(table, new Uint8Array(0), null);
    let keys = 0;
    while (cursor.next()) keys++;
    cursor.close();
    return keys;
  };
  const content = { index: found.durable.index, old: count(1), new: count(2) };
  await found.close();
  return { content, output: ended.stdout.trim() };
}

describe('a group of changes that is written in parts', () => {
  test('is there whole or not at all, after whichever transaction the process ends', async () => {
    const before = { index: 1, old: 15_000, new: 0 };
    const after = { index: 2, old: 0, new: 20_000 };
    const whole = await contentAfterParts(join(directory, 'parts'), 0);
    expect(whole).toEqual({ content: after, output: '5' });
    // Two parts; the end of the group; and two that clear away what would undo it.
    for (const [i, expected] of [before, before, after, after, after].entries()) {
      const { content } = await contentAfterParts(join(directory, `parts-${i}`), i + 1);
      expect(content, `after transaction ${i + 1}`).toEqual(expected);
    }
  }, 120_000);
});

describe('after SIGKILL', () => {
  test('the database is at one applied index, and never behind what it was before', async () => {
    const path = join(directory, 'applying');
    let before = 0;
    for (const steps of [433, 1291]) {
      crash(path, steps, 'apply');
      const index = await inspect(path);
      expect(index).toBeGreaterThanOrEqual(before);
      expect(index).toBeLessThanOrEqual(before + steps);
      before = index;
    }
    expect(before).toBeGreaterThan(0);
  }, 60_000);

  test('a restore that was cut off has happened as a whole or not at all', async () => {
    const path = join(directory, 'restoring');
    const machine = new KvMachine(new LmdbBackend(systemDatabaseHost, path));
    applyUpTo(machine, 500);
    await machine.close();
    const indexes: number[] = [];
    for (const steps of [4, 1e9]) {
      const copy = `${path}-${steps}`;
      cpSync(path, copy, { recursive: true });
      crash(copy, steps, 'restore');
      indexes.push(await inspect(copy));
      expect(existsSync(join(copy, 'building'))).toBe(false);
    }
    expect(indexes).toEqual([500, 3000]);
  }, 60_000);

  test('a crash between the switch to a new state and the removal of the old one is no harm', async () => {
    const path = join(directory, 'switching');
    const machine = new KvMachine(new LmdbBackend(systemDatabaseHost, path));
    applyUpTo(machine, 100);
    await machine.flush();
    cpSync(join(path, 'state-1'), join(directory, 'kept'), { recursive: true });
    const { last, content } = machine.snapshot();
    await machine.restore(last, content());
    applyUpTo(machine, 200);
    await machine.close();
    expect(readdirSync(path)).toEqual(['state-2']);
    cpSync(join(directory, 'kept'), join(path, 'state-1'), { recursive: true });
    expect(await inspect(path)).toBe(200);
    expect(readdirSync(path)).toEqual(['state-2']);
  });
});
