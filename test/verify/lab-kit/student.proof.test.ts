import { expect, test, vi } from 'vitest';
import {
  ALL_DESIGNS,
  COMMON_DESIGNS,
  CORRECT_VARIANTS,
  SAVING_STYLES,
} from './correct-variants.ts';
import { CLASSIC_BUGS } from './student-bugs.ts';
import { firstFailure } from './students.ts';

vi.setConfig({ testTimeout: 1_800_000 });

test.each(CLASSIC_BUGS)(
  'the first failure of the default run names: $name',
  async ({ kind, edits }) => {
    // Before any heartbeat is answered wrongly, this bug makes the fixture read beyond its log.
    const first = kind === 'acceptedWithoutMatch' ? 'threw' : kind;
    expect((await firstFailure(edits, 1))?.kind).toBe(first);
  },
);

test.each(Object.entries({ ...CORRECT_VARIANTS, ...COMMON_DESIGNS, ...SAVING_STYLES }))(
  'the default run passes with %s',
  async (_, edits) => {
    expect(await firstFailure(edits, 1)).toBeNull();
  },
);

test('50 seeds pass with all common designs together', async () => {
  expect(await firstFailure(ALL_DESIGNS, 50)).toBeNull();
});
