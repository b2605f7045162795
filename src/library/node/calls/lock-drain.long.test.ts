// The shutdown that joinCluster() runs after a signal, in virtual time.

import { expect, test } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import { seedRange } from '../../../../test/support/proof.ts';
import { seedsIn } from '../../../../test/support/storm-seeds.ts';
import { seededRandom } from '../../../verify/testing/virtual-clock.ts';
import { sqliteDatabase, withMigrationLock } from '../../sqlite/index.ts';
import { SharedStates } from '../machine/dev-checks.ts';

const DRAIN_MS = 20_000;
/** The time for the calls around a piece of work. */
const SLACK_MS = 500;
/** The longest round of elected work. */
const ROUND_MS = 3000;
const MIGRATORS = [undefined, 'call', 'known release', 'queued call'] as const;

async function service({ hasDatabase = false } = {}) {
  const cluster = new NodeCluster();
  // As in devCluster(), these checks allow a database in memory.
  const devChecks = { create: () => sqliteDatabase(), states: new SharedStates() };
  if (hasDatabase) cluster.surroundings = { devChecks };
  for (const id of [1, 2, 3]) {
    const machine = hasDatabase && { machine: sqliteDatabase() as never };
    await cluster.start(id, { with: [1, 2, 3], options: { drainMs: DRAIN_MS, ...machine } });
  }
  await cluster.leader();
  const { clock } = cluster;
  const node = cluster.node(1);
  const sleep = (ms: number) => new Promise<void>(resolve => clock.after(ms, resolve));
  /** Resolves to whether the lock was held to the end. */
  const locked = async (name: string, work: () => Promise<unknown>): Promise<boolean> => {
    await using lock = await node.lock(name);
    return (await work()) !== false && !lock.signal.aborted;
  };
  /** Starts `work` ten times a second, as requests do. */
  const traffic = async (work: (n: number) => Promise<unknown>): Promise<void> => {
    for (let n = 0; !node.isClosing; n++) {
      work(n).catch(() => {});
      await sleep(100);
    }
  };
  /** Runs `work` between two statements of a migration. Resolves to true if the second has succeeded. */
  const migrated = (
    sql: string,
    work: () => Promise<unknown>,
    { id = 1, release = undefined as string | undefined } = {},
  ) =>
    withMigrationLock(
      cluster.node(id) as never,
      async client => {
        await client.execute(sql);
        await work();
        await client.execute('CREATE TABLE IF NOT EXISTS last (n)');
        return true;
      },
      { release, holdMs: 20 * DRAIN_MS },
    );
  /** Resolves to the time until the node has closed. `closeHook` runs as one of Fastify's does. */
  const shutDown = async (
    isDefault = true,
    closeHook?: () => Promise<unknown>,
  ): Promise<number> => {
    const from = clock.now();
    void node.drainJobs();
    node.beginLockDrain(isDefault);
    if (closeHook) await cluster.run(Promise.all([node.endElections(), closeHook()]), 2 * DRAIN_MS);
    await cluster.run(node.finishLockDrain(), 2 * DRAIN_MS);
    await cluster.run(node.close(), 2 * DRAIN_MS);
    await cluster.stop(1);
    return clock.now() - from;
  };
  const close = async (): Promise<void> => {
    // close() would wait for a migration that hangs.
    if (hasDatabase) await cluster.run(cluster.node(2).kill());
    await cluster.close();
  };
  return { clock, node, sleep, locked, traffic, migrated, shutDown, [Symbol.asyncDispose]: close };
}

