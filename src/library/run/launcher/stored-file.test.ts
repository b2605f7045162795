import { expect, test } from 'vitest';
import { FORMATS, LAST_NUMBER } from '../../run-format/page-tables.ts';
import { storedFile } from './stored-file.ts';

function setUp(format: number) {
  const echo = (...args: unknown[]) => args;
  const pointer = { batch: 5, pageSize: 512, pageCount: 2, format };
  const reads = { chunk: echo, nextBlockWithRow: echo, rowsAfter: echo, entriesAfter: echo };
  const state = { ...reads, pointer, roster: { access: 'access' }, outages: 3, clusterFormat: 13 };
  const stop = new AbortController();
  return { state, stop, stored: storedFile(state as never, pointer as never, stop.signal) };
}

const BLOCKS = { id: 4, pageSize: 1, pageCount: 1 };
const KEY = { batch: 1, number: 2 };

test('its reads are those of its batch, and the staged ones have all later rows', () => {
  const { state, stored } = setUp(FORMATS.file);
  expect(stored).toMatchObject({ isFolder: false, access: 'access', generation: 3, batch: 5 });
  expect(stored.chunk(9)).toEqual([5, { id: 0, pageSize: 512, pageCount: 2 }, 9]);
  state.pointer = { ...state.pointer, batch: 6 };
  expect([stored.blocks(BLOCKS, 9), stored.stagedBlocks(BLOCKS, 9)]).toEqual([
    [5, BLOCKS, 9],
    [LAST_NUMBER, BLOCKS, 9],
  ]);
  expect([stored.rowsAfter(KEY), stored.entriesAfter(KEY), stored.nextStagedBlock(4, 9)]).toEqual([
    [5, KEY],
    [5, KEY],
    [4, 9],
  ]);
  expect(() => stored.chunk(1)).toThrow('another node has changed the data');
});

test('zeros may be omitted from format 14 on, and the signal ends its reads', () => {
  const { state, stop, stored } = setUp(FORMATS.folder);
  expect([stored.isFolder, stored.mayOmitZeros()]).toEqual([true, false]);
  state.clusterFormat = 14;
  expect(stored.mayOmitZeros()).toBe(true);
  stop.abort(new Error('ended'));
  expect(() => stored.rowsAfter(KEY)).toThrow('ended');
});
