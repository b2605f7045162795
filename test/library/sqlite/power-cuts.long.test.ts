// Cuts the power at each call to the disk while a database or a backup is replaced, and examines all that can be left.
// The log is on a MemoryDisk, which loses its unsynced writes independently of SQLite's files.

import { createHash } from 'node:crypto';
import { mkdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { Clock } from '../../../src/core/base/clock.ts';
import { systemClock } from '../../../src/core/base/system-clock.ts';
import { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { openOn } from '../../../src/core/replica/directory-storage.ts';
import type { StorageKind } from '../../../src/core/replica/kinds.ts';
import { backupDirectory, type KontikiNode } from '../../../src/library/entry/index.ts';
import { CATALOGS } from '../../../src/library/node/backups/catalog.ts';
import { openNode } from '../../../src/library/node/open/open-node.ts';
import { sideFilesIn } from '../../../src/library/node/open/system-side-files.ts';
import { systemSurroundings } from '../../../src/library/node/open/system-surroundings.ts';
import { type SqliteDatabase, sqliteDatabase } from '../../../src/library/sqlite/index.ts';
import { oneWriterDatabase } from '../../../src/library/sqlite/machine/sqlite-database.ts';
import { DATABASE_FILE } from '../../../src/library/sqlite/storage/file-storage.ts';
import { makeShrinkable } from '../../../src/library/sqlite/storage/shrinking.ts';
import { CREATE_RECORDS } from '../../../src/library/sqlite/storage/storage.ts';
import { seededRandom } from '../../../src/verify/testing/virtual-clock.ts';
import { type Loss, PowerCuts, type Tree, writeTree } from '../../support/power-cuts.ts';
import { until } from '../../support/process-wait.ts';
import { IS_PROOF, seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { DatabaseCluster, fileCluster } from './database.ts';

type Node = KontikiNode<SqliteDatabase>;

const ALL_LOST: Loss = { keepsName: () => false, keptShare: () => 0 };
const ALL_KEPT: Loss = { keepsName: () => true, keptShare: () => 1 };
const COMPACTS = { snapshotCount: 3, trailingEntries: 0, electionMs: 1000 };
const CREATE = 'CREATE TABLE t (n)';
const INSERT = 'INSERT INTO t VALUES (1)';
/** Fills most of a segment of the log. */
const LONG_INSERT = `INSERT INTO t VALUES (length('${'x'.repeat(12_000)}'))`;
const TEMPORARY = /temporary-|\.tmp$|partial$|\.json\.\w+$/;

/** For the restarts: a new cluster first waits some seconds for an existing one. A transaction would time out on it. */
const SPEED = 100;
const FAST_CLOCK: Clock = {
  ...systemClock,
  now: () => SPEED * systemClock.now(),
  after: (ms, run) => systemClock.after(ms / SPEED, run),
};

function losses(): Loss[] {
  const drawn = seedsIn(seedRange({ ci: '1-1', proof: '1-5' })).map((seed): Loss => {
    const random = seededRandom(seed);
    return { keepsName: () => random() < 0.5, keptShare: random };
  });
  return [
    ALL_LOST,
    { ...ALL_LOST, keepsName: () => true },
    { ...ALL_LOST, keepsName: (position, count) => position === count - 1 },
    ...drawn,
  ];
}

function withoutTemporary(tree: Tree): Tree {
  return new Map([...tree].filter(([path]) => !TEMPORARY.test(path)));
}

function digestOf(files: Iterable<readonly [string, Uint8Array | null]>): string {
  const hash = createHash('sha1');
  for (const [path, content] of files)
    hash.update(`${path} ${content?.length}`).update(content ?? '');
  return hash.digest('hex');
}

function storageOf(log: MemoryDisk, root: string): StorageKind {
  return {
    open: (identity, request) => openOn(log, identity, request, { segmentBytes: 16 * 1024 }),
    machineDirectory: join(root, 'db'),
  };
}

/** Null for an empty database. */
function rowsIn(file: string): number | null {
  using db = new DatabaseSync(file, { readOnly: true });
  expect(db.prepare('PRAGMA integrity_check').get()).toEqual({ integrity_check: 'ok' });
  if (db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 't'").get() === undefined) return null;
  return Number(db.prepare('SELECT count(*) AS n FROM t').get()!['n']);
}

async function rowsAfterOpen(file: string): Promise<number | null> {
  const machine = oneWriterDatabase();
  await machine.open(dirname(file), () => {});
  await machine.close();
  return rowsIn(file);
}

/** The disk of one node, and the different states in which power cuts leave it. */
class WatchedDisk {
  readonly log = new MemoryDisk();
  readonly root: string;
  readonly storage: StorageKind;
  /** The rows that a restart must find from now on. */
  promised = 0;
  readonly #left = new Map<string, { log: MemoryDisk; tree: Tree; promised: number }>();
  #cuts: PowerCuts | undefined;

  constructor(parent: string) {
    this.root = join(parent, 'watched');
    mkdirSync(this.root);
    this.storage = storageOf(this.log, this.root);
  }

  watch(): void {
    const all = losses();
    const cuts = new PowerCuts(this.root, () => {
      for (const unsynced of ['lost', 'kept'] as const) {
        const log = this.log.clone();
        log.crash({ unsynced });
        const ofLog = digestOf(log.files().map(path => [path, log.peek(path)]));
        for (const tree of all.map(loss => cuts.tree(loss)))
          this.#left.set(ofLog + digestOf(withoutTemporary(tree)), {
            log,
            tree,
            promised: this.promised,
          });
      }
    });
    this.log.fault = () => {
      // The log has crash tests of its own, so CI leaves these cuts out.
      if (IS_PROOF) cuts.cut();
      return null;
    };
    this.#cuts = cuts;
  }

  /** Call it before the node ends, because SQLite then syncs its files. */
  endWatch(): void {
    this.#cuts!.cut();
    this.#cuts!.stop();
  }

  /** Each state is a copy in a directory of its own. */
  *states(): Generator<{ storage: StorageKind; file: string; promised: number }> {
    for (const [digest, { log, tree, promised }] of this.#left) {
      const root = `${this.root}-${digest}`;
      writeTree(root, tree);
      yield {
        storage: storageOf(log.clone(), root),
        file: join(root, 'db', DATABASE_FILE),
        promised,
      };
    }
  }
}

async function nodeWithRows(rows: number): Promise<{ node: Node; root: string }> {
  const cluster = await fileCluster(COMPACTS, [1]);
  await cluster.db(1).run(CREATE);
  for (let i = 0; i < rows; i++) await cluster.db(1).run(INSERT);
  return { node: cluster.sql(1), root: cluster.root };
}

/** A sole node gets its first state with two rows, and writes until its log no longer has that state. */
async function checkFirstState(cluster: DatabaseCluster, options: object): Promise<void> {
  const start = async (storage: StorageKind, clock: Clock) => {
    const all = {
      ...COMPACTS,
      requestTimeoutMs: 20_000 * SPEED,
      ...cluster.options(1, { ...options, storage }),
    };
    const node = await openNode(all, { ...systemSurroundings, clock });
    cluster.nodes.set(1, node);
    await node.read(() => {});
    return node;
  };
  const disk = new WatchedDisk(cluster.root);
  disk.promised = 2;
  disk.watch();
  const node = await start(disk.storage, systemClock);
  const first = disk.log.files().find(path => path.startsWith('log/'))!;
  for (; disk.promised < 5; disk.promised++) await cluster.db(1).run(LONG_INSERT);
  await until('the log is compacted', () => !disk.log.files().includes(first));
  disk.endWatch();
  await node.kill();
  for (const { storage, file, promised } of disk.states()) {
    await (await start(storage, FAST_CLOCK)).kill();
    expect(rowsIn(file)).toBeOneOf([promised, promised + 1]);
  }
}

describe('after a power cut at any call', { timeout: IS_PROOF ? 600_000 : 60_000 }, () => {
  test('of an import, a sole node has the imported and the acknowledged rows', async () => {
    const cluster = new DatabaseCluster(COMPACTS, [1]);
    const importFrom = join(cluster.root, 'old.db');
    using old = new DatabaseSync(importFrom);
    old.exec([CREATE, INSERT, INSERT].join(';'));
    cluster.machine = () => sqliteDatabase({ importFrom });
    await checkFirstState(cluster, {});
  });

  test('of a restore, a sole node has the restored and the acknowledged rows', async () => {
    const { node, root } = await nodeWithRows(2);
    const store = backupDirectory(join(root, 'backups'));
    await store.save(await node.backup());
    await node.close();
    await checkFirstState(new DatabaseCluster(COMPACTS, [1]), {
      backups: { store, rehearsal: true },
    });
  });

  test('of a received snapshot, a follower has its old rows, the new ones or none, and at the end the new ones', async () => {
    const cluster = new DatabaseCluster(COMPACTS);
    const disk = new WatchedDisk(cluster.root);
    const { storage } = disk;
    await Promise.all([cluster.start(1), cluster.start(2), cluster.start(3, { storage })]);
    await cluster.db(3).run(CREATE);
    await cluster.stop(3);
    await cluster.start(3, { storage });
    await cluster.db(3).run(INSERT);
    // Another connection keeps SQLite from removing the old WAL.
    const tool = new DatabaseSync(join(storage.machineDirectory!, DATABASE_FILE), {
      readOnly: true,
    });
    onTestFinished(() => tool.close());
    tool.exec('SELECT * FROM sqlite_schema');
    await cluster.db(3).get('SELECT 1');
    const { last } = cluster.node(3).report().raft;
    await cluster.stop(3);
    // The old WAL does not fit a database with another schema.
    await cluster.db(1).run('CREATE TABLE u (n)');
    for (let i = 1; i < 12; i++) await cluster.db(1).run(INSERT);
    const leader = await cluster.leader();
    const writeUntil = (what: string, isDone: () => boolean) =>
      until(what, () => cluster.db(1).run('INSERT INTO u VALUES (1)').then(isDone));
    await writeUntil(
      'the log is compacted',
      () => leader.report().raft.compacted.index > last.index,
    );
    disk.watch();
    const follower = await cluster.start(3, { storage });
    await cluster.db(3).get('SELECT 1');
    disk.promised = 12;
    await writeUntil(
      'the snapshot is removed',
      () => !disk.log.files().some(path => path.startsWith('snap')),
    );
    disk.endWatch();
    await follower.kill();
    await cluster.stop();
    for (const { storage, file, promised } of disk.states()) {
      const allowed = promised === 0 ? [null, 1, 12] : [promised];
      expect(await rowsAfterOpen(file)).toBeOneOf(allowed);
      await (await cluster.start(3, { storage })).kill();
      expect(rowsIn(file)).toBeOneOf(allowed);
    }
  });

  test('of the compact copy that a start makes, the database is whole, and at the end compact', async () => {
    const disk = new WatchedDisk(new DatabaseCluster().root);
    const directory = disk.storage.machineDirectory!;
    mkdirSync(directory);
    const old = new DatabaseSync(join(directory, DATABASE_FILE));
    old.exec(
      `PRAGMA page_size = 512; ${CREATE_RECORDS}; ${CREATE}; INSERT INTO t VALUES (zeroblob(6e5)); UPDATE t SET n = 1`,
    );
    old.close();
    disk.watch();
    makeShrinkable(join(directory, DATABASE_FILE), join(directory, 'temporary-1'));
    disk.promised = 1;
    disk.endWatch();
    for (const { file, promised } of disk.states()) {
      if (promised > 0) expect(statSync(file).size).toBeLessThan(10_000);
      expect(await rowsAfterOpen(file)).toBe(1);
    }
  });

  test('of a backup, each file is whole or absent, and all are there once the call has resolved', async () => {
    const { node, root: parent } = await nodeWithRows(2);
    const older = await node.backup();
    await until('the time has advanced', () => Date.now() > older.createdAt.getTime());
    const newer = await node.backup();
    const root = join(parent, 'volume');
    mkdirSync(root);
    const all = losses();
    const trees: Tree[] = [];
    const cuts = new PowerCuts(root, () =>
      trees.push(...all.map(loss => withoutTemporary(cuts.tree(loss)))),
    );
    const store = backupDirectory(join(root, 'new/backups'));
    const catalog = CATALOGS.get(store.load)!;
    const { signal } = new AbortController();
    for (const write of [
      () => store.save(newer),
      // Its name does not sort last, so it gets a marker.
      () => store.save(older),
      () => catalog.segments!(signal).write('chain', 'segment', Uint8Array.of(1, 2)),
      () => catalog.writeRecord({ cluster: 1 } as never),
      () => sideFilesIn(root).setAside(() => node.backup()),
    ]) {
      await write();
      const whole = cuts.tree(ALL_KEPT);
      expect(withoutTemporary(cuts.tree(ALL_LOST))).toEqual(whole);
      const marker = whole.keys().find(path => basename(path).startsWith('.order'));
      for (const tree of trees.splice(0))
        for (const [path, content] of tree) {
          expect(content).toEqual(whole.get(path));
          if (marker?.includes(`v1+${basename(path)}`))
            expect(tree.keys().toArray()).toContain(marker);
        }
    }
  });
});
