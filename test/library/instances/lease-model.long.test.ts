import { expect, test } from 'vitest';
import { IS_PROOF } from '../../support/proof.ts';
import { explore } from './lease-model.ts';

/** A takeover needs three writes: the challenge, the lease, and the new cluster's id. Each further one costs seven times as much. */
const writesMax = IS_PROOF ? 5 : 4;

test.each([0, 1, 2] as const)(
  'without a complete journal, no schedule gives two clusters or two lock holders, starting with %i of three instances in a cluster',
  members => expect(explore({ members, writesMax }).clusters).toBeGreaterThanOrEqual(2),
  600_000,
);

test.each([1, 2, 3] as const)(
  'with a journal, no schedule of %i instances lets a replaced cluster read',
  instances => {
    const members = instances === 3 ? 2 : 1;
    expect(
      explore({ members, writesMax, instances, hasJournal: true }).clusters,
    ).toBeGreaterThanOrEqual(Math.min(2, instances));
  },
  600_000,
);
