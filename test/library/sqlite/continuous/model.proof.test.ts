// Seeded writes and faults. Each restore and export must give the rows that a plain Map had at that point, no
// backup within the window may be deleted, and only a clone, a rollback of the disks, or a write
// that a deploy has left behind may raise an alarm.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFailed, test } from 'vitest';
import { seededRandom } from '../../../../src/verify/testing/virtual-clock.ts';
import { until } from '../../../support/process-wait.ts';
import { BackedUpCluster, DAY, shiftClock } from './cluster.ts';

/** The table has no key, so that the test also depends on row ids. */
const ROWS = 'SELECT rowid, n FROM t ORDER BY rowid';
const REBUILD = `PRAGMA foreign_keys = OFF; CREATE TABLE u (n); INSERT INTO u (rowid, n) SELECT rowid, n FROM t;
  DROP TABLE t; ALTER TABLE u RENAME TO t`;

interface Point {
  readonly targets: readonly [byIndex: string, byTime: string];
  readonly rows: ReadonlyMap<number, number>;
}

const flat = (rows: Point['rows']) => [...rows].sort(([a], [b]) => a - b).flat();

class Run {
  cluster = new BackedUpCluster([1, 2, 3]);
  readonly random: () => number;
  /** The points that must be restorable. */
  readonly points: Point[] = [];
  /** The points around a wrong clock, which are all checked at the end. */
  readonly nearWrongClock: Point[] = [];
  /** Every full backup that the location has had. The run is shorter than a period, so all must stay. */
  readonly backups = new Set<string>();
  rows = new Map<number, number>();

  constructor(seed: number) {
    this.random = seededRandom(seed);
    // Each change of the clock causes a timed backup.
    this.cluster.settings = { keep: 5 };
  }

  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)]!;
  }

  async write(count = 8): Promise<void> {
    for (let i = 0; i < count; i++) {
      const id = this.pick([...this.cluster.nodes.keys()]);
      await this.#change(id);
      const byIndex = await this.cluster.point(id);
      const byTime = byIndex.replace(/@.*/, `@${new Date().toISOString()}`);
      this.points.push({ targets: [byIndex, byTime], rows: new Map(this.rows) });
      // The next transaction needs a later millisecond.
      await sleep(3);
    }
  }

  async #change(id: number): Promise<void> {
    const db = this.cluster.db(id);
    const { rows } = this;
    const rest = this.pick([0, 1, 2, 3]);
    const hit = [...rows].filter(([rowid]) => rowid % 4 === rest);
    const kind = this.pick(['insert', 'insert', 'insert', 'update', 'race', 'delete', 'rebuild']);
    if (kind === 'insert') {
      const [row] = await db.values<[number]>('INSERT INTO t VALUES (random() & 1023) RETURNING n');
      rows.set(Math.max(0, ...rows.keys()) + 1, row![0]);
    } else if (kind === 'delete') {
      await db.run('DELETE FROM t WHERE rowid % 4 = ?', rest);
      for (const [rowid] of hit) rows.delete(rowid);
    } else if (kind === 'rebuild') await db.exec(REBUILD);
    else {
      // Writers that race leave refused commits in the log.
      const writers = kind === 'race' ? [...this.cluster.nodes.keys()] : [];
      const update = (one: number) =>
        this.cluster.db(one).run('UPDATE t SET n = n + 1 WHERE rowid % 4 = ?', rest);
      await Promise.all(writers.map(update));
      await update(id);
      for (const [rowid, n] of hit) rows.set(rowid, n + writers.length + 1);
    }
  }

  /** Starts all nodes empty, and expects the rows of one of these points. */
  async restore(allowed: readonly Point[], restoreFrom?: string): Promise<void> {
    const { cluster } = this;
    cluster.loseDisks();
    // An earlier target stays in the settings, and must not act again.
    if (restoreFrom !== undefined) cluster.settings = { ...cluster.settings, restoreFrom };
    cluster.history = undefined;
    await cluster.withBackup(() => cluster.startAll());
    const rows = await cluster.db(this.pick(cluster.ids)).values<[number, number]>(ROWS);
    expect(allowed.map(point => flat(point.rows))).toContainEqual(rows.flat());
    this.rows = new Map(rows);
  }

  /** Expects the alarm of a fork, and that empty nodes wait. Then keeps the cluster's history, by either setting. */
  async chooseHistory(): Promise<void> {
    const { cluster } = this;
    const { own, ignoreClusters } = await cluster.fork();
    cluster.history = own;
    await this.write();
    await cluster.stop();
    const last = this.points.at(-1)!;
    await cluster.waitForChoice();
    if (this.random() < 0.5) return this.restore([last], this.pick(last.targets));
    const ignored = [...(cluster.settings.ignoreClusters ?? []), ...ignoreClusters];
    cluster.settings = { ...cluster.settings, ignoreClusters: ignored };
    await this.restore([last]);
  }

  /** Starts the next deploy on empty disks while the nodes still run, and returns the old cluster. */
  async overlap(): Promise<BackedUpCluster> {
    const old = this.cluster;
    await old.stored(this.points.at(-1)!.targets[0]);
    const next = new BackedUpCluster(old.ids, {}, old.location);
    next.settings = old.settings;
    await next.withBackup(() => next.startAll());
    this.cluster = next;
    expect((await next.db(1).values(ROWS)).flat()).toEqual(flat(this.rows));
    return old;
  }

  /** Boots all nodes with a wrong clock, which is corrected after some writes. */
  async withWrongClock(offsetMs: number): Promise<void> {
    const { cluster, points } = this;
    const before = points.at(-1)!;
    await cluster.stop();
    shiftClock(offsetMs);
    await cluster.withBackup(() => cluster.startAll());
    await cluster.store.save(await cluster.node(1).backup());
    await this.write(4);
    // The time of these writes is unknown, so a target among them gives the state before the first.
    for (const { targets, rows } of points.splice(-4)) {
      points.push({ targets: [targets[0], targets[0]], rows });
      this.nearWrongClock.push({ targets: [before.targets[0], targets[1]], rows: before.rows });
    }
    await cluster.withBackup(async () => shiftClock(0));
    await this.write(2);
    this.nearWrongClock.push(before, points.at(-3)!, points.at(-2)!);
  }

  checkLocation(): void {
    const files = this.cluster.files('.kbackup');
    expect(files).toEqual(expect.arrayContaining([...this.backups]));
    for (const name of files) this.backups.add(name);
  }

  /** A target from before a fork may be refused. It then means the earlier history, which the refusal names first. */
  unambiguous(target: string): Promise<string> {
    return this.cluster.exported(target, 'SELECT 1').then(
      () => target,
      error => /is ambiguous.*?history: (\S+)/.exec(error.message)?.[1] ?? Promise.reject(error),
    );
  }

  async expectRows({ rows }: Point, target: string): Promise<void> {
    expect(await this.cluster.exported(await this.unambiguous(target), ROWS), target).toEqual(
      flat(rows),
    );
  }
}

