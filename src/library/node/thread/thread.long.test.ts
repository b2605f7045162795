// Nodes whose replica is at the other end of a line, in virtual time: so either side can stand still.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test, vi } from 'vitest';
import { giveCrashHints } from '../../../../test/support/crash-hints.ts';
import { Counter, NodeCluster } from '../../../../test/support/node-cluster.ts';
import { removeDirectory, temporaryDirectory } from '../../../../test/support/process-ports.ts';
import { openInVirtualThread } from '../../../../test/support/virtual-thread.ts';
import { fileStorage, memoryStorage } from '../../../core/replica/system-storage.ts';
import { memoryTransport, tcpTransport } from '../../../core/replica/system-transport.ts';
import { MemoryNetwork } from '../../../core/transport/memory.ts';
import { createNode } from '../../entry/create-node.ts';
import type { OpenOptions, Surroundings } from '../open/open-node.ts';
import type { KontikiNode } from '../runtime/node.ts';

type Node = KontikiNode<Counter>;
const nowhere = new URL('file:///nowhere/thread.js');

class Threads extends NodeCluster {
  /** What the event loops of the services hear only when they go on; null while they run. */
  #unheard: (() => void)[] | null = null;
  /** The threads answer no question in time. */
  areBusy = false;
  /** The threads stand still. */
  areStuck = false;
  /** The node's id for each status that a thread has published. */
  readonly statusUpdates: number[] = [];

  standStill(): void {
    this.#unheard = [];
  }

  goOn(): void {
    const missed = this.#unheard ?? [];
    this.#unheard = null;
    for (const hear of missed) hear();
  }

