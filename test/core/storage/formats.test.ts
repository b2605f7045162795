// The small formats and the helpers of storage: round trips at their limits, and models.

import assert from 'node:assert/strict';
import { test } from 'vitest';
import {
  checkNoDataLossMarker,
  RemovedError,
  writeDataLossMarker,
} from '../../../src/core/engine/storage/data-loss-marker.ts';
import { readSmallFile, spareBytesOf } from '../../../src/core/engine/storage/disk.ts';
import { readIdentity, writeIdentity } from '../../../src/core/engine/storage/identity.ts';
import {
  beginBatch,
  isStamped,
  PAYLOAD_BYTES_MAX,
  readBatchHeader,
  sealBatch,
} from '../../../src/core/engine/storage/log/batch.ts';
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
} from '../../../src/core/engine/storage/log/segment.ts';
import { WindowReader } from '../../../src/core/engine/storage/log/window-reader.ts';
import { type SnapshotWriter, StorageError } from '../../../src/core/engine/storage/log-store.ts';
import { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { readNotes, writeNote } from '../../../src/core/engine/storage/notes.ts';
import { openLogStore } from '../../../src/core/engine/storage/open.ts';
import { readCommittedHistory } from '../../../src/core/engine/storage/salvage/committed-history.ts';
import { inspectDirectory } from '../../../src/core/engine/storage/salvage/inspect.ts';
import { openDamagedStore } from '../../../src/core/engine/storage/set-aside.ts';
import { nameOf, SnapshotFiles } from '../../../src/core/engine/storage/snapshots/files.ts';
import {
  SnapshotParser,
  writeSnapshotEnd,
  writeSnapshotHeader,
} from '../../../src/core/engine/storage/snapshots/format.ts';
import { ByteWriter, WireError } from '../../../src/core/engine/wire/bytes.ts';
import { crc32c } from '../../../src/core/engine/wire/crc32c.ts';
import { derivedBirth } from '../../../src/core/engine/wire/derived-identity.ts';
import { WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import { forEachCombination } from '../../support/combinations.ts';
import { Dice } from '../../support/dice.ts';
import { CONFIG, FIRST_STATE, IDENTITY, snapshotAt } from '../conformance/storage-fixtures.ts';
import { checksums, usedDirectory, viewOf, writeFile } from './procedures.ts';

const MIB = 1024 * 1024;
const NUMBERS = [1, 2 ** 32 - 1, 2 ** 32, Number.MAX_SAFE_INTEGER];
const codeOf = (work: Promise<unknown>) =>
  work.then(
    () => null,
    error => error.code ?? error,
  );

test("the fields of a batch's header come back, and its reserved bytes are zeros", () =>
  forEachCombination(
    { sequence: NUMBERS, payloadBytes: [0, 471, 472], at: [0, 3] },
    ({ sequence, payloadBytes, at }) => {
      const writer = new ByteWriter();
      writer.raw(new Uint8Array(40).fill(9));
      beginBatch(writer);
      writer.zeros(payloadBytes);
      const link = { sequence, segmentCrc: 0xfedc_ba98, previousCrc: 0x8765_4321 };
      const headerCrc = sealBatch(writer, link, 512);
      const bytes = Buffer.concat([Buffer.alloc(at), writer.view()]);
      const { bodyCrc: _, ...header } = readBatchHeader(bytes.subarray(0, at + 40), at)!;
      assert.deepEqual(header, { ...link, headerCrc, payloadBytes });
      assert.equal(readBatchHeader(bytes.subarray(0, at + 39), at), null);
      assert.equal(bytes.readBigUInt64LE(at + 32), 0n);
      assert.equal(writer.length, payloadBytes > 471 ? 1024 : 512);
      assert.ok(
        isStamped(bytes, at, writer.length) && !isStamped(bytes.subarray(0, -1), at, writer.length),
      );
    },
  ));

test("a batch's header with a valid checksum is read up to the limits of its fields", () =>
  forEachCombination(
    { payloadBytes: [PAYLOAD_BYTES_MAX, PAYLOAD_BYTES_MAX + 1], sequence: [2 ** 53 - 1, 2 ** 53] },
    ({ payloadBytes, sequence }) => {
      const writer = new ByteWriter();
      beginBatch(writer);
      sealBatch(writer, { sequence, segmentCrc: 1, previousCrc: 2 }, 512);
      writer.patchU32(20, payloadBytes);
      writer.patchU32(4, crc32c(writer.buffer, 8, 40));
      const isValid = payloadBytes === PAYLOAD_BYTES_MAX && sequence < 2 ** 53;
      assert.equal(readBatchHeader(writer.view(), 0) !== null, isValid);
    },
  ));

test("a segment's header comes back if it is valid, and is the expected one", () =>
  forEachCombination(
    {
      alignBytes: [512, 513, 65_536, 66_048],
      value: [1, Number.MAX_SAFE_INTEGER],
      expects: ['it', 'anyone', 'clusterId', 'nodeId', 'number'],
    },
    ({ alignBytes, value, expects }) => {
      const identity = { clusterId: value, nodeId: 7 };
      const header = {
        alignBytes,
        identity,
        number: 8,
        firstSequence: value,
        previousCrc: 0xfedc_ba98,
      };
      const { block, crc } = encodeSegmentHeader(header);
      assert.equal(block.length, alignBytes);
      const owner = expects === 'anyone' ? null : { ...identity, [expects]: 3 };
      const expected = { identity: owner, number: expects === 'number' ? 9 : 8, name: 'a' };
      const decode = () => decodeSegmentHeader(block.subarray(0, 512), expected);
      const isValid = alignBytes === 512 || alignBytes === 65_536;
      if (isValid && (expects === 'it' || expects === 'anyone'))
        assert.deepEqual(decode(), { header, crc });
      else assert.throws(decode, { code: 'CORRUPT' });
      assert.equal(decodeSegmentHeader(block.subarray(0, 511), expected), null);
      for (let at = 0; at < 64; at++)
        assert.equal(decodeSegmentHeader(block.with(at, block[at]! ^ 1), expected), null);
    },
  ));

test('an identity comes back, and a directory opens only for the ids that it has or may adopt', () =>
  forEachCombination(
    {
      clusterId: [0, 5],
      birth: [undefined, 'derived', 77],
      formats: [undefined, 2, WIRE_VERSION],
      begun: [true, false],
      asked: [{}, { clusterId: 6 }, { nodeId: 6 }],
      adopts: [undefined, 'cluster', 'clusterAndNode'],
    },
    async ({ clusterId, birth: kind, formats, begun, asked, adopts }) => {
      const disk = new MemoryDisk();
      const ids = { clusterId, nodeId: 2 };
      const derived = derivedBirth(clusterId, 2);
      const birth = kind === 'derived' ? derived : kind;
      const stored = { ...ids, begun, ...(formats && { formats }) };
      await writeFile(disk, 'identity.tmp', 'a longer leftover '.repeat(20));
      await writeIdentity(disk, { ...stored, ...(birth && { birth }) });
      assert.deepEqual(await readIdentity(disk, ['identity']), {
        ...stored,
        ...(kind === 77 && { birth }),
      });
      const found = await inspectDirectory(disk.clone());
      assert.equal(found.identity?.birth, begun ? (birth ?? derived) : undefined);
      if (formats === 2) await disk.makeDir('log');
      const identity = { ...ids, ...asked };
      const opening = openLogStore({ disk, identity, ...(adopts && { adopts }) });
      // A refused recovery leaves such a file.
      if (clusterId === 0 && !begun) return assert.deepEqual((await opening).identity, identity);
      const isRefused =
        adopts !== 'clusterAndNode' && ('nodeId' in asked || ('clusterId' in asked && !adopts));
      assert.equal(
        await codeOf(opening),
        isRefused ? 'IDENTITY_MISMATCH' : begun ? 'CORRUPT' : null,
      );
      if (isRefused || begun) return;
      const { begun: _, ...known } = stored;
      assert.deepEqual((await opening).identity, { ...known, birth: birth ?? derived, heir: null });
    },
  ));

test('a log without a cluster id keeps its identity if a crash came before that was marked as begun', async () => {
  const disk = new MemoryDisk();
  const identity = { clusterId: 0, nodeId: 2 };
  await (await openLogStore({ disk, identity })).bootstrap(FIRST_STATE);
  await writeIdentity(disk, { ...identity, begun: false });
  disk.crash();
  assert.partialDeepStrictEqual((await inspectDirectory(disk.clone())).identity, identity);
  const store = await openLogStore({ disk, identity: IDENTITY, adopts: 'cluster' });
  assert.equal(store.identity.clusterId, 0);
  assert.equal((await readIdentity(disk, ['identity']))!.begun, true);
});

test.each([
  ['REMOVED: by an operator', 'by an operator', true],
  ['this node was removed from its cluster', 'this node was removed from its cluster', true],
  ['STORAGE_LOST: it was removed from its cluster', 'it was removed from its cluster', false],
  ['a disk has failed', 'a disk has failed', false],
])('the marker "%s" says "%s", and is of a removal: %s', async (reason, said, isRemoval) => {
  const disk = new MemoryDisk({ name: 'data' });
  await writeDataLossMarker(disk, reason);
  const error = await checkNoDataLossMarker(disk, ['condemned']).catch(error => error);
  assert.deepEqual(
    [error.message, error instanceof RemovedError],
    [`data/condemned says: ${said}`, isRemoval],
  );
  assert.equal(await codeOf(inspectDirectory(disk)), isRemoval ? 'LOST' : null);
  disk.killProcess();
  await (await openDamagedStore(disk)).markDiverged!('differs');
  assert.equal(disk.peek('condemned') === null, isRemoval);
  disk.killProcess();
  assert.equal((await openDamagedStore(disk)).diverged, 'differs');
});

test('a note comes back as it is, but a divergence without a text gets one', () =>
  forEachCombination(
    { name: ['answers', 'diverged'], text: [null, '', '\0\0 \n', 'why'] },
    async ({ name, text }) => {
      const disk = new MemoryDisk({ name: 'data' });
      await writeNote(disk, name, text);
      const notes = await readNotes(disk, await disk.list(''));
      if (name === 'answers' || text === null || text === 'why')
        assert.deepEqual(notes, text === null ? {} : { [name]: text });
      else assert.match(notes.diverged!, /^data\/diverged shows/);
    },
  ));

test('a small file is read up to its limit, and a note up to 4 MiB', async () => {
  const disk = new MemoryDisk();
  await writeFile(disk, 'answers', Buffer.alloc(4 * MIB + 1, 'a'));
  assert.equal((await readSmallFile(disk, 'answers')).length, 4096);
  assert.equal((await readNotes(disk, ['answers'])).answers!.length, 4 * MIB);
});

test('an inspection changes nothing, and finds what a start finds, whichever file is harmed', async () => {
  const original = await usedDirectory();
  const paths = ['none', 'log', 'snapshots', ...original.files()];
  await forEachCombination(
    { path: paths, harm: ['removed', 'first byte', 'last byte'] },
    async ({ path, harm }) => {
      const disk = original.clone();
      const bytes = disk.peek(path);
      if ((path === 'log' || path === 'snapshots') && harm === 'removed')
        await disk.removeTree(path);
      else if (bytes !== null && harm === 'removed') await disk.remove(path);
      else if (bytes !== null)
        disk.poke(path, harm === 'first byte' ? 0 : bytes.length - 1, Uint8Array.of(7));
      const before = checksums(disk, /./);
      const found = await inspectDirectory(disk);
      await found.close();
      const damaged = await openDamagedStore(disk);
      const history = await damaged.readHistory!();
      assert.deepEqual(checksums(disk, /./), before);

      const isHarmed = path.startsWith('snapshots/') && harm !== 'removed';
      const sound = [2, 1].filter(index =>
        disk.files().some(one => one !== path && one.endsWith(`${index}-2.snap`)),
      );
      assert.deepEqual(
        found.snapshots.map(({ last }) => last.index),
        sound,
      );
      assert.equal(found.snapshotDamage.length, Number(isHarmed));
      if (isHarmed) return;
      const view = await viewOf(disk);
      assert.equal(found.damage.length, Number(typeof view === 'string'), found.damage.join());
      assert.ok(
        found.damage.every(
          text => text.startsWith(`data/${path.split('/')[0]}`) && !text.includes('. '),
        ),
      );
      assert.deepEqual([found.isMarked, found.isUnfinished], [false, false]);
      assert.deepEqual(
        [found.identity?.birth, damaged.identity?.birth],
        Array(2).fill(path === 'identity' ? undefined : 77),
      );
      if (path.startsWith('log')) return;
      assert.deepEqual([found.log.owner?.nodeId, found.recovered?.entries.length], [2, 4]);
      assert.partialDeepStrictEqual(history, { end: { term: 2, index: 4 } });
      assert.equal(
        found.identity?.heir?.index,
        path === 'identity' || path === 'followed' ? undefined : 6,
      );
    },
  );
});

test('a directory that has never had a log has no identity to inspect, and an empty history', async () => {
  const disk = new MemoryDisk();
  await (await openLogStore({ disk, identity: IDENTITY })).close();
  const { identity, damage, recovered } = await inspectDirectory(disk);
  assert.deepEqual([identity, damage, recovered], [null, [], null]);
  assert.deepEqual((await readCommittedHistory(disk, null)).end, { term: 0, index: 0 });
});

test.each([0, 700, MIB, 2 * MIB + 700])('a window shows the bytes of a file of %i', async size => {
  const dice = new Dice(size);
  const content = Buffer.alloc(size, 'a pattern of 23 letters');
  let reads = 0;
  const read = async (at: number, length: number) => {
    reads++;
    return content.subarray(at, at + length);
  };
  const reader = await WindowReader.open({ read, size: async () => size } as never);
  assert.equal(reader.size, size);
  let from = 0;
  let to = Math.min(size, MIB);
  for (let step = 0; step < 300; step++) {
    const at = Math.max(
      0,
      dice.pick([0, from, to, to - 512, size, size - 512]) + dice.between(-1, 1),
    );
    const length = dice.pick([1, 512, MIB + 1]);
    const end = Math.max(at, Math.min(size, at + length));
    assert.equal(reader.holds(at, length), at >= from && end <= to);
    if (at >= size || dice.chance(0.5)) continue;
    const before = reads;
    const isLoaded = length !== 512 || !reader.holds(at, 512);
    const sectors = length === 512 ? await reader.sectors(at) : await reader.load(at, length);
    if (isLoaded) [from, to] = [at, Math.min(size, at + Math.max(length, MIB))];
    assert.deepEqual(
      [reader.start, reader.window.length, reads],
      [from, to - from, before + Number(isLoaded)],
    );
    if (!sectors) continue;
    assert.equal(sectors.length, to === size ? to - at : to - at - ((to - at) % 512));
    assert.equal(sectors[0], content[at]);
  }
});

async function filesOn(disk: MemoryDisk, clusterId = 5): Promise<SnapshotFiles> {
  await disk.makeDir('snapshots');
  const files = new SnapshotFiles(disk, clusterId);
  await files.open();
  return files;
}

async function snapshotOf(
  content: Uint8Array,
  meta = snapshotAt(5, 2),
  clusterId = 5,
): Promise<Uint8Array> {
  const files = await filesOn(new MemoryDisk(), clusterId);
  const writer = await files.create(meta);
  await writer.write(content);
  assert.equal(writer.offset, content.length);
  await writer.finish();
  await assert.rejects(writer.finish(), StorageError);
  const reader = (await files.openReader(meta))!;
  for (const [at, length] of [
    [1, 5],
    [reader.size - 2, 2],
    [reader.size + 10, 0],
  ] as const)
    assert.equal((await reader.read(at, 5)).length, length);
  return reader.read(0, reader.size);
}

test('a snapshot is read by its own cluster, and by any if either has no id', () =>
  forEachCombination({ writer: [0, 1, 5], reader: [0, 1, 5] }, async ({ writer, reader }) => {
    const bytes = await snapshotOf(new Uint8Array(1), snapshotAt(5, 2), writer);
    const parse = () => new SnapshotParser(reader).push(bytes);
    if (writer === reader || writer * reader === 0) parse();
    else assert.throws(parse, WireError);
  }));

test('a transfer resumes after its last whole part, and only for the same snapshot', async () => {
  const meta = snapshotAt(5, 2);
  const bytes = await snapshotOf(Buffer.alloc(65_537, 'content'));
  const header = bytes.length - 16 - 9 - 65_544;
  const ends = [0, header, header + 65_544, bytes.length - 16, bytes.length];
  const metas = [
    meta,
    { ...meta, configIndex: 1 },
    ...Object.keys(CONFIG).map(list => ({ ...meta, config: { ...CONFIG, [list]: [9] } })),
  ];
  const values = {
    cut: ends.slice(1).flatMap(end => [end - 1, end]),
    again: metas,
    from: [3, 4],
    restarts: [true, false],
  };
  await forEachCombination(values, async ({ cut, again, from, restarts }) => {
    if (again !== meta && (from === 4 || restarts)) return;
    const disk = new MemoryDisk();
    let files = await filesOn(disk);
    const first = await files.receive(3, meta);
    await first.write(bytes.subarray(0, cut));
    if (restarts) await files.close().then(async () => (files = await filesOn(disk)));
    const writer = await files.receive(from, again);
    await assert.rejects(first.write(new Uint8Array(0)), { message: /closed/ });
    assert.equal(
      writer.offset,
      from === 3 && again === meta ? ends.findLast(end => end <= cut) : 0,
    );
    assert.deepEqual(
      disk.files().map(path => disk.peek(path)!.length),
      [writer.offset],
    );
    await writer.write(bytes.subarray(writer.offset));
    await (restarts ? writer.finish() : writer.abort());
    await writer.abort();
    assert.deepEqual(
      disk.files().map(path => Buffer.compare(disk.peek(path)!, bytes)),
      restarts ? [0] : [],
    );
  });
  for (const other of [snapshotAt(6, 2), snapshotAt(5, 3)]) {
    const writer = await (await filesOn(new MemoryDisk())).receive(3, other);
    assert.equal(await codeOf(writer.write(bytes)), 'CORRUPT');
  }
});

test.each([1, 2, 3])('the folder of snapshots has the files of a model, seed %i', async seed => {
  const dice = new Dice(seed);
  const disk = new MemoryDisk();
  let files = await filesOn(disk);
  const names = new Set<string>();
  const writers = new Map<string, SnapshotWriter>();
  const drop = (isDropped: (name: string) => boolean) => {
    for (const name of [...names].filter(isDropped))
      for (const all of [names, writers]) all.delete(name);
  };
  for (let step = 0; step < 150; step++) {
    const meta = snapshotAt(dice.between(1, 3), 2);
    const final = nameOf(meta.last);
    const own = `own-${final}.tmp`;
    const part = `from-3-${final}.part`;
    const kind = dice.pick(['create', 'receive', 'finish', 'finish', 'abort', 'remove', 'restart']);
    const name = kind === 'create' ? own : kind === 'receive' ? part : dice.pick([own, part]);
    const writer = writers.get(name);
    if (kind === 'receive' || (kind === 'create' && !writer)) {
      if (name === part) drop(one => one.endsWith('.part'));
      writers.set(name, await (name === own ? files.create(meta) : files.receive(3, meta)));
      names.add(name);
    } else if (writer && (kind === 'finish' || kind === 'abort')) {
      if (name === part) await writer.write(await snapshotOf(new Uint8Array(1), meta));
      await writer[kind]();
      drop(one => one === name);
      if (kind === 'finish') names.add(final);
    } else if (kind === 'remove') {
      const keep = dice.pick([meta.last, null]);
      await files.removeExcept(keep);
      drop(one => !writers.has(one) && (one !== final || keep === null));
    } else if (kind === 'restart') {
      files = await filesOn(disk);
      drop(one => one.endsWith('.tmp'));
      writers.clear();
    }
    assert.deepEqual(await disk.list('snapshots'), [...names].sort());
    const complete = [...names].filter(one => one.endsWith('.snap')).sort();
    assert.deepEqual(files.all.map(({ last }) => nameOf(last)).sort(), complete);
    assert.equal(files.newest && nameOf(files.newest.last), complete.at(-1) ?? null);
  }
});

test('a large snapshot is synced after each 8 MiB, and looks for room after each MiB', async () => {
  const bytes = await snapshotOf(new Uint8Array(9 * MIB));
  const disk = new MemoryDisk();
  const writer = await (await filesOn(disk)).receive(3, snapshotAt(5, 2));
  const syncs: number[] = [];
  const looks: number[] = [];
  disk.fault = ({ kind }) => {
    if (kind === 'sync') syncs.push(writer.offset / MIB);
    return null;
  };
  disk.spareBytes = async () => (looks.push(writer.offset / MIB) < 10 ? MIB / 2 : 0);
  for (let at = 0; at < 9 * MIB; at += MIB / 2)
    await writer.write(bytes.subarray(at, at + MIB / 2));
  const path = 'memory/snapshots/from-3-0000000000000005-2.snap.part';
  await assert.rejects(writer.write(bytes.subarray(9 * MIB)), { code: 'FULL', path });
  assert.deepEqual([syncs, looks], [[8], [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]]);
});

test('a snapshot with a header of any size is parsed in pieces of any size, and listed unless it is cut or misnamed', () =>
  forEachCombination(
    { learners: [0, 50, 200], content: [0, 8, 1500] },
    async ({ learners, content }) => {
      const ids = Array.from({ length: learners }, (_, i) => 2 ** 50 + i);
      const meta = { ...snapshotAt(5, 2), config: { ...CONFIG, learners: ids } };
      const data = Buffer.alloc(content, 'content');
      const bytes = await snapshotOf(data, meta);
      const dice = new Dice(learners + content);
      for (let round = 0; round < 10; round++) {
        const parts: Uint8Array[] = [];
        const parser = new SnapshotParser(5, part => parts.push(part));
        for (let at = 0; at < bytes.length;)
          parser.push(bytes.subarray(at, (at += dice.pick([1, 4, 8, 12, 700]))));
        assert.deepEqual([parser.done, parser.meta, Buffer.concat(parts)], [true, meta, data]);
      }
      new SnapshotParser(5, part => assert.equal(part.buffer, bytes.buffer, 'no copy')).push(bytes);
      const header = bytes.length - 16 - (content && content + 8);
      for (const length of [0, header - 1, header, bytes.length - 1, bytes.length]) {
        const disk = new MemoryDisk();
        await disk.makeDir('snapshots');
        await writeFile(disk, 'snapshots/0000000000000005-2.snap', bytes.subarray(0, length));
        for (const name of ['from-3-a.part', 'from-3-a', 'a.part'])
          await writeFile(disk, `snapshots/${name}`, '');
        await writeFile(disk, 'snapshots/0000000000000006-2.snap', bytes);
        const files = await filesOn(disk);
        await disk.remove('snapshots/0000000000000006-2.snap');
        assert.deepEqual(
          [files.all, files.warnings.length],
          length < header ? [[], 2] : [[meta], 1],
        );
        const { snapshots, snapshotDamage } = await inspectDirectory(disk.clone());
        assert.deepEqual(
          [snapshots, snapshotDamage.length],
          length < bytes.length ? [[], 1] : [[meta], 0],
        );
        assert.deepEqual((await disk.list('snapshots')).slice(1), ['from-3-a.part']);
        await writeFile(disk, 'snapshots/own-0000000000000005-2.snap.tmp', Buffer.alloc(9000));
        const writer = await files.create(meta);
        await writer.write(data);
        await writer.finish();
        assert.equal(Buffer.compare(disk.peek(disk.files()[0]!)!, bytes), 0);
      }
    },
  ));

test('a snapshot is refused as soon as a length exceeds its limit, or its end has the wrong total', async () => {
  const bytes = await snapshotOf(new Uint8Array(0));
  const header = bytes.length - 16;
  for (const [at, limit] of [
    [4, 256 * 1024],
    [header, 64 * 1024],
  ] as const)
    for (const length of [0, 1, limit, limit + 1]) {
      const begun = Buffer.from(bytes.subarray(0, at + 8));
      begun.writeUInt32LE(length, at);
      const parse = () => new SnapshotParser(5).push(begun);
      if (length <= limit && (length > 0 || at === header)) parse();
      else assert.throws(parse, WireError);
    }
  const writer = new ByteWriter();
  writeSnapshotEnd(writer, 1, writeSnapshotHeader(writer, 5, snapshotAt(5, 2)));
  assert.throws(() => new SnapshotParser(5).push(writer.view()), /wrong length/);
});

// The last release has to read these files after a rollback. A new format needs a gate (CONTRIBUTING.md).
test('the bytes of the log and of snapshots stay the same', async () => {
  const disk = await usedDirectory();
  await writeFile(disk, 'received', await snapshotOf(new Uint8Array(70_000)));
  assert.deepEqual(
    Object.values(checksums(disk, /^(followed|log|received|snapshots)/)),
    [2753582550, 800584503, 3669107485, 2882423298, 2956333992, 3699012567],
  );
});

test('a sixteenth of a volume is reserved for the log, and 64 MiB at most', () => {
  const spare = (totalBytes: number) =>
    spareBytesOf({ totalBytes, freeBytes: 100 * MIB } as never) / MIB;
  assert.deepEqual(
    [160, 1024, 4096].map(total => spare(total * MIB)),
    [90, 36, 36],
  );
});