test.each(seedsIn(seedRange({ ci: '1-4', proof: '1-300' })))(
  'young work, short rounds and migrations finish, and all else delays the close by less than 8 s: seed %d',
  async seed => {
    const migrator = MIGRATORS[seed % MIGRATORS.length];
    await using s = await service({ hasDatabase: migrator !== undefined });
    const { clock, node, sleep, locked, migrated } = s;
    const random = seededRandom(seed);
    const between = (from: number, to: number) => from + Math.floor(random() * (to - from));
    const signalAt = clock.now() + 3 * DRAIN_MS;
    const beforeSignal = (ageMs: number) => sleep(signalAt - ageMs - clock.now());
    const forever = () => sleep(10 * DRAIN_MS);

    const old: ((name: string) => Promise<unknown>)[] = [
      (name: string) => locked(name, forever),
      (name: string) => node.elect(name, forever),
      (name: string) =>
        node.elect(name, async ({ signal }) => {
          while (!signal.aborted) await sleep(3000);
        }),
    ];
    for (let n = between(0, 4); n > 0; n--) {
      const hold = old[between(0, old.length)]!;
      void beforeSignal(between(DRAIN_MS + SLACK_MS, 3 * DRAIN_MS))
        .then(() => hold(`old-${n}`))
        .catch(() => {});
    }

    const rounds: Promise<void>[] = [];
    let openRounds = 0;
    for (let n = between(0, 3); n > 0; n--) {
      const beforeMs = between(500, 2000);
      const lockedMs = between(100, 500);
      const work = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
        while (!signal.aborted) {
          openRounds += 1;
          await sleep(beforeMs);
          if (await locked(`account/${n}`, () => sleep(lockedMs))) openRounds -= 1;
        }
      };
      void node.elect(`rounds-${n}`, lead => (rounds[n] = work(lead))).catch(() => {});
    }
    let hasHookEnded = random() < 0.5;
    const closeHook = async (): Promise<void> => {
      await Promise.all(rounds);
      hasHookEnded = await locked('flush', () => sleep(100));
    };

    const asJob = (name: string, work: () => Promise<boolean | undefined>) =>
      new Promise<boolean | undefined>((resolve, reject) => {
        node.schedules.handle(name, ({ signal }) =>
          work().then(isDone => resolve(isDone && !signal.aborted), reject),
        );
        node.schedules.upsert(name, { handler: name, at: 1 }).catch(reject);
      });
    const young = {
      lock: (name, ms) => locked(name, () => sleep(ms)),
      'second lock': (name, ms) =>
        locked(name, () => sleep(0.9 * ms).then(() => locked(`${name}/2`, () => sleep(0.1 * ms)))),
      job: (name, ms) => asJob(name, () => sleep(ms).then(() => true)),
      'lock in a job': (name, ms) =>
        asJob(name, () => sleep(ms / 2).then(() => locked(name, () => sleep(ms / 2)))),
      'election in a job': (name, ms) =>
        asJob(name, () => node.elect(name, () => sleep(ms).then(() => true))),
    } satisfies Record<string, (name: string, ms: number) => Promise<boolean | undefined>>;
    const outcomes: Record<string, unknown> = {};
    const begin = (kind: string, work: (name: string, ms: number) => Promise<unknown>): void => {
      // The last round begins after the jobs, and must fit into the drain too.
      const msMax = DRAIN_MS - SLACK_MS - ROUND_MS;
      // A short migration would finish while the shutdown waits for other work.
      const isMigration = kind === migrator;
      const ms = between(isMigration ? DRAIN_MS / 2 : 4 * SLACK_MS, msMax);
      const name = `${kind} of ${ms} ms`;
      const record = (outcome: unknown) => (outcomes[name] = outcome);
      record('unfinished');
      beforeSignal(between(3 * SLACK_MS, isMigration ? ROUND_MS : ms))
        .then(() => work(name, ms))
        .then(record, record);
    };
    for (let n = seed % 3 === 0 ? 0 : between(1, 6); n > 0; n--) {
      const [kind, work] = Object.entries(young)[between(0, 5)]!;
      begin(`${kind} ${n}`, work);
    }
    if (migrator === 'call') begin(migrator, (_, ms) => migrated('SELECT 1', () => sleep(ms)));
    else if (migrator === 'known release') {
      // The second migrator of a release keeps no write lock.
      void migrated('SELECT 1', async () => {}, { release: 'v1' });
      begin(migrator, (_, ms) => migrated('SELECT 1', () => sleep(ms), { release: 'v1' }));
    } else if (migrator === 'queued call') {
      migrated('SELECT 1', forever, { id: 2 }).catch(() => {});
      beforeSignal(2000)
        .then(() => migrated('SELECT 1', forever))
        .catch(() => {});
    }
    if (random() < 0.5)
      void beforeSignal(2000).then(() => s.traffic(n => locked(`order/${n}`, () => sleep(1000))));

    await clock.advance(signalAt - clock.now());
    const tookMs = await s.shutDown(true, hasHookEnded ? undefined : closeHook);
    expect({ openRounds, hasHookEnded }).toEqual({ openRounds: 0, hasHookEnded: true });
    expect(Object.entries(outcomes).filter(([, outcome]) => outcome !== true)).toEqual([]);
    expect(tookMs).toBeLessThan(Object.keys(outcomes).length === 0 ? 8000 : DRAIN_MS + 2000);
  },
);

