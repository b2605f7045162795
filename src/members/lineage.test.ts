import { expect, test } from 'vitest';
import { isSameDeployment } from './lineage.ts';

/** Each letter is a voter. In upper case it has another address. */
const voters = (letters: string) =>
  [...letters].map((address, id) => ({ id, name: address.toLowerCase(), address }));

test.each([
  ['a resize', 'a', 'abcde', true],
  ['replaced members', 'abc', 'ade', true],
  ['one moved member of three', 'abc', 'abC', true],
  ['one moved member of two', 'ab', 'aB', true],
  ['other members', 'abc', 'def', false],
  ['a whole copy', 'abc', 'ABC', false],
  ['a copy of two of three', 'abc', 'ABc', false],
  ['a copy of three of five', 'abcde', 'ABCde', false],
  ['that copy, after the original has shrunk', 'cde', 'ABCde', false],
])('%s: %s and %s are one deployment: %s', (_, first, second, isSame) => {
  const [a, b] = [voters(first), voters(second)];
  expect([isSameDeployment(a, b), isSameDeployment(b, a)]).toEqual([isSame, isSame]);
});
