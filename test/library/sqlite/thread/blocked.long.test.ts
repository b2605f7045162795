// A durable state machine whose thread lags behind its replica's.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { DevCluster } from '../../../../src/library/node/dev/dev-cluster.ts';
import { systemSurroundings } from '../../../../src/library/node/open/system-surroundings.ts';
import { database, sqliteDatabase } from '../../../../src/library/sqlite/index.ts';
import { until } from '../../../support/process-wait.ts';
import { runOn, seededRandom, VirtualClock } from '../../../support/virtual-clock.ts';
import { openInVirtualThread, testMode } from '../../../support/virtual-thread.ts';
import { balances, bank, FileCluster, TRANSFER } from '../bank.ts';

const MESSAGE_MS = 0.25;
const INSERT = 'INSERT INTO t VALUES (1)';

/** In virtual time. No message passes between the two threads of the leader from the start. */
async function withBlockedLeader() {
  const clock = new VirtualClock();
  const held: (() => void)[] = [];
  const blocked = new Set<number>();
  const cluster = new DevCluster(
    3,
    { machine: () => sqliteDatabase(), electionMs: 1000, heartbeatMs: 200 },
    {
      ...systemSurroundings,
      clock,
      random: seededRandom(1),
      schedule: deliver => void clock.after(MESSAGE_MS, deliver),
      open(options, surroundings) {
        const post = (deliver: () => void) =>
          blocked.has(options.id) ? void held.push(deliver) : clock.endOfTurn(deliver);
        return openInVirtualThread(options, surroundings, { toService: post, toWorker: post });
      },
    },
  );
  const run = <T>(promise: Promise<T>) => runOn(clock, promise);
  const resume = () => {
    blocked.clear();
    for (const deliver of held.splice(0)) deliver();
  };
  await run(cluster.start());
  onTestFinished(() => run(Promise.resolve(resume()).then(() => cluster.close())));
  const leader = await run(cluster.leader());
  const followers = cluster.nodes.filter(node => node !== leader);
  for (const node of followers) await run(database(node).run('CREATE TABLE IF NOT EXISTS t (n)'));
  blocked.add(leader.id);
  return { clock, run, resume, blocked, leader, followers };
}

function filesWithThread(options = {}): FileCluster {
  testMode.usesThread = true;
  onTestFinished(() => void (testMode.usesThread = false));
  return new FileCluster(options, [1]);
}

describe('a leader whose service is blocked', () => {
  test('delays no call of the other nodes for five seconds', async () => {
    const { clock, run, leader, followers } = await withBlockedLeader();
    const times: number[] = [];
    for (let round = 0; round < 10; round++) {
      const db = database(followers[round % 2]!);
      const from = clock.now();
      const calls = [db.get('SELECT 1'), db.run(INSERT), db.transaction(tx => tx.run(INSERT))];
      times.push(await run(Promise.all(calls).then(() => clock.now() - from)));
      await clock.advance(500);
    }
    expect(Math.max(...times) / MESSAGE_MS).toBeLessThanOrEqual(16);
    expect(leader.isLeader).toBe(true);
  });

  test('is reported as lagging, because the writes of the other nodes do not wait', async () => {
    const { clock, run, followers } = await withBlockedLeader();
    await run(database(followers[0]!).run(INSERT));
    let problems: unknown;
    for (let second = 0; second < 9; second++) {
      await clock.advance(1000);
      problems = followers[0]!.inspector.clusterReport().problems;
    }
    expect(problems).toMatchObject([
      { name: 'MEMBER_LAGGING', detail: expect.stringContaining('main thread') },
    ]);
  });

  test.each([0, 1])(
    'hands over after ten seconds to the node that runs, so that backups continue (%i)',
    async running => {
      const { clock, run, blocked, leader, followers } = await withBlockedLeader();
      const { term } = leader.driver;
      blocked.add(followers[1 - running]!.id);
      await run(followers[running]!.map('counts').set('one', 1));
      await clock.advance(12_000);
      expect(followers[running]!.isLeader).toBe(true);
      expect(leader.driver.term).toBe(term + 1);
    },
  );

  test('keeps leading while all nodes are blocked, as by one slow statement', async () => {
    const { clock, run, resume, blocked, leader, followers } = await withBlockedLeader();
    const { term } = leader.driver;
    resume();
    // The expiry of this lock is an entry that no node applies.
    await run(leader.lock('expires', { ttlMs: 1000 }));
    await clock.advance(10);
    for (const { id } of [leader, ...followers]) blocked.add(id);
    await clock.advance(15_000);
    const { appliedIndex, commitIndex } = leader.report().raft;
    expect(appliedIndex).toBeLessThan(commitIndex);
    expect(leader.driver.term).toBe(term);
  });

  test('hands over before its backlog would refuse their writes, and catches up', async () => {
    const { clock, run, resume, leader, followers } = await withBlockedLeader();
    const map = followers[0]!.map('counts');
    for (let wave = 0; wave < 12; wave++) {
      await run(Promise.all(Array.from({ length: 1000 }, () => map.set('wave', wave))));
      await clock.advance(100);
    }
    expect(leader.isLeader).toBe(false);
    resume();
    expect(await run(leader.map('counts').get('wave'))).toBe(11);
  });
});

describe('a node with `thread`', () => {
  test('compacts its log only up to what the machine has flushed', async () => {
    const cluster = filesWithThread({ snapshotCount: 10, trailingEntries: 1 });
    const machine = bank();
    const flush = machine.flush.bind(machine);
    let finishFlush = () => {};
    const finished = new Promise<void>(resolve => (finishFlush = resolve));
    const flushes = vi.spyOn(machine, 'flush');
    cluster.machine = () => machine;
    const [node] = await cluster.startAll();
    const compacted = () => node!.report().raft.snapshotIndex;
    await until('the migration is compacted', compacted);
    const before = compacted();
    let flushedIndex = 0;
    flushes.mockImplementation(() => new Promise(() => {}));
    flushes.mockImplementationOnce(() => {
      flushedIndex = node!.inspector.appliedIndex();
      return flush().then(() => finished);
    });
    await cluster.fill(30);
    expect(compacted()).toBe(before);
    finishFlush();
    await until('the log is compacted', () => compacted() > before);
    expect(compacted()).toBeLessThanOrEqual(flushedIndex);
    flushes.mockRestore();
  });

  test('refuses a read that follows a failed batch before its replica knows', async () => {
    const cluster = filesWithThread();
    const machine = bank();
    cluster.machine = () => machine;
    const [node] = await cluster.startAll();
    await cluster.fill(0);
    let read: Promise<unknown> | undefined;
    vi.spyOn(machine, 'commit').mockImplementationOnce(() => {
      read = Promise.resolve()
        .then(() => node!.localRead(balances))
        .catch(error => error.message);
      throw new Error('the disk has failed');
    });
    node!.propose(TRANSFER).catch(() => {});
    await expect(node!.closed).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
    expect(await read).toContain('This one serves no calls');
  });

  test('runs a schedule after a restart, although only its records have it', async () => {
    const cluster = filesWithThread();
    for (let start = 0; start < 2; start++) {
      const node = await cluster.start(1);
      await new Promise(ran => node.schedule('tick', '* * * * * *', ran));
      expect(node.health().isLive).toBe(true);
      await cluster.stop();
    }
  });
});
