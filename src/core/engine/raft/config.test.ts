import { expect, test } from 'vitest';
import { DEFAULTS, wholeConfig } from './config.ts';

test('settings that a program does not know, or leaves undefined, have their defaults', () => {
  const { tickMs: _, commitsTravelAlong: __, trailingBytesMax: ___, ...old } = DEFAULTS;
  const known = { ...old, id: 1, random: () => 0 };
  const whole = { ...DEFAULTS, ...known };
  expect(wholeConfig(known)).toEqual(whole);
  const unset = { ...known, tickMs: undefined } as unknown as typeof known;
  expect(wholeConfig(unset)).toEqual(whole);
  expect(wholeConfig({ ...known, tickMs: 7 }).tickMs).toBe(7);
});