test.each([
  ['by default gets 5 s', true, 4500, true],
  ['by default gets no more', true, 8000, false],
  ['gets the drainMs that the program has set', false, 15_000, true],
])('a round under an old election %s', async (_, isDefault, roundMs, finishes) => {
  await using s = await service();
  let wasOpen = false;
  void s.node.elect('mail', async ({ signal }) => {
    await new Promise<void>(aborted => signal.addEventListener('abort', aborted));
    await s.sleep(roundMs);
    wasOpen = !s.node.isClosing;
  });
  await s.clock.advance(2 * DRAIN_MS);
  await s.shutDown(isDefault);
  expect(wasOpen).toBe(finishes);
});

test('with drainMs, a round under an old election gets a new lock', async () => {
  await using s = await service();
  let isDone = false;
  void s.node.elect('mail', async ({ signal }) => {
    await new Promise<void>(aborted => signal.addEventListener('abort', aborted));
    isDone = await s.locked('outbox', () => s.sleep(1000));
  });
  await s.clock.advance(2 * DRAIN_MS);
  await s.shutDown(false);
  expect(isDone).toBe(true);
});

test('a lock that only an old election has made possible does not prolong the wait', async () => {
  await using s = await service();
  let isGranted = false;
  void s.node.elect('mail', async ({ signal }) => {
    await new Promise<void>(aborted => signal.addEventListener('abort', aborted));
    await s.node.lock('outbox');
    isGranted = true;
    await s.sleep(10 * DRAIN_MS);
  });
  await s.clock.advance(2 * DRAIN_MS);
  expect(await s.shutDown()).toBeLessThan(8000);
  expect(isGranted).toBe(true);
});

test('a migration that hangs gets drainMs, counted from the signal', async () => {
  await using s = await service({ hasDatabase: true });
  s.migrated('SELECT 1', () => s.sleep(10 * DRAIN_MS)).catch(() => {});
  void s.locked('first', () => s.sleep(DRAIN_MS / 2));
  await s.clock.advance(SLACK_MS);
  const tookMs = await s.shutDown();
  expect(tookMs).toBeGreaterThanOrEqual(DRAIN_MS);
  expect(tookMs).toBeLessThan(DRAIN_MS + 4000);
});

test('a migrator behind the one for which close() waits does not begin', async () => {
  await using s = await service({ hasDatabase: true });
  const first = s.migrated('SELECT 1', () => s.sleep(3000));
  await s.clock.advance(SLACK_MS);
  let hasBegun = false;
  const second = s.migrated('SELECT 1', async () => (hasBegun = true)).catch(({ code }) => code);
  await s.shutDown();
  await s.clock.advance(SLACK_MS);
  expect([await first, await second, hasBegun]).toEqual([true, 'STOPPED', false]);
});

test('long work under a lock that was granted during the drain finishes', async () => {
  await using s = await service();
  void s.locked('first', () => s.sleep(2000));
  const second = s.sleep(1000).then(() => s.locked('second', () => s.sleep(8000)));
  await s.clock.advance(SLACK_MS);
  await s.shutDown();
  expect(await second).toBe(true);
});

test('work that waits for a second lock which the drain holds back does not use up the drain', async () => {
  await using s = await service();
  const { locked, sleep } = s;
  void s.traffic(n =>
    locked(`from/${n}`, () => sleep(500).then(() => locked(`to/${n}`, () => sleep(100)))),
  );
  await s.clock.advance(2000);
  expect(await s.shutDown()).toBeLessThan(8000);
});