  protected override open(options: OpenOptions<Counter>, surroundings: Surroundings) {
    const later = (hear: () => void) => surroundings.clock.endOfTurn(hear);
    return openInVirtualThread(options, surroundings, {
      toWorker: hear => (this.areStuck ? undefined : later(hear)),
      toService: hear => (this.#unheard === null ? later(hear) : void this.#unheard.push(hear)),
      answersQueries: () => !this.areBusy,
      publishesStatus: () => {
        this.statusUpdates.push(options.id);
        return !this.areStuck;
      },
    });
  }
}

async function founded(
  ...ids: number[]
): Promise<{ cluster: Threads; leader: Node; others: Node[] }> {
  const cluster = new Threads();
  await cluster.found(...ids);
  const leader = await cluster.leader();
  const others = [...cluster.nodes.values()].filter(node => node !== leader);
  return { cluster, leader, others };
}

test('a node with its replica in another thread does all that others do', async () => {
  const { cluster, leader, others } = await founded(1, 2, 3);
  const [other] = others as [Node];
  const changes = leader.changes();
  expect(await cluster.run(leader.propose(1))).toBe(1);
  expect(await cluster.run(other.session().propose(2))).toBe(3);
  expect(await cluster.run(other.read(({ value }) => value))).toBe(3);
  const seen = await cluster.run(Promise.all([changes.next(), changes.next()]));
  expect(seen.map(({ value }) => value!.result)).toEqual([1, 3]);
  const lock = await cluster.run(other.lock('till'));
  expect(await cluster.run(other.propose(1, { lock }))).toBe(4);
  await cluster.run(lock.release());
  const late = cluster.run(other.propose(1, { lock }));
  await expect(late).rejects.toMatchObject({ code: 'LOCK_LOST' });
  await cluster.run(other.map('settings').set('colour', 'blue'));
  expect(await cluster.run(leader.map('settings').get('colour'))).toBe('blue');
  expect(leader.members.list().map(({ id }) => id)).toEqual([1, 2, 3]);
  expect(leader.health()).toEqual({ isLive: true, isReady: true, problem: null });
  await cluster.close();
  expect(leader.isLeader).toBe(false);
});

test("a follower's thread wakes for its status less often than a leader's, until it leads", async () => {
  const { cluster, leader, others } = await founded(1, 2, 3);
  const updatesIn120Ms = async (node: Node) => {
    cluster.statusUpdates.length = 0;
    await cluster.clock.advance(120);
    return cluster.statusUpdates.filter(id => id === node.id).length;
  };
  await cluster.clock.advance(100);
  expect([await updatesIn120Ms(leader), await updatesIn120Ms(others[0]!)]).toEqual([30, 5]);
  leader.driver.kill();
  await cluster.clock.until(() => others.some(node => node.isLeader));
  expect(await updatesIn120Ms(others.find(node => node.isLeader)!)).toBeGreaterThanOrEqual(30);
});

test('the state comes back from a snapshot and the log, without a command that broke it', async () => {
  const { cluster, leader } = await founded(1);
  leader.localRead(machine => {
    const { apply } = machine;
    machine.apply = step => {
      const value = apply(step);
      // As a slip of the author would, after the change.
      return step === 13 ? (null as never as Counter).value : value;
    };
  });
  for (let i = 0; i < 25; i++) await cluster.run(leader.propose(1));
  await expect(cluster.run(leader.propose(13))).rejects.toMatchObject({ code: 'REFUSED' });
  expect(await cluster.run(leader.propose(1))).toBe(26);
  expect(leader.report().newestSnapshot!.last.index).toBeGreaterThan(10);
});

test('its driver has what tools call', async () => {
  const { cluster, leader, others } = await founded(1, 2, 3);
  const [other] = others as [Node];
  const { driver } = other;
  expect([driver.id, driver.appliedIndex]).toEqual([other.id, other.report().raft.appliedIndex]);
  leader.driver.kill();
  await cluster.clock.until(() => {
    driver.campaign();
    return other.isLeader;
  });
  const { configIndex } = other.report().raft;
  const change = new Promise((applied, failed) => {
    const learner = { kind: 'addLearner', node: 9 } as const;
    driver.changeMembership([learner], new Uint8Array(0), configIndex, { applied, failed });
  });
  expect(await cluster.run(change)).toMatchObject({ voters: [1, 2, 3], learners: [9] });
});

test('a leader without connections to a quorum reports it at once, also to a blocked service', async () => {
  giveCrashHints();
  const { cluster, leader, others } = await founded(1, 2, 3);
  cluster.standStill();
  const leadsAfter = async (change: () => void) => {
    change();
    await cluster.clock.advance(1);
    return leader.isLeader;
  };
  expect(await leadsAfter(() => cluster.network.cut(leader.id, others[0]!.id))).toBe(true);
  expect(await leadsAfter(() => cluster.network.cut(leader.id, others[1]!.id))).toBe(false);
  expect(await leadsAfter(() => cluster.network.healAll())).toBe(true);
});

test('a new member gets the state in a snapshot', async () => {
  const { cluster, leader } = await founded(1);
  for (let i = 0; i < 25; i++) await cluster.run(leader.propose(1));
  const joined = await cluster.start(2, { join: true });
  await cluster.run(leader.members.add(2, { address: cluster.address(2) }));
  expect(await cluster.run(joined.read(({ value }) => value))).toBe(25);
  await cluster.stop(2);
  const again = await cluster.start(2);
  expect(again.localRead(({ value }) => value)).toBe(25);
  await cluster.close();
});

test('a node starts, and says how it is, also while its thread is too busy to answer', async () => {
  const cluster = new Threads();
  cluster.areBusy = true;
  await cluster.found(1);
  expect(cluster.node(1).health().isLive).toBe(true);
  expect(await cluster.run(cluster.node(1).propose(1))).toBe(1);
  await cluster.close();
});

test('a thread that stands still leaves no caller waiting, and ends its node after a while', async () => {
  const { cluster, leader } = await founded(1);
  cluster.areStuck = true;
  const begin = cluster.clock.now();
  const call = leader.propose(1, { timeoutMs: 300 });
  const longer = leader.read(({ value }) => value, { timeoutMs: 3000 });
  longer.catch(() => {});
  await expect(cluster.run(call)).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
  expect(cluster.clock.now() - begin).toBeLessThan(400);
  const problem = "the node's thread is not responding";
  expect(leader.health()).toEqual({ isLive: true, isReady: false, problem });
  await expect(cluster.run(longer)).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'not-applied',
  });
  await cluster.run(leader.close());
  expect(leader.health().isLive).toBe(false);
  await expect(leader.closed).rejects.toThrow('it has not responded for 15 seconds');
});

