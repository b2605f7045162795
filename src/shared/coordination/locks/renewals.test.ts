import { expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import type { Propose } from '../host.ts';
import type { LockRequest } from './lock-request.ts';
import { type LockCommand, LockTable } from './lock-table.ts';
import { Renewals } from './renewals.ts';

test('each claim learns whether it has its place', async () => {
  const clock = new VirtualClock();
  const table = new LockTable();
  const given = [] as string[];
  const claims = [1, 2, 3].map(token => ({ token, name: 'till', id: `${token}`, ttlMs: 1000 }));
  for (const request of claims)
    table.apply({ index: request.token, term: 1 }, { do: 'claim', ...request });
  table.apply({ index: 4, term: 1 }, { do: 'release', ...claims[1]! });
  const propose = async ({ order }: { order: LockCommand }) => {
    given.push(order.do);
    return table.apply({ index: 5, term: 1 }, order);
  };
  const renewals = new Renewals({ clock, propose: propose as Propose });
  const answers = Promise.all(claims.map(request => renewals.renew(request as LockRequest)));
  await clock.advance(50);
  expect([await answers, given]).toEqual([
    [true, false, true],
    ['renewMany', 'renewMany'],
  ]);
});

test('a slow answer fails the renewal of a short claim, not that of a long one in the same entry', async () => {
  const clock = new VirtualClock();
  const propose = (_: unknown, { timeoutMs }: { timeoutMs: number }) =>
    new Promise((resolve, reject) => {
      clock.after(500, () => resolve([]));
      clock.after(timeoutMs, () => reject(new Error('late')));
    });
  const renewals = new Renewals({ clock, propose: propose as Propose });
  const claims = [60_000, 60_000, 1000].map((ttlMs, token) => ({ token, ttlMs }) as LockRequest);
  const answers = Promise.all(claims.map(request => renewals.renew(request).catch(() => 'late')));
  await clock.advance(1000);
  expect(await answers).toEqual([true, true, 'late']);
});
