// Backups of embedded nodes and the restore at an empty start, in virtual time.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { EMPTY_CONFIG } from '../../../src/core/members/address-book.ts';
import type { BackupSettings } from '../../../src/library/entry/index.ts';
import { verifyBackup } from '../../../src/library/node/backups/format.ts';
import type { OpenOptions } from '../../../src/library/node/open/open-node.ts';
import { bytesOf, MemoryBackups } from '../../support/memory-backups.ts';
import { Counter, NodeCluster } from '../../support/node-cluster.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { Service } from '../instances/virtual-service.ts';

const IDS = [1, 2, 3];
/** Few ticks: these tests let many seconds pass. */
const SLOW = { heartbeatMs: 500, electionMs: 1000 };
const SAMPLE = readFileSync(
  new URL('../../compat/samples/backups/format-1.kbackup', import.meta.url),
);

class Cluster extends NodeCluster {
  readonly store = new MemoryBackups();

  constructor() {
    super({ clock: new VirtualClock(1_800_000_000_000) });
  }

  async up(ids: number[], options: Partial<OpenOptions<Counter>> = {}, all = IDS): Promise<void> {
    for (const id of ids)
      await this.start(id, {
        with: all,
        options: { ...SLOW, backups: { store: this.store }, ...options },
      });
  }

  values(): Promise<number[]> {
    const read = [...this.nodes.values()].map(node =>
      node.ready.then(() => node.read(({ value }) => value)),
    );
    return this.run(Promise.all(read), 60_000);
  }

  waitOf(id: number, text: RegExp): Promise<void> {
    return this.clock.until(() => text.test(this.node(id).report().waitsFor ?? ''));
  }

  async loseAll(): Promise<void> {
    for (const [id, node] of this.nodes) {
      await this.run(node.kill());
      this.wipe(id);
    }
    this.nodes.clear();
  }
}

/** Empty machines, and a store whose newest backup has the value 42. */
function withSample(): Cluster {
  const cluster = new Cluster();
  cluster.store.saved = [SAMPLE];
  return cluster;
}

