// Read leases of sqliteDatabase() in virtual time, where a message takes a millisecond. The simulator's plan `read-leases`
// checks their safety under faults.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Clock } from '../../../src/core/base/clock.ts';
import { LEASE_MS, LeaseCell } from '../../../src/core/engine/driver/leases/lease-cell.ts';
import { joinCluster } from '../../../src/library/entry/index.ts';
import { SharedStates } from '../../../src/library/node/machine/dev-checks.ts';
import { leaseFormOf } from '../../../src/library/node/open/lease-form.ts';
import {
  type OpenOptions,
  openNode,
  type Surroundings,
} from '../../../src/library/node/open/open-node.ts';
import type { KontikiNode } from '../../../src/library/node/runtime/node.ts';
import {
  database,
  libsqlClient,
  type SqliteDatabase,
  sqliteDatabase,
  sqliteMachine,
  withRequest,
} from '../../../src/library/sqlite/index.ts';
import { oneWriterDatabase } from '../../../src/library/sqlite/machine/sqlite-database.ts';
import { giveCrashHints } from '../../support/crash-hints.ts';
import { testDirectory } from '../../support/directories.ts';
import { Counter, NodeCluster } from '../../support/node-cluster.ts';
import { openInVirtualThread } from '../../support/virtual-thread.ts';

type Node = KontikiNode<SqliteDatabase>;
type Options = Partial<OpenOptions<SqliteDatabase>>;

const IDS = [1, 2, 3];
const READS = 10;

class LeaseCluster extends NodeCluster<SqliteDatabase> {
  hasThread = false;
  /** For each node, the time that both of its clocks have missed. */
  readonly missedMs = new Map<number, number>();
  readonly #devChecks = { create: () => sqliteDatabase(), states: new SharedStates() };

  protected override defaults() {
    return { machine: sqliteDatabase() };
  }

