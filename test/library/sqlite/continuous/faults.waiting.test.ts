// Continuous backup with gaps, damage, other histories, retention and an unfinished upgrade.

import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { CATALOGS } from '../../../../src/library/node/backups/catalog.ts';
import {
  decodeSegment,
  encodeSegment,
} from '../../../../src/library/node/backups/log/segment-format.ts';
import { LAST_BACKUP } from '../../../../src/library/node/formats/last-backup.ts';
import { sqlite } from '../../../../src/library/sqlite/native.ts';
import { runHere } from '../../../cli/program.ts';
import { until } from '../../../support/process-wait.ts';
import { sampledInCi } from '../../../support/proof.ts';
import { bank } from '../bank.ts';
import { BackedUpCluster } from './cluster.ts';

const ROWS = 'SELECT n FROM t ORDER BY rowid';
const LOSS = expect.stringContaining('has lost data');
const insert = (n: number) => `INSERT INTO t VALUES (${n})`;

async function started(options = {}, ids = [1]): Promise<BackedUpCluster> {
  const cluster = new BackedUpCluster(ids, options);
  await cluster.withBackup(() => cluster.startAll());
  await cluster.write('CREATE TABLE t (n)');
  return cluster;
}

async function restored(cluster: BackedUpCluster): Promise<unknown[]> {
  await cluster.stop();
  cluster.loseDisks();
  await cluster.startAll();
  return (await cluster.db(1).values(ROWS)).flat();
}

async function exported(cluster: BackedUpCluster): Promise<unknown[]> {
  await cluster.stop();
  return cluster.exported(new Date(), ROWS);
}

async function alarmsOnEmptied(cluster: BackedUpCluster): Promise<readonly string[]> {
  await cluster.stop();
  rmSync(cluster.location, { recursive: true });
  mkdirSync(cluster.location);
  await cluster.withBackup(() => cluster.startAll());
  return cluster.node(1).health().alarms ?? [];
}

