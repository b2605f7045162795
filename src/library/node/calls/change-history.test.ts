import { expect, test } from 'vitest';
import { ChangeHistory } from './change-history.ts';

const entryAt = (index: number) => ({ index, term: 1, data: Uint8Array.of(index) });
const replyAt = (index: number) => Uint8Array.from({ length: index % 67 }, (_, i) => index + i);

test('replies of any length are kept, also when they take the places of older ones', () => {
  const history = new ChangeHistory();
  for (let index = 1; index <= 10_100; index++) history.add(entryAt(index), replyAt(index));
  const copy = new ChangeHistory();
  copy.load(history.encode());
  const expected = Array.from({ length: 200 }, (_, i) => [entryAt(9901 + i), replyAt(9901 + i)]);
  for (const one of [history, copy]) {
    expect(one.since(9900)).toEqual(expected);
    expect([one.continues(99), one.continues(100)]).toEqual([false, true]);
  }
});
