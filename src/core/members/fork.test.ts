import { expect, test } from 'vitest';
import { utf8Of } from '../base/utf8.ts';
import type { LogId, Mark } from '../engine/raft/types.ts';
import { type ClusterHistory, compareHistories, type Evidence, evidenceOf } from './fork.ts';

const mark = (index: number, term: number, value = term): Mark => ({ index, term, value });
const at = (index: number, term: number): LogId => ({ index, term });
const bookOf = (cluster: number) => utf8Of(JSON.stringify({ cluster, members: [], wishes: [] }));
const SHARED = mark(2, 1);
const THEIRS: ClusterHistory = {
  cluster: 7,
  replacedAt: 30,
  origin: null,
  history: { commitIndex: 12, marks: [SHARED, mark(10, 3), mark(20, 5)] },
};

function forkIndex(parts: Evidence[], theirs: ClusterHistory): number | null {
  return Object(compareHistories(parts, theirs)).index ?? null;
}

test.each<[string, LogId, Mark[], number | null]>([
  ['the last entry of a shared leadership', at(9, 1), [], null],
  ['an entry whose mark is lost', at(15, 3), [], null],
  ['the entry before its replacement', at(29, 5), [mark(20, 5)], null],
  ['an entry before an uncommitted mark', at(9, 1), [mark(10, 2)], null],
  ['an entry of a leadership that had ended there', at(25, 1), [], 10],
  ["an entry of another leader's term", at(15, 3), [mark(10, 3, 99)], 10],
  ['an entry of a term that had no leader there', at(15, 4), [], 15],
  ['an entry at the index of its replacement', at(30, 5), [], 30],
])('a replica that has committed %s', (_, entry, marks, expected) => {
  const own = { committed: [entry], marks: [SHARED, ...marks], books: [] };
  expect(forkIndex([own], THEIRS)).toBe(expected);
});

test('a difference counts only if an address book or a shared mark shows the same cluster', () => {
  const own = { committed: [at(25, 2)], marks: [], books: [] };
  expect(forkIndex([own], THEIRS)).toBeNull();
  expect(forkIndex([{ ...own, books: [bookOf(8)] }], THEIRS)).toBeNull();
  expect(forkIndex([own, { ...own, books: [bookOf(7)] }], THEIRS)).toBe(10);
});

test('a member of the predecessor of a recovered cluster has not diverged', () => {
  const own = { committed: [at(50, 1)], marks: [SHARED], books: [bookOf(6)] };
  expect(forkIndex([own], { ...THEIRS, origin: { birth: 1, index: 9 } })).toBeNull();
});

const NOTHING: Evidence = { committed: [], marks: [], books: [], end: at(0, 0) };
const part = (end: LogId | null, ...marks: Mark[]): Evidence => ({
  committed: [],
  marks,
  books: [bookOf(7)],
  ...(end && { end }),
});
const SOUND = part(at(15, 3), mark(10, 3));

test.each<[string, (Evidence | null)[], string, Partial<ClusterHistory>?]>([
  ['no data', [NOTHING, NOTHING], 'same'],
  ['only the entries of a restore', [part(at(2, 1))], 'same'],
  ["a log that ends with the cluster's entry", [SOUND], 'same'],
  ['that log and an unreadable database', [SOUND, null], 'same'],
  ['only a database', [NOTHING, SOUND], 'same'],
  ['only an unreadable database', [NOTHING, null], 'unknown'],
  ['an unreadable log', [null, SOUND], 'unknown'],
  ['a log whose end is damaged', [part(null, mark(10, 3)), SOUND], 'unknown'],
  ['a log whose last mark is lost', [part(at(15, 3), SHARED)], 'unknown'],
  ['that log and a database that has the mark', [part(at(15, 3)), SOUND], 'unknown'],
  ['uncommitted entries that the cluster lacks', [part(at(22, 3), mark(10, 3))], 'unknown'],
  ['uncommitted entries of another leader', [part(at(15, 3), mark(10, 3, 99))], 'unknown'],
  ['entries at the index of its replacement', [part(at(30, 5), mark(20, 5))], 'unknown'],
  ['a database of an unknown leader', [SOUND, part(at(15, 3))], 'unknown'],
  ["another cluster's data", [{ ...part(at(2, 1)), books: [bookOf(8)] }], 'unknown'],
  [
    'a cluster that has forgotten its mark',
    [SOUND],
    'unknown',
    { history: { commitIndex: 29, marks: [mark(20, 5)] } },
  ],
  ['a committed entry that differs', [{ ...SOUND, committed: [at(25, 3)] }], 'forked'],
])('the files of a replica with %s', (_, parts, expected, more = {}) => {
  expect(compareHistories(parts, { ...THEIRS, ...more }).kind).toBe(expected);
});

test('a cluster that sends no marks proves nothing', () => {
  expect(compareHistories([SOUND], { cluster: 7, origin: null }).kind).toBe('unknown');
});

test.each<[string, Mark[], number, number | null]>([
  ['the same marks', [mark(10, 3)], 25, null],
  ['a leadership that it has missed', [], 11, 10],
  ['that leadership, after its commit index', [], 9, null],
  ['a later leadership of its own', [mark(12, 9)], 25, 10],
  ['a leadership that the cluster has not committed', [mark(10, 3), mark(13, 4)], 25, null],
])('a running replica with %s', (_, marks, commitIndex, expected) => {
  const own = evidenceOf({ commitIndex, marks: [SHARED, ...marks] }, THEIRS.history!.commitIndex);
  expect(forkIndex([own], THEIRS)).toBe(expected);
});