describe('a restore at an empty start', () => {
  test('brings back state, maps and schedules under a new identity, and no lock', async () => {
    const cluster = new Cluster();
    await cluster.up(IDS);
    const old = cluster.node(2);
    await cluster.run(old.ready.then(() => old.propose(5)));
    await cluster.run(old.map('settings').set('theme', 'dark'));
    old.schedule('nightly', { cron: '0 3 * * *' }, () => {});
    const held = await cluster.run(old.lock('a', { ttlMs: 3_600_000 }));
    await cluster.run(old.schedules.pause('nightly'));
    old.schedules.handle('mail', () => {});
    await cluster.run(old.schedules.upsert('acme', { handler: 'mail', cron: '@daily', data: 7 }));
    await cluster.run(old.backup().then(backup => cluster.store.save(backup)));
    await cluster.run(old.propose(100));
    const later = await cluster.run(old.lock('b'));
    const identity = old.cluster;
    await cluster.loseAll();

    await cluster.up(IDS);
    expect(await cluster.values()).toEqual([5, 5, 5]);
    const node = cluster.node(3);
    expect(new Set([identity, ...IDS.map(id => cluster.node(id).cluster)]).size).toBe(2);
    expect(await cluster.run(node.map('settings').get('theme'))).toBe('dark');
    expect(await cluster.run(node.schedules.list())).toMatchObject([
      { name: 'nightly', isPaused: true },
      { name: 'acme', data: 7, nodes: [] },
    ]);
    await expect(cluster.run(node.propose(1, { lock: held }))).rejects.toThrow(/LOCK_LOST/);
    const { token } = await cluster.run(node.lock('a'));
    expect(token).toBeGreaterThan(later.token);

    // The same backup, restored a second time.
    await cluster.loseAll();
    await cluster.up(IDS);
    await cluster.values();
    expect((await cluster.run(cluster.node(1).lock('a'))).token).toBeGreaterThan(token);
    await cluster.run(cluster.node(1).propose(1));
    await cluster.stop(...IDS);
    await cluster.up(IDS);
    expect(await cluster.values()).toEqual([6, 6, 6]);
  });

  test('opens the stored sample of format 1', async () => {
    const cluster = withSample();
    await cluster.up([1], {}, [1]);
    expect(await cluster.values()).toEqual([42]);
    const node = cluster.node(1);
    expect(await cluster.run(node.map('settings').entries())).toEqual([['theme', 'dark']]);
    expect(await cluster.run(node.schedules.list())).toMatchObject([{ name: 'nightly' }]);
  });

  test('waits for a silent member, and never runs for a member of a living cluster', async () => {
    const cluster = withSample();
    await cluster.up([1, 2]);
    await cluster.waitOf(1, /no answer from node 3/);
    await cluster.up([3]);
    await cluster.values();
    await cluster.run(cluster.node(1).propose(1));
    await cluster.stop(1);
    cluster.wipe(1);
    cluster.log.length = 0;
    await cluster.up([1], { rejoin: true });
    expect(await cluster.values()).toEqual([43, 43, 43]);
    expect(cluster.log.join()).not.toContain('restoring');
  });

  test('does not fork a cluster that has grown around the only initial member', async () => {
    const cluster = withSample();
    await cluster.up([1], {}, [1]);
    await cluster.values();
    await cluster.up([2, 3], { join: true });
    for (const id of [2, 3])
      await cluster.run(cluster.node(1).members.add(id, { address: cluster.address(id) }), 60_000);
    await cluster.run(cluster.node(1).propose(1));
    await cluster.stop(1);
    cluster.wipe(1);
    await cluster.up([1], { rejoin: true }, [1]);
    expect(await cluster.values()).toEqual([43, 43, 43]);
  });

  test('goes on with the backup before a damaged one, once that is removed', async () => {
    const cluster = withSample();
    cluster.store.saved.push(SAMPLE.subarray(0, -1));
    await cluster.up(IDS);
    await cluster.waitOf(2, /cut short.*remove it to restore the one before/);
    cluster.store.saved.pop();
    expect(await cluster.values()).toEqual([42, 42, 42]);
  });

  test('downloads a damaged backup less and less often, and finds its good copy', async () => {
    const cluster = withSample();
    let bytes = SAMPLE.subarray(0, -1);
    let downloads = 0;
    async function* download() {
      yield bytes;
      downloads += 1;
    }
    const store = { save: async () => {}, load: async () => download() };
    await cluster.up([1], { backups: { store } }, [1]);
    await cluster.clock.advance(240_000);
    expect(downloads).toBe(6);
    bytes = SAMPLE;
    expect(await cluster.values()).toEqual([42]);
  });

  test.each([
    ['throws', () => Promise.reject(new Error('no route to the bucket')), /no route to the bucket/],
    ['returns nothing', async () => undefined as never, /must return bytes, or null/],
    ['hangs', () => new Promise<never>(() => {}), /did not finish within 1000 ms/],
  ])('waits while load() %s', async (_, load, text) => {
    const cluster = withSample();
    const store = { save: async () => {}, load: load as () => Promise<Uint8Array | null> };
    await cluster.up([1], { backups: { store, timeoutMs: 1000 } }, [1]);
    await cluster.waitOf(1, text);
    store.load = () => cluster.store.load();
    expect(await cluster.values()).toEqual([42]);
  });

  test('says that a store with only save() and load() has no choice of backups', async () => {
    const cluster = withSample();
    await cluster.up([1], { backups: { store: cluster.store, restoreFrom: 'earlier' } }, [1]);
    await cluster.waitOf(1, /only its newest backup can be restored/);
  });

  test('goes on after a state machine that refused the backup is fixed', async () => {
    const cluster = withSample();
    const machine = Object.assign(new Counter(), { restore: () => JSON.parse('') });
    await cluster.up([1], { machine });
    await cluster.up([2, 3]);
    await expect(cluster.run(cluster.node(1).closed)).rejects.toThrow();
    await cluster.waitOf(2, /no answer from node 1/);
    await cluster.up([1]);
    expect(await cluster.values()).toEqual([42, 42, 42]);
  });

  test('removes a snapshot that a crash kept from reaching the log', async () => {
    const cluster = withSample();
    await cluster.up([1]);
    await cluster.stop(1);
    const request = { trailingEntries: 0, log() {} };
    const store = await cluster.settings(1, IDS).storage.open({ clusterId: 1, nodeId: 1 }, request);
    const last = { term: 1, index: 8e15 };
    const file = await store.createSnapshot({
      last,
      config: EMPTY_CONFIG,
      configIndex: last.index,
    });
    await file.finish();
    await store.close();
    await cluster.up(IDS);
    expect(await cluster.values()).toEqual([42, 42, 42]);
    expect(cluster.node(1).report().newestSnapshot!.last.index).toBeLessThan(last.index);
  });

  test('waits until all members have the same backup', async () => {
    const cluster = withSample();
    const store = new MemoryBackups();
    await cluster.up([1], { backups: { store } });
    await cluster.up([2, 3]);
    await cluster.waitOf(
      1,
      /disagree on the backup.*this node has no backup.*same newest backup.*restoreFrom/,
    );
    store.saved = [SAMPLE];
    expect(await cluster.values()).toEqual([42, 42, 42]);
  });

  test('refuseEmptyCluster waits for a backup, or for a start without it', async () => {
    const cluster = new Cluster();
    await cluster.up([1], { refuseEmptyCluster: true }, [1]);
    await cluster.waitOf(
      1,
      /put a backup into the backup location.*once without `refuseEmptyCluster`/,
    );
    cluster.store.saved = [SAMPLE];
    expect(await cluster.values()).toEqual([42]);

    await cluster.loseAll();
    const backups = { store: cluster.store, restore: false };
    await cluster.up([1], { backups, refuseEmptyCluster: true }, [1]);
    await cluster.waitOf(1, /there is no backup/);
    await cluster.stop(1);
    await cluster.up([1], { backups }, [1]);
    expect(await cluster.values()).toEqual([0]);
    await cluster.stop(1);
    await cluster.up([1], { backups, refuseEmptyCluster: true }, [1]);
    expect(await cluster.values()).toEqual([0]);
  });
});

