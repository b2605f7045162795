// Every kind of file, with every kind of damage, on one member, on a majority and on all. See damage.ts.

import { test } from 'vitest';
import { FAULTS, FILES, runDamageCase } from './damage.ts';

const CASES = ([1, 2, 3] as const).flatMap(members =>
  FILES.flatMap(file => FAULTS.map(fault => [file, fault, members] as const)),
);

test.each(CASES)('%s, %s, on %d of 3', { timeout: 600_000 }, async (file, fault, members) => {
  console.log(`${file}, ${fault}, on ${members}: ${await runDamageCase({ file, fault, members })}`);
});
