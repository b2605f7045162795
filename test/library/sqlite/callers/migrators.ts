// Deploys in which several migrators start at once, with and without names, and crash or freeze, while all nodes add rows.
// As stock migrators do, each reads its table first, and applies what is missing later.

import { expect } from 'vitest';
import { pause } from '../../../../src/core/base/clock.ts';
import { KontikiError } from '../../../../src/core/base/errors.ts';
import {
  database,
  type SqlClient,
  withMigrationLock,
} from '../../../../src/library/sqlite/index.ts';
import { Prng } from '../../../../src/verify/sim/time/prng.ts';
import type { freezableCluster } from '../freezable-cluster.ts';

const DEPLOYS = 8;
const HOLD_MS = 2000;
/** It has no unique key, so that a migration that runs twice shows as two rows. */
const SCHEMA = 'CREATE TABLE migrations (id); CREATE TABLE notes (id)';

type Cluster = Awaited<ReturnType<typeof freezableCluster>>;

export class Migrators {
  /** How often each case has occurred, so that a test can tell that it has tried something. */
  readonly counts = { faults: 0, failedStarts: 0, waits: 0 };
  readonly #cluster: Cluster;
  readonly #acknowledged: string[] = [];
  #isWriting = true;
  /** The last crash, until its node runs again. Two at once would cost the majority. */
  #crash: Promise<void> | null = null;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async deploy(seed: number): Promise<void> {
    const { replicas } = this.#cluster;
    await database(replicas[0]!.node).exec(SCHEMA);
    const writers = [1, 2, 3].map(id => this.#write(id, Prng.stream(seed, 'writer', id)));
    for (let count = 1; count <= DEPLOYS; count++) {
      const r = Prng.stream(seed, 'deploy', count);
      const faults = Array.from({ length: r.between(1, 2) }, () => r.chance(0.5));
      const starts = [1, 2, 3, r.between(1, 3)].map((id, i) =>
        this.#startUntilDone(id, count, faults, Prng.stream(seed, `start ${count}`, i)),
      );
      await Promise.all(starts);
      await this.#crash;
    }
    this.#isWriting = false;
    await Promise.all(writers);
    await pause(this.#cluster.clock, 10_000);
    for (const { node } of replicas) await this.#check(database(node));
  }

  async #write(id: number, r: Prng): Promise<void> {
    for (let count = 0; this.#isWriting; count++) {
      await pause(this.#cluster.clock, r.below(200));
      const note = `${id}.${count}`;
      await database(this.#cluster.replicas[id - 1]!.node)
        .run('INSERT INTO notes (id) VALUES (?)', note)
        .then(() => this.#acknowledged.push(note), rethrowMistake);
    }
  }

  /** As a supervisor does. The name `same` is that of a user who forgets to change it. */
  async #startUntilDone(id: number, count: number, faults: boolean[], r: Prng): Promise<void> {
    const { clock, replicas } = this.#cluster;
    const same = Array<{ release?: string }>(6).fill({ release: 'same' });
    const settings = r.pick([...same, {}, { release: `v${count}` }]);
    for (let isDone = false; !isDone;) {
      await pause(clock, r.below(100));
      const replica = replicas[id - 1]!;
      const askedAt = clock.now();
      const think = async (mayFail: boolean): Promise<void> => {
        if (mayFail && faults.length > 0 && r.chance(0.6)) this.#fail(id, faults.shift()!, r);
        await pause(replica.clock, r.below(250));
      };
      const callback = (): Promise<void> => {
        if (clock.now() - askedAt > 100) this.counts.waits += 1;
        return migrateTo(count, database(replica.node), think);
      };
      isDone = await withMigrationLock(replica.node, callback, {
        ...settings,
        holdMs: HOLD_MS,
      }).then(
        () => true,
        error => {
          rethrowMistake(error);
          this.counts.failedStarts += 1;
          return false;
        },
      );
    }
  }

  #fail(id: number, crashes: boolean, r: Prng): void {
    this.counts.faults += 1;
    if (crashes && this.#crash === null) {
      this.#crash = this.#cluster.crash(id, r.pick([0, 500, 6000])).then(() => {
        this.#crash = null;
      });
    } else {
      this.#cluster.replicas[id - 1]!.clock.freeze(r.pick([1000, 5000, 5000, 9000]));
    }
  }

  async #check(db: SqlClient): Promise<void> {
    const applied = (await db.values('SELECT id FROM migrations ORDER BY rowid')).flat();
    expect(applied, 'the migrations').toEqual(Array.from({ length: DEPLOYS }, (_, i) => i + 1));
    const kept = new Set((await db.values('SELECT id FROM notes')).flat());
    const lost = this.#acknowledged.filter(note => !kept.has(note));
    expect(lost, 'the acknowledged rows that are missing').toEqual([]);
  }
}

/** An odd migration changes only rows. An even one rebuilds the table of notes in three transactions. */
async function migrateTo(
  count: number,
  db: SqlClient,
  think: (mayFail: boolean) => Promise<void>,
): Promise<void> {
  const applied = await db.get('SELECT 1 FROM migrations WHERE id = ?', count);
  const record = `INSERT INTO migrations VALUES (${count})`;
  await think(applied === undefined);
  if (applied !== undefined) return;
  if (count % 2 === 1) return db.exec(record);
  await db.run(`CREATE TABLE IF NOT EXISTS next (id, added${count})`);
  await think(true);
  await db.exec('DELETE FROM next; INSERT INTO next (id) SELECT id FROM notes');
  await think(true);
  await db.exec(`DROP TABLE notes; ALTER TABLE next RENAME TO notes; ${record}`);
}

function rethrowMistake(error: unknown): void {
  if (!(error instanceof KontikiError) || error.code.startsWith('INVALID')) throw error;
}