describe('node.backup()', () => {
  test('shows no command that is applied while it is read, and is read once', async () => {
    const cluster = new Cluster();
    await cluster.up([1], {}, [1]);
    await cluster.values();
    await cluster.run(cluster.node(1).propose(1));
    const backup = await cluster.run(cluster.node(1).backup());
    await cluster.run(cluster.node(1).propose(1));
    await cluster.run(cluster.store.save(backup));
    await expect(bytesOf(backup)).rejects.toThrow(/only once/);
    await cluster.loseAll();
    await cluster.up([1], {}, [1]);
    expect(await cluster.values()).toEqual([1]);
  });

  test('needs a quorum or allowStale, and in any case a state', async () => {
    const cluster = new Cluster();
    await cluster.up([1], { requestTimeoutMs: 500 });
    const node = cluster.node(1);
    await expect(cluster.run(node.backup({ allowStale: true }))).rejects.toThrow(
      /no state to back up/,
    );
    await cluster.up([2, 3]);
    await cluster.values();
    await cluster.stop(2, 3);
    await expect(cluster.run(node.backup())).rejects.toThrow(/pass allowStale: true/);
    const backup = await cluster.run(node.backup({ allowStale: true }));
    expect(backup.isCurrent).toBe(false);
    expect(await cluster.run(verifyBackup(backup))).toMatchObject({ cluster: node.cluster });
    expect(cluster.log.join('\n')).toMatch(/may lack acknowledged writes/);
  });

  test('works on an instance, and named nodes start from that backup', async () => {
    const service = new Service();
    const timed = new MemoryBackups();
    const options = {
      voters: 3,
      backups: { store: timed, everyMs: 60_000, restore: false },
    } as const;
    const [first] = await service.start(4, options);
    await service.done(first.propose(7));
    const [added] = await service.start(1, options);
    const cluster = new Cluster();
    await service.done(added.backup().then(backup => cluster.store.save(backup)));
    const { token } = await service.done(added.lock('a'));
    expect(timed.saved).toHaveLength(1);
    await cluster.up([1], {}, [1]);
    expect(await cluster.values()).toEqual([7]);
    expect((await cluster.run(cluster.node(1).lock('a'))).token).toBeGreaterThan(token);
  });
});

