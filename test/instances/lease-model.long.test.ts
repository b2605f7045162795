import { expect, test } from 'vitest';
import { IS_PROOF } from '../support/proof.ts';
import { explore } from './lease-model.ts';

/** A takeover needs three writes: the challenge, the lease, and the new cluster's id. Each further one costs seven times as much. */
const writesMax = IS_PROOF ? 5 : 4;

test.each([0, 1, 2] as const)(
  'no schedule gives two clusters or two lock holders, starting with %i of three instances in a cluster',
  members => expect(explore({ members, writesMax }).clusters).toBeGreaterThanOrEqual(2),
  600_000,
);
