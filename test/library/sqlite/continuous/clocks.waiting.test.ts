// Targets by time, and `--find`, after a node has run with a wrong clock.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runHere } from '../../../cli/program.ts';
import { BackedUpCluster, DAY, shiftClock } from './cluster.ts';

const ROWS = 'SELECT n FROM t ORDER BY rowid';

/** One node, whose clock is set for each boot. The times are relative to the real time. */
class Boots {
  readonly cluster = new BackedUpCluster();
  readonly #now = Date.now();

  /** Inserts the row. With `backup`, it makes one afterwards. */
  async boot(offsetMs: number, row: number, backup = false): Promise<void> {
    const { cluster } = this;
    shiftClock(offsetMs);
    cluster.settings = { everyMs: 100 * DAY };
    const isFirst = cluster.files('.kbackup').length === 0;
    await (isFirst ? cluster.withBackup(() => cluster.startAll()) : cluster.startAll());
    await cluster.write(`CREATE TABLE IF NOT EXISTS t (n); INSERT INTO t VALUES (${row})`);
    if (backup) await cluster.store.save(await cluster.node(1).backup());
    await cluster.stop();
    shiftClock(0);
  }

  rowsAt(offsetMs: number): Promise<unknown[]> {
    this.cluster.log.length = 0;
    return this.cluster.exported(new Date(this.#now + offsetMs), ROWS);
  }

  async foundSince(offsetMs: number): Promise<number[]> {
    const since = new Date(this.#now + offsetMs).toISOString();
    const flags = ['--find', 'insert', '--since', since, '-o', 'json'];
    const { stdout } = await runHere(['backup', 'log', this.cluster.location, ...flags]);
    return JSON.parse(stdout).statements.map(({ sql }: { sql: string }) => +/\d+/.exec(sql)![0]);
  }
}

describe('after a boot with a clock', { timeout: 120_000 }, () => {
  test.each([
    ['before the last backup', -20 * DAY],
    ['before the last write', -8 * DAY],
  ])('that is %s, no target gives a later write', async (_, wrong) => {
    const boots = new Boots();
    await boots.boot(-9 * DAY, 1);
    await boots.boot(-6 * DAY, 2);
    await boots.boot(wrong, 3, true);
    await boots.boot(-2 * DAY, 4);
    expect(await boots.rowsAt(-7 * DAY)).toEqual([1]);
    expect(boots.cluster.log.join()).toMatch(/the backup \S+ is skipped/);
    if (wrong < -9 * DAY) {
      expect(await boots.rowsAt(-5 * DAY)).toEqual([1, 2]);
      expect(boots.cluster.log.join()).toContain('may lack earlier ones');
      await expect(boots.rowsAt(-10 * DAY)).rejects.toThrow('no backup is known to precede');
      expect(await boots.foundSince(-7 * DAY)).toEqual([2, 3, 4]);
    }
    expect(await boots.rowsAt(-DAY)).toEqual([1, 2, 3, 4]);
  });

  test('that is still ahead, later targets and backups work', async () => {
    const boots = new Boots();
    await boots.boot(-9 * DAY, 1);
    await boots.boot(30 * DAY, 2, true);
    await boots.boot(-6 * DAY, 3);
    await boots.boot(-4 * DAY, 4, true);
    expect(await boots.rowsAt(-7 * DAY)).toEqual([1]);
    expect(await boots.rowsAt(-5 * DAY)).toEqual([1, 2, 3]);
    expect(await boots.foundSince(-8 * DAY)).toEqual([2, 3, 4]);
    expect([await boots.rowsAt(-DAY), boots.cluster.log.join()]).toEqual([
      [1, 2, 3, 4],
      expect.not.stringContaining('clock'),
    ]);
  });

  test('that was ahead, the targets up to its date warn of missing writes', async () => {
    const boots = new Boots();
    await boots.boot(-9 * DAY, 1);
    await boots.boot(-5 * DAY, 2, true);
    await boots.boot(-7 * DAY, 3, true);
    await boots.boot(-3 * DAY, 4, true);
    expect(await boots.rowsAt(-6 * DAY)).toEqual([1]);
    expect(boots.cluster.log.join()).toContain('may lack earlier ones');
    expect(await boots.rowsAt(-DAY)).toEqual([1, 2, 3, 4]);
  });

  test('that is behind, a chain that begins there can be restored from its first right date', async () => {
    const boots = new Boots();
    const { cluster } = boots;
    await boots.boot(-9 * DAY, 1);
    await boots.boot(-8 * DAY, 2);
    const hole = cluster.files('.klog').at(-1)!;
    await boots.boot(-7 * DAY, 3);
    // The next boot finds the hole, and begins a chain.
    rmSync(join(cluster.location, hole));
    await boots.boot(-20 * DAY, 4);
    await boots.boot(-2 * DAY, 5);
    expect(await boots.rowsAt(-DAY)).toEqual([1, 2, 3, 4, 5]);
    await expect(boots.rowsAt(-3 * DAY)).rejects.toThrow('The last point that can be reached');
  });
});
