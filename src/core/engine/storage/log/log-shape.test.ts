import { expect, test } from 'vitest';
import { entries, snapshotAt } from '../../../../../test/core/conformance/storage-fixtures.ts';
import { LogShape } from './log-shape.ts';

test('a log that recovery begins at a preamble knows the terms at both of its ends', () => {
  const shape = new LogShape(snapshotAt(5, 2), { term: 3, index: 9 });
  expect(shape.matches({ term: 2, index: 5 }), 'the base').toBe(true);
  expect(shape.matches({ term: 3, index: 9 }), 'the last entry').toBe(true);
  expect(shape.matches({ term: 2, index: 9 }), 'another entry at the last index').toBe(false);
  expect(shape.problemWith(entries(10, 11, 2))).toContain('lower term');
});