const closeTogether = ({ nodes }: BackedUpCluster) =>
  Promise.all([...nodes.values()].map(node => node.close()));

const FAULTS: Record<string, (run: Run, cluster: BackedUpCluster) => Promise<unknown>> = {
  async crashOfLeaderDuringOutage(run, cluster) {
    cluster.uploads = run.pick(['fail', 'unanswered'] as const);
    cluster.log.length = 0;
    await run.write();
    const { id } = await cluster.leader();
    await cluster.kill(id);
    await run.write();
    await cluster.logged(/continuous backup failed/);
    await cluster.start(id);
    cluster.uploads = 'work';
  },
  async crashOfAll(_, cluster) {
    await cluster.kill(...cluster.ids);
    await cluster.startAll();
  },
  async lostDisk(run, cluster) {
    const id = run.pick(cluster.ids);
    await cluster.kill(id);
    cluster.loseDisks([id]);
    await (await cluster.start(id, { rejoin: true })).ready;
  },
  async extraBackup(run, cluster) {
    await cluster.store.save(await cluster.node(run.pick(cluster.ids)).backup());
  },
  async move(run, cluster) {
    await closeTogether(cluster);
    await run.restore(run.points.slice(-1));
  },
  async idleOverlap(run) {
    await closeTogether(await run.overlap());
    // On a slow machine the old nodes have contested the new ones, until they stopped.
    await until('no alarm is left', () => run.cluster.alarm === '', 90_000);
    expect(run.cluster.log.join()).not.toContain('lacks the writes');
    await FAULTS['move']!(run, run.cluster);
  },
  async overlapWithWrite(run) {
    const old = await run.overlap();
    const { cluster } = run;
    const id = old.node(1).cluster;
    await old.db(1).exec('INSERT INTO t VALUES (-7)');
    await closeTogether(old);
    const pattern = /lacks the writes from (\d+)@(\d+) to (\d+@\d+)/;
    const named = () => pattern.exec(cluster.alarm) ?? undefined;
    const has = async (target: string) => (await cluster.exported(target, ROWS)).includes(-7);
    const [, source, first] = await until('the alarm', named, 90_000);
    expect(await has(`${source}@${Number(first) - 1}`)).toBe(false);
    await until('the alarm names the write', () => has(named()![3]!), 90_000);
    await cluster.stop();
    const ignoreClusters = [...(cluster.settings.ignoreClusters ?? []), id];
    cluster.settings = { ...cluster.settings, ignoreClusters };
    await run.restore(run.points.slice(-1));
  },
  clockBehind: run => run.withWrongClock(-3 * DAY),
  clockAhead: run => run.withWrongClock(3 * DAY),
  async lossOfEverything(run, cluster) {
    const safe = run.points.length;
    await cluster.stored(run.points.at(-1)!.targets[0]);
    await run.write();
    await cluster.kill(...cluster.ids);
    await run.restore([run.points[safe - 1]!, ...run.points.splice(safe)]);
  },
  async restoreToPoint(run, cluster) {
    await cluster.stop();
    const point = run.pick(run.points);
    await run.restore([point], await run.unambiguous(run.pick(point.targets)));
  },
};