describe('continuous backup', { timeout: 120_000 }, () => {
  test('refuses settings with which it would store nothing', async () => {
    const cluster = new BackedUpCluster();
    const refuses = (settings: object, text: RegExp) => {
      cluster.settings = settings;
      return expect(cluster.start(1)).rejects.toThrow(text);
    };
    await refuses({ everyMs: undefined }, /needs everyMs or cron/);
    await refuses({ continuous: 'yes' }, /true or false/);
    await refuses({ store: { ...cluster.store, load: async () => null } }, /only full backups/);
    for (const time of ['2027-01-31T14:05:00', '2027-02-30T14:05Z', 'noon'])
      await refuses({ restoreFrom: `7@${time}` }, /CLUSTER@TIME/);
    await refuses({ restoreFrom: '2027-01-31T14:05Z' }, /CLUSTER@TIME/);
    cluster.machine = bank;
    await refuses({}, /needs sqliteDatabase/);
  });

  test('close() stores the first writes, and neither an idle node nor a rehearsal stores anything', async () => {
    const cluster = new BackedUpCluster();
    await cluster.startAll();
    await cluster.write(`CREATE TABLE t (n); ${insert(1)}`);
    await cluster.restart(1);
    expect(cluster.files('.kbackup')).toHaveLength(1);
    await cluster.node(1).map('settings').set('theme', 'dark');
    await cluster.restart(1);
    const files = () => [cluster.files('.kbackup'), cluster.files('.klog')];
    const before = files();
    await (await cluster.node(1).lock('report')).release();
    await cluster.db(1).all(ROWS);
    cluster.settings = { rehearsal: true };
    expect(await restored(cluster)).toEqual([1]);
    expect(await cluster.node(1).map('settings').get('theme')).toBe('dark');
    await cluster.write(insert(2));
    await cluster.stop();
    expect(files()).toEqual(before);
    expect(before[0]).toHaveLength(1);
  });

  /** A batch ends after 20 ms, so on a busy machine the DELETE may begin an entry. It is then tried again. */
  async function deletedWithinEntry(triesLeft = 20): Promise<[BackedUpCluster, string]> {
    const cluster = await started();
    const statements = [insert(1), insert(2), insert(3), 'DELETE FROM t', insert(4)];
    await Promise.all(statements.map(sql => cluster.db(1).run(sql)));
    // A backup that has the whole entry is of no use.
    await cluster.store.save(await cluster.node(1).backup());
    await cluster.stop();
    const { stdout } = await runHere(['backup', 'log', cluster.location, '--find', 'delete']);
    const before = stdout.split('\t')[0]!;
    if (!before.includes('+') && triesLeft > 0) return deletedWithinEntry(triesLeft - 1);
    return [cluster, before];
  }

  test('the export before a statement has the earlier transactions of its entry', async () => {
    const [cluster, before] = await deletedWithinEntry();
    expect(before).toMatch(/@\d+\+\d$/);
    expect(await cluster.exported(before, ROWS)).toEqual([1, 2, 3]);
    cluster.settings = { restoreFrom: before };
    expect(await restored(cluster)).toEqual(await cluster.exported(before.slice(0, -2), ROWS));
  });

  test('a damaged or missing segment stops the restore, which names a point that works', async () => {
    const cluster = await started();
    let last = '';
    for (const n of [1, 2, 3]) {
      last = await cluster.write(insert(n));
      await cluster.restart(1);
    }
    await cluster.stop();
    const [first, second] = cluster
      .files('.klog')
      .slice(-3)
      .map(name => join(cluster.location, name));
    const bytes = readFileSync(second!);
    writeFileSync(second!, bytes.subarray(0, -1));
    await expect(cluster.exported(last, ROWS)).rejects.toThrow(/checksum. The last point/);
    cpSync(first!, second!);
    await expect(cluster.exported(last, ROWS)).rejects.toThrow(/under another name/);
    writeFileSync(second!, 'KONTIKI-LOG\n\x021.9.0       rest');
    await expect(cluster.exported(last, ROWS)).rejects.toThrow(/STORAGE_VERSION.*version 1\.9\.0/);
    await expect(cluster.exported('2001-01-01T00:00Z', ROWS)).rejects.toThrow(/first point/);
    await expect(cluster.exported('2199-01-01T00:00Z', ROWS)).rejects.toThrow(/in the future/);
    rmSync(second!);
    cluster.loseDisks();
    const node = await cluster.start(1);
    const reachable = /are missing. The last point that can be reached is (\d+@\d+) \(20/;
    const [, target] = await until(
      'it waits',
      () => reachable.exec(node.report().waitsFor!) ?? undefined,
    );
    expect((await cluster.exported(target!, ROWS)).join()).toMatch(/^1(,2)?$/);
  });

  test('a failing store shows in the verdict, and a gap causes a full backup', async () => {
    const cluster = await started({ snapshotCount: 10, trailingEntries: 0 });
    cluster.uploads = 'fail';
    await cluster.write(insert(0));
    const inGap = new Date();
    for (let n = 1; n < 40; n++) await cluster.write(insert(n));
    const problems = () =>
      cluster
        .node(1)
        .health()
        .problems.map(({ name }) => name);
    await until('the verdict warns', () => problems().includes('BACKUP_FAILING'));
    await cluster.stop();
    await cluster.logged(/may lack the last writes: the store is down/);
    cluster.uploads = 'work';
    await cluster.withBackup(() => cluster.startAll());
    await cluster.logged(/because the entries after \d+ are compacted/);
    await expect(cluster.exported(inGap, ROWS)).rejects.toThrow(
      /ends before the target.*next backup/,
    );
    await cluster.write(insert(40));
    expect(await exported(cluster)).toHaveLength(41);
  });

  test.each(sampledInCi(['hang'] as const, () => false))(
    'uploads that %s block neither writes nor close()',
    async uploads => {
      const cluster = await started();
      cluster.uploads = uploads;
      await until(
        'the verdict warns',
        async () => {
          await cluster.write(insert(1));
          return cluster
            .node(1)
            .health()
            .problems.some(({ name }) => name === 'BACKUP_FAILING');
        },
        60_000,
      );
      await cluster.stop();
      await cluster.logged(/did not finish within/);
    },
  );

  test('a node that starts on an emptied location reports the loss beyond its new backup', async () => {
    const cluster = await started();
    expect(await alarmsOnEmptied(cluster)).toEqual([LOSS]);
  });

  test('a restored cluster reports an emptied location, but not the restore', async () => {
    const cluster = await started();
    await cluster.stop();
    await cluster.withBackup(() => restored(cluster));
    const record = cluster.node(1).map(LAST_BACKUP.map);
    await until('its backup is recorded', () => record.get('cluster'));
    expect(cluster.node(1).health().alarms).toBeUndefined();
    expect(await alarmsOnEmptied(cluster)).toEqual([LOSS]);
  });

  test('the reported time is exported without a warning, also if a backup is ahead of the log', async () => {
    const cluster = await started();
    const before = Date.now();
    await cluster.write(insert(1));
    await cluster.restart(1);
    const reported = () => Math.round(1000 * cluster.node(1).metrics().lastSegmentTime);
    await until('the write is reported', () => reported() >= before);
    const time = reported();
    expect(await cluster.exported(new Date(time), ROWS)).toEqual([1]);
    expect(cluster.log.join()).not.toContain('before the target');
    cluster.uploads = 'fail';
    await cluster.write(insert(2));
    await cluster.store.save(await cluster.node(1).backup());
    expect(await cluster.exported(new Date(time), ROWS)).toEqual([1]);
    await expect(cluster.exported(new Date(time + 1), ROWS)).rejects.toThrow(/ends before/);
    cluster.uploads = 'work';
  });

  test('after a rollback of the disk, the other history is not applied', async () => {
    const cluster = await started();
    await cluster.write(insert(1));
    await cluster.stop();
    cpSync(cluster.directory(1), cluster.directory(9), { recursive: true });
    await cluster.startAll();
    await cluster.write(insert(2));
    await cluster.stop();
    cluster.loseDisks();
    cpSync(cluster.directory(9), cluster.directory(1), { recursive: true });
    // The new history passes the old one's index in the same term, so that only the marks differ.
    cluster.settings = { continuous: false };
    await cluster.startAll();
    for (let i = 0; i < 20; i++) await cluster.write(insert(3));
    cluster.settings = {};
    await cluster.withBackup(() => cluster.restart(1));
    await cluster.logged(/has entries that this cluster lacks/);
    const [, history] = /as the history (\d+)/.exec(await cluster.logged(/as the history/))!;
    await cluster.write(insert(4));
    await expect(exported(cluster)).rejects.toThrow(/ambiguous/);
    const rows = await cluster.exported(`${history}@${new Date().toISOString()}`, ROWS);
    expect(rows).toEqual([1, ...Array(20).fill(3), 4]);
    expect(await alarmsOnEmptied(cluster)).toContainEqual(LOSS);
  });

  test('other row counts and another SQLite are reported, and repair() causes a full backup', async () => {
    const cluster = await started();
    await cluster.stop();
    const db = new (sqlite().DatabaseSync)(cluster.file(1));
    db.exec(insert(1));
    db.close();
    const name = cluster.files('.klog').at(-1)!;
    const path = join(cluster.location, name);
    const content = await decodeSegment(readFileSync(path), name);
    writeFileSync(path, await encodeSegment({ ...content, engine: 'SQLite 3.0.0' }));
    await cluster.startAll();
    const target = await cluster.write('UPDATE t SET n = 2');
    await cluster.restart(1);
    const text = await cluster.exported(target, ROWS).then(String, String);
    expect(text).toMatch(/changes 0 rows.*but changes 1 rows/);
    expect(await cluster.exported(/target (\d+@\d+)/.exec(text)![1]!, ROWS)).toEqual([]);
    await cluster.logged(/written with SQLite 3\.0\.0/);
    expect(readdirSync(cluster.root).sort()).toEqual(['1', 'backups']);
    await cluster.withBackup(() => cluster.node(1).repair({ keep: 1 }));
    await cluster.write(insert(3));
    expect(await exported(cluster)).toEqual([2, 3]);
  });

  test('a time ends before the first later transaction, although the clock goes back', async () => {
    const cluster = await started();
    const now = vi.spyOn(Date, 'now');
    const base = Date.now();
    onTestFinished(() => now.mockRestore());
    for (const seconds of [1, 5, 2, 6]) {
      now.mockReturnValue(base + 1000 * seconds);
      await cluster.write(insert(seconds));
    }
    await cluster.stop();
    expect(await cluster.exported(new Date(base + 3000), ROWS)).toEqual([1]);
    expect(await cluster.exported(new Date(base + 5000), ROWS)).toEqual([1, 5, 2]);
  });

  test('an export warns how far before its time the log ends, and repeats a read that fails', async () => {
    const cluster = await started();
    await cluster.write(insert(1));
    await cluster.stop();
    const catalog = CATALOGS.get(cluster.store.load)!;
    const { segments } = catalog;
    let failures = 4;
    catalog.segments = signal => ({
      ...segments(signal),
      read: (...file) =>
        failures-- > 0 ? Promise.reject(new Error('SlowDown')) : segments(signal).read(...file),
    });
    expect(await cluster.exported(new Date(), ROWS)).toEqual([1]);
    await cluster.logged(/SlowDown. The read is repeated/);
    await cluster.logged(/the stored log ends at \d+@\d+ \(20.*, \d+ s before the target/);
  });

  test('a restore downloads each segment once, apart from those at its target', async () => {
    const cluster = await started();
    for (let n = 0; n < 8; n++) {
      await cluster.write(insert(n));
      await cluster.restart(1);
    }
    const metric = () => 1000 * cluster.node(1).metrics().lastSegmentTime;
    expect(await until('the leader has found the log', metric)).toBeLessThanOrEqual(Date.now());
    await cluster.stop();
    const catalog = CATALOGS.get(cluster.store.load)!;
    const { segments } = catalog;
    const stored = cluster.files('.klog');
    const read: string[] = [];
    catalog.segments = signal => ({
      ...segments(signal),
      read(chain, name) {
        read.push(`${chain}/${name}`);
        return segments(signal).read(chain, name);
      },
    });
    expect(await restored(cluster)).toHaveLength(8);
    expect(read.filter(name => stored.includes(name))).toHaveLength(stored.length + 2);
  });

  test('segments expire with their backup, and free pages cost nothing', async () => {
    const cluster = await started();
    await cluster.write(`WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s LIMIT 300)
      INSERT INTO t SELECT randomblob(3000) FROM s; ${insert(1)}`);
    await cluster.write('DELETE FROM t WHERE rowid <= 300');
    await cluster.stop();
    const old = cluster.files('.klog');
    const foreign = old[0]!.replace(/log-\d+/, 'log-7');
    mkdirSync(dirname(join(cluster.location, foreign)));
    writeFileSync(join(cluster.location, foreign), '');
    cluster.settings = { everyMs: 1000, keep: 1 };
    await cluster.withBackup(() => cluster.startAll());
    await until('they are removed', () => cluster.files('.klog').join() === foreign);
    cluster.settings = {};
    await cluster.restart(1);
    expect(statSync(join(cluster.location, cluster.files('.kbackup')[0]!)).size).toBeLessThan(
      50_000,
    );
    await cluster.write('UPDATE t SET n = 2 WHERE rowid = 301');
    expect(await exported(cluster)).toEqual([2]);
  });
});
