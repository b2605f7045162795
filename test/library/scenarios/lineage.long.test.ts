// Restores and recoveries among several clusters, in virtual time. Each wait is followed by its advice.

import { expect, test } from 'vitest';
import type { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { recoverCluster } from '../../../src/library/entry/index.ts';
import { MemoryBackups, MemoryDirectory } from '../../support/memory-backups.ts';
import { seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { seededRandom } from '../../support/virtual-clock.ts';
import { backedUp, IDS, production, Site } from './lineage-site.ts';

test.each([MemoryDirectory, MemoryBackups])(
  'replaced data waits until the operator keeps either side: %o',
  async Store => {
    const site = await backedUp(new Site(new Store()));
    const old = await site.swapDisks();
    await site.up();
    expect(await site.add(100)).toBe(101);
    await site.save();
    await site.swapDisks(old);
    await site.up();
    const ignoreClusters = JSON.parse(
      /ignoreClusters: (\[.*?\])/.exec((await site.waitsFor())!)![1]!,
    );
    await site.close();
    await site.up(IDS, { ignoreClusters });
    expect(await site.add()).toBe(11);
    await site.swapDisks();
    await site.up();
    expect(await site.add()).toBe(101);
  },
);

test.each(['missing', 'hanging'] as const)(
  'a %s location stops no member with data',
  async fault => {
    const site = await production();
    await site.close();
    site.store.fault = fault;
    await site.up();
    expect(await site.add()).toBe(11);
    expect(site.node(1).health().alarms).toBeUndefined();
  },
);

test('a record stops no member of a running quorum, but raises an alarm', async () => {
  const site = await production();
  const test = new Site(site.store, 8);
  await test.up(IDS, { restoreFrom: '0' });
  await test.add();
  for (const id of IDS) {
    await site.stop(id);
    await site.up([id]);
    expect(await site.add()).toBe(11);
    expect(site.node(id).health().alarms).toEqual([expect.stringContaining('has replaced')]);
  }
});

test.each(['setting', 'addresses'])('a rehearsal by its %s replaces nothing', async by => {
  const site = await production();
  const test = new Site(site.store, 8);
  if (by === 'addresses') for (const id of IDS) test.move(id, `test-${id}:1`);
  await test.up(IDS, { rehearsal: by === 'setting' });
  expect(await test.add(100)).toBe(101);
  await site.close();
  await site.up();
  await site.add();
  await site.save();
  await test.save();
  await site.swapDisks();
  await site.up();
  expect(await site.add()).toBe(11);
});

test('a record that cannot be written is an alarm until it is', async () => {
  const site = await production();
  await site.swapDisks();
  site.store.fault = 'read-only';
  await site.up();
  await site.add();
  expect(site.node(1).health().alarms).toEqual([expect.stringContaining('read-only')]);
  site.store.fault = null;
  await site.clock.until(() => site.node(1).health().alarms === undefined);
  expect(site.store.records).toMatchObject([{ cluster: site.node(1).cluster }]);
});

test('an empty start beside the backups needs one choice, which can then stay in the settings', async () => {
  const site = await production();
  await site.swapDisks();
  await site.up(IDS, { restore: false });
  await site.add(500);
  await site.save();
  await site.swapDisks();
  await site.up();
  expect(await site.waitsFor()).toMatch(
    /several clusters.*: 0 \(node 1 at.*restoreFrom.*new cluster/,
  );
  for (const expected of [2, 3]) {
    await site.swapDisks();
    await site.up(IDS, { restoreFrom: '0' });
    expect(await site.add(1)).toBe(expected);
    await site.save();
  }
});

test('a choice that has no effect is reported, and its advice repeats the restore', async () => {
  const site = await production();
  const ignored = async () => {
    await site.clock.advance(2000);
    const { problems, alarms, verdict } = site.node(2).health();
    expect([alarms, verdict]).toEqual([undefined, 'healthy']);
    return problems.find(({ name }) => name === 'RESTORE_IGNORED')?.detail;
  };
  await site.close();
  await site.up(IDS, { restoreFrom: '0' });
  expect(await site.add()).toBe(11);
  expect(await ignored()).toMatch(/has data.*move their data .* `backups.restoreFrom: '0'`\./);
  let ignoreClusters: number[] = [];
  for (let round = 0; round < 3; round++) {
    await site.swapDisks();
    await site.up(IDS, { restoreFrom: '0', ignoreClusters });
    expect(await site.add(100)).toBe(101);
    expect(await ignored()).toBeUndefined();
    await site.save();
    await site.swapDisks();
    await site.up(IDS, { restoreFrom: '0', ignoreClusters });
    expect(await site.add()).toBe(101);
    ignoreClusters = JSON.parse(/ignoreClusters: (\[.*?\])/.exec((await ignored())!)![1]!);
    await site.save();
  }
  await site.close();
  await site.up(IDS, { restoreFrom: 'typo' });
  await site.add();
  expect(await ignored()).toMatch(/no such backup\. To keep the present data, remove/);
  await site.close();
  site.store.fault = 'hanging';
  await site.up(IDS, { restoreFrom: '0' });
  await site.add();
  await site.clock.advance(4000);
  expect(
    site
      .node(2)
      .health()
      .problems.map(({ detail }) => detail),
  ).toContainEqual(expect.stringMatching(/can't be read, or is slow\. To keep the present data/));
});

test('a restore at other addresses needs no record', async () => {
  const { store } = await production();
  store.fault = 'read-only';
  const standby = new Site(store, 8);
  for (const id of IDS) standby.move(id, `standby-${id}:1`);
  await standby.up();
  expect(await standby.add()).toBe(1);
  await standby.clock.advance(10_000);
  expect(standby.node(1).health().problems).toEqual([]);
});

test('the advice for a new cluster also ignores the predecessors of the candidates', async () => {
  const site = await production();
  for (const restore of [true, false]) {
    await site.swapDisks();
    await site.up(IDS, { restore });
    await site.add(500);
    await site.save();
  }
  await site.swapDisks();
  await site.up();
  const advised = /ignoreClusters: (\[.*?\])` and without `backups.restoreFrom/.exec(
    (await site.waitsFor())!,
  )![1]!;
  await site.close();
  await site.up(IDS, { ignoreClusters: JSON.parse(advised) });
  expect(await site.add()).toBe(0);
});

test('a node that lists only itself restores nothing while the other voters are silent', async () => {
  const site = await production();
  await site.close();
  site.wipe(1);
  await site.up([1], {}, [1]);
  expect(await site.waitsFor()).toMatch(/node 2 at host-2:1, node 3 at.*restoreFrom: '0'/);
  await site.up([2, 3]);
  expect(await site.add()).toBe(11);
  await site.swapDisks();
  await site.up([1], { restoreFrom: '0' }, [1]);
  expect(await site.add()).toBe(1);
});

test('a member of a second cluster is not ready, and the others raise an alarm', async () => {
  const site = await production();
  await site.stop(1);
  site.wipe(1);
  await site.up([1], { restore: false }, [1]);
  await site.run(site.node(1).propose(1));
  await site.stop(1);
  await site.up([1]);
  await site.clock.until(() => /two clusters/.test(site.node(1).health().problem ?? ''));
  expect(site.node(2).health()).toMatchObject({ alarms: [expect.stringContaining('host-1:1')] });
  await site.stop(1);
  site.wipe(1);
  await site.up([1]);
  expect(await site.add()).toBe(11);
  expect(site.node(2).health().alarms).toBeUndefined();
});

test('a recovery names the backup of each cluster that started empty meanwhile', async () => {
  const site = await production();
  const [old] = await site.swapDisks();
  const report = async () => {
    const losses: unknown[] = [];
    site.putBack(1, old!);
    const options = { ...site.settings(1, IDS), backups: { store: site.store } };
    await site.run(recoverCluster(options, loss => losses.push(loss) === 0));
    site.wipe(1);
    return losses[0];
  };
  expect(await report()).not.toHaveProperty('unrelatedBackups');
  for (const step of [100, 0]) {
    for (const id of IDS) await site.start(id, { with: IDS, options: site.options });
    expect(await site.add(step)).toBe(step);
    await site.save();
    await site.swapDisks();
  }
  const loss = await report();
  expect(loss).toHaveProperty('unrelatedBackups', ['1', '2']);
  expect(loss).not.toHaveProperty('newerBackup');
});

test('a second recovery from an old copy names the newer backup, and stops when it meets the first', async () => {
  const site = await production();
  const [copy] = await site.swapDisks();
  const recover = async () => {
    let newer: string | undefined;
    const options = { ...site.settings(1, IDS), backups: { store: site.store } };
    await site.run(
      recoverCluster(options, loss => {
        newer = loss.newerBackup;
        return true;
      }),
    );
    return newer;
  };
  site.putBack(1, copy!);
  expect(await recover()).toBeUndefined();
  await site.up();
  await site.add(100);
  await site.save();
  await site.close();
  site.putBack(1, copy!);
  expect(await recover()).toBe('1');
  site.store.fault = 'missing';
  await site.up();
  await site.clock.until(() => site.node(1).report().error?.code === 'HISTORY_DIVERGED');
  await site.stop(1);
  await expect(site.up([1])).rejects.toThrow('recovered a second time');
  site.wipe(1);
  await site.up([1]);
  expect(await site.add()).toBe(111);
});

test('the cluster that the operator has decided against does not start', async () => {
  const site = await production();
  const ignoreClusters = [site.node(1).cluster];
  await site.close();
  await site.up(IDS, { ignoreClusters });
  expect(await site.waitsFor()).toContain('take this one off the ignored clusters');
  await site.close();
  await site.up();
  expect(await site.add()).toBe(11);
});

test('a recovery from replaced data replaces its successor too', async () => {
  const site = await production();
  const [old] = await site.swapDisks();
  await site.up();
  await site.add(100);
  const restored = await site.swapDisks([old!]);
  await site.run(recoverCluster(site.settings(1, IDS), () => true));
  await site.up();
  await site.add();
  await site.swapDisks(restored);
  await site.up();
  expect(await site.waitsFor()).toContain('has replaced this data');
});

test.each([[[1, 2]], [IDS]])(
  'a recovery of intact data of %j uses no fencing token again',
  async ids => {
    const site = new Site(new MemoryDirectory());
    const token = async () => {
      await site.up(ids, {}, ids);
      await site.add();
      const lock = await site.run(site.node(1).lock('a'));
      await site.run(lock.release());
      await site.close();
      return lock.token;
    };
    await token();
    const copy = site.backup(1);
    const lost = await token();
    site.wipe(...ids);
    site.putBack(1, copy);
    await site.run(recoverCluster(site.settings(1, ids), loss => loss.salvage === undefined));
    expect(await token()).toBeGreaterThan(lost + 1000);
  },
);

test('a rehearsed recovery leaves the members and backups of the original alone', async () => {
  const site = await production();
  await site.close();
  site.move(1, 'test:1');
  await site.run(recoverCluster(site.settings(1, [1]), () => true));
  await site.up([1], { rehearsal: true, everyMs: 1000 }, [1]);
  site.move(1, 'host-1:1');
  await site.up([2, 3]);
  await site.clock.advance(8000);
  for (const id of IDS)
    expect(site.node(id).health()).toEqual({ isLive: true, isReady: true, problem: null });
  expect(site.store.saved).toHaveLength(1);
});

test('a restored cluster makes its first backup at once, and no other at a restart', async () => {
  const site = new Site(new MemoryBackups());
  const run = async () => {
    await site.up(IDS, { everyMs: 86_400_000 });
    await site.add(1);
    await site.clock.advance(3000);
    return site.store.saved.length;
  };
  expect(await run()).toBe(1);
  await site.save();
  await site.swapDisks();
  expect(await run()).toBe(3);
  await site.close();
  expect(await run()).toBe(3);
});

test('a node that never joined takes a corrected id', async () => {
  const site = new Site(new MemoryDirectory());
  await site.up([2]);
  await site.close();
  site.putBack(1, site.backup(2));
  await site.up();
  expect(await site.add(1)).toBe(1);
});

test.each([
  [{ peers: { 1: 'host-1:1', 2: 'host-2:1' } }, 'Start all initial members with the same `peers`'],
  [{ join: true }, 'Start its initial members first'],
  [
    { backups: { store: new MemoryDirectory(), restoreFrom: 'typo' } },
    'the chosen backup is not in',
  ],
])(
  'a first start with wrong settings succeeds once they are corrected: %#',
  async (wrong, advice) => {
    const site = new Site(new MemoryDirectory());
    await site.start(1, { with: IDS, options: { ...site.options, ...wrong } });
    await site.up([2, 3]);
    expect(await site.waitsFor()).toContain(advice);
    await site.stop(1);
    await site.up([1]);
    expect(await site.add(1)).toBe(1);
  },
);

test('nodes that have all lost their states continue from the log of one', async () => {
  const site = await production();
  for (let i = 0; i < 30; i++) await site.add(1);
  await site.close();
  for (const id of IDS) await site.damageSnapshots(id);
  await site.up();
  expect(await site.waitsFor()).toContain('Stop them, and use recoverCluster()');
  await site.close();
  await site.run(recoverCluster(site.settings(1, IDS), () => true));
  site.wipe(2, 3);
  await site.up();
  expect(await site.add()).toBe(41);
});

test('an old member that has missed two recoveries joins with an empty directory', async () => {
  const site = await production();
  site.store.fault = 'missing';
  await site.close();
  await site.run(recoverCluster(site.settings(3, IDS), () => true));
  site.wipe(2);
  await site.up([2, 3]);
  await site.add(100);
  await site.close();
  await site.run(recoverCluster(site.settings(2, IDS), () => true));
  await site.up([1, 2]);
  await site.clock.advance(8000);
  expect(site.node(1).report().waitsFor).toMatch(
    /works in another cluster.*empty its data directory/,
  );
  await site.stop(1);
  site.wipe(1, 3);
  await site.up([1, 3]);
  expect(await site.add()).toBe(111);
});

test('a removed node comes back as its error advises', async () => {
  const site = await production();
  const { closed } = site.node(3);
  await site.change({ kind: 'remove', node: 3 });
  await expect(site.run(closed)).rejects.toThrow('start it with `join: true`, and add it');
  await site.stop(3);
  site.wipe(3);
  site.options = { ...site.options, join: true, rejoin: false };
  await site.up([3]);
  await site.run((await site.leader()).members.add(3, { address: site.address(3) }));
  expect(await site.add()).toBe(11);
});

test('empty nodes wait for a missing location, and restore once it is mounted', async () => {
  const site = await production();
  await site.swapDisks();
  site.store.fault = 'missing';
  await site.up();
  expect(await site.waitsFor()).toContain('not mounted');
  site.store.fault = null;
  expect(await site.add()).toBe(1);
});

test('a node that never joined takes a corrected clusterId', async () => {
  const site = new Site(new MemoryDirectory());
  await site.start(1, { with: IDS, clusterId: 9 });
  await site.stop(1);
  await site.up();
  expect(await site.add(1)).toBe(1);
});

test.each(seedsIn(seedRange({ ci: '1', proof: '1-3' })))(
  'seed %i: only the last cluster of a lineage serves, and only a copy needs an operator',
  { timeout: 60_000 },
  async seed => {
    const random = seededRandom(seed);
    const pick = <T>(all: readonly T[]) => all[Math.floor(random() * all.length)]!;
    const site = await backedUp(new Site(new MemoryDirectory(), seed));
    const staging = new Site(site.store, seed + 1e6);
    staging.options = { ...staging.options, clusterId: 2 };
    await staging.up(IDS, { ignoreClusters: [site.node(1).cluster] });
    await staging.add(-1000);
    const replaced: MemoryDisk[][] = [];
    let value = 11;
    let saved = 1;
    const events = {
      async backup() {
        await site.save();
        saved = value;
        await staging.save();
      },
      async loseOne() {
        const id = pick(IDS);
        await site.stop(id);
        site.wipe(id);
        await site.up([id]);
      },
      async loseAll() {
        replaced.push(await site.swapDisks());
        await site.up();
        value = saved;
      },
      async recover() {
        const { id } = await site.leader();
        replaced.push(await site.swapDisks());
        site.putBack(id, replaced.at(-1)![id - 1]!);
        await site.run(recoverCluster(site.settings(id, IDS), () => true));
        await site.up();
      },
      async copy() {
        const copy = new Site(site.store, Math.floor(random() * 1e9));
        await copy.up();
        await copy.add(5000);
        if (random() < 0.7) await copy.save();
        await site.clock.advance(12_000);
        const current = await site.swapDisks();
        await site.up();
        expect(await site.waitsFor()).toContain('while the original was running');
        await site.swapDisks(current);
        await site.up();
        expect(await site.add()).toBe(value);
        expect(site.node(pick(IDS)).health().alarms!.join()).toContain('a copy of this cluster');
        await events.backup();
        replaced.push(await copy.swapDisks(), await site.swapDisks());
        await site.up(IDS, { restoreFrom: `${site.store.saved.length - 2}` });
        await site.add();
        await events.backup();
      },
      async oldDisks() {
        if (replaced.length === 0) return;
        const current = await site.swapDisks(pick(replaced));
        await site.up();
        expect(await site.waitsFor()).toContain('has replaced this data');
        await site.swapDisks(current);
        await site.up();
      },
    };
    for (let step = 0; step < 10; step++) {
      const [name, event] = pick(Object.entries(events));
      await event();
      expect(await site.add(1), `${step}: ${name}`).toBe(++value);
    }
  },
);

test('a member that has moved restores no second cluster, although the others list its old address', async () => {
  const site = new Site(new MemoryDirectory());
  await site.up();
  await site.add();
  const { options } = site;
  site.options = { ...options, peers: { 1: 'former:1', 2: 'host-2:1', 3: 'host-3:1' } };
  for (const id of [2, 3]) {
    await site.stop(id);
    await site.up([id]);
  }
  site.options = options;
  await site.stop(1);
  site.wipe(1);
  const total = await site.add(1);
  await site.save();
  await site.add(100);
  await site.stop(2, 3);
  await site.up([1], {}, [1]);
  const health = () => site.node(1).health();
  await site.clock.until(() => health().isReady || /more voters/.test(`${health().problem}`));
  expect(health().isReady).toBe(false);
  await site.up([2, 3]);
  expect(await site.add()).toBe(total + 100);
});
