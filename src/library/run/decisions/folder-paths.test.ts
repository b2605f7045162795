import { expect, test } from 'vitest';
import { LOOPBACK_MACHINE, misplacedMembers, privatePaths } from './folder-paths.ts';
import { EMPTY_ROSTER, type Place, placed, type Roster, registered } from './roster.ts';

const ALL = [1, 2, 3];
const at = (machine: string, path: string): Place => ({ machine, path });

function rosterOf(...places: (Place | undefined)[]): Roster {
  return places.reduce<Roster>((roster, place, i) => {
    const register = registered(i + 1, { release: 'v1', hasBackups: false }, ALL);
    return placed(i + 1, place)(register(roster));
  }, EMPTY_ROSTER);
}

test('rule same-path: the same path on all machines is right, and may be stored', () => {
  const roster = rosterOf(at('a', '/data'), at('b', '/data'), at('c', '/data'));
  expect(misplacedMembers(roster, ALL)).toEqual([]);
  expect(privatePaths(roster, ALL, at('a', '/data'))).toEqual([]);
});

test('rule same-path: members on different machines with different paths are misplaced', () => {
  const roster = rosterOf(at('a', '/data'), at('b', '/data'), at('c', '/srv'));
  expect(misplacedMembers(roster, ALL)).toEqual(ALL);
  expect(misplacedMembers(roster, [1, 2])).toEqual([]);
});

test("rule same-path: on one machine the paths may differ, and no member's may be stored", () => {
  const roster = rosterOf(at('a', '/1'), at('a', '/2'), { ...at('a', '/3'), alias: '/link' });
  expect(misplacedMembers(roster, ALL)).toEqual([]);
  expect(privatePaths(roster, ALL, at('a', '/1'))).toEqual(['/1', '/2', '/3', '/link']);
  expect(privatePaths(roster, [1], at('a', '/1'))).toEqual([]);
});

test('rule same-path: without places in the roster, only a launcher on loopback knows that its path is private', () => {
  const roster = rosterOf(undefined, undefined, undefined);
  expect(misplacedMembers(roster, ALL)).toEqual([]);
  expect(privatePaths(roster, ALL, at('a', '/1'))).toEqual([]);
  expect(privatePaths(roster, ALL, at(LOOPBACK_MACHINE, '/1'))).toEqual(['/1']);
  expect(privatePaths(roster, [1], at(LOOPBACK_MACHINE, '/1'))).toEqual([]);
});
