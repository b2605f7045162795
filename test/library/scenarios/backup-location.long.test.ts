// Running nodes report a backup location from which a restore would not give their data.

import { expect, test, vi } from 'vitest';
import { CATALOGS } from '../../../src/library/node/backups/catalog.ts';
import { MemoryDirectory } from '../../support/memory-backups.ts';
import { IDS, production, Site } from './lineage-site.ts';

const HOURLY = { everyMs: 3_600_000 };

const problemsOf = (site: Site, id = 1) =>
  site
    .node(id)
    .health()
    .problems.map(({ name, detail }) => `${name}: ${detail}`)
    .join('\n');

test('nodes with a location of their own report it, and stay ready', async () => {
  const site = new Site(new MemoryDirectory());
  const stores = IDS.map(() => new MemoryDirectory());
  for (const id of IDS) await site.up([id], { ...HOURLY, store: stores[id - 1]! });
  await site.add(1);
  await site.clock.advance(45_000);
  expect(problemsOf(site)).toBe('');
  await site.clock.advance(45_000);
  expect(problemsOf(site).match(/BACKUP_FAILING: .*must share one backup location/g)).toHaveLength(
    2,
  );
  for (const id of IDS) expect(site.node(id).health()).toMatchObject({ isReady: true });
  expect(site.node(1).health().verdict).toBe('healthy');

  const saved = stores.flatMap(store => store.saved);
  for (const store of stores) store.saved = saved;
  await site.clock.advance(15_000);
  expect(problemsOf(site)).toBe('');
});

test('a shared location is reported only once its backups are gone', async () => {
  const site = new Site(new MemoryDirectory());
  await site.up(IDS, HOURLY);
  await site.add(1);
  await site.clock.advance(100_000);
  expect(problemsOf(site)).toBe('');
  site.store.saved = [];
  await site.clock.advance(300_000);
  expect(problemsOf(site)).toContain('its location has no such file');
  await site.save();
  await site.clock.advance(15_000);
  expect(problemsOf(site)).toBe('');
});

test('a location that hangs gets no second read, which would take another thread', async () => {
  const site = new Site(new MemoryDirectory());
  await site.up([1], { everyMs: 86_400_000, timeoutMs: 10_000 }, [1]);
  await site.add(1);
  await site.clock.advance(15_000);
  site.store.fault = 'hanging';
  const catalog = CATALOGS.get(site.store.load)!;
  const reads = [vi.spyOn(catalog, 'list'), vi.spyOn(catalog, 'newestFirst')];
  await site.clock.advance(400_000);
  expect(reads.flatMap(({ mock }) => mock.calls)).toHaveLength(1);
});

test('a backup that the old process of a deploy has made last raises the alarm, until it is ignored', async () => {
  const old = await production();
  const { cluster } = old.node(1);
  const next = new Site(old.store, 8);
  await next.up();
  await next.add(1);
  await next.save();
  // The clock of the old site stands still, so it does not contest.
  await old.save();
  await old.close();
  await next.clock.advance(10_000);
  expect(problemsOf(next)).toMatch(
    new RegExp(`TWO_CLUSTERS: .*lacks the writes from ${cluster}@\\d+ to ${cluster}@\\d+`),
  );
  await next.close();
  await next.up(IDS, { ignoreClusters: [cluster] });
  await next.add();
  await next.clock.advance(10_000);
  expect(problemsOf(next)).toBe('');
});

test('a second cluster with the same names in the location is reported, because an empty start would wait', async () => {
  const site = await production();
  const second = new Site(new MemoryDirectory(), 9);
  await second.up();
  await second.add(1);
  await second.save();
  site.store.saved.push(...second.store.saved);
  await site.clock.advance(20_000);
  expect(problemsOf(site)).toMatch(/^BACKUP_FAILING: .*they would wait.*several clusters/);
  await site.swapDisks();
  await site.up();
  expect(await site.waitsFor()).toContain('several clusters');
});
