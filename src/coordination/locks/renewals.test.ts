import { expect, test } from 'vitest';
import { VirtualClock } from '../../../test/support/virtual-clock.ts';
import type { Give } from '../host.ts';
import type { LockClaim } from './lock-claim.ts';
import { type LockOrder, LockTable } from './lock-table.ts';
import { Renewals } from './renewals.ts';

test.each([
  [false, ['renew', 'renew', 'renew']],
  [true, ['renewMany', 'renewMany']],
])('each claim learns whether it has its place; upgrade finished: %s', async (canBatch, kinds) => {
  const [clock, table, given] = [new VirtualClock(), new LockTable(), [] as string[]];
  const claims = [1, 2, 3].map(token => ({ token, name: 'till', id: `${token}`, ttlMs: 1000 }));
  for (const claim of claims)
    table.apply({ index: claim.token, term: 1 }, { do: 'claim', ...claim });
  table.apply({ index: 4, term: 1 }, { do: 'release', ...claims[1]! });
  const give = async ({ order }: { order: LockOrder }) => {
    given.push(order.do);
    return table.apply({ index: 5, term: 1 }, order);
  };
  const renewals = new Renewals({ clock, give: give as Give, canBatch: () => canBatch });
  const answers = Promise.all(claims.map(claim => renewals.renew(claim as LockClaim)));
  await clock.advance(50);
  expect([await answers, given]).toEqual([[true, false, true], kinds]);
});

test('a slow answer fails the renewal of a short claim, not that of a long one in the same entry', async () => {
  const clock = new VirtualClock();
  const give = (_: unknown, { timeoutMs }: { timeoutMs: number }) =>
    new Promise((resolve, reject) => {
      clock.after(500, () => resolve([]));
      clock.after(timeoutMs, () => reject(new Error('late')));
    });
  const renewals = new Renewals({ clock, give: give as Give, canBatch: () => true });
  const claims = [60_000, 60_000, 1000].map((ttlMs, token) => ({ token, ttlMs }) as LockClaim);
  const answers = Promise.all(claims.map(claim => renewals.renew(claim).catch(() => 'late')));
  await clock.advance(1000);
  expect(await answers).toEqual([true, true, 'late']);
});
