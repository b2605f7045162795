import { expect, test } from 'vitest';
import { DIRECTED_MUTANTS } from './directed-mutants.ts';
import { failsWith } from './scene.ts';

test.each(DIRECTED_MUTANTS)(
  'the scene for it notices $name',
  { timeout: 600_000 },
  async ({ name, scene }) => expect(await failsWith(name, scene)).toBe(true),
);
