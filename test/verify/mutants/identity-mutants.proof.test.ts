import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { IDENTITY_MUTANTS } from './identity-mutants.ts';
import { plant } from './plant.ts';

const DAYS = 40;

test.each(IDENTITY_MUTANTS)('random days notice $name', { timeout: 120_000 }, async ({ edits }) => {
  const dir = mkdtempSync(join(tmpdir(), 'kontiki-identity-'));
  try {
    const program = join(dir, 'hunt.mjs');
    await plant(edits, 'test/verify/mutants/identity-hunt.ts', program);
    const output = execFileSync(process.execPath, [program, `${DAYS}`], { encoding: 'utf8' });
    expect(output).toMatch(/^caught/);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
});
