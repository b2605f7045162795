import { expect, test } from 'vitest';
import { auditedWork } from '../../support/audited-work.ts';
import { hasOpenssl } from '../../support/certificates.ts';

test.skipIf(!hasOpenssl())(
  'the audit logs give the final state and its writers, though a leader is killed',
  async () => {
    const { withoutGap, keys } = await auditedWork({ rounds: 1, roundMs: 3000 });
    expect(withoutGap).toBeGreaterThanOrEqual(2);
    expect(keys).toBeGreaterThan(3);
  },
  120_000,
);
