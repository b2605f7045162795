import { expect, test } from 'vitest';
import { Bookkeeping } from './bookkeeping.ts';

test('the last change of a name counts, whether it is lazy or not', () => {
  const names = new Bookkeeping([['a', Uint8Array.of(1)]]);
  for (const name of ['c', 'b', 'a']) names.setLazily(name, () => Uint8Array.of(2));
  names.change(new Map(Object.entries({ b: null, c: Uint8Array.of(3) })));
  expect([...names.entries('')]).toEqual([
    ['a', Uint8Array.of(2)],
    ['c', Uint8Array.of(3)],
  ]);
});
