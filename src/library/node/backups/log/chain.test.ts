import { expect, test } from 'vitest';
import { historyOf } from '../../../../core/members/histories.ts';
import {
  chainName,
  expiredUpTo,
  markName,
  parseChain,
  parseLink,
  parseSegment,
  pathFrom,
  segmentName,
} from './chain.ts';

const segment = (after: number, last: number, [from, to]: string = 'aa') => ({
  after: { index: after, mark: from! },
  last: { index: last, mark: to! },
  time: 9,
});
const BACKUP = { index: 5, mark: 'a' };

test('the name of a segment is a stored format', () => {
  expect(segmentName(segment(3, 8, 'ab'))).toBe('0000000000000008-3-a-b-9.klog');
  expect(parseSegment('0000000000000008-3-a-b-9.klog')).toEqual(segment(3, 8, 'ab'));
});

test('a path passes through overlaps and leaderships', () => {
  const stored = [
    segment(1, 3),
    segment(3, 8),
    segment(3, 7),
    segment(7, 10),
    segment(10, 11, 'ab'),
    segment(10, 12, 'ab'),
  ];
  expect(pathFrom(BACKUP, stored)).toEqual({
    segments: [stored[1], stored[3], stored[5]],
    end: { index: 12, mark: 'b' },
    problem: null,
  });
});

test.each([
  ['a missing segment', [segment(5, 7), segment(8, 9)], 7],
  ['another history around the backup', [segment(3, 9, 'ab')], 5],
  ['another history after the backup', [segment(5, 9, 'bb')], 5],
  ['two histories', [segment(5, 7), segment(7, 9), segment(7, 12, 'ab')], 7],
])('%s ends the path', (_, stored, index) => {
  expect(pathFrom(BACKUP, stored)).toMatchObject({ end: { index }, problem: expect.any(String) });
});

test('only segments that no backup of their cluster can use expire', () => {
  const backups = [20, 30].map(position => ({
    cluster: 1,
    position,
    log: { chain: 'log-1-10-a', mark: 'a', changed: 0 },
  }));
  const chains = ['log-1-10-a', 'log-1-2-a', 'log-1-30-a', 'log-2-2-a', 'aside'];
  expect(chains.map(chain => expiredUpTo(chain, backups, backups[1]!))).toEqual([
    20,
    Infinity,
    0,
    0,
    0,
  ]);
});

test('a chain keeps only what follows its first backup, even if that is the newest', () => {
  const backup = { cluster: 1, position: 30, log: { chain: 'log-1-30-a', mark: 'a', changed: 0 } };
  expect(['log-1-30-a', 'log-1-29-a'].map(chain => expiredUpTo(chain, [backup], backup))).toEqual([
    30,
    Infinity,
  ]);
});

test('a gap is named by its entries, and other files are no segments', () => {
  expect(pathFrom(BACKUP, [segment(3, 5, 'bb'), segment(8, 9)]).problem).toContain('6 to 8');
  expect(parseSegment('notes.txt')).toBeNull();
});

test("a backup's link is a stored format, and can name no other folder", () => {
  const link = {
    chain: chainName(1, 2, 71),
    mark: markName({ index: 1, term: 3, value: 71 }),
    changed: 4,
  };
  expect([parseLink(link), markName(undefined)]).toEqual([
    { chain: 'log-1-2-1z', mark: '3.1z', changed: 4 },
    '0',
  ]);
  for (const wrong of [
    { chain: '../other' },
    { chain: [link.chain] },
    { mark: 3 },
    { changed: '4' },
  ])
    expect(parseLink({ ...link, ...wrong })).toBeNull();
});

test('the id of a history, and its position in the name of a chain, are stored formats', () => {
  const history = Number.MAX_SAFE_INTEGER;
  expect(chainName(1, 2, 71, history)).toBe('log-1-2-2gosa7pa2gv0001z');
  expect(parseChain('log-1-2-2gosa7pa2gv0001z')).toMatchObject({ cluster: 1, start: 2, history });
  expect(parseChain(chainName(1, 2, history))?.history).toBeUndefined();
  expect(historyOf({ cluster: 1 })).toBe(6004799503160660);
});
