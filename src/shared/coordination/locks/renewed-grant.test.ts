import { expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { RenewedGrant } from './renewed-grant.ts';

test.each([0, 3000])(
  'a grant that took %i ms outlasts a pause of less than half its TTL at its next renewal',
  async answerMs => {
    const clock = new VirtualClock();
    const grant = new RenewedGrant(
      {
        clock,
        renew: ttlMs => new Promise(done => clock.after(4900, () => done(ttlMs))),
        release: async () => {},
        lostError: why => new Error(why),
      },
      10_000,
    );
    const asked = grant.timestamp;
    await clock.advance(answerMs);
    grant.granted(asked);
    grant.hold();
    await clock.advance(9500 - answerMs);
    expect(grant.error).toBeNull();
  },
);
