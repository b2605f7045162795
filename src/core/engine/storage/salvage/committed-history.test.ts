import { expect, test } from 'vitest';
import { entry, voters } from '../../../../../test/support/core-cluster.ts';
import { markData } from '../../raft/extensions/marks.ts';
import { committedHistory } from './committed-history.ts';
import type { ScannedRecord } from './scan-log.ts';

const FIRST = { index: 1, term: 1, value: 11 };
const base = { last: { index: 2, term: 1 }, config: voters(1), configIndex: 0, marks: [FIRST] };
const state = (commitIndex: number) => ({ currentTerm: 9, votedFor: 0, commitIndex });
const START: ScannedRecord = { kind: 'preamble', base, last: base.last, hardState: state(2) };
const commit = (index: number): ScannedRecord => ({ kind: 'hardState', hardState: state(index) });
const leads = (index: number, term: number): ScannedRecord => ({
  kind: 'entries',
  entries: [{ ...entry(index, term, ''), kind: 'noop', data: markData(11 * term) }],
});

const writes = (term: number, ...indexes: number[]): ScannedRecord => ({
  kind: 'entries',
  entries: indexes.map(index => entry(index, term, 'x')),
});
const GAP: ScannedRecord = { kind: 'gap' };
const committed = (...records: ScannedRecord[]) =>
  committedHistory(records).committed.map(({ index, term }) => `${index}/${term}`);

test('the base, the marks and the last entry below the commit index are committed', () => {
  const records = [START, leads(3, 2), writes(2, 4, 5, 6), commit(5)];
  expect(committed(...records)).toEqual(['1/1', '2/1', '3/2', '5/2']);
  expect(committedHistory(records).marks).toEqual([FIRST, { index: 3, term: 2, value: 22 }]);
});

test('no entry is committed without a commit index', () => {
  expect(committed(leads(3, 2), writes(2, 4), GAP, leads(5, 3), writes(3, 6))).toEqual([]);
});

test('an entry that was overwritten is not committed', () => {
  expect(committed(leads(3, 2), writes(2, 4), leads(3, 3), commit(4))).toEqual(['3/3']);
  expect(committed(GAP, writes(2, 7, 8), leads(5, 3), commit(8))).toEqual(['5/3']);
});

test('a commit index covers no entry before a gap, or before a snapshot that replaced the log', () => {
  const install: ScannedRecord = { kind: 'install', meta: base, keepSuffix: false };
  expect(committed(leads(3, 2), GAP, writes(4, 4), commit(4))).toEqual(['4/4']);
  expect(committed(leads(3, 2), GAP, writes(4, 5), commit(4))).toEqual([]);
  expect(committed(leads(3, 2), install, commit(3))).toEqual(['1/1', '2/1']);
});

test('a snapshot file counts without a log', () => {
  expect(committedHistory([], [base])).toEqual({
    committed: [FIRST, base.last],
    marks: [FIRST],
    books: [],
  });
});
