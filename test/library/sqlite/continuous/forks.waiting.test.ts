// One cluster id with two histories, after a clone or a rollback of the disks, and the retention of predecessors.

import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { CATALOGS } from '../../../../src/library/node/backups/catalog.ts';
import { runHere } from '../../../cli/program.ts';
import { until } from '../../../support/process-wait.ts';
import { IS_PROOF } from '../../../support/proof.ts';
import { BackedUpCluster } from './cluster.ts';

const ROWS = 'SELECT n FROM t ORDER BY rowid';
const insert = (n: number) => `INSERT INTO t VALUES (${n})`;
const rowsOf = async (cluster: BackedUpCluster) => (await cluster.db(1).values(ROWS)).flat();

/** A stopped node with the row 1, and a copy of its disk. */
async function withSnapshot(): Promise<{ cluster: BackedUpCluster; snapshot: BackedUpCluster }> {
  const cluster = new BackedUpCluster();
  await cluster.withBackup(() => cluster.startAll());
  await cluster.write(`CREATE TABLE t (n); ${insert(1)}`);
  await cluster.stop();
  return { cluster, snapshot: cluster.clone() };
}

async function kontiki(command: string, { location }: BackedUpCluster, ...more: string[]) {
  return JSON.parse((await runHere(['backup', command, location, '-o', 'json', ...more])).stdout);
}

/** The rows at the end of each history that `kontiki backup log` prints. */
async function rowsAtEnds(cluster: BackedUpCluster): Promise<unknown[]> {
  const rows = new Map<string, unknown[]>();
  for (const { cluster: id, to } of (await kontiki('log', cluster)).ranges)
    rows.set(id, await cluster.exported(`${id}@${to.index}`, ROWS));
  return [...rows.values()];
}

async function nextBackups(cluster: BackedUpCluster, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await cluster.withBackup(async () => {});
}

