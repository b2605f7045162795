import { expect, test } from 'vitest';
import { isSameDeployment } from './lineage.ts';

/** Each letter is a voter. In upper case it has another address, and with `?` it is undeclared. */
const voters = (letters: string) =>
  letters.match(/\w\??/g)!.map(([address = '', mark], id) => ({
    id,
    name: address.toLowerCase(),
    address,
    isUndeclared: mark === '?',
  }));

test.each([
  ['a resize', 'a', 'abcde', true],
  ['replaced members', 'abc', 'ade', true],
  ['one moved member of three', 'abc', 'abC', true],
  ['one moved member of two', 'ab', 'aB', true],
  ['members that declare only themselves', 'ab?c?', 'a?bc?', true],
  ['a copy of members that the original has removed', 'c', 'ABc?', false],
  ['other members', 'abc', 'def', false],
  ['a whole copy', 'abc', 'ABC', false],
  ['a copy of two of three', 'abc', 'ABc', false],
  ['a copy of three of five', 'abcde', 'ABCde', false],
  ['that copy, after the original has shrunk', 'cde', 'ABCde', false],
])('%s: %s and %s are one deployment: %s', (_, first, second, isSame) => {
  const a = voters(first);
  const b = voters(second);
  expect([isSameDeployment(a, b), isSameDeployment(b, a)]).toEqual([isSame, isSame]);
});
