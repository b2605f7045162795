// Snapshot files without a server: any history comes back as it was, and bad files are refused by name.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { serveSettings } from '../../src/cli/serve/serve-config.ts';
import { systemHost } from '../../src/core/base/system-host.ts';
import { emptyRangeRequest } from '../../src/etcd/api/kv-codec.ts';
import { MemoryBackend } from '../../src/etcd/kv/backend/memory.ts';
import { KvMachine } from '../../src/etcd/kv/kv-machine.ts';
import { StoreImport } from '../../src/etcd/kv/mvcc/store-import.ts';
import type { FrozenStore } from '../../src/etcd/kv/mvcc/store-reads.ts';
import { PageType, SnapshotError } from '../../src/etcd/server/backup/bolt-format.ts';
import { type Part, writeBolt } from '../../src/etcd/server/backup/bolt-writer.ts';
import { encodeRevision } from '../../src/etcd/server/backup/etcd-records.ts';
import { withSnapshot } from '../../src/etcd/server/backup/snapshot-file.ts';
import { writeSnapshot } from '../../src/etcd/server/backup/write-snapshot.ts';
import { apply, bytes, compact, EVERYTHING, put, remove } from '../support/kv-commands.ts';
import { removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { KEEP_REVISION } from '../support/snapshots.ts';
import { runHere } from './program.ts';

let directory: string;
let file: string;
let dataDir: string;
beforeEach(() => {
  directory = temporaryDirectory();
  [file, dataDir] = [join(directory, 'backup.db'), join(directory, 'data')];
  const kv = new KvMachine(new MemoryBackend());
  for (let i = 0; i < 20; i++) apply(kv, put(`key-${i}`, 'v'.repeat(500)));
  writeFileSync(file, joined(partsOf(kv)));
});
afterEach(() => removeDirectory(directory));

const partsOf = (kv: KvMachine) => writeSnapshot(kv.freeze() as FrozenStore, kv.isSwept);
const joined = (parts: Iterable<Part | null>) =>
  Buffer.concat([...parts].flatMap(part => (part ? [part.bytes] : [])));
const restore = (...flags: string[]) =>
  runHere(['snapshot', 'restore', file, '--data-dir', dataDir, ...flags]);

function imported(skipHashCheck = false): Promise<KvMachine> {
  return withSnapshot(systemHost, file, async snapshot => {
    const summary = await snapshot.check({ skipHashCheck }, async () => {});
    const backend = new MemoryBackend();
    const target = new StoreImport(backend);
    for (const change of [...snapshot.changes()].flat()) target.add(change);
    target.finish(summary);
    return new KvMachine(backend);
  });
}

function everyRevision(kv: KvMachine): unknown[] {
  const request = { ...emptyRangeRequest(), ...EVERYTHING };
  return Array.from({ length: kv.store.revision + 2 }, (_, revision) =>
    kv.range({ ...request, revision }),
  );
}

const key = fc.constantFrom('a', 'b', 'c');
const steps = fc.array(
  fc.oneof(
    {
      weight: 4,
      arbitrary: key.map(
        k =>
          (kv: KvMachine): unknown =>
            apply(kv, put(k)),
      ),
    },
    key.map(k => (kv: KvMachine) => apply(kv, remove(k, 'd'))),
    fc
      .nat(5)
      .map(back => (kv: KvMachine) => apply(kv, compact(Math.max(1, kv.store.revision - back)))),
    fc.constant((kv: KvMachine) => kv.sweep(2)),
  ),
  { maxLength: 40, size: 'max' },
);

test('a snapshot has the state of its beginning, however far a compaction is swept, and goes on alike', async () =>
  await fc.assert(
    fc.asyncProperty(steps, steps, async (before, after) => {
      const kv = new KvMachine(new MemoryBackend(), { sweepPerBatch: 0 });
      for (const step of before) step(kv);
      const expected = everyRevision(kv);
      const parts = partsOf(kv);
      for (const step of after) step(kv);
      writeFileSync(file, joined(parts));
      const copy = await imported();
      expect(everyRevision(copy)).toEqual(expected);
      for (const step of after) step(copy);
      expect(everyRevision(copy)).toEqual(everyRevision(kv));
    }),
    { numRuns: 50, seed: 1 },
  ));

test('no branch page has a single child, on which etcd would die', () => {
  for (let leaves = 120; leaves < 128; leaves++) {
    const entries = Array.from({ length: 2 * leaves }, (_, main) => ({
      key: encodeRevision({ main, sub: 0 }),
      value: new Uint8Array(1900),
    }));
    const content = joined(writeBolt({ key: () => [entries] }));
    const pages = Array.from({ length: content.length / 4096 }, (_, id) =>
      content.subarray(id * 4096),
    );
    const children = pages.filter(page => page[8] === PageType.BRANCH).map(page => page[10]!);
    expect(children).toHaveLength(leaves > 123 ? 3 : 1);
    expect(children).not.toContain(1);
  }
});

test.each<[string, (whole: Buffer) => Buffer]>([
  ['is empty', () => Buffer.alloc(0)],
  ['is cut short', whole => whole.subarray(0, 15_000)],
  ['has no checksum', whole => whole.subarray(0, -1)],
  ['is damaged', whole => whole.fill(1, 13_000, 13_001)],
  ['is not a snapshot', whole => gzipSync(whole)],
])('a file that %s is refused by name, and nothing is made of it', async (words, spoil) => {
  writeFileSync(file, spoil(readFileSync(file)));
  const refused = { code: 1, stderr: expect.stringContaining(`${file} ${words}`) };
  expect(await runHere(['snapshot', 'status', file])).toMatchObject(refused);
  expect(await restore()).toMatchObject(refused);
  expect(existsSync(dataDir)).toBe(false);
});

test('without the checksum, damage to the structure is still an error with a reason', async () => {
  const whole = readFileSync(file);
  const errors: unknown[] = [];
  for (let page = 3 * 4096; page < whole.length - 32; page += 4096) {
    for (let at = page; at < page + 32; at += 2) {
      writeFileSync(file, Buffer.from(whole).fill(0x7f, at, at + 1));
      await imported(true).catch(error => errors.push(error));
    }
  }
  expect(errors.length).toBeGreaterThan(50);
  expect(errors.filter(error => !(error instanceof SnapshotError))).toEqual([]);
});

test('a restore overwrites no member, and no server starts on an unfinished one', async () => {
  mkdirSync(join(dataDir, 'restoring'), { recursive: true });
  expect(() => serveSettings(['--data-dir', dataDir], {})).toThrow('has not finished');
  removeDirectory(join(dataDir, 'restoring'));
  expect((await restore(KEEP_REVISION)).stdout).toMatch(/revision +21\n/);
  expect(await restore()).toMatchObject({
    code: 64,
    stderr: expect.stringContaining('holds the data of a member'),
  });
});

test.each([
  [[], '--bump-revision 0'],
  [['--bump-revision=5'], 'go together'],
  [['--mark-compacted'], 'go together'],
  [['--bump-revision=900000000000000', '--mark-compacted'], 'too few revisions'],
  [['--initial-cluster=a=http://127.0.0.1:1'], "couldn't find local name"],
])('%s is wrong usage', async (flags, words) => {
  expect(await restore(...flags)).toMatchObject({
    code: 64,
    stderr: expect.stringContaining(words),
  });
});

test('permissions are dropped only when the operator says so', async () => {
  const auth = () => [[{ key: bytes('authEnabled'), value: Uint8Array.of(1) }]];
  writeFileSync(file, joined(writeBolt({ key: () => [], auth })));
  expect((await restore(KEEP_REVISION, '--skip-hash-check')).stderr).toContain(
    '--drop-permissions',
  );
  expect((await restore(KEEP_REVISION, '--skip-hash-check', '--drop-permissions')).code).toBe(0);
});