describe('timed backups', () => {
  const made = (cluster: Cluster) => cluster.log.filter(line => /saved a backup/.test(line)).length;

  test('are made once per due time, across a leader change and a restart', async () => {
    const cluster = new Cluster();
    const backups = { store: cluster.store, cron: '*/10 * * * * *', keep: 2 };
    await cluster.up(IDS, { backups });
    await cluster.clock.advance(12_000);
    expect(made(cluster)).toBe(2);
    await cluster.stop((await cluster.leader()).id);
    await cluster.clock.advance(10_000);
    expect([made(cluster), cluster.store.saved.length]).toEqual([3, 2]);
    const { time } = await verifyBackup(cluster.store.saved.at(-1)!);
    for (const node of cluster.nodes.values())
      expect(node.metrics().lastBackupTime).toBe(time / 1000);
    await cluster.close();
    await cluster.clock.advance(58_000);
    await cluster.up(IDS, { backups });
    await cluster.clock.advance(5000);
    expect(made(cluster)).toBe(4);
  });

  test.each([
    ['throws', () => Promise.reject(new Error('the bucket is full')), /the bucket is full/],
    ['reads nothing', async () => {}, /before it had read the whole backup/],
    ['hangs', () => new Promise<never>(() => {}), /did not finish within 1000 ms/],
  ])('are retried if save() %s, and calls go on', async (_, save, text) => {
    const cluster = new Cluster();
    const store: BackupSettings['store'] = { save, load: async () => null };
    await cluster.up([1], { backups: { store, everyMs: 60_000, timeoutMs: 1000 } }, [1]);
    const node = cluster.node(1);
    await cluster.clock.until(() => node.metrics().backupsFailed === 1);
    expect(cluster.log.join('\n')).toMatch(text);
    expect([await cluster.run(node.propose(1)), node.metrics().lastBackupTime]).toEqual([1, 0]);
    store.save = backup => cluster.store.save(backup);
    await cluster.clock.until(() => node.metrics().backups === 1);
  });

  test('are reported as overdue while a save hangs, until one succeeds', async () => {
    const cluster = new Cluster();
    const store: BackupSettings['store'] = {
      save: () => new Promise(() => {}),
      load: async () => null,
    };
    await cluster.up([1], { backups: { store, everyMs: 600_000, timeoutMs: 140_000 } }, [1]);
    const node = cluster.node(1);
    await cluster.clock.advance(65_000);
    expect(node.health().problems).toEqual([]);
    await cluster.clock.advance(15_000);
    expect(node.health().problems).toMatchObject([
      { name: 'BACKUP_FAILING', detail: expect.stringContaining('overdue') },
    ]);
    expect(node.metrics()).toMatchObject({ backupsFailed: 0, backupOverdueSeconds: 80 });
    store.save = backup => cluster.store.save(backup);
    await cluster.clock.advance(80_000);
    expect([node.health().problems, node.metrics().backupOverdueSeconds]).toEqual([[], 0]);
  });

  test.each([
    [{ store: '/backups' }, /backups.store .* must be backupBucket/],
    [{ everyMs: 10 }, /backups.everyMs is 10/],
    [{ everyMs: '60000' }, /is the string/],
    [{ everyMs: 1000, cron: '@daily' }, /both everyMs and cron/],
    [{ cron: 'daily' }, /backups.cron "daily" in UTC is not a valid schedule/],
    [{ keep: 0 }, /backups.keep is 0/],
    [{ restor: false }, /Did you mean restore/],
  ])('%j is refused', async (wrong, text) => {
    const cluster = new Cluster();
    const backups = { store: cluster.store, ...wrong } as BackupSettings;
    await expect(cluster.up([1], { backups })).rejects.toThrow(text);
  });
});
