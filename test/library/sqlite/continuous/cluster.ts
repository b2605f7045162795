// A cluster with continuous backup into a directory, whose uploads can fail or hang.

import { cpSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import {
  type BackupSettings,
  backupDirectory,
  type DirectoryStore,
} from '../../../../src/library/entry/index.ts';
import { CATALOGS } from '../../../../src/library/node/backups/catalog.ts';
import { exportDatabase } from '../../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../../src/library/sqlite/native.ts';
import { until } from '../../../support/process-wait.ts';
import { DatabaseCluster } from '../database.ts';

export const DAY = 86_400_000;
const realNow = Date.now;

/** Sets the clock of all nodes off by this much, until the test ends. `new Date()` keeps the real time. */
export function shiftClock(offsetMs: number): void {
  Date.now = () => realNow() + offsetMs;
  onTestFinished(() => {
    Date.now = realNow;
  });
}

export class BackedUpCluster extends DatabaseCluster {
  readonly location: string;
  readonly store: DirectoryStore;
  readonly ids: number[];
  settings: Partial<BackupSettings> = {};
  /** The id with which point() names the history after a fork. */
  history: string | undefined;
  /** `unanswered`: the segment is stored, and the call fails. */
  uploads: 'work' | 'fail' | 'unanswered' | 'hang' = 'work';

  constructor(ids = [1], options = {}, location?: string) {
    super(options, ids);
    this.ids = ids;
    this.location = location ?? join(this.root, 'backups');
    this.store = backupDirectory(this.location);
    mkdirSync(this.location, { recursive: true });
    const catalog = CATALOGS.get(this.store.load)!;
    const { segments } = catalog;
    catalog.segments = signal => ({
      ...segments(signal),
      write: async (...segment) => {
        const { uploads } = this;
        if (uploads === 'hang') await new Promise(() => {});
        const version = uploads === 'fail' ? undefined : await segments(signal).write(...segment);
        if (uploads !== 'work') throw new Error('the store is down');
        return version;
      },
    });
  }

  override options(id: number, more = {}) {
    const backups = { store: this.store, everyMs: 3_600_000, keep: 1000, continuous: true };
    return super.options(id, { backups: { ...backups, ...this.settings }, ...more });
  }

  /** The paths below the location that end like this. */
  files(end: '.klog' | '.kbackup'): string[] {
    const names = readdirSync(this.location, { recursive: true, encoding: 'utf8' });
    return names.filter(name => name.endsWith(end)).sort();
  }

  logged(text: RegExp): Promise<string> {
    return until(`the log has ${text}`, () => this.log.find(line => text.test(line)), 60_000);
  }

  /** Runs the action, and waits for the full backup that follows. */
  async withBackup(action: () => Promise<unknown>): Promise<void> {
    this.log.length = 0;
    await action();
    await this.logged(/saved a backup/);
  }

  /** Resolves to the target that has the write, as CLUSTER@INDEX. */
  async write(sql: string, id = 1): Promise<string> {
    await this.db(id).exec(sql);
    return this.point(id);
  }

  /** The cluster must have made its first backup. */
  async point(id = 1): Promise<string> {
    const { appliedIndex } = this.node(id).report().raft;
    const backups = await CATALOGS.get(this.store.load)!.list(new AbortController().signal);
    return `${this.history ?? backups.at(-1)?.cluster}@${appliedIndex}`;
  }

  /** Waits until an export reaches the target. */
  async stored(target: string): Promise<void> {
    await until(`${target} is stored`, () => this.exported(target, 'SELECT 1'), 60_000);
  }

  async exported(at: string | Date, sql: string): Promise<unknown[]> {
    const file = join(this.root, 'export.db');
    const logger = { warn: (text: string) => void this.log.push(text) };
    await exportDatabase({ store: this.store, at, logger }, file);
    const db = new (sqlite().DatabaseSync)(file);
    try {
      return db.prepare(sql).all().flatMap(Object.values);
    } finally {
      db.close();
      rmSync(file);
    }
  }

  async kill(...ids: number[]): Promise<void> {
    await Promise.all(ids.map(id => this.node(id).kill()));
    for (const id of ids) this.nodes.delete(id);
  }

  /** Another cluster with copies of the disks and the same location. The nodes must be stopped. */
  clone(): BackedUpCluster {
    const clone = new BackedUpCluster(this.ids, {}, this.location);
    clone.settings = this.settings;
    clone.copyDisksOf(this);
    return clone;
  }

  copyDisksOf(other: BackedUpCluster): void {
    for (const id of this.ids) {
      rmSync(this.directory(id), { recursive: true, force: true });
      cpSync(other.directory(id), this.directory(id), { recursive: true });
    }
  }

  /** The alarms of all nodes that say that there are two clusters or histories. */
  get alarm(): string {
    const problems = [...this.nodes.values()].flatMap(node => node.health().problems);
    const details = problems.flatMap(({ name, detail }) => (name === 'TWO_CLUSTERS' ? detail : []));
    return details.join();
  }

  /** Waits for the alarm of a fork, and reads the local history and the ids to ignore from it. */
  async fork(): Promise<{ own: string; ignoreClusters: number[] }> {
    const pattern = /has the history (\d+).*?ignoreClusters: (\[.*?\])/;
    const [, own, ids] = await until(
      'the alarm',
      () => pattern.exec(this.alarm) ?? undefined,
      90_000,
    );
    return { own: own!, ignoreClusters: JSON.parse(ids!) };
  }

  /** Starts all nodes empty, and resolves to the reason why they wait for a choice of a history. */
  async waitForChoice(): Promise<string> {
    this.loseDisks();
    await Promise.all(this.ids.map(id => this.start(id)));
    const reason = () => /several histories.*/.exec(this.node(1).report().waitsFor ?? '')?.[0];
    const text = await until('the nodes wait', reason, 60_000);
    await this.stop();
    return text;
  }

  loseDisks(ids = this.ids): void {
    for (const id of ids) rmSync(this.directory(id), { recursive: true });
  }
}