const FORKS: typeof FAULTS = {
  async cloneOfDisks(run, cluster) {
    await cluster.stop();
    const clone = cluster.clone();
    await cluster.startAll();
    await run.write();
    await cluster.stored(run.points.at(-1)!.targets[0]);
    await clone.withBackup(() => clone.startAll());
    await clone.write('UPDATE t SET n = -1; INSERT INTO t VALUES (-1)');
    await clone.stop();
    await run.chooseHistory();
  },
  async rollbackOfDisks(run, cluster) {
    await cluster.stop();
    const snapshot = cluster.clone();
    const rows = new Map(run.rows);
    await cluster.startAll();
    await run.write();
    await cluster.stop();
    cluster.copyDisksOf(snapshot);
    run.rows = rows;
    await cluster.withBackup(() => cluster.startAll());
    await run.chooseHistory();
  },
};

/** The alarm follows such a record within seconds, so the test need not wait to see that none will come. */
function forkRecordsIn({ location }: BackedUpCluster): number {
  const names = readdirSync(location).filter(name => /^\.lineage-\d+\.json$/.test(name));
  return names.filter(name => readFileSync(join(location, name), 'utf8').includes('forkOf')).length;
}

const chosen = process.env['KONTIKI_SEED'];
const seeds = chosen ? [Number.parseInt(chosen, 10)] : [1, 2, 3, 4, 5, 6];

test.each(seeds)(
  'seed %i: random points have exactly their rows',
  async seed => {
    const run = new Run(seed);
    await run.cluster.withBackup(() => run.cluster.startAll());
    await run.cluster.write('CREATE TABLE t (n)');
    const startedAt = performance.now();
    let step = '';
    // A timeout does not say what has waited.
    onTestFailed(({ task }) => {
      const [error] = task.result!.errors!;
      error!.message = `${step}: ${error!.message}\n${run.cluster.log.slice(-20).join('\n')}`;
    });
    let forkCount = 0;
    const forks = new Set(Object.values(FORKS));
    for (const faults = new Set([...Object.values(FAULTS), ...forks]); faults.size > 0;) {
      const fault = run.pick([...faults]);
      faults.delete(fault);
      step = `${fault.name}, from second ${Math.round((performance.now() - startedAt) / 1000)}`;
      await run.write();
      run.checkLocation();
      await fault(run, run.cluster);
      const { cluster } = run;
      expect(cluster.alarm, fault.name).toBe('');
      // A log line stays, even if the problem has ended.
      if (fault !== FAULTS['overlapWithWrite'])
        expect(cluster.log.join(), fault.name).not.toMatch(/lacks the writes|does not see/);
      if (forks.has(fault)) forkCount += 1;
      expect(forkRecordsIn(cluster), fault.name).toBe(forkCount);
    }
    await run.write();
    await run.cluster.stop();
    run.checkLocation();
    expect(forkRecordsIn(run.cluster)).toBe(forkCount);
    for (const point of run.nearWrongClock) await run.expectRows(point, point.targets[1]);
    for (let i = 0; i < 16; i++) {
      const point = run.pick(run.points);
      await run.expectRows(point, run.pick(point.targets));
    }
  },
  // On a busy machine the clusters of an overlap contest each other, and each alarm then takes minutes to come or go.
  900_000,
);