  protected override open(options: OpenOptions<SqliteDatabase>, given: Surroundings) {
    const now = () => given.clock.now() - (this.missedMs.get(options.id) ?? 0);
    const clock: Clock = {
      now,
      wall: now,
      after: (ms, fire) => given.clock.after(ms, fire),
      endOfTurn: run => given.clock.endOfTurn(run),
    };
    const open = this.hasThread ? openInVirtualThread : openNode;
    return open(options, { ...given, clock, devChecks: this.#devChecks });
  }

  /** Resolves to the number of a page's reads that have asked a quorum. */
  async barriersOfPage(node: Node): Promise<number> {
    const spy = vi.spyOn(node, 'read');
    await this.clock.advance(1);
    await this.run(page(node));
    const barriers = spy.mock.calls.length;
    spy.mockRestore();
    return barriers;
  }

  /** Leaves the node with a new lease. A follower asks for one only after a read that could have used it. */
  async takeLease(node: Node): Promise<void> {
    await this.barriersOfPage(node);
    await this.barriersOfPage(node);
  }

  async timeOf(work: Promise<unknown>): Promise<number> {
    const from = this.clock.now();
    return this.run(work.then(() => this.clock.now() - from));
  }

  /** The node gets no message, and nobody notices a broken link. */
  deafen({ id }: Node): void {
    for (const peer of IDS) this.network.stall(peer, id, 'messages');
  }
}

async function page(node: Node): Promise<void> {
  for (let i = 0; i < READS; i++) await valueAt(node);
}

async function valueAt(node: Node): Promise<number> {
  return (await database(node).get<{ n: number }>('SELECT n FROM counter'))!.n;
}

function increment(node: Node): Promise<unknown> {
  return database(node).run('UPDATE counter SET n = n + 1');
}

describe.each([false, true])('read leases, with a thread: %s', hasThread => {
  async function started(optionsOf: (id: number) => Options = () => ({}), messageMs = () => 1) {
    const cluster = new LeaseCluster({ messageMs });
    cluster.hasThread = hasThread;
    for (const id of IDS) await cluster.start(id, { with: IDS, options: optionsOf(id) });
    onTestFinished(async () => {
      await cluster.run(Promise.all([...cluster.nodes.values()].map(node => node.kill())));
    });
    const leader = await cluster.leader();
    await cluster.run(
      database(leader).exec('CREATE TABLE counter (n); INSERT INTO counter VALUES (0)'),
    );
    await cluster.clock.advance(500);
    const [follower, other] = [...cluster.nodes.values()].filter(node => node !== leader);
    return { cluster, leader, follower: follower!, other: other! };
  }

  test.each([
    [{}, 1],
    [{ leaseReads: true }, 0],
    [{ leaseReads: false }, READS],
    [{ finishUpgrade: false }, READS],
    [{ finishUpgrade: false, leaseReads: true }, READS],
  ])('with %j, a page has %i barriers', async (options, barriers) => {
    const { cluster, leader, follower } = await started(() => options);
    for (const node of [leader, follower]) {
      await cluster.takeLease(node);
      expect(await cluster.barriersOfPage(node)).toBe(barriers);
    }
  });

  test('leases begin when the upgrade is finished', async () => {
    const { cluster } = await started(id => ({ finishUpgrade: id !== 3 }));
    await cluster.takeLease(cluster.node(1));
    expect(await cluster.barriersOfPage(cluster.node(1))).toBe(READS);
    await cluster.stop(3);
    await cluster.start(3, { with: IDS });
    await cluster.clock.advance(10_000);
    await cluster.takeLease(cluster.node(1));
    expect(await cluster.barriersOfPage(cluster.node(1))).toBe(1);
  });

  test('the full form is renewed while reads come, and not for long afterwards', async () => {
    const { cluster, follower } = await started(() => ({ leaseReads: true }));
    await cluster.takeLease(follower);
    for (let i = 0; i < 5; i++) {
      await cluster.clock.advance(100);
      expect(await cluster.barriersOfPage(follower)).toBe(0);
    }
    await cluster.clock.advance(300);
    expect(await cluster.barriersOfPage(follower)).toBe(1);
  });

  test('a transaction that only reads asks a quorum, also under the full form', async () => {
    const { cluster, follower } = await started(() => ({ leaseReads: true }));
    await cluster.takeLease(follower);
    cluster.deafen(follower);
    expect(await cluster.run(valueAt(follower))).toBe(0);
    const begun = libsqlClient(follower).transaction('deferred');
    await expect(cluster.run(begun, 20_000)).rejects.toMatchObject({ code: expect.any(String) });
  });

  test('the first read of a known request asks a quorum, also in the task of another result', async () => {
    const { cluster, follower } = await started();
    await cluster.takeLease(follower);
    await cluster.clock.advance(1);
    const barriers = vi.spyOn(follower, 'read').mock.calls;
    await cluster.run(page(follower).then(() => withRequest(follower, () => valueAt(follower))));
    expect(barriers).toHaveLength(2);
  });

  test('a read does not see a write that is called after it', async () => {
    const { cluster, leader } = await started(() => ({ leaseReads: true }));
    await cluster.takeLease(leader);
    const [value] = await cluster.run(Promise.all([valueAt(leader), increment(leader)]));
    expect(value).toBe(0);
  });

  test('a silent holder delays one write until its lease ends, and gets none for a while', async () => {
    const { cluster, leader, follower } = await started();
    await cluster.takeLease(follower);
    cluster.deafen(follower);
    const delayedMs = await cluster.timeOf(increment(leader));
    expect(delayedMs).toBeGreaterThan(LEASE_MS / 2);
    expect(delayedMs).toBeLessThanOrEqual(LEASE_MS + 1);
    expect(await cluster.timeOf(increment(leader))).toBeLessThan(10);
    cluster.network.healAll();
    await cluster.clock.advance(300);
    expect(await cluster.barriersOfPage(follower)).toBe(READS);
    await cluster.clock.advance(1000);
    await cluster.takeLease(follower);
    expect(await cluster.barriersOfPage(follower)).toBe(1);
  });

  test('a follower whose requests read once asks for no lease', async () => {
    const { cluster, leader, follower } = await started();
    for (let i = 0; i < 3; i++) {
      await cluster.clock.advance(1);
      await cluster.run(valueAt(follower));
    }
    cluster.deafen(follower);
    expect(await cluster.timeOf(increment(leader))).toBeLessThan(10);
  });

  test('a crash of the leader pauses writes for at most 50 ms longer than without leases', async () => {
    giveCrashHints();
    const pauseWith = async (surroundings: Partial<Surroundings>) => {
      const cluster = new LeaseCluster();
      cluster.hasThread = hasThread;
      cluster.surroundings = surroundings;
      await cluster.found(...IDS);
      const leader = await cluster.leader();
      const [follower, other] = [...cluster.nodes.values()].filter(node => node !== leader);
      await cluster.run(
        database(other!).exec('CREATE TABLE counter (n); INSERT INTO counter VALUES (0)'),
      );
      await cluster.clock.advance(500);
      for (const node of [leader, follower!, other!]) await cluster.takeLease(node);
      await cluster.run(leader.kill());
      const ms = await cluster.timeOf(increment(follower!));
      await cluster.run(Promise.all([follower!.kill(), other!.kill()]));
      return ms;
    };
    const longerMs = (await pauseWith({})) - (await pauseWith({ leaseCell: null }));
    expect(longerMs).toBeGreaterThan(LEASE_MS / 2);
    expect(longerMs).toBeLessThanOrEqual(50);
  });

  // The stale read of the full form shows that this pause defeats both clocks.
  test.each([
    [{}, 1],
    [{ leaseReads: true }, 0],
  ])('with %j, the first read after a pause of both clocks sees %i', async (options, value) => {
    const { cluster, leader, follower } = await started(() => options);
    await cluster.takeLease(follower);
    cluster.deafen(follower);
    const pausedAt = cluster.clock.now();
    cluster.clockOf(follower.id).freeze(200);
    await cluster.run(increment(leader));
    await cluster.clock.advance(pausedAt + 199 - cluster.clock.now());
    cluster.missedMs.set(follower.id, 199);
    const read = valueAt(follower);
    await cluster.clock.advance(5);
    cluster.network.healAll();
    expect(await cluster.run(read)).toBe(value);
  });

  test('a loop of reads lets timers run, even if the clock stands still', async () => {
    const { cluster, leader } = await started();
    let hasFired = false;
    cluster.clock.after(10, () => (hasFired = true));
    let reads = 0;
    const loop = async () => {
      for (; !hasFired && reads < 10_000; reads++) await valueAt(leader);
    };
    await cluster.run(loop());
    expect(reads).toBeLessThan(10_000);
  });
});

test('only sqliteDatabase() has read leases, and not that of kontiki run', () => {
  const machines = [
    sqliteDatabase(),
    oneWriterDatabase(),
    sqliteMachine({ migrations: ['CREATE TABLE a (n)'], commands: { nothing() {} } }),
    new Counter(),
  ];
  const forms = machines.map(machine => leaseFormOf({ machine, leaseReads: true }));
  expect(forms).toEqual(['full', undefined, undefined, undefined]);
});

test.each([true, false])('joinCluster() passes leaseReads: %s on', async leaseReads => {
  const asked = vi.spyOn(LeaseCell.prototype, 'endFromNow');
  const covered = vi.spyOn(LeaseCell.prototype, 'coverFirstReads');
  await using node = await joinCluster({
    name: 'leases',
    machine: sqliteDatabase(),
    dataDir: testDirectory(),
    isolated: true,
    logger: {},
    leaseReads,
  });
  await database(node).get('SELECT 1');
  expect([asked, covered].map(spy => spy.mock.calls.length > 0)).toEqual([leaseReads, leaseReads]);
});
