import { expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { AccessCheck } from './access-check.ts';
import { CATALOGS, type Catalog } from './catalog.ts';

function checkOf(refusal: () => Promise<string | null>) {
  const clock = new VirtualClock();
  const store = { load: async () => null, save: async () => {} };
  CATALOGS.set(store.load, { refusal } as unknown as Catalog);
  const logged: string[] = [];
  const check = new AccessCheck(clock, { store }, text => logged.push(text));
  check.begin();
  return { check, clock, logged };
}

test('a bucket that hangs delays a rollout by ten seconds, and is no finding', async () => {
  const { check, clock } = checkOf(() => new Promise(() => {}));
  await clock.advance(9000);
  expect(check.rolloutWait).toContain('checking');
  await clock.advance(1000);
  expect([check.rolloutWait, check.problems]).toEqual([null, []]);
});

test('a refusal is logged once, and holds a rollout until the bucket accepts the node', async () => {
  let answer: string | null = 'AccessDenied';
  const { check, clock, logged } = checkOf(async () => answer);
  await clock.advance(60_000);
  expect(check.rolloutWait).toContain('AccessDenied');
  expect(logged).toHaveLength(1);
  answer = null;
  await clock.advance(10_000);
  expect([check.rolloutWait, check.problems]).toEqual([null, []]);
});