test('what makes a node fail reaches its user', async () => {
  const { cluster, leader } = await founded(1);
  leader.localRead(machine => {
    machine.apply = (() => Promise.resolve(1)) as never;
  });
  await expect(cluster.run(leader.propose(1))).rejects.toMatchObject({ code: 'STOPPED' });
  await expect(cluster.run(leader.closed)).rejects.toMatchObject({ code: 'MACHINE_FAILED' });
  expect(leader.health().isLive).toBe(false);
  const message = expect.stringContaining('apply() returned a promise');
  for (const call of [leader.propose(1), leader.members.add(2), leader.members.remove(1)]) {
    await expect(call).rejects.toMatchObject({ code: 'STOPPED', outcome: 'not-applied', message });
  }
});

test('while all services stand still, their nodes keep the leader, and tell the time', async () => {
  const { cluster, leader, others } = await founded(1, 2, 3);
  const { currentTerm } = leader.report().raft;
  const [holder] = others as [Node];
  const lock = await cluster.run(holder.lock('till', { ttlMs: 1000 }));
  const runs: number[] = [];
  for (const node of cluster.nodes.values()) {
    node.schedule(
      'job',
      { cron: '* * * * * *', missed: 'run-all' },
      ({ due }) => void runs.push(+due),
    );
  }
  await cluster.clock.until(() => runs.length > 0);
  const before = runs.length;
  cluster.standStill();
  await cluster.clock.advance(5000);
  expect(leader.isLeader).toBe(true);
  expect(() => lock.check()).toThrow(/LOCK_LOST/);
  cluster.goOn();
  const { term } = leader.driver;
  expect(term).toBe(currentTerm);
  await cluster.clock.until(() => runs.length >= before + 5);
  expect(runs).toEqual(runs.map((_, i) => runs[0]! + 1000 * i));
  const next = await cluster.run(leader.lock('till', { waitMs: 0 }));
  expect(next.token).toBeGreaterThan(lock.token);
  await cluster.close();
});

test('answers are kept over a restart, although the files belong to the thread', async () => {
  const cluster = new Threads();
  const ids = [1, 2, 3];
  const machine = Object.assign(new Counter(), { apply: () => -1 });
  for (const id of ids)
    await cluster.start(id, { with: ids, options: id === 3 ? { machine } : {} });
  await cluster.run((await cluster.leader()).propose(1));
  await cluster.clock.advance(100);
  await cluster.close();
  await cluster.found(...ids);
  await expect(cluster.run(cluster.node(3).closed)).rejects.toThrow('NON_DETERMINISTIC_APPLY');
  await cluster.close();
});

test('what can not be used from a thread is refused by name', async () => {
  const directory = temporaryDirectory();
  const common = { id: 1, peers: { 1: '127.0.0.1:1' }, thread: true };
  const storage = fileStorage(directory);
  const transport = tcpTransport();
  const network = new MemoryNetwork({ schedule: setImmediate, now: () => 0 });
  const wrong = [
    [createNode({ ...common, transport, storage: memoryStorage() }), 'storage'],
    [createNode({ ...common, storage, transport: memoryTransport(network) }), 'transport'],
    [createNode({ ...common, storage, transport, thread: nowhere }), 'is missing at'],
  ] as const;
  for (const [node, name] of wrong) {
    const refusal = { code: 'INVALID_OPTION', message: expect.stringContaining(name) };
    await expect(node).rejects.toMatchObject(refusal);
  }
  removeDirectory(directory);
});

test('a program that is not that of a node is found out', async () => {
  const directory = temporaryDirectory();
  const file = join(directory, 'idle.mjs');
  writeFileSync(file, 'setInterval(() => {}, 1000)');
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  try {
    const kinds = { storage: fileStorage(directory), transport: tcpTransport() };
    const made = createNode({
      id: 1,
      peers: { 1: '127.0.0.1:1' },
      thread: pathToFileURL(file),
      ...kinds,
    });
    const outcome = made.then(String, String);
    let text: string | null = null;
    void outcome.then(batch => (text = batch));
    while (text === null) {
      await vi.advanceTimersByTimeAsync(1000);
      await new Promise<void>(resolve => setImmediate(resolve));
    }
    expect(text).toContain("idle.mjs does not respond. Is it the bundled 'kontiki/thread'?");
  } finally {
    vi.useRealTimers();
    removeDirectory(directory);
  }
});
