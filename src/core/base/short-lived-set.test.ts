import assert from 'node:assert/strict';
import { test } from 'vitest';
import { seededRandom } from '../../../test/support/virtual-clock.ts';
import { ShortLivedSet } from './short-lived-set.ts';

test('it has the members of a Set, in their order, through many copies', () => {
  const random = seededRandom(1);
  const set = new ShortLivedSet<number>();
  const model = new Set<number>();
  for (let step = 1; step <= 5000; step++) {
    const member = Math.floor(20 * random());
    if (step % 2000 === 0) for (const one of [set, model]) one.clear();
    else if (random() < 0.5) for (const one of [set, model]) one.add(member);
    else assert.equal(set.delete(member), model.delete(member));
    assert.deepEqual([set.size, ...set], [model.size, ...model]);
  }
});

test('a loop skips the members that it has deleted, also across a copy', () => {
  const set = new ShortLivedSet<number>();
  for (let member = 0; member < 2000; member++) set.add(member);
  const seen: number[] = [];
  for (const member of set) {
    seen.push(member);
    for (const deleted of [member, member + 1]) set.delete(deleted);
  }
  assert.deepEqual(
    seen,
    Array.from({ length: 1000 }, (_, i) => 2 * i),
  );
});
