import { describe, expect, test } from 'vitest';
import { entry, voters } from '../../../../../test/support/core-cluster.ts';
import { DEFAULTS } from '../config.ts';
import type { AppendRequest, Message } from '../messages.ts';
import { Raft } from '../raft.ts';
import { type Entry, ORIGIN } from '../types.ts';
import { MARKS_MAX, markData, markOf } from './marks.ts';

const config = voters(1, 2, 3);

/** `2a` is the entry with which leadership a opens term 2; `2` is a command of that term. */
function log(text: string): Entry[] {
  return text.split(' ').map((word, i) => {
    const command = entry(i + 1, Number.parseInt(word, 10), 'x');
    const data = markData(word.charCodeAt(word.length - 1));
    return /\d$/.test(word) ? command : { ...command, kind: 'noop', data };
  });
}

function follower(text: string, { commitIndex = 0, applied = 0 } = {}): Raft {
  const entries = log(text);
  const hardState = { currentTerm: entries.at(-1)!.term, votedFor: 0, commitIndex };
  const state = { hardState, entries, snapshot: { last: ORIGIN, config, configIndex: 0 } };
  return new Raft({ ...DEFAULTS, id: 1, random: () => 0 }, state, applied);
}

/** The last entry of a leader with this log. */
function append(text: string, leaderCommit = 0): AppendRequest {
  const all = log(text);
  const marks = all.flatMap(one => markOf(one) ?? []).slice(-MARKS_MAX);
  const envelope = { from: 2, to: 1, term: all.at(-1)!.term, round: 1, acknowledged: 0 };
  return {
    kind: 'append',
    ...envelope,
    prev: all.at(-2)!,
    entries: all.slice(-1),
    leaderCommit,
    marks,
  };
}

/** Null when the replica goes on. */
function haltsAt(raft: Raft, message: Message): number | null {
  raft.step({ kind: 'receive', message });
  const { halt, messages, afterPersist } = raft.ready()!;
  if (halt === null) return null;
  expect([...messages, ...afterPersist]).toEqual([]);
  return halt.kind === 'diverged' ? halt.index : -1;
}

describe('a follower halts', () => {
  test.each([
    ['at another mark with equal index and term', '1a 2b 2', 3, '1a 2c 2 2', 2],
    ['at a term that was led twice, committed or not', '1a 1 2b 2', 0, '1a 2c 2 2 2', 2],
    ['when the leader lacks a committed entry', '1a 1 1 1', 4, '1a 1 3c', 3],
    ['when the leader lacks a committed leadership', '1a 2b', 2, '1a 1 1 3c', 2],
    ['when only the leader has marks', '1 2 2', 3, '1 2c 2 2', 2],
    ['without marks, at another term before the new entries', '1 1 1', 3, '1 2 2', 2],
    ['without marks, at another term among the new entries', '1 1 1', 3, '1 2', 2],
  ])('%s', (_, own, commitIndex, theirs, index) => {
    expect(haltsAt(follower(own, { commitIndex }), append(theirs))).toBe(index);
  });

  test('by what its state has applied, whatever the hint on its disk says', () => {
    expect(haltsAt(follower('1a 1 1', { applied: 3 }), append('1a 1 2b'))).toBe(3);
  });

  test('for a leader of an older term that has committed something else', () => {
    expect(haltsAt(follower('1a 3b 3', { commitIndex: 3 }), append('1a 2c 2', 2))).toBe(2);
  });

  test('before it takes a snapshot of another history', () => {
    const meta = { last: { term: 2, index: 90 }, config, configIndex: 0 };
    const chunk = { meta, offset: 0, data: new Uint8Array(1), done: true };
    const message = { ...append('1a 2c'), kind: 'snapshot', ...chunk } as const;
    expect(haltsAt(follower('1a 2b', { commitIndex: 2 }), message)).toBe(2);
  });
});

describe('a follower goes on', () => {
  const elections = Array.from({ length: MARKS_MAX + 9 }, (_, i) => `${i + 1}a`).join(' ');

  test.each([
    ['when its uncommitted end is replaced', '1a 2b 2', 1, '1a 3c'],
    ['when a deposed leader lacks later commits', '1a 3b 3', 3, '1a 2c 2'],
    ['at a late append from before the leader had its mark', '1a 2 2b 2', 4, '1a 2'],
    ['when the leader has dropped its oldest marks', '1a 2a', 2, elections],
  ])('%s', (_, own, commitIndex, theirs) => {
    expect(haltsAt(follower(own, { commitIndex }), append(theirs, 1))).toBe(null);
  });
});

test('a commit is applied only once the term in which it was heard is on disk', () => {
  const raft = follower('1a 1');
  raft.step({ kind: 'receive', message: append('1a 1 5b', 2) });
  const { committed, number } = raft.ready()!;
  expect(committed).toEqual([]);
  raft.step({ kind: 'persisted', ready: number });
  expect(raft.ready()!.committed).toHaveLength(2);
});
