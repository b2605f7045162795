// The files of a running log, compared with what was appended; and those files with any one part damaged.

import assert from 'node:assert/strict';
import { onTestFinished, test, vi } from 'vitest';
import { Slab } from '../../../src/core/base/slab.ts';
import type { Entry } from '../../../src/core/engine/raft/types.ts';
import {
  type BatchHeader,
  type BatchLink,
  batchBytes,
  beginBatch,
  readBatchHeader,
  readPayload,
  sealBatch,
} from '../../../src/core/engine/storage/log/batch.ts';
import { type LogRecord, readRecord } from '../../../src/core/engine/storage/log/record.ts';
import { recoverLog } from '../../../src/core/engine/storage/log/recovery.ts';
import { segmentPath } from '../../../src/core/engine/storage/log/segment.ts';
import { WindowReader } from '../../../src/core/engine/storage/log/window-reader.ts';
import { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { type LogStoreOptions, openLogStore } from '../../../src/core/engine/storage/open.ts';
import { inspectDirectory } from '../../../src/core/engine/storage/salvage/inspect.ts';
import { ByteReader, ByteWriter } from '../../../src/core/engine/wire/bytes.ts';
import { forEachCombination } from '../../support/combinations.ts';
import { Dice } from '../../support/dice.ts';
import {
  append,
  entries,
  entry,
  FIRST_STATE,
  hardState,
  IDENTITY,
  image,
  LogModel,
  snapshotAt,
} from '../conformance/storage-fixtures.ts';

const KIB = 1024;

interface Batch extends BatchHeader {
  readonly path: string;
  readonly at: number;
  readonly bytes: number;
  readonly records: readonly LogRecord[];
}

function batchesOn(disk: MemoryDisk, align: number): Batch[] {
  const batches: Batch[] = [];
  for (const path of disk.files().filter(name => name.startsWith('log/'))) {
    const file = disk.peek(path)!;
    for (let at = align; ;) {
      const header = readBatchHeader(file, at);
      if (header === null) break;
      const bytes = batchBytes(header.payloadBytes, align);
      const reader = new ByteReader(readPayload(file, at, bytes, header, new Slab(1024))!);
      const records: LogRecord[] = [];
      while (reader.remaining > 0) records.push(readRecord(reader));
      batches.push({ ...header, path, at, bytes, records });
      at += bytes;
    }
  }
  return batches;
}

/** An intact batch whose only record has an unknown kind. */
function forgedBatch(link: BatchLink, align: number): Uint8Array {
  const writer = new ByteWriter();
  beginBatch(writer);
  writer.u8(99);
  sealBatch(writer, link, align);
  return writer.view();
}

/** Shrinks the readers' window so that it moves often. They must ask for whole sectors, and load only those that it lacks. */
function useWindowOf(windowBytes: number): void {
  const { open } = WindowReader;
  const spy = vi.spyOn(WindowReader, 'open').mockImplementation(async file => {
    const reader = await open(file, windowBytes);
    const holds = reader.holds.bind(reader);
    const load = reader.load.bind(reader);
    reader.holds = (at, length) => {
      assert.deepEqual([at % 512, length % 512], [0, 0]);
      return holds(at, length);
    };
    reader.load = (at, length) => {
      assert.ok(!reader.holds(at, length));
      return load(at, length);
    };
    return reader;
  });
  onTestFinished(() => spy.mockRestore());
}

const entriesIn = (records: readonly LogRecord[]): Entry[] =>
  records.flatMap(record => (record.kind === 'entries' ? record.entries : []));
const pathsOf = (batches: readonly Batch[]) => [...new Set(batches.map(({ path }) => path))];

test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  'a log keeps exactly the segments that it needs, seed %i',
  async seed => {
    const dice = new Dice(seed);
    const disk = new MemoryDisk();
    const options = {
      segmentBytes: 4096,
      alignBytes: 512,
      trailingEntries: [0, 1, 2, 100][seed % 4]!,
      batchBytesTarget: 1500,
    };
    let openFiles = 0;
    disk.fault = ({ kind, path, offset, length }) => {
      if (!path.startsWith('log/')) return null;
      openFiles += Number(kind === 'open') - Number(kind === 'close');
      assert.ok(openFiles <= 2 && offset % 512 === 0 && length % 512 === 0, `${kind} ${path}`);
      return null;
    };
    const warnings: string[] = [];
    const open = () =>
      openLogStore({ disk, identity: IDENTITY, options, log: text => warnings.push(text) });
    const model = new LogModel();
    let store = await open();
    const first = { hardState: hardState(1, 2), entries: entries(1, 2 * (seed % 2), 1) };
    await store.bootstrap({ ...FIRST_STATE, ...first });
    model.append(first);
    /** For each segment, the highest index that was written to it since the log was last replaced. */
    const reach = new Map<string, number>();
    for (let step = 0, term = 1, sequence = 0, keepFrom = 0; step < 50; step++) {
      const base = model.state.snapshot.last.index;
      const live = model.state.entries.filter(({ index }) => index > base);
      const last = base + live.length;
      const kind = dice.pick([
        'append',
        'append',
        'append',
        'compact',
        'compact',
        'install',
        'release',
        'restart',
      ]);
      keepFrom = 0;
      let queuedBytes = 0;
      if (kind === 'append') {
        const from = dice.chance(0.3) ? dice.between(base, last) + 1 : last + 1;
        if (from <= last) term += 1;
        const sizes = Array.from({ length: dice.between(0, 4) }, () =>
          dice.pick([0, 700, dice.between(460, 461), dice.between(460, 461), 5000]),
        );
        const parts = {
          hardState: hardState(term),
          entries: sizes.map((size, i) => entry(from + i, term, size)),
        };
        const written = append(store, parts);
        queuedBytes = store.queuedBytes;
        await written;
        model.append(parts);
      } else if (kind === 'compact' && live.length > 0) {
        const { index, term } = dice.pick(live);
        const from = dice.pick([undefined, index, index + 1, index + 5]);
        await store.compact(snapshotAt(index, term), from);
        model.compact(snapshotAt(index, term));
        keepFrom = Math.min(index + 1, Math.max(from ?? 0, index + 1 - options.trailingEntries));
      } else if (kind === 'install') {
        const kept = dice.pick(live);
        const snapshot =
          kept && dice.chance(0.5)
            ? snapshotAt(kept.index, kept.term)
            : snapshotAt(dice.between(base, last + 1), ++term);
        // All three share a batch.
        const isNew =
          snapshot.last.term > (live.at(-1)?.term ?? term) && snapshot.last.index > base;
        const before = { entries: entries(last + 1, last + 3, term - 1, 0) };
        const after = { entries: [entry(snapshot.last.index + 1, term)] };
        const all = isNew && dice.chance(0.7) ? [before, { snapshot }, after] : [{ snapshot }];
        await Promise.all(all.map(parts => append(store, parts)));
        for (const parts of all) model.append(parts);
      } else if (kind === 'release') {
        await store.releaseCompacted();
        keepFrom = base + 1;
      } else {
        if (dice.chance(0.5)) await store.close();
        disk.crash();
        openFiles = 0;
        const end = batchesOn(disk, 512).at(-1)!;
        store = await open();
        assert.deepEqual([image(store.recovered), warnings], [image(model.state), []]);
        assert.equal(disk.peek(end.path)!.length, end.at + end.bytes);
      }

      const batches = batchesOn(disk, 512);
      const known = [...reach.keys()];
      for (const batch of batches.filter(one => one.sequence > sequence)) {
        assert.equal(batch.sequence, ++sequence);
        const { path, at, bytes, records } = batch;
        const replacedAt = records.findLastIndex(one => one.kind === 'install' && !one.keepSuffix);
        if (replacedAt >= 0) for (const earlier of reach.keys()) reach.set(earlier, 0);
        const written = entriesIn(records.slice(replacedAt + 1));
        reach.set(path, Math.max(reach.get(path) ?? 0, ...written.map(({ index }) => index)));
        assert.ok(written.length <= 1 || batch.payloadBytes <= options.batchBytesTarget);
        if (kind === 'append' && at > 512) queuedBytes -= 40 + batch.payloadBytes;
        assert.equal(records[0]?.kind === 'preamble', at === 512);
        assert.ok(
          at + bytes <= options.segmentBytes || at === 1024,
          'only a first batch extends a segment',
        );
        const before = batches[batches.indexOf(batch) - 2];
        const isRolled =
          at === 1024 &&
          before !== undefined &&
          known.includes(before.path) &&
          known.at(-1) !== path;
        if (isRolled && kind === 'append')
          assert.ok(before.at + before.bytes + bytes > options.segmentBytes);
      }
      for (const [path, index] of [...reach].slice(0, -1)) {
        if (index >= keepFrom) break;
        reach.delete(path);
      }
      assert.equal(queuedBytes, kind === 'append' ? -40 : 0, 'all but one header was counted');
      assert.deepEqual(pathsOf(batches), [...reach.keys()]);
      if (kind === 'install' || kind === 'restart') {
        const { recovered } = await inspectDirectory(disk.clone());
        const { snapshot, entries: held } = model.state;
        assert.deepEqual(
          recovered!.entries,
          held.filter(one => one.index > snapshot.last.index),
        );
        const { segments } = await recoverLog(disk.clone(), IDENTITY, 0);
        assert.deepEqual(
          new Map(segments.map(one => [segmentPath(one.number), one.maxIndex])),
          reach,
        );
      }
      const used = batches.reduce((sum, { bytes }) => sum + bytes, 512 * reach.size);
      assert.deepEqual([store.logBytes, store.queuedBytes, store.failure], [used, 0, null]);
    }
    await store.close();
    const batches = batchesOn(disk, 512);
    const ends = new Map(batches.map(({ path, at, bytes }) => [path, at + bytes]));
    assert.deepEqual(
      disk.files().filter(path => path.startsWith('log/')),
      [...ends.keys()],
    );
    assert.equal(disk.peek(batches.at(-1)!.path)!.length, ends.get(batches.at(-1)!.path));
    assert.deepEqual(batches.at(-1)!.records, [{ kind: 'closed' }]);
  },
);

