import { expect, test } from 'vitest';
import { FIRST_LOAD_BYTES_MAX, firstLoadBytes } from '../../support/first-load.ts';

test('the first load of the playground stays within its budget', () => {
  expect(firstLoadBytes()).toBeLessThanOrEqual(FIRST_LOAD_BYTES_MAX);
});
