import { expect, test } from 'vitest';
import { EMPTY_ROSTER, type Roster } from '../decisions/roster.ts';
import { ServingLog, yieldReason } from './serving-log.ts';

const nameOf = (id: number) => `n${id}`;
const serving = (node: number, epoch: number) => ({ epoch, node, host: '', port: 0, key: '' });
const failure = (at: number) => ({
  node: '',
  release: '',
  exitCode: 1,
  reason: `it failed at ${at}`,
  at,
});

test.each([
  [{ release: 'v1' }, 'the release "v1" has served on another node'],
  [{ release: 'v1', replaces: true }, 'n2 replaces the data'],
  [{ release: 'v1', isChosen: true }, 'an operator moves it to n2'],
  [{ release: 'v2' }, 'n2 takes over with the release "v2"'],
])('the reason to yield to %o', (record, reason) => {
  const roster = { ...EMPTY_ROSTER, release: 'v1', launchers: { 2: { proven: 'v1', ...record } } };
  expect(yieldReason({ roster, queue: [1, 2] } as never, nameOf)).toBe(reason);
});

function logOf(...steps: [Partial<Roster>, number][]): string[] {
  const lines: string[] = [];
  const log = new ServingLog(1, nameOf, (_, text) => void lines.push(text));
  for (const [roster, epoch] of steps) log.follow({ ...EMPTY_ROSTER, ...roster }, epoch);
  return lines;
}

test("it logs another node's epoch once, and neither its own nor one that has lost the election", () => {
  const other = { serving: serving(2, 5), release: 'v1' };
  expect(logOf([other, 5], [other, 5])).toEqual([
    'the application serves on n2, with the release "v1"',
  ]);
  expect(logOf([other, 6], [{ serving: serving(1, 7) }, 7])).toEqual([]);
  expect(logOf([{ serving: serving(2, 5) }, 5], [{ serving: serving(3, 6) }, 6])).toEqual([
    'the application serves on n2',
    'the application no longer serves on n2, because that node has ended it',
    'the application serves on n3',
  ]);
});

test.each<[Partial<Roster>, string]>([
  [{ stop: { epoch: 5, reason: 'its node stops' }, failure: failure(2) }, 'its node stops'],
  [{ stop: { epoch: 4, reason: 'earlier' }, failure: failure(2) }, 'it failed at 2'],
  [{ failure: failure(1) }, 'that node has ended it'],
  [{ failure: failure(1), serving: serving(2, 5) }, 'that node is lost, or has lost the election'],
])('it names the cause of an end: %#', (after, why) => {
  const [, end] = logOf([{ serving: serving(2, 5), failure: failure(1) }, 5], [after, 6]);
  expect(end).toBe(`the application no longer serves on n2, because ${why}`);
});