test.each([
  [3000, [1, 4, 6]],
  [200_000, [1, 4, 6]],
])(
  'with batches of %i bytes, segments grow to %j MiB, and are filled in step with the log',
  async (size, sizes) => {
    const disk = new MemoryDisk();
    const allocated = new Map<string, number[]>();
    const open = disk.open.bind(disk);
    disk.open = async (path, create) => {
      const file = await open(path, create);
      file.allocate = async (bytes, isLarge) => {
        allocated.set(path, [...(allocated.get(path) ?? []), bytes]);
        if (allocated.size !== 2) assert.equal(isLarge, allocated.size > 2);
      };
      return file;
    };
    const store = await openLogStore({
      disk,
      identity: IDENTITY,
      options: { segmentBytes: 6 * KIB * KIB },
    });
    await store.bootstrap(FIRST_STATE);
    const data = new Uint8Array(size);
    for (let index = 1; store.logBytes < (size > 64 * KIB ? 2500 : 1000) * KIB; index++) {
      await append(store, { entries: [{ ...entry(index, 1, 0), data }] });
      for (let i = 0; i < 20; i++) await null;
      if (size > 64 * KIB) continue;
      const share = Math.min(1, 2 * (store.logBytes / KIB / KIB - 1 / 4));
      const due = share < 0 ? undefined : Math.max(1, Math.ceil(16 * share)) * 256 * KIB;
      assert.equal([...allocated.values()][1]?.at(-1), due);
    }
    const ends = [...allocated.values()].map(steps => steps.at(-1)! / KIB / KIB);
    assert.deepEqual(ends, sizes.slice(0, size > 64 * KIB ? 3 : 2));
    for (const steps of allocated.values()) assert.equal(new Set(steps).size, steps.length);
  },
);

