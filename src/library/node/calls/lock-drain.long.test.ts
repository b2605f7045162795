// The shutdown that joinCluster() runs after a signal, in virtual time.

import { expect, test } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import { seedRange } from '../../../../test/support/proof.ts';
import { seedsIn } from '../../../../test/support/storm-seeds.ts';
import { seededRandom } from '../../../verify/testing/virtual-clock.ts';

const DRAIN_MS = 20_000;
/** The time for the calls around a piece of work. */
const SLACK_MS = 500;

async function service() {
  const cluster = new NodeCluster();
  for (const id of [1, 2, 3])
    await cluster.start(id, { with: [1, 2, 3], options: { drainMs: DRAIN_MS } });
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
  /** Resolves to the time until the node has closed. */
  const shutDown = async (isDefault = true): Promise<number> => {
    const from = clock.now();
    void node.drainJobs();
    node.beginLockDrain(isDefault);
    await cluster.run(node.finishLockDrain());
    await cluster.stop(1);
    return clock.now() - from;
  };
  const close = () => cluster.close();
  return { clock, node, sleep, locked, traffic, shutDown, [Symbol.asyncDispose]: close };
}

test.each(seedsIn(seedRange({ ci: '1-12', proof: '1-300' })))(
  'young work finishes, and old locks delay the close by less than 8 s: seed %d',
  async seed => {
    await using s = await service();
    const { clock, node, sleep, locked } = s;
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
    for (let n = seed % 3 === 0 ? 0 : between(1, 6); n > 0; n--) {
      const [kind, work] = Object.entries(young)[between(0, 5)]!;
      const ms = between(4 * SLACK_MS, DRAIN_MS - SLACK_MS);
      const name = `${kind} ${n} of ${ms} ms`;
      const record = (outcome: unknown) => (outcomes[name] = outcome);
      record('unfinished');
      beforeSignal(between(3 * SLACK_MS, ms))
        .then(() => work(name, ms))
        .then(record, record);
    }
    if (random() < 0.5)
      void beforeSignal(2000).then(() => s.traffic(n => locked(`order/${n}`, () => sleep(1000))));

    await clock.advance(signalAt - clock.now());
    const tookMs = await s.shutDown();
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
