// Any part of a backup location is deleted or replaced during writes. Within the time that docs/reference/backups.md states,
// every node reports a time that can be restored, or none. `kontiki run` uses the continuous backup of the first kind of node.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { LOCATION_CHECK } from '../../../src/core/replica/backup-loss.ts';
import { parseBackupName } from '../../../src/etcd/server/backup/backup-dir.ts';
import { joinCluster, type KontikiNode } from '../../../src/library/entry/index.ts';
import { verifyBackup } from '../../../src/library/node/backups/format.ts';
import { exportDatabase } from '../../../src/library/sqlite/index.ts';
import { sqlite } from '../../../src/library/sqlite/native.ts';
import { runHere } from '../../cli/program.ts';
import { ConsoleClient } from '../../support/console-client.ts';
import { Dice } from '../../support/dice.ts';
import { testDirectory } from '../../support/directories.ts';
import { b64, must } from '../../support/json-calls.ts';
import { startMinio } from '../../support/minio.ts';
import { pause, until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { IS_PROOF, onQuietMachine, sampledInCi, seedRange } from '../../support/proof.ts';
import { hasProgram } from '../../support/requirements.ts';
import { seedsIn } from '../../support/storm-seeds.ts';
import { DatabaseCluster } from '../sqlite/database.ts';
import { copyOf, damage, inBucket, inDirectory, type Location } from './damage.ts';

const STATED_MS = 30_000;
const WAIT_MS = 90_000;
const HOURLY = { everyMs: 3_600_000 };
const SEEDS = seedsIn(seedRange({ ci: '0-10', proof: '0-21' }));

interface View {
  readonly time: number | null;
  readonly hasProblem: boolean;
}

interface Subject extends AsyncDisposable {
  write(n: number): Promise<unknown>;
  /** What each node reports. */
  views(): Promise<View[]>;
  /** Rejects unless that time can be restored. With continuous backup, resolves to the number of writes that it has. */
  restore(time: number): Promise<number | null>;
}

function viewsOf(nodes: Iterable<Pick<KontikiNode, 'inspector' | 'metrics' | 'isLeader'>>): View[] {
  return [...nodes].map(node => {
    const { lastBackupAt, problems } = node.inspector.clusterReport();
    const time = lastBackupAt && Math.round(1000 * node.metrics().lastSegmentTime);
    return {
      time: time || lastBackupAt,
      hasProblem: problems.some(({ name }) => name === 'BACKUP_FAILING'),
    };
  });
}

async function restoreNewest({ store }: Location, time: number): Promise<null> {
  const signal = new AbortController().signal;
  expect((await verifyBackup((await store.load({ signal }))!)).time).toBeGreaterThanOrEqual(time);
  return null;
}

async function withDisks(location: Location, ids: number[], continuous: boolean): Promise<Subject> {
  const { store } = location;
  const backups = { store, continuous, ...HOURLY };
  const cluster = new DatabaseCluster({ backups, electionMs: 2000 }, ids);
  await cluster.startAll();
  await cluster.db(1).exec('CREATE TABLE t (n)');
  let exports = 0;
  return {
    write: n => cluster.db(1).exec(`INSERT INTO t VALUES (${n})`),
    views: async () => viewsOf(cluster.nodes.values()),
    async restore(time) {
      if (!continuous) return restoreNewest(location, time);
      const file = join(cluster.root, `${++exports}.db`);
      const signal = AbortSignal.timeout(20_000);
      await exportDatabase({ store, at: new Date(time), logger: {}, signal }, file);
      const db = new (sqlite().DatabaseSync)(file);
      using _ = { [Symbol.dispose]: () => db.close() };
      const hasTable = db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 't'").get();
      return hasTable ? db.prepare('SELECT n FROM t').all().length : 0;
    },
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}

async function instance(location: Location, seed: number): Promise<Subject> {
  const backups = { store: location.store, restore: false, ...HOURLY };
  const options = { oneMachine: true, handleSignals: false, logger: {}, backups };
  const node = await joinCluster({ name: `lost-${seed}-${process.pid}`, ...options });
  await node.ready;
  return {
    write: n => node.map('m').set('n', n),
    views: async () => viewsOf([node]),
    restore: time => restoreNewest(location, time),
    [Symbol.asyncDispose]: () => node.close(),
  };
}

async function server({ dir }: Location, size: number): Promise<Subject> {
  const cluster = await ProcessCluster.create({ size });
  for (const one of cluster.members)
    one.spawn([`--backup-dir=${dir}`, '--backup-schedule=8000h', '--ui']);
  await cluster.ready();
  const door = { way: 'gRPC', endpoint: cluster.member(0).endpoint } as const;
  const viewAt = async ({ clientUrl }: { clientUrl: string }) => {
    const { lastBackupAt, problems } = await new ConsoleClient(`${clientUrl}/ui`).read('cluster');
    return { time: lastBackupAt, hasProblem: problems.some(one => one.name === 'BACKUP_FAILING') };
  };
  return {
    write: n => must(door, 'kv/put', { key: b64(`${n}`) }),
    views: () => Promise.all(cluster.members.map(viewAt)),
    async restore(time) {
      const newest = readdirSync(dir!)
        .filter(name => name.endsWith('.db'))
        .sort()
        .at(-1)!;
      expect(parseBackupName(newest)!.time).toBeGreaterThan(time - 1000);
      const { stdout } = await runHere(['snapshot', 'status', join(dir!, newest), '-o', 'json']);
      expect(JSON.parse(stdout)).toHaveProperty('revision');
      return null;
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

/** Resolves to whether the damage has made the reported time false. */
async function play(seed: number, location: Location, subject: Subject): Promise<boolean> {
  await using _ = subject;
  const dice = new Dice(seed);
  const latest = async () => Math.max(...(await subject.views()).map(({ time }) => time ?? 0));
  await until('the first backup is reported', async () => (await latest()) > 0, WAIT_MS, 100);
  // The leader removes the segments that precede its first backup, also between a listing and a read.
  const earlier = await until('the location is copied', () => copyOf(location));
  const acknowledgedAt: number[] = [];
  // An export whose log ends early succeeds with a warning.
  const restore = async (time: number) => {
    const count = await subject.restore(time);
    const earlier = acknowledgedAt.filter(at => at < time);
    expect(count ?? Infinity).toBeGreaterThanOrEqual(earlier.length);
    return count;
  };
  let isWriting = true;
  const writes = (async () => {
    for (; isWriting; await pause(250)) {
      await subject.write(acknowledgedAt.length);
      acknowledgedAt.push(Date.now());
    }
  })();
  const stopWriting = () => {
    isWriting = false;
    return writes;
  };
  await using _writes = { [Symbol.asyncDispose]: stopWriting };
  await pause(dice.between(0, 7000));
  if (dice.chance(0.25)) await stopWriting();
  const before = await latest();
  const what = await until('it is damaged', () => damage(seed, { location, dice, earlier }));
  const damagedAt = performance.now();
  // A new backup may be faster than this export.
  const isFalse = await restore(before).then(
    () => what.includes('removes all files'),
    () => true,
  );
  const isTrue = async () => {
    const views = await subject.views();
    for (const time of new Set(views.flatMap(one => one.time ?? []))) await restore(time);
    return views.every(({ time, hasProblem }) => hasProblem || (!isFalse && time !== null));
  };
  await until(`all reports are true after ${what}`, isTrue, WAIT_MS, 1000);
  const tookMs = Math.round(performance.now() - damagedAt);
  onQuietMachine(() => {
    console.log(`${what}: ${isFalse ? `true again after ${tookMs} ms` : 'the time stayed true'}`);
    expect(tookMs, what).toBeLessThan(STATED_MS);
  });

  await stopWriting();
  // Only an operator can repair a location that can't be listed.
  if (/the directory|by a folder .*\.(kbackup|db)\)|folder of a file by a file \([^/]*$/.test(what))
    return isFalse;
  const hasAll = async () => {
    const time = await latest();
    return time > 0 && [null, acknowledgedAt.length].includes(await restore(time));
  };
  await until(`the reported time has all writes after ${what}`, hasAll, WAIT_MS, 1000);
  return isFalse;
}

async function playAll(
  seeds: readonly number[],
  open: () => Location | Promise<Location>,
  start: (location: Location, seed: number) => Promise<Subject>,
): Promise<void> {
  const results = await Promise.allSettled(
    seeds.map(async seed => {
      const location = await open();
      return play(seed, location, await start(location, seed));
    }),
  );
  expect(results.flatMap(one => (one.status === 'rejected' ? `${one.reason}` : []))).toEqual([]);
  expect(results).toContainEqual({ status: 'fulfilled', value: true });
}

// CI does not wait for the real pauses. Other processes keep them.
if (!IS_PROOF) Object.assign(LOCATION_CHECK, { everyMs: 1000, retryMs: 500 });

const idsFor = (seed: number) => (seed % (IS_PROOF ? 4 : 11) === 0 ? [1, 2, 3] : [1]);
const NODES: Record<string, (location: Location, seed: number) => Promise<Subject>> = {
  'continuous backup': (location, seed) => withDisks(location, idsFor(seed), true),
  'timed backups': (location, seed) => withDisks(location, idsFor(seed), false),
  instances: instance,
};
const directory = () => inDirectory(join(testDirectory(), 'backups'));

describe('in a directory', { timeout: 300_000 }, () => {
  test.each(Object.keys(NODES))('%s', kind => {
    const seeds = sampledInCi(SEEDS, (_, i) => kind === 'continuous backup' || i === 2 || i === 3);
    return playAll(seeds, directory, NODES[kind]!);
  });

  test('the server', () =>
    playAll(IS_PROOF ? SEEDS.slice(0, 11) : [4], directory, (location, seed) =>
      server(location, seed % 11 ? 1 : 3),
    ));
});

describe.skipIf(!hasProgram('minio'))('in a bucket', { timeout: 300_000 }, () => {
  let minio: Awaited<ReturnType<typeof startMinio>>;
  beforeAll(async () => void (minio = await startMinio()));
  afterAll(() => minio[Symbol.asyncDispose]());

  test.each(Object.keys(NODES).slice(0, IS_PROOF ? undefined : 1))('%s', async kind => {
    const client = new S3Client(minio.config);
    const open = async () => inBucket(client, await minio.newBucket());
    const seeds = IS_PROOF ? SEEDS.slice(0, 14) : [0, 4];
    await playAll(seeds, open, NODES[kind]!).finally(() => client.destroy());
  });
});