describe('a backup location', { timeout: 120_000 }, () => {
  test('keeps both histories of a rollback, and all their files until one is chosen', async () => {
    const { cluster, snapshot } = await withSnapshot();
    await cluster.startAll();
    for (let i = 0; i < 20; i++) await cluster.write(insert(2));
    await cluster.write('DELETE FROM t WHERE rowid > 2');
    await cluster.stop();
    const [{ before }] = (await kontiki('log', cluster, '--find', 'delete')).statements;
    const earlier = [...cluster.files('.kbackup'), ...cluster.files('.klog')];
    cluster.copyDisksOf(snapshot);
    cluster.settings = { everyMs: 1000, keep: 1 };
    await cluster.withBackup(() => cluster.startAll());
    const [first] = cluster.files('.kbackup').slice(-1);
    await cluster.write(insert(3));
    const { own, ignoreClusters } = await cluster.fork();
    await nextBackups(cluster, 2);
    await cluster.stop();
    const files = () => [...cluster.files('.kbackup'), ...cluster.files('.klog')];
    expect(files()).toEqual(expect.arrayContaining([...earlier, first]));
    expect(await rowsAtEnds(cluster)).toEqual([
      [1, 2],
      [1, 3],
    ]);
    const refusal = await cluster.exported(before, ROWS).then(String, String);
    const candidates = [...refusal.matchAll(/(\d+)@\d+ \(with/g)].map(([, id]) => id);
    expect(candidates).toEqual([String(ignoreClusters[0]), own]);
    expect(await cluster.exported(before.replace(/\d+/, candidates[0]), ROWS)).toHaveLength(21);
    expect((await kontiki('list', cluster)).library).toMatchObject({
      present: null,
      restore: { outcome: 'waits' },
    });

    cluster.settings = { ...cluster.settings, ignoreClusters };
    await cluster.startAll();
    await until('its own backups expire', () => !files().includes(first!));
    expect(cluster.alarm).toBe('');
    await cluster.stop();
    expect(files()).toEqual(expect.arrayContaining(earlier));
    const listing = await kontiki(
      'list',
      cluster,
      '--backup-ignore-clusters',
      ignoreClusters.join(),
    );
    expect(listing.library.present).toBe(own);

    // Without any backup of the other history, the setting is unnecessary.
    for (const { file, history } of listing.library.backups)
      if (history !== own) rmSync(join(cluster.location, file));
    cluster.settings = { everyMs: 1000, keep: 1 };
    await cluster.startAll();
    await until('its segments expire', () => !files().some(name => earlier.includes(name)));
    await until('the alarm ends', () => cluster.alarm === '', 60_000);
  });

  if (IS_PROOF)
    test("keeps production's past if the backups after the present history's first are removed", async () => {
      const { cluster, snapshot: clone } = await withSnapshot();
      const [{ to }] = (await kontiki('log', cluster)).ranges;
      await clone.startAll();
      await clone.write(insert(9));
      // The clone has written first, so production takes the new id, and its earlier backups have the id to ignore.
      await cluster.withBackup(() => cluster.startAll());
      const { own, ignoreClusters } = await cluster.fork();
      expect(cluster.alarm).toContain('Keep the backups of the other histories');
      await clone.store.save(await clone.node(1).backup());
      await clone.stop();
      await cluster.stop();
      const flags = ['--quick', '--backup-ignore-clusters', ignoreClusters.join()];
      const { backups, present } = (await kontiki('list', cluster, ...flags)).library;
      const ids: string[] = backups.map((one: { history: string }) => one.history);
      expect([present, ids[0]]).toEqual([own, String(ignoreClusters[0])]);

      // The rule of docs/reference/backups.md.
      const removed = backups.filter(
        (_: unknown, i: number) => i > ids.indexOf(own) && ids[i] !== own,
      );
      expect(removed).not.toEqual([]);
      for (const { file } of removed) rmSync(join(cluster.location, file));
      cluster.settings = { everyMs: 1000, keep: 1, ignoreClusters };
      await cluster.startAll();
      await nextBackups(cluster, 2);
      expect(cluster.alarm).toBe('');
      expect(await cluster.exported(`${ids[0]}@${to.index}`, ROWS)).toEqual([1]);
    });

  test('shows an idle cluster that a clone continues its log, and restores the chosen history', async () => {
    const { cluster, snapshot: clone } = await withSnapshot();
    await cluster.startAll();
    await until('the leader continues the log', () => cluster.node(1).metrics().lastSegmentTime);
    await clone.startAll();
    await clone.write(insert(9));
    await clone.stop();
    await cluster.withBackup(() => cluster.logged(/cloned or rolled back/));
    await cluster.write(insert(2));
    await cluster.stop();
    const reason = await cluster.waitForChoice();
    const targets = [...reason.matchAll(/(\d+@\d+) \(/g)].map(([, target]) => target!);
    expect(await cluster.exported(targets[0]!, ROWS)).toEqual([1, 9]);
    cluster.settings = { restoreFrom: targets[1] };
    await cluster.withBackup(() => cluster.startAll());
    expect(await rowsOf(cluster)).toEqual([1, 2]);
    // The choice is made once and for all.
    await cluster.stop();
    cluster.loseDisks();
    cluster.settings = {};
    await cluster.startAll();
    expect([await rowsOf(cluster), cluster.alarm]).toEqual([[1, 2], '']);
  });

  test('tells apart the histories that 0.9 has stored under one id', async () => {
    const { cluster, snapshot } = await withSnapshot();
    await cluster.startAll();
    for (let i = 0; i < 20; i++) await cluster.write(insert(2));
    await cluster.stop();
    // In an empty location, the old disk begins a new chain under the same id, as 0.9 did at a fork.
    const rolledBack = new BackedUpCluster();
    rolledBack.copyDisksOf(snapshot);
    await rolledBack.withBackup(() => rolledBack.startAll());
    const target = await rolledBack.write(insert(3));
    await rolledBack.stop();
    cpSync(rolledBack.location, cluster.location, { recursive: true });
    await expect(cluster.exported(target, ROWS)).rejects.toThrow(/ambiguous/);
    await expect(cluster.exported(new Date(), ROWS)).rejects.toThrow(/ambiguous/);
    expect(await rowsAtEnds(cluster)).toEqual([
      [1, ...Array(20).fill(2)],
      [1, 3],
    ]);
    // Without a target, the newest backup and its log are restored, as in 0.9.
    expect((await kontiki('list', cluster)).library.restore.outcome).toBe('restores');
    cluster.loseDisks();
    await cluster.startAll();
    expect(await rowsOf(cluster)).toEqual([1, 3]);
  });

  if (IS_PROOF)
    test('keeps the alarm and all files while the nodes ignore their own history', async () => {
      const { cluster, snapshot } = await withSnapshot();
      await cluster.startAll();
      await cluster.write(insert(2));
      await cluster.stop();
      cluster.copyDisksOf(snapshot);
      await cluster.withBackup(() => cluster.startAll());
      const { own, ignoreClusters } = await cluster.fork();
      await cluster.stop();
      const files = cluster.files('.kbackup');
      cluster.settings = {
        everyMs: 1000,
        keep: 1,
        ignoreClusters: [...ignoreClusters, Number(own)],
      };
      await cluster.startAll();
      await nextBackups(cluster, 3);
      expect(cluster.files('.kbackup')).toEqual(expect.arrayContaining(files));
      expect(cluster.alarm).toMatch(new RegExp(`history ${own} .*which its settings ignore`));
    });

  test.each([
    ['the backup', 'only', '.kbackup'],
    ['a segment', 'only', '.klog'],
    ['a backup with its log, before the plan,', 'segments', ''],
  ] as const)(
    'says that a point has expired if %s is removed during an export',
    async (_, call, end) => {
      const { cluster } = await withSnapshot();
      const [{ cluster: id, to }] = (await kontiki('log', cluster)).ranges;
      const catalog = CATALOGS.get(cluster.store.load)!;
      const original = catalog[call];
      catalog[call] = ((argument: never) => {
        for (const name of [...cluster.files('.kbackup'), ...cluster.files('.klog')])
          if (name.endsWith(end)) rmSync(join(cluster.location, name));
        return original(argument);
      }) as never;
      await expect(cluster.exported(`${id}@${to.index}`, ROWS)).rejects.toMatchObject({
        code: 'INVALID_STATE',
        message: expect.stringContaining('this point has expired'),
      });
    },
  );

  test('loses the files of expired predecessors, and still keeps their data from serving', async () => {
    const cluster = new BackedUpCluster();
    cluster.settings = { everyMs: 1000, keep: 2 };
    await cluster.withBackup(() => cluster.startAll());
    await cluster.write('CREATE TABLE t (n)');
    await cluster.stop();
    const oldest = cluster.clone();
    for (const n of [1, 2, 3]) {
      await cluster.stop();
      cluster.loseDisks();
      await cluster.withBackup(() => cluster.startAll());
      await cluster.write(insert(n));
    }
    const own = String(cluster.node(1).cluster);
    const others = () =>
      readdirSync(cluster.location).filter(
        name => /^(log|\.lineage)/.test(name) && !name.includes(own),
      );
    await until('only its own files are left', () => others().length === 0, 60_000);
    await cluster.stop();
    const { backups, present } = (await kontiki('list', cluster)).library;
    expect([present, ...new Set(backups.map((one: { cluster: string }) => one.cluster))]).toEqual([
      own,
      own,
    ]);
    const node = await oldest.start(1);
    await until('the old data waits', () => node.report().waitsFor?.includes('has replaced'));
  });

  test("keeps a predecessor's files if it has stored a write after the restored point", async () => {
    const cluster = new BackedUpCluster();
    cluster.settings = { everyMs: 1000, keep: 1 };
    await cluster.withBackup(() => cluster.startAll());
    await cluster.write('CREATE TABLE t (n)');
    await cluster.stop();
    // It makes no more full backups, and stops before it can contest the copy.
    cluster.settings = { everyMs: 3_600_000 };
    await cluster.startAll();
    const copy = new BackedUpCluster([1], {}, cluster.location);
    await copy.withBackup(() => copy.startAll());
    const target = (await cluster.write(insert(1))).replace(/\d+/, String(cluster.node(1).cluster));
    await cluster.stop();
    await copy.stop();
    copy.settings = { everyMs: 1000, keep: 1 };
    await copy.startAll();
    await nextBackups(copy, 3);
    expect(await copy.exported(target, ROWS)).toEqual([1]);
  });
});
