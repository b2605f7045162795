import { expect, test } from 'vitest';
import {
  FREE_LOCK,
  type LockCommand,
  mayCommit,
  nextAction,
  releasesOfAbsent,
  stepLock,
  type WriteLock,
  type WriterFacts,
  type WriterId,
} from './write-lock.ts';

const A: WriterId = [1, 10];
const B: WriterId = [2, 20];
const C: WriterId = [3, 30];
const RESTARTED_A: WriterId = [1, 11];

function after(...commands: LockCommand[]): WriteLock {
  return commands.reduce((lock, command) => stepLock(lock, command) ?? lock, FREE_LOCK);
}

const acquire = (writer = A, more = {}): LockCommand => ({ do: 'acquire', writer, ...more });
const commit = (base: number, next: 'keep' | 'queue' | 'pass', writer = A): LockCommand => ({
  do: 'commit',
  writer,
  base,
  next,
});

test('only the holder commits, and only once on each version', () => {
  const lock = after(acquire(), commit(1, 'keep'));
  expect(stepLock(lock, commit(1, 'keep'))).toBeNull();
  expect(stepLock(lock, commit(2, 'keep', B))).toBeNull();
  expect(stepLock(lock, commit(2, 'keep', RESTARTED_A))).toBeNull();
  expect(stepLock(lock, commit(2, 'keep'))).toMatchObject({ version: 3, holder: A });
});

test('a holder that has lost and regained the lock cannot commit its old drafts', () => {
  const lock = after(acquire(), acquire(B, { expired: 1 }), acquire(A, { expired: 2 }));
  expect(lock.holder).toEqual(A);
  expect(stepLock(lock, commit(1, 'pass'))).toBeNull();
});

test('the waiters go first, in their order', () => {
  const waiting = [acquire(), acquire(C), acquire(B), acquire(C)];
  expect(after(...waiting, commit(1, 'queue'))).toMatchObject({ holder: C, waiting: [B, A] });
  expect(after(...waiting, commit(1, 'pass'))).toMatchObject({ holder: C, waiting: [B] });
  expect(after(...waiting, { do: 'release', writer: C, base: 1 })).toMatchObject({
    holder: A,
    waiting: [B],
  });
});

test('only a node that writes twice in a row keeps an idle lock', () => {
  expect(after(acquire(), commit(1, 'pass')).holder).toBeNull();
  expect(after(acquire(), commit(1, 'pass'), acquire(), commit(3, 'pass')).holder).toEqual(A);
});

test('such a node does not queue behind a waiter', () => {
  const lock = after(acquire(), commit(1, 'keep'), acquire(B), commit(2, 'pass'));
  expect(lock).toMatchObject({ holder: B, waiting: [] });
});

test("the release of an earlier process leaves its node's place in the queue", () => {
  const lock = after(acquire(B), acquire(RESTARTED_A), { do: 'release', writer: A, base: 1 });
  expect(lock.waiting).toEqual([RESTARTED_A]);
});

test('a takeover fails after a renewal, and otherwise drops the other waiters', () => {
  const takeOver = acquire(B, { expired: 1 });
  expect(after(acquire(), commit(1, 'keep'), takeOver)).toMatchObject({ holder: A, waiting: [B] });
  expect(after(acquire(), acquire(C), takeOver)).toMatchObject({ holder: B, waiting: [] });
});

test('a node takes over after the announced silence, and from its own earlier process at once', () => {
  const lock = after(
    acquire(),
    { do: 'commit', writer: A, base: 1, next: 'keep', holdMs: 60_000 },
    acquire(B),
  );
  const facts: WriterFacts = {
    lock,
    self: B,
    hasTransactions: true,
    isClosing: false,
    failedBase: null,
    idleMs: 0,
    silentMs: 61_000,
    takeoverMs: 1500,
  };
  expect(nextAction(facts)).toBe('wait');
  expect(nextAction({ ...facts, silentMs: 62_000 })).toBe('takeOver');
  expect(nextAction({ ...facts, self: RESTARTED_A, hasTransactions: false })).toBe('takeOver');
  expect(nextAction({ ...facts, mayRunUnlocked: true })).toBe('wait');
  expect(nextAction({ ...facts, self: A })).toBe('run');
  expect(nextAction({ ...facts, self: A, failedBase: 2 })).toBe('release');
});

test('a commit takes a free lock on its version, and otherwise asks for the lock', () => {
  const taking = (base: number, writer = A) =>
    ({ do: 'commit', writer, base, next: 'free', takes: true }) as const;
  expect(after(taking(0), taking(1))).toMatchObject({ version: 2, holder: null });
  expect(stepLock(FREE_LOCK, commit(0, 'pass'))).toBeNull();
  expect(mayCommit(after(taking(0)), taking(0, B))).toBe(false);
  expect(after(taking(0), taking(0, B)).holder).toEqual(B);
  expect(mayCommit(after(acquire()), taking(1, B))).toBe(false);
  expect(after(acquire(), taking(1, B))).toMatchObject({ version: 1, holder: A, waiting: [B] });
});

test('the release of an absent holder keeps the other waiters, and fails after a renewal', () => {
  const queued = [acquire(), acquire(B), acquire(C)];
  const gone = new Map([A, B].map(([node]) => [node, { isGone: true, ms: Infinity }]));
  const releases = releasesOfAbsent(after(...queued), gone, 1500);
  expect(after(...queued, ...releases)).toMatchObject({ holder: C, waiting: [] });
  expect(after(...queued, commit(1, 'keep'), ...releases)).toMatchObject({
    holder: A,
    waiting: [C],
  });
  expect(
    releasesOfAbsent(after(acquire()), new Map([[A[0], { isGone: false, ms: 9000 }]]), 1500),
  ).toEqual([]);
  expect(releasesOfAbsent(FREE_LOCK, gone, 1500)).toEqual([]);
});

test.each([
  [0, 200, 1],
  [60_000, 9999, 0],
  [60_000, 10_000, 1],
  [60_000, Infinity, 1],
])('a hold of %d ms whose node has been gone for %d ms gets %d releases', (holdMs, ms, count) => {
  const lock = { ...after(acquire()), holdMs };
  expect(releasesOfAbsent(lock, new Map([[A[0], { isGone: true, ms }]]), 1500)).toHaveLength(count);
});