/** Three segments, the last one not closed. Its last two batches fill a unit of alignment, and exceed it by a byte. */
async function threeSegments(align: number) {
  const disk = new MemoryDisk({ name: 'data' });
  const open = (on: MemoryDisk, warnings: string[] = []) => {
    const options = { alignBytes: align, segmentBytes: 16 * align };
    return openLogStore({
      disk: on,
      identity: IDENTITY,
      options,
      log: text => warnings.push(text),
    });
  };
  const full = (align / 512) * 511 - 40;
  for (const from of [1, 3, 5]) {
    const store = await open(disk);
    if (from === 1) await store.bootstrap({ ...FIRST_STATE, hardState: hardState(2) });
    for (const i of [0, 1]) await append(store, { entries: [entry(from + i, 2, full - 7 + i)] });
    await (from < 5 ? store.close() : disk.crash());
  }
  const batches = batchesOn(disk, align);
  assert.deepEqual(
    batches.slice(-2).map(one => one.payloadBytes),
    [full, full + 1],
  );
  return { original: disk, open, batches };
}

const HARMS = {
  flipped: 'batch N was complete, but its checksum does not match',
  'header flipped': 'batch N was written, but its header is not readable',
  'end zeroed': null,
  zeroed: null,
  cut: null,
  'another segment': 'a different batch was found where batch N was expected',
  'another predecessor': 'a different batch was found where batch N was expected',
  'another sequence': 'a different batch was found where batch N was expected',
  'unknown record': 'batch N: unknown kind of log record 99',
};

