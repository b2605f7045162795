import { expect, test } from 'vitest';
import { utf8Of } from '../base/utf8.ts';
import type { LogId, Mark } from '../raft/types.ts';
import type { Introduction } from '../wire/introduction.ts';
import { forkIndex } from './fork.ts';

const mark = (index: number, term: number, value = term): Mark => ({ index, term, value });
const at = (index: number, term: number): LogId => ({ index, term });
const bookOf = (cluster: number) => utf8Of(JSON.stringify({ cluster, members: [], wishes: [] }));
const SHARED = mark(2, 1);
const THEIRS = {
  cluster: 7,
  index: 30,
  origin: null,
  history: { commitIndex: 12, marks: [SHARED, mark(10, 3), mark(20, 5)] },
} as unknown as Introduction;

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
