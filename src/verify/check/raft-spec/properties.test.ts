import { expect, test } from 'vitest';
import { type BrokenProperty, RaftProperties } from './properties.ts';

function watched(onViolation: (properties: RaftProperties) => void): string[] {
  const broken: BrokenProperty[] = [];
  onViolation(new RaftProperties(found => broken.push(found)));
  return broken.map(({ property, message }) => `${property}: ${message}`);
}

const a = { term: 1, value: 'a' };
const b = { term: 1, value: 'b' };

test('a run in order breaks nothing', () => {
  const broken = watched(p => {
    p.leads('S1', 1);
    p.holds('S1', 1, [a, b]);
    p.holds('S2', 1, [a]);
    p.commits('S1', 1);
    p.leads('S2', 2);
    p.follows('S1', 2);
    p.holds('S1', 2, [{ term: 2, value: 'c' }]);
  });
  expect(broken).toEqual([]);
});

test('two leaders of a term break Election Safety', () => {
  const broken = watched(p => {
    p.leads('S1', 3);
    p.leads('S2', 3);
  });
  expect(broken).toEqual(['Election Safety: S1 and S2 both lead term 3']);
});

test('a leader that replaces an entry breaks Leader Append-Only', () => {
  const broken = watched(p => {
    p.holds('S1', 1, [a, b]);
    p.leads('S1', 2);
    p.holds('S1', 2, [{ term: 2, value: 'c' }]);
  });
  expect(broken).toEqual(['Leader Append-Only: leader S1 replaces its entry 2']);
});

test('the same index and term with another command breaks Log Matching', () => {
  const broken = watched(p => {
    p.holds('S1', 1, [a]);
    p.holds('S2', 1, [b]);
  });
  expect(broken).toEqual(['Log Matching: entry 1 of term 1 in the log of S2 is b, elsewhere a']);
});

test('equal entries over different ones break Log Matching', () => {
  const broken = watched(p => {
    p.holds('S1', 1, [a, { term: 3, value: 'c' }]);
    p.holds('S2', 1, [
      { term: 2, value: 'x' },
      { term: 3, value: 'c' },
    ]);
  });
  expect(broken).toEqual([
    'Log Matching: entry 2 of term 3 in the log of S2 follows an entry of term 2, elsewhere one of term 1',
  ]);
});

test('a leader without a committed entry breaks Leader Completeness', () => {
  const broken = watched(p => {
    p.leads('S1', 1);
    p.holds('S1', 1, [a]);
    p.commits('S1', 1);
    p.leads('S2', 2);
  });
  expect(broken).toEqual([
    'Leader Completeness: S2 leads term 2 without entry 1, which was committed in term 1',
  ]);
});

test('another command committed at the same index breaks State Machine Safety', () => {
  const broken = watched(p => {
    p.holds('S1', 1, [a]);
    p.commits('S1', 1);
    p.holds('S2', 1, [{ term: 2, value: 'x' }]);
    p.commits('S2', 1);
  });
  expect(broken).toEqual([
    'State Machine Safety: S2 commits x (term 2) at index 1, where a (term 1) was committed',
  ]);
});

test('a committed entry that is replaced, and committed again, breaks State Machine Safety', () => {
  const broken = watched(p => {
    p.holds('S1', 1, [a]);
    p.commits('S1', 1);
    p.holds('S1', 1, [{ term: 2, value: 'x' }]);
    p.commits('S1', 1);
  });
  expect(broken).toEqual([
    'State Machine Safety: S1 commits x (term 2) at index 1, where a (term 1) was committed',
  ]);
});

test('a server that starts again may tell the same log again, and a snapshot stands for its entries', () => {
  const broken = watched(p => {
    p.holds('S1', 1, [a, b]);
    p.commits('S1', 2);
    p.restarts('S1');
    p.holds('S1', 1, [a, b]);
    p.commits('S1', 2);
    p.restores('S2', 2);
    p.leads('S2', 2);
  });
  expect(broken).toEqual([]);
});
