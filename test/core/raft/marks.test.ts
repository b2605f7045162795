import { describe, expect, test } from 'vitest';
import { MARKS_MAX, markData } from '../../../src/core/engine/raft/extensions/marks.ts';
import { NO_DATA } from '../../../src/core/engine/raft/types.ts';
import { entry } from '../../support/core-cluster.ts';
import { at, follower, leader, metaAt, newLeader, Replica } from './replica.ts';

/** `2a` is the entry with which leadership a opens term 2; `2` is a command of that term. */
function log(text: string) {
  return text.split(' ').map((word, i) => {
    const plain = entry(i + 1, Number(word[0]), '8 bytes.');
    return word[1]
      ? { ...plain, kind: 'noop' as const, data: markData(word.charCodeAt(1)) }
      : plain;
  });
}

const marksOf = (text: string) =>
  text
    .split(' ')
    .flatMap((word, i) =>
      word[1] ? { ...at(i + 1, Number(word[0])), value: word.charCodeAt(1) } : [],
    );
const useMark = (value: number) => ({ kind: 'useMark', value }) as const;

describe('a leadership mark', () => {
  const STORED = [{ kind: 'noop', data: Uint8Array.of(2, 1, 0, 0, 0, 0, 0, 0) }];

  test('is set once, and opens the next term', () => {
    const r = follower();
    expect(r.do(useMark(0x102), useMark(5)).entries).toEqual([]);
    expect(r.elect().entries).toMatchObject(STORED);
    expect(r.raft.history.marks).toEqual([{ ...at(2, 2), value: 0x102 }]);
  });

  test('is written at once by a leader, whose messages had no such field before', () => {
    const r = leader();
    expect(r.tick().sent[0]).not.toHaveProperty('marks');
    expect(r.do(useMark(0x102)).entries).toMatchObject(STORED);
  });

  test.each([
    [0, 0],
    [2, 0],
    [3, 0],
    [4, 1],
    [5, 1],
    [6, 2],
  ])('is sent from the leadership that wrote the match %d on', (match, first) => {
    const text = '1 1a 1 2b 2 3c';
    const r = newLeader({ entries: log(text) });
    r.hear('appendAccepted', 2, { match, lacksState: true });
    const { sent } = r.do(
      { kind: 'snapshotChunk', to: 2, meta: metaAt(1), offset: 0, data: NO_DATA, done: true },
      { kind: 'tick' },
    );
    expect(sent.filter(({ to }) => to === 2)).toMatchObject(
      Array(2).fill({ marks: marksOf(text).slice(first) }),
    );
  });

  test('is truncated with its entry', () => {
    const r = follower({ entries: log('1a 2b 3c') });
    r.hear('append', 3, { term: 4, prev: at(2, 2), entries: [entry(3, 4)] });
    expect(r.raft.history.marks).toEqual(marksOf('1a 2b'));
  });

  test('comes from a snapshot, at a restart and from a leader', () => {
    const r = follower({
      snapshot: { ...metaAt(2, 2), marks: marksOf('1a 2b') },
      entries: log('1a 2b 3c'),
    });
    expect(r.raft.history.marks).toEqual(marksOf('1a 2b 3c'));
    const meta = { ...metaAt(9, 4), marks: marksOf('1a 2b 2 4d') };
    r.hear('snapshot', 3, { term: 4, meta });
    r.do({ kind: 'snapshotWritten', from: 3, meta, next: 4, done: true, ok: true });
    expect(r.raft.history.marks).toEqual(meta.marks);
  });

  test('is forgotten beyond the limit that messages can carry', () => {
    const entries = log(
      Array(MARKS_MAX + 5)
        .fill('1a')
        .join(' '),
    );
    expect(new Replica({ entries }).raft.history.marks).toHaveLength(MARKS_MAX);
  });
});

describe('a follower that meets another history', () => {
  /** The sender's heartbeat, or its entries after `prev`. */
  function haltOf(
    own: string,
    commit: number,
    theirs: string,
    { prev = 0, ...fields } = {} as Record<string, number>,
  ) {
    const all = log(theirs);
    const from = prev || all.length;
    const append = {
      term: all.at(-1)!.term,
      prev: all[from - 1]!,
      entries: all.slice(from),
      marks: marksOf(theirs),
    };
    return new Replica({ entries: log(own), commit }).hear('append', 2, { ...append, ...fields })
      .halt;
  }
  const by = (word: string) => ({ term: Number(word[0]), mark: word[1]?.charCodeAt(0) ?? 0 });

  test.each([
    ['1a 2b 4d', 2, '1a 3c 5e', 2, '2b', '3c'],
    ['1a 2 4d', 2, '1a 3c 5e', 2, '2', '3c'],
    ['1 2 4', 2, '1 5', 2, '2', '5'],
    ['1 1 1', 2, '1 5c', 2, '1', '5c'],
    ['1a 5b', 1, '1a 5c', 2, '5b', '5c'],
    ['1a 2b', 2, '1a 1 5', 2, '2b', '1a'],
    ['1a 5b', 2, '1a 1 5b', 2, '5b', '1a'],
    ['1a 2b', 2, '1a 3b 5c', 2, '2b', '3b'],
    ['1a', 1, '1b 5c', 1, '1a', '1b'],
  ])(
    'names both writers: %s, committed up to %d, against %s',
    (own, commit, theirs, index, ours, other) => {
      expect(haltOf(own, commit, theirs)).toMatchObject({
        leader: 2,
        term: 5,
        index,
        own: by(ours),
        theirs: by(other),
      });
    },
  );

  test('finds it in the part that it has compacted', () => {
    const r = new Replica({ snapshot: { ...metaAt(5), marks: marksOf('1a') }, entries: [] });
    expect(
      r.hear('append', 2, { term: 2, prev: at(9, 2), marks: marksOf('1a 1 2b') }).halt,
    ).toMatchObject({ index: 3, own: by('1a') });
  });

  test('without marks halts only for a committed entry', () => {
    expect(haltOf('1 1 1', 3, '1 1 2', { prev: 1 })).toMatchObject({ index: 3 });
    expect(haltOf('1 1 1', 2, '1 1 2', { prev: 1 })).toBeNull();
  });

  test('from a deposed leader halts only for an entry that both have committed', () => {
    expect(haltOf('1a 2b 3d', 1, '1a 2c 2', { leaderCommit: 3 })).toBeNull();
    expect(haltOf('1a 2b 3d', 2, '1a 2c 2', { leaderCommit: 3 })).toMatchObject({ index: 2 });
    const r = new Replica({ entries: log('1a 2b 3d'), commit: 3 });
    expect(
      r.hear('snapshot', 2, { term: 2, meta: metaAt(9, 2), marks: marksOf('1a 2c') }).halt,
    ).toMatchObject({ index: 2 });
  });
});
