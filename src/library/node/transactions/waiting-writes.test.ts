import { expect, test } from 'vitest';
import { WaitingWrites } from './waiting-writes.ts';

test.each([
  ['a', 'a.'],
  ['abac', 'a, b, c.'],
  ['abcd', 'a, b, c and others.'],
])('describe() names the first three different writes that wait: %s', (names, list) => {
  const writes = new WaitingWrites();
  for (const name of names) void writes.track({ nameOf: () => name }, () => new Promise(() => {}));
  expect(writes.describe()).toContain(`Waiting on the same node: ${list}`);
});
