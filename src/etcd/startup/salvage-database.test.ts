import { expect, test } from 'vitest';
import { REVISION_BUMP, restoredRevision } from '../backup/location.ts';
import { revisionBumpAt } from './salvage-database.ts';

const NOW = Date.UTC(2027, 0, 1);

test('a salvage skips a billion revisions, but not past what a later restore would choose', () => {
  expect(revisionBumpAt(500, NOW)).toBe(REVISION_BUMP);
  const restored = restoredRevision(500, NOW);
  const salvaged = restored + revisionBumpAt(restored, NOW + 60_000);
  expect(salvaged).toBeGreaterThan(restored + 1_000_000);
  expect(restoredRevision(restored, NOW + 61_000)).toBeGreaterThan(salvaged);
});
