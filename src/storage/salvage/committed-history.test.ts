import { expect, test } from 'vitest';
import { entry, voters } from '../../../test/support/core-cluster.ts';
import { markData } from '../../raft/marks.ts';
import { committedHistory } from './committed-history.ts';
import type { ScannedRecord } from './scan-log.ts';

const FIRST = { index: 1, term: 1, value: 11 };
const base = { last: { index: 2, term: 1 }, config: voters(1), configIndex: 0, marks: [FIRST] };
const state = (commitIndex: number) => ({ currentTerm: 9, votedFor: 0, commitIndex });
const START: ScannedRecord = { kind: 'checkpoint', base, last: base.last, hardState: state(2) };
const commit = (index: number): ScannedRecord => ({ kind: 'hardState', hardState: state(index) });
const leads = (index: number, term: number): ScannedRecord => ({
  kind: 'entries',
  entries: [{ ...entry(index, term, ''), kind: 'noop', data: markData(11 * term) }],
});

test('the history has the marks of the snapshot and of the entries that were not overwritten', () => {
  expect(committedHistory([START, leads(3, 2), leads(3, 3), commit(3)])).toEqual({
    commitIndex: 3,
    marks: [FIRST, { index: 3, term: 3, value: 33 }],
  });
});

test('a commit index after a gap does not cover entries that the gap may have overwritten', () => {
  const records = [START, leads(3, 2), { kind: 'gap' } as const, leads(4, 4), commit(4)];
  expect(committedHistory(records)?.commitIndex).toBe(2);
});

test('a log without a checkpoint has no known history', () => {
  expect(committedHistory([{ kind: 'gap' }, leads(3, 2), commit(3)])).toBeNull();
});
