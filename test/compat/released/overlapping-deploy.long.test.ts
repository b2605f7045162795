// A platform gives each deploy an empty disk, and stops the old process some seconds after the new one is ready.
// With 0.8, every such deploy started and ended healthy.

import { expect, test } from 'vitest';
import { IDS, Site } from '../../library/scenarios/lineage-site.ts';
import { MemoryDirectory } from '../../support/memory-backups.ts';

async function first(ids: number[]): Promise<Site> {
  const site = new Site(new MemoryDirectory());
  await site.up(ids, {}, ids);
  await site.add(1);
  await site.save();
  return site;
}

/** Starts the next deploy from the backups, and lets both clusters see the contest. */
async function overlap(old: Site, ids: number[], seed: number): Promise<Site> {
  const next = new Site(old.store, seed);
  await next.up(ids, {}, ids);
  await next.add(1);
  await next.save();
  await alarmsOf(old);
  expect(await alarmsOf(next)).toContain('still running');
  return next;
}

async function alarmsOf(site: Site): Promise<string> {
  await site.clock.advance(15_000);
  return (await site.leader()).health().alarms?.join() ?? '';
}

test.each([[[1]], [IDS]])('the nodes %j deploy twice, and end without an alarm', async ids => {
  let site = await first(ids);
  for (const seed of [8, 9]) {
    const next = await overlap(site, ids, seed);
    // A timed backup of the idle process shows no continued history.
    await site.run((await site.leader()).lock('report').then(lock => lock.release()));
    await site.save();
    await site.close();
    expect(await alarmsOf(next)).toBe('');
    site = next;
  }
  expect(await site.add()).toBe(3);
});

const ENDINGS: Record<string, (old: Site) => Promise<unknown>> = {
  'a command': old => old.add(1).then(() => old.close()),
  'a change of a map': async old => {
    await old.run(old.node(1).map('settings').set('theme', 'dark'));
    await old.close();
  },
  'a member that still runs': old => old.stop(1, 2),
  'a crash': async old => {
    await old.node(1).kill();
    await old.close();
  },
};

test.each(Object.keys(ENDINGS))('the contest stays open after %s', async name => {
  const old = await first(IDS);
  const next = await overlap(old, IDS, 8);
  await ENDINGS[name]!(old);
  expect(await alarmsOf(next)).toContain('still running');
  await next.swapDisks();
  await next.up();
  expect(await next.waitsFor()).toContain('original was running');
});

test('the original restarts with its data after later deploys, which reopens the contest', async () => {
  const old = await first([1]);
  const next = await overlap(old, [1], 8);
  await old.close();
  await next.close();
  const last = new Site(old.store, 9);
  await last.up([1], {}, [1]);
  await last.add(1);
  await last.save();
  await old.up([1], {}, [1]);
  expect(await old.add(0)).toBe(1);
  expect(await alarmsOf(old)).toContain('a copy of this cluster');
  expect(await alarmsOf(last)).toContain('still running');
});

test('the stop is recorded before `closed` resolves, at which a program may exit', async () => {
  const store = new MemoryDirectory();
  const old = new Site(store);
  await old.up([1], {}, [1]);
  await old.add(1);
  await old.save();
  await overlap(old, [1], 8);
  const isRecorded = old.node(1).closed.then(() => store.records.some(({ stop }) => stop));
  await old.close();
  expect(await isRecorded).toBe(true);
});
