import { expect, test } from 'vitest';
import { REVISION_MAX } from '../../kv/mvcc/record.ts';
import { restoredRevision } from './restored-revision.ts';

const NOW = Date.UTC(2026, 0, 1);

test('a second restore of one backup passes the writes after the first', () => {
  const first = restoredRevision(500, NOW);
  expect(first).toBeGreaterThan(500 + 1e9);
  expect(restoredRevision(500, NOW + 1000)).toBe(first + 100_000);
});

test('the revision moves ahead although the clock is behind the backup', () => {
  expect(restoredRevision(500, 0)).toBe(500 + 1e9);
  expect(() => restoredRevision(REVISION_MAX / 2, NOW)).toThrow(/too few revisions/);
});