test.each([
  [512, 512],
  [512, 1536],
  [4096, 6144],
])(
  'damage to one batch is named, and a scan loses only that batch (alignment %i, window of %i)',
  async (align, windowBytes) => {
    useWindowOf(windowBytes);
    const { original, open, batches } = await threeSegments(align);
    const values = {
      number: [...batches.keys()],
      harm: Object.keys(HARMS) as (keyof typeof HARMS)[],
    };
    await forEachCombination(values, async ({ number, harm }) => {
      const batch = batches[number]!;
      const { path, at, bytes, sequence } = batch;
      const disk = original.clone();
      const flip = (offset: number) =>
        disk.poke(path, offset, Uint8Array.of(disk.peek(path)![offset]! ^ 1));
      const forge = (link: object) =>
        disk.poke(path, at, forgedBatch({ ...batch, ...link }, align));
      if (harm === 'flipped') flip(at + 40);
      else if (harm === 'header flipped') flip(at + 12);
      else if (harm === 'end zeroed') disk.poke(path, at + bytes - 1, new Uint8Array(1));
      else if (harm === 'zeroed') disk.poke(path, at, new Uint8Array(bytes));
      else if (harm === 'cut') await (await disk.open(path, 'never')).truncate(at + bytes - 1);
      else if (harm === 'another segment') forge({ segmentCrc: 1 });
      else if (harm === 'another predecessor') forge({ previousCrc: 1 });
      else forge(harm === 'another sequence' ? { sequence: sequence - 1 } : {});
      const isLost = (one: Batch) =>
        one === batch || (harm === 'cut' && one.path === path && one.at > at);
      const isTail = isLost(batches.at(-1)!);

      const { log, damage, recovered, close } = await inspectDirectory(disk);
      await close();
      const gap = isTail && harm === 'zeroed' ? [] : [{ kind: 'gap' }];
      const expected = batches.flatMap((one): readonly object[] =>
        one === batch ? gap : isLost(one) ? [] : one.records,
      );
      assert.deepEqual(log.records, expected);
      if (!isTail || HARMS[harm] !== null) {
        const next = batches[number + 1];
        const later = batches.find(one => one.path > path);
        const proof = later
          ? `data/${later.path} continues after batch ${later.sequence - 1}`
          : `batch ${next?.sequence} at offset ${next?.at} is intact`;
        const own = later && harm !== 'unknown record' ? null : HARMS[harm];
        const what = (own ?? `batch N is not readable, but ${proof}`).replace('N', `${sequence}`);
        const said = `data/${path} is damaged at offset ${at}: ${what}`;
        return assert.deepEqual([damage, recovered], [[said], null]);
      }
      const warnings: string[] = [];
      const store = await open(disk, warnings);
      const left = entriesIn(batches.filter(one => !isLost(one)).flatMap(one => one.records));
      assert.deepEqual([damage, store.recovered!.entries], [[], left]);
      const said = `data/${path}: batch ${sequence} at offset ${at} was cut short`;
      assert.equal(warnings[0]?.slice(0, said.length), harm === 'zeroed' ? undefined : said);
      assert.equal(warnings.length, Number(harm !== 'zeroed') + Number(at === align));
      await store.close();
      assert.ok((await inspectDirectory(disk)).log.records.every(({ kind }) => kind !== 'gap'));
    });
  },
);

test('bytes after the end of a log are a gap, and damage only if they are a later batch of its segment', async () => {
  useWindowOf(1024);
  const { original, batches } = await threeSegments(512);
  const last = batches.at(-1)!;
  const end = last.at + last.bytes;
  await forEachCombination(
    {
      at: [end, end + 510, end + 512, end + 1024, 15 * 512],
      ahead: [null, 1, 2],
      isOwn: [true, false],
    },
    async ({ at, ahead, isOwn }) => {
      if (ahead !== null && at < end + 512) return;
      const disk = original.clone();
      const link = { ...last, sequence: last.sequence + ahead!, ...(!isOwn && { segmentCrc: 1 }) };
      disk.poke(last.path, at, ahead === null ? Uint8Array.of(1) : forgedBatch(link, 512));
      const { log, damage } = await inspectDirectory(disk);
      assert.deepEqual(
        [log.records.at(-1), damage.length],
        [{ kind: 'gap' }, Number(isOwn && ahead === 2)],
      );
    },
  );
});

