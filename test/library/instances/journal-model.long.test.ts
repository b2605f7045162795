import { expect, test } from 'vitest';
import { IS_PROOF } from '../../support/proof.ts';
import { explore } from './journal-model.ts';

test.each([
  { instances: 1, clusters: 3, writes: 2, faults: 2 },
  { instances: 2, clusters: 2, writes: 2, faults: IS_PROOF ? 2 : 1 },
  { instances: 3, clusters: 2, writes: IS_PROOF ? 2 : 1, faults: 1 },
] as const)(
  'no schedule of $instances instances loses a write that the journal has acknowledged',
  bounds => expect(explore(bounds).takeovers).toBe(bounds.clusters - 1),
  900_000,
);
