import { describe, expect, test } from 'vitest';
import { CLASSIC_BUGS, CORRECT_VARIANTS, OTHER_BUGS } from './student-bugs.ts';
import { expectNamed, firstFailure } from './students.ts';

test.each(OTHER_BUGS)('the lab names the bug: $name', expectNamed);

describe('a student who runs all parts', { timeout: 300_000 }, () => {
  test.each(CLASSIC_BUGS)('learns of the bug within ten seeds: $name', async ({ kind, edits }) => {
    // Before any heartbeat is answered wrongly, this bug makes the fixture read beyond its log.
    const first = kind === 'acceptedWithoutMatch' ? 'threw' : kind;
    expect((await firstFailure(edits, 10))?.kind).toBe(first);
  });

  test.each(Object.entries(CORRECT_VARIANTS))('passes with %s', async (_, edits) => {
    expect(await firstFailure(edits, 1)).toBeNull();
  });
});