test.each([
  [{ batchBytesTarget: 40 + 3 * 132 }, 4, 100, [3, 1]],
  [{ batchBytesTarget: 39 + 3 * 132 }, 3, 100, [2, 1]],
  [{}, 65_537, 0, [65_536, 1]],
])(
  'with %j, %i entries of %i bytes are written in records of %j',
  async (options, count, size, runs) => {
    const disk = new MemoryDisk();
    const store = await openLogStore({ disk, identity: IDENTITY, options });
    await store.bootstrap(FIRST_STATE);
    const first = entry(1, 1, size);
    await append(store, {
      entries: Array.from({ length: count }, (_, i) => ({ ...first, index: i + 1 })),
    });
    const [, ...records] = batchesOn(disk, 4096).flatMap(one => one.records);
    assert.deepEqual(
      records.map(one => entriesIn([one]).length),
      runs,
    );
  },
);

test('a segment without a header is dropped only if it is the last, and was never in use', async () => {
  const options = { alignBytes: 512, segmentBytes: 16 * KIB, trailingEntries: 0 };
  const open = (disk: MemoryDisk) => openLogStore({ disk, identity: IDENTITY, options });
  const values = {
    segments: [1, 2, 3],
    harmed: [1, 2, 3],
    zeroed: [512, 1024, 16 * KIB],
    isUsed: [true, false],
    isCompacted: [true, false],
  } as const;
  await forEachCombination(values, async ({ segments, harmed, zeroed, isUsed, isCompacted }) => {
    if (harmed > segments || (isCompacted && (!isUsed || harmed < segments))) return;
    const disk = new MemoryDisk({ name: 'data' });
    for (let number = 1; number <= segments; number++) {
      const store = await open(disk);
      if (number === 1) await store.bootstrap(FIRST_STATE);
      if (number < segments || isUsed) await append(store, { entries: entries(number, number, 1) });
      if (number === segments && isCompacted) await store.compact(snapshotAt(number, 1));
      disk.crash();
    }
    const path = segmentPath(harmed);
    disk.poke(path, 0, new Uint8Array(Math.min(zeroed, disk.peek(path)!.length)));
    const { damage, log, recovered } = await inspectDirectory(disk.clone());
    const showsUse = isUsed && zeroed < 16 * KIB;
    const problem =
      harmed < segments
        ? ', and later segments exist'
        : isCompacted && segments > 1
          ? ''
          : showsUse
            ? ', but batch'
            : null;
    if (problem !== null) {
      const said = `data/${path} is damaged: its header is missing${problem}`;
      return assert.equal(
        problem === ', but batch' ? damage[0]!.slice(0, said.length) : damage[0],
        said,
      );
    }
    if (segments === 1) return assert.deepEqual(damage, ['data/log is missing or empty']);
    assert.deepEqual([damage, recovered!.entries.length], [[], segments - 1]);
    assert.equal(log.records.at(-1)!.kind === 'gap', zeroed === 512);
    await recoverLog(disk, IDENTITY, 0);
    assert.equal(disk.peek(path), null);
  });
});

test.each<[keyof LogStoreOptions, number[], number[]]>([
  ['alignBytes', [512, 1536, 65_536], [-512, 0, 1, 511, 513, 66_048]],
  ['segmentBytes', [16_384, 16_385, 2 ** 53 - 1], [16_383, 20_000.5, 2 ** 53]],
  ['trailingEntries', [0, 1, 2 ** 53 - 1], [-1, 0.5, 2 ** 53]],
  ['batchBytesTarget', [1, 2, 2 ** 53 - 1], [0, 1.5, 2 ** 53]],
])('a log works with the %s %j, and refuses %j', async (name, valid, invalid) => {
  const open = (disk: MemoryDisk, value: number) =>
    openLogStore({ disk, identity: IDENTITY, options: { segmentBytes: 256 * KIB, [name]: value } });
  for (const value of invalid)
    await assert.rejects(open(new MemoryDisk(), value), new RegExp(`RangeError: ${name}`));
  for (const value of valid) {
    const disk = new MemoryDisk();
    const store = await open(disk, value);
    await store.bootstrap(FIRST_STATE);
    await append(store, { entries: entries(1, 2, 1) });
    await store.close();
    assert.equal((await open(disk, value)).recovered!.entries.length, 2);
  }
});
