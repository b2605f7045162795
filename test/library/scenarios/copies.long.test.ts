// A copy starts with the settings and the backup location of a running cluster.

import { expect, test } from 'vitest';
import { type BackupSettings, recoverCluster } from '../../../src/library/entry/index.ts';
import { MemoryBackups } from '../../support/memory-backups.ts';
import { backedUp, IDS, production, Site } from './lineage-site.ts';

/** A running copy with the value 101, which is also in the newest backup. */
async function copyOf(site: Site, settings: Partial<BackupSettings> = {}): Promise<Site> {
  const copy = new Site(site.store, 8);
  await copy.up(IDS, settings);
  await copy.add(100);
  await copy.save();
  return copy;
}

async function alarmOf(site: Site): Promise<string> {
  await site.clock.advance(12_000);
  return (await site.leader()).health().alarms?.join() ?? '';
}

async function restart(site: Site, settings: Partial<BackupSettings> = {}): Promise<Site> {
  await site.close();
  await site.up(IDS, settings);
  return site;
}

test.each([
  ['original', 11],
  ['copy', 101],
] as const)('both restart with an alarm, whose advice keeps the %s', async (side, value) => {
  const original = await production();
  const copy = await copyOf(original);
  expect(await alarmOf(original)).toContain(`a copy of this cluster (${copy.node(1).cluster}`);
  expect(await alarmOf(copy)).toContain(`still running (${original.node(1).cluster})`);
  const kept = await restart({ original, copy }[side]);
  expect(await kept.add()).toBe(value);
  const ignoreClusters = JSON.parse(/ignoreClusters: (\[.*?\])/.exec(await alarmOf(kept))![1]!);
  expect(await alarmOf(await restart(kept, { ignoreClusters }))).toBe('');
  await kept.save();
  await kept.swapDisks();
  await kept.up();
  expect(await kept.waitsFor()).toMatch(/original was running.*began with the data of/);
  expect(await (await restart(kept, { ignoreClusters })).add()).toBe(value);
});

test.each(['restore', 'recovery'])(
  "an operator's %s raises the alarm, and replaces",
  async kind => {
    const site = await production();
    if (kind === 'restore') await copyOf(site, { restoreFrom: '0' });
    else {
      const other = new Site(site.store, 8);
      await site.stop(1);
      other.putBack(1, site.backup(1));
      await other.run(recoverCluster(other.settings(1, IDS), () => true));
      await other.up();
      await other.add();
    }
    expect(await alarmOf(site)).toContain('has replaced');
    expect(await (await restart(site)).waitsFor()).toContain('has replaced');
  },
);

test('a choice that an earlier restore has left in the settings does not make a copy explicit', async () => {
  const site = await production();
  await site.swapDisks();
  await site.up(IDS, { restoreFrom: '0' });
  await site.add();
  await site.save();
  await copyOf(site, { restoreFrom: '0' });
  expect(await alarmOf(site)).toContain('a copy of this cluster');
});

test('replaced data that has started without its location contests nothing', async () => {
  const site = await production();
  await site.close();
  await copyOf(site);
  site.store.fault = 'missing';
  await (await restart(site)).add();
  site.store.fault = null;
  expect(await alarmOf(site)).toContain('has replaced');
  expect(await (await restart(site)).waitsFor()).toContain('has replaced');
});

test('a member that is left without a quorum contests nothing', async () => {
  const site = await production();
  await site.stop(2, 3);
  await site.clock.advance(5000);
  await copyOf(site);
  await site.clock.advance(70_000);
  expect(site.node(1).health().alarms!.join()).toContain('has replaced');
  expect(await (await restart(site)).waitsFor()).toContain('has replaced');
});

test('a contest is written again after a failure, and after its record was deleted', async () => {
  const site = await production();
  await copyOf(site);
  const { records } = site.store;
  site.store.fault = 'read-only';
  expect(await alarmOf(site)).toContain('has replaced');
  site.store.fault = null;
  expect(await alarmOf(site)).toContain('a copy of this cluster');
  site.store.records = records;
  await alarmOf(site);
  expect(await (await restart(site)).add()).toBe(11);
});

test("a user's store, whose load() may fetch a whole backup, is not watched", async () => {
  const site = await backedUp(new Site(new MemoryBackups()));
  const { loads } = site.store;
  await site.clock.advance(70_000);
  expect(site.store.loads).toBe(loads);
});
