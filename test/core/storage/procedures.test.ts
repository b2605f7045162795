// The contract of every procedure that changes a data directory: in order, with an error at each operation, and with a
// power cut at each.

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { describe, test } from 'vitest';
import { StorageError } from '../../../src/core/engine/storage/log-store.ts';
import type { DiskOp, MemoryDisk, Verdict } from '../../../src/core/engine/storage/memory/disk.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { seededRandom } from '../conformance/storage-fixtures.ts';
import {
  checksums,
  open,
  PROCEDURES,
  usedDirectory,
  type View,
  viewOf,
  viewOfStore,
} from './procedures.ts';

const RANDOM_LOSSES = IS_PROOF ? 20 : 1;
const CHANGES = /write|sync|rename|remove|make|truncate/i;
/** Their failure loses nothing: the trimming of a closed log, and a look at what keeps its warning or refusal then. */
const mayFail = ({ kind, path }: DiskOp, name: string) =>
  (/truncate|remove/.test(kind) && path.startsWith('log/')) ||
  (kind === 'list' && /-\d$/.test(path)) ||
  (path === 'condemned' && name.includes('divergence'));

describe.each(PROCEDURES)('$name', ({ name, prepare, run, effect, meanwhile = [], keeps }) => {
  async function setUp() {
    const disk = await usedDirectory();
    const used = (await viewOf(disk)) as View;
    await prepare?.(disk);
    disk.crash({ unsynced: 'kept' });
    const before = await viewOf(disk);
    const changed = (change: Partial<View> | string) =>
      typeof change === 'string'
        ? change
        : { ...(typeof before === 'string' ? used : before), ...change };
    return { disk, before, after: changed(effect), between: meanwhile.map(changed) };
  }

  /** Runs the procedure on a copy, with this verdict for its operation number `at`. */
  async function runWith(original: MemoryDisk, at: number, verdict: Verdict) {
    const disk = original.clone();
    const { promise: halted, resolve } = Promise.withResolvers();
    let count = 0;
    let hit: DiskOp | undefined;
    const begin = () => {
      disk.fault = op => {
        if (++count !== at) return null;
        hit = op;
        if (verdict.kind === 'halt') resolve(null);
        return verdict;
      };
    };
    const error = await Promise.race([
      halted,
      run(disk, begin, () => {}).then(
        () => null,
        error => error,
      ),
    ]);
    disk.fault = null;
    return { disk, hit, error };
  }

  test('is durable when it returns, closes its files, and keeps what it should', async () => {
    const { disk, after } = await setUp();
    const original = checksums(disk, /./);
    const operations: DiskOp[] = [];
    const inFlight = new Set<DiskOp>();
    disk.schedule = async (complete, op) => {
      operations.push(op);
      inFlight.add(op);
      for (let i = 0; i < 20; i++) await null;
      inFlight.delete(op);
      complete();
    };
    let whenDone!: MemoryDisk;
    await run(disk, Object, () => (whenDone = disk.clone()));
    assert.deepEqual([...inFlight], []);
    const pathsOf = (kind: string) => operations.filter(op => op.kind === kind).map(op => op.path);
    assert.deepEqual(pathsOf('close').sort(), pathsOf('open').sort());
    const changed = operations.filter(({ kind }) => /^(write|truncate)$/.test(kind));
    for (const { path, number } of changed.filter(
      op => !op.path.startsWith('log/') && !name.includes('not finished'),
    ))
      assert.ok(
        operations.some(op => op.kind === 'sync' && op.path === path && op.number > number),
        path,
      );
    assert.ok(changed.every(({ offset }) => offset >= 0));
    // Only the rare procedures that keep files may wait for a sync with nothing to make durable.
    const syncs = operations.filter(({ kind }) =>
      /^(open|syncDir|remove|rename|makeDir)$/.test(kind),
    );
    for (const [i, { kind, path }] of keeps ? [] : syncs.entries())
      assert.ok(
        kind !== 'syncDir' || syncs[i + 1]?.kind !== kind || syncs[i + 1]?.path !== path,
        path,
      );
    await disk.lock('lock');
    whenDone.crash();
    assert.deepEqual([await viewOf(whenDone), await viewOf(disk)], [after, after]);
    if (typeof after !== 'string' && after.log !== null) {
      const withoutLog = whenDone.clone();
      await withoutLog.removeTree('log');
      assert.equal(await viewOf(withoutLog), 'CORRUPT', 'the loss of the log would be noticed');
    }
    if (keeps === undefined) return;
    const kept = checksums(whenDone);
    for (const [path, checksum] of Object.entries(original)) {
      if (keeps(path) !== null) assert.equal(kept[keeps(path)!], checksum, path);
      delete kept[keeps(path)!];
    }
    assert.deepEqual(
      Object.keys(kept).filter(path => !/README|UNVERIFIED/.test(path)),
      [],
    );
  });

  test('reports the failure of any operation, and releases the lock', async () => {
    const original = (await setUp()).disk;
    const failure = new StorageError('IO', 'no answer');
    for (let at = 1; ; at++) {
      const { disk, hit, error } = await runWith(original, at, { kind: 'fail', error: failure });
      if (hit === undefined) return assert.equal(error, null);
      if (error !== null || !mayFail(hit, name))
        assert.equal(error, failure, `${hit.kind} ${hit.path}`);
      await disk.lock('lock');
    }
  });

  test('leaves nothing after a kill that the next start sees, and a power cut then takes back', async () => {
    const { disk: original } = await setUp();
    for (let at = 1; ; at++) {
      const { disk, hit } = await runWith(original, at, { kind: 'halt', applied: true });
      if (hit === undefined) return;
      // A marker whose removal is taken back only refuses the directory again.
      if (!CHANGES.test(hit.kind) || hit.path === 'condemned') continue;
      disk.killProcess();
      const store = await open(disk).catch(() => null);
      if (!store?.recovered) continue;
      const seen = await viewOfStore(disk, store);
      disk.crash();
      const { log, term, snapshots } = (await viewOf(disk)) as View;
      assert.deepEqual([log, term], [seen.log, seen.term], `after ${hit.kind} ${hit.path}`);
      assert.ok(seen.snapshots.every(index => snapshots.includes(index)));
      assert.deepEqual(
        disk.files().filter(path => /^snapshots.*tmp$/.test(path)),
        [],
      );
    }
  });

  test('happens wholly or not at all in a power cut, and can be repeated', async () => {
    const { disk: original, before, after, between } = await setUp();
    const valuable = Object.entries(checksums(original, /./)).filter(([path]) => keeps?.(path));
    for (let at = 1; ; at++) {
      const { disk: cut, hit } = await runWith(original, at, { kind: 'halt', applied: true });
      if (hit === undefined) return;
      if (!CHANGES.test(hit.kind)) continue;
      for (let seed = 0; seed <= RANDOM_LOSSES; seed++) {
        const disk = cut.clone();
        disk.crash(
          seed ? { unsynced: 'random', random: seededRandom(100 * at + seed) } : undefined,
        );
        const view = await viewOf(disk);
        const where: string = `after ${hit.kind} ${hit.path}, seed ${seed}`;
        const isAllowed = [before, after, ...between].some(one => isDeepStrictEqual(one, view));
        assert.ok(isAllowed, `${where}: ${JSON.stringify(view)}`);
        if (
          isDeepStrictEqual(view, before) ||
          (typeof view === 'string') !== (typeof after === 'string')
        ) {
          await run(disk, Object, Object);
          const repeated = await viewOf(disk);
          // After a move that was complete, the repetition begins one more folder.
          if (typeof repeated !== 'string') repeated.unverified = repeated.unverified.slice(0, 1);
          assert.deepEqual(repeated, after, where);
        }
        const kept = Object.values(checksums(disk));
        for (const [path, checksum] of valuable)
          assert.ok(kept.includes(checksum), `${where}: ${path}`);
      }
    }
  }, 120_000);
});
