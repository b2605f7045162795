// The parts with which recovery reads a log: its outline, its checkpoints, and the window over a file.

import { expect, test } from 'vitest';
import {
  entries,
  hardState,
  snapshotAt,
} from '../../../../test/core/conformance/storage-fixtures.ts';
import { ByteWriter } from '../../wire/bytes.ts';
import { MemoryDisk } from '../memory/disk.ts';
import { LogShape } from './log-shape.ts';
import { writeCheckpointRecord } from './record.ts';
import { Replay } from './replay.ts';
import { WindowReader } from './window-reader.ts';

const MIB = 1024 * 1024;

test('a log that recovery begins at a checkpoint knows the terms at both of its ends', () => {
  const shape = new LogShape(snapshotAt(5, 2), { term: 3, index: 9 });
  expect(shape.matches({ term: 2, index: 5 }), 'the base').toBe(true);
  expect(shape.matches({ term: 3, index: 9 }), 'the last entry').toBe(true);
  expect(shape.matches({ term: 2, index: 9 }), 'another entry at the last index').toBe(false);
  expect(shape.problemWith(entries(10, 11, 2))).toContain('lower term');
});

test('a checkpoint that contradicts the segments before it is refused', () => {
  const checkpoint = (index: number): Uint8Array => {
    const writer = new ByteWriter();
    const base = snapshotAt(5, 2);
    writeCheckpointRecord(writer, { hardState: hardState(2), base, last: { term: 2, index } });
    return writer.copy();
  };
  const replay = new Replay(0);
  replay.batch(checkpoint(5));
  expect(() => replay.batch(checkpoint(6))).toThrow('contradicts the log');
});

async function readerOf(size: number) {
  const disk = new MemoryDisk();
  const file = await disk.open('file', 'ifMissing');
  await file.write(0, new Uint8Array(size).fill(7));
  const reads = { count: 0 };
  disk.fault = ({ kind }) => {
    if (kind === 'read') reads.count += 1;
    return null;
  };
  return { reader: await WindowReader.open(file), reads };
}

test('a file that is read in small steps takes one read for each megabyte', async () => {
  const { reader, reads } = await readerOf(3 * MIB);
  for (let at = 0; at < reader.size; at += 64 * 1024) await reader.sectors(at);
  expect(reads.count).toBe(3);
});

test('the sectors at the end of a file include a last one that is cut short', async () => {
  const { reader } = await readerOf(1024 + 100);
  expect(await reader.sectors(512)).toHaveLength(512 + 100);
});
