// Takes a service through each problem, in virtual time, and finds the same verdict in every place on every node.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { isStatusMessage } from '../../../src/core/replica/status/status-message.ts';
import { MemoryTransport } from '../../../src/core/transport/memory-transport.ts';
import {
  type KontikiNode,
  openMetrics,
  type ProblemName,
} from '../../../src/library/entry/index.ts';
import { createConsole } from '../../../src/library/frameworks/console.ts';
import type { BackupSettings } from '../../../src/library/node/backups/options.ts';
import { SharedStates } from '../../../src/library/node/machine/dev-checks.ts';
import { objectMachine } from '../../../src/library/node/machine/object-machine.ts';
import { SpentKeys } from '../../../src/library/node/tables/spent-keys.ts';
import { database, sqliteDatabase, sqliteMachine } from '../../../src/library/sqlite/index.ts';
import { certificateProblems, volumeProblems } from '../../../src/shared/health/resources.ts';
import { samplesOf } from '../../compat/docs/pages.ts';
import { JournaledService, LeasedService } from '../../library/instances/leased-service.ts';
import { Service } from '../../library/instances/virtual-service.ts';
import { connectionClient } from '../../library/sqlite/connection-client.ts';
import { Ledger, OtherAnswer } from '../../support/ledgers.ts';
import { MemoryBackups } from '../../support/memory-backups.ts';
import { type Counter, NodeCluster, type Start } from '../../support/node-cluster.ts';
import { IS_PROOF } from '../../support/proof.ts';
import type { VirtualClock } from '../../support/virtual-clock.ts';
import { listen } from '../console/service.ts';
import {
  inConsole,
  inLog,
  inMetrics,
  inStatus,
  runCommand,
  statusOf,
  summary,
  untested,
} from './places.ts';

vi.setConfig({ testTimeout: 120_000 });

type Node = KontikiNode<Counter>;
const ALL = [1, 2, 3];
const EVERY_SECOND = { cron: '* * * * * *', onError() {} };

const ALERT = samplesOf('docs/operate/health.md', 'js').find(({ text }) =>
  text.includes('verdict'),
)!;

/** Runs the alert of the guide, which says nothing if all is well. */
function inAlert(node: Node): string {
  let found = 'healthy';
  const error = (text: string, problems: string[]) => {
    found = summary(text.split(' ').at(-1)!, problems);
  };
  new Function('node', 'console', ALERT.text)(node, { error });
  return found;
}

class Observer {
  readonly #clock: VirtualClock;
  readonly #logs = new Map<string, string>();

  constructor({ clock }: { clock: VirtualClock }) {
    this.#clock = clock;
  }

  /** The options of a node whose log is kept. */
  named(name: string) {
    const write = (text: string) => void this.#logs.set(name, `${this.#logs.get(name)}\n${text}`);
    this.#logs.set(name, '');
    return { name, logger: { info: write, warn: write, error: write } };
  }

  /** No console is open until health(), the metric and the log agree, and keep agreeing for two rounds. */
  async finds(nodes: readonly Node[], expected: string, forMs = 10_000): Promise<void> {
    const others = () =>
      nodes.flatMap(node => {
        const { verdict, problems } = node.health();
        const places = {
          health: summary(verdict, problems),
          alert: inAlert(node),
          metric: inMetrics(openMetrics(node)),
          log: node.isClosing ? expected : inLog(this.#logs.get(node.name)!),
        };
        return Object.values(places).every(one => one === expected)
          ? []
          : [{ node: node.name, ...places }];
      });
    for (let i = 0; i < 90 && others().length > 0; i++) await this.#clock.advance(1000);
    for (let ms = 0; ms <= forMs; ms += 1000) {
      expect(others()).toEqual([]);
      await this.#clock.advance(1000);
    }
    const urls = await Promise.all(nodes.map(consoleOf));
    const shown = urls.flatMap(url => [inConsole(url), inStatus('--url', url)]);
    expect(new Set(await this.during(Promise.all(shown)))).toEqual(new Set([expected]));
  }

  async runs(node: Node, name: ProblemName): Promise<string> {
    const { problems } = await this.during(statusOf('--url', await consoleOf(node)));
    return this.during(runCommand(problems, name));
  }

  /** Delivers messages while real sockets and processes work. */
  async during<T>(work: Promise<T>): Promise<T> {
    const done = Promise.allSettled([work]);
    while (!(await Promise.race([done, sleep(10)]))) await this.#clock.advance(1);
    return work;
  }
}

function consoleOf(node: Node): Promise<string> {
  const server = createServer(createConsole(node, { authorize: () => true, actions: true }));
  onTestFinished(() => server.close().closeAllConnections());
  return listen(server);
}

function fixedNodes(more: Start['options'] = {}) {
  const cluster = new NodeCluster();
  const observer = new Observer(cluster);
  const start = async (...ids: number[]) => {
    for (const id of ids) {
      const options = { heartbeatMs: 250, electionMs: 1000, ...observer.named(`n${id}`), ...more };
      await cluster.start(id, { with: ALL, address: `127.0.0.1:${id}`, options });
    }
  };
  for (const id of ALL) cluster.move(id, `127.0.0.1:${id}`);
  /** The leader first. */
  const nodes = async () => {
    const leader = await cluster.leader();
    return [leader, ...[...cluster.nodes.values()].filter(one => one !== leader)] as [
      Node,
      Node,
      Node,
    ];
  };
  return { cluster, observer, start, nodes };
}

/** Three voters and learners. */
async function instances(count: number) {
  const service = new Service();
  const observer = new Observer(service);
  const nodes: Node[] = [];
  for (let i = 0; i < count; i++)
    nodes.push(
      ...(await service.start(1, { voters: 3, foundersMin: 1, ...observer.named(`i${i}`) })),
    );
  return { service, observer, nodes };
}

test('every problem is raised here, but for those of mixed-service.proof.test.ts, declared-members.test.ts and test/library/run', () => {
  const source = readFileSync(import.meta.filename, 'utf8');
  expect(untested('library', source).sort()).toEqual([
    'ALARM',
    'APPLICATION_CRASHING',
    'APPLICATION_DOWN',
    'APPLICATION_HANGING',
    'COPY_NOT_READY',
    'FILE_OUTSIDE_FOLDER',
    'FILE_SET_ASIDE',
    'FILE_SLOWS_ANSWERS',
    'FOLDER_CHECK_SLOW',
    'FOLDER_EMPTY',
    'FOLDER_PATHS_DIFFER',
    'FOLDER_PATH_STORED',
    'LINK_LEAVES_FOLDER',
    'LINK_ONE_WAY',
    'PORT_BLOCKED',
    'PORT_CLOSED',
    'PORT_UNGUARDED',
    'RELEASE_FAILED',
    'ROLLOUT_UNFINISHED',
    'SIZE_MISMATCH',
    'VERSIONS_MIXED',
    'WRITE_UNREPORTED',
  ]);
});

test('nodes that have not started, are cut off, or stop', async () => {
  const { cluster, observer, start, nodes } = fixedNodes();
  await start(1);
  await observer.finds([cluster.node(1)], 'unavailable NOT_JOINED');
  await start(2, 3);
  const [a, b, c] = await nodes();
  await observer.finds([a, b, c], 'healthy');
  cluster.network.cut(b.id, c.id);
  cluster.network.cut(c.id, b.id);
  await observer.finds([a, b, c], 'degraded LINK_DOWN');
  cluster.network.isolate(c.id);
  await observer.finds([a, b], 'degraded MEMBER_UNREACHABLE');
  await observer.finds([c], 'unavailable MEMBER_UNREACHABLE NO_QUORUM');
  cluster.network.healAll();
  await observer.finds([a, b, c], 'healthy');
  await cluster.stop(c.id);
  await observer.finds([c], 'unavailable MEMBER_STOPPED');
});

test('disks that stall, one after the other', async () => {
  const { cluster, observer, start, nodes } = fixedNodes();
  await start(...ALL);
  const all = await nodes();
  const [leader, b, c] = all;
  await cluster.run(leader.propose(1));
  const waiting: (() => void)[] = [];
  const { schedule } = cluster.disk(1);
  const stall = ({ id }: Node) => {
    cluster.disk(id).schedule = complete => void waiting.push(complete);
    leader.propose(1).catch(() => {});
  };
  stall(c);
  await observer.finds(all, 'degraded DISK_STALLED');
  for (let i = 0; i < 6; i++)
    await cluster.run(Promise.all(Array.from({ length: 1000 }, () => leader.propose(1))));
  await observer.finds(all, 'degraded DISK_STALLED MEMBER_LAGGING');
  expect(await observer.runs(b, 'MEMBER_LAGGING')).toMatch(/^degraded.*exit 1/s);
  stall(b);
  await observer.finds(all, 'degraded DISK_STALLED MEMBER_LAGGING WRITES_STALLED');
  expect(await observer.runs(b, 'WRITES_STALLED')).toMatch(/^degraded.*exit 1/s);
  stall(leader);
  await observer.finds(all, 'unavailable DISK_STALLED MEMBER_LAGGING NO_LEADER');
  expect(await observer.runs(b, 'NO_LEADER')).toMatch(/^unavailable.*exit 2/s);
  for (const id of ALL) cluster.disk(id).schedule = schedule;
  for (const complete of waiting) complete();
  await observer.finds(all, 'healthy');
});

test('a leader that changes often', async () => {
  const { cluster, observer, start, nodes } = fixedNodes();
  await start(...ALL);
  const all = await nodes();
  for (let i = 0; i < 8; i++) {
    const [from, to] = await nodes();
    await cluster.run(from.transferLeadership(to.id));
    await cluster.clock.advance(1000);
  }
  await observer.finds(all, 'healthy LEADER_FLAPPING');
  const { samples } = all[0].inspector.clusterReport();
  expect(samples.reduce((sum, one) => sum + one.leaderChanges, 0)).toBe(1 + 8);
});

test('a node that returns with writes which the others have lost', async () => {
  const { cluster, observer, start } = fixedNodes();
  const write = async (...ids: number[]) => {
    await start(...ids);
    await cluster.run((await cluster.leader()).propose(1));
    await cluster.clock.advance(1000);
  };
  await write(...ALL);
  await cluster.close();
  const old = cluster.backup(3);
  await write(1, 3);
  await cluster.close();
  cluster.putBack(3, old);
  await write(2, 3);
  await start(1);
  await observer.finds(
    [cluster.node(2), cluster.node(3)],
    'degraded DATA_DIVERGED MEMBER_UNREACHABLE',
  );
});

test('a node that was repaired although the end of its history was lost', async () => {
  const { cluster, observer, start, nodes } = fixedNodes({ autoRepair: true });
  await start(...ALL);
  await nodes();
  await cluster.stop(1);
  const disk = cluster.disk(1);
  for (const path of disk.files().filter(path => path.startsWith('log/')))
    disk.poke(path, 0, new Uint8Array(disk.peek(path)!.length).fill(0x5a));
  await start(1);
  await observer.finds(await nodes(), 'healthy SET_ASIDE_UNVERIFIED');
});

test('a backup that is to be restored while the data is in place', async () => {
  const backups: BackupSettings = { store: new MemoryBackups() };
  const { cluster, observer, start, nodes } = fixedNodes({ backups });
  await start(...ALL);
  await nodes();
  await cluster.close();
  Object.assign(backups, { restoreFrom: 'tuesday' });
  await start(...ALL);
  await observer.finds(await nodes(), 'healthy RESTORE_IGNORED');
});

test('a node that is rolled back to an older state machine, which answers differently', async () => {
  const options = {
    get machine() {
      return new Machine() as unknown as Counter;
    },
  };
  let Machine: typeof Ledger = OtherAnswer;
  const { cluster, observer, start, nodes } = fixedNodes(options);
  await start(...ALL);
  for (let i = 0; i < 30; i++) await cluster.run((await cluster.leader()).propose(1));
  await cluster.stop(3);
  Machine = Ledger;
  await start(3);
  await observer.finds(await nodes(), 'healthy STATE_FROM_NEWER_VERSION');
  await cluster.run((await cluster.leader()).propose(1));
  await observer.finds(await nodes(), 'healthy STATE_FROM_NEWER_VERSION VERSIONS_DISAGREE');
});

test('a migration that waits for a node with the old program', async () => {
  const migrations = ['CREATE TABLE a (v)'];
  const machine = () =>
    sqliteMachine({ migrations, commands: { nothing() {} } }) as never as Counter;
  const options = {
    get machine() {
      return machine();
    },
  };
  const { cluster, observer, start, nodes } = fixedNodes(options);
  cluster.surroundings = { devChecks: { create: machine, states: new SharedStates() } };
  await start(...ALL);
  await nodes();
  migrations.push('CREATE TABLE b (v)');
  await cluster.stop(3);
  await start(3);
  await observer.finds(await nodes(), 'healthy');
  await cluster.clock.advance(600_000);
  await observer.finds(await nodes(), 'healthy MIGRATION_PENDING');
});

test('a transaction without its ROLLBACK, and one that waits for a long one', async () => {
  const machine = () => sqliteDatabase() as never as Counter;
  const options = {
    get machine() {
      return machine();
    },
  };
  const { cluster, observer, start, nodes } = fixedNodes(options);
  cluster.surroundings = { devChecks: { create: machine, states: new SharedStates() } };
  await start(...ALL);
  const all = await nodes();
  await observer.finds(all, 'healthy');
  const client = connectionClient(all[0] as never);
  await cluster.run(client.execute('BEGIN'));
  await observer.finds(all, 'degraded ROLLBACK_MISSING');
  await cluster.run(client.execute('ROLLBACK'));
  const long = { holdMs: 600_000, timeoutMs: 600_000 };
  for (const node of all.slice(0, 2))
    database(node as never)
      .transaction(() => new Promise(() => {}), long)
      .catch(() => {});
  await observer.finds(all, 'healthy WRITE_LOCK_HELD');
});

test('a clock that is a day ahead', async () => {
  const { cluster, observer, start, nodes } = fixedNodes();
  await start(1, 2);
  let aheadMs = 86_400_000;
  const clock = new Proxy(cluster.clock, {
    get: (real, name: 'wall' | 'now') =>
      name === 'wall' ? () => real.wall() + aheadMs : real[name]?.bind(real),
  });
  cluster.surroundings = { clock };
  await start(3);
  await observer.finds(await nodes(), 'healthy CLOCK_SKEW');
  aheadMs = 0;
  await observer.finds(await nodes(), 'healthy');
});

test('a volume that fills up, and a certificate that runs out', async () => {
  const { cluster, observer, start, nodes } = fixedNodes();
  const problems = volumeProblems({ freeBytes: 1, totalBytes: 100 });
  cluster.surroundings = { watchResources: () => () => problems };
  await start(...ALL);
  await observer.finds(await nodes(), 'healthy DISK_NEARLY_FULL');
  const expired = { certificateValidity: () => ({ from: 0, to: 1 }) };
  problems.splice(0, 1, ...certificateProblems(expired, ['node.pem'], 2));
  await observer.finds(await nodes(), 'healthy CERTIFICATE_EXPIRING');
});

test("the mistakes of a state machine's program", async () => {
  const program = { commandVersion: 2, result: 1 };
  const options = {
    snapshotCount: 1000,
    get machine() {
      const { commandVersion, result } = program;
      return objectMachine({
        commandVersion,
        state: { value: null as unknown },
        versionOf: ({ type }) => (type === 'newer' ? 2 : 1),
        commands: {
          newer: () => result,
          large: () => 'x'.repeat(17 * 2 ** 20),
          link: state => void (state.value = new URL('file:///a')),
        },
      }) as never as Counter;
    },
  };
  const { cluster, observer, start, nodes } = fixedNodes(options);
  const propose = (type: string, key?: string) =>
    cluster.run(cluster.node(1).propose({ type } as never, { key }));
  const crash = async (changes: Partial<typeof program>, ...ids: number[]) => {
    for (const id of ids) await cluster.run(cluster.node(id).kill());
    Object.assign(program, changes);
    await start(...ids);
    return nodes();
  };
  await start(...ALL);
  await observer.finds(await nodes(), 'healthy');
  await propose('newer');
  cluster.node(3).localRead(machine => Object.assign(machine.snapshot(), { value: 1 }));
  await observer.finds(await nodes(), 'degraded STATE_DIFFERS');
  await observer.finds(await crash({ result: 2 }, 3), 'degraded REPLAY_DIFFERS');
  await observer.finds(await crash({ commandVersion: 1 }, 2, 3), 'degraded MACHINE_STALLED');
  await observer.finds(await crash({ commandVersion: 2, result: 1 }, 2, 3), 'healthy');
  await propose('link');
  // As if four million fingerprints were kept already.
  vi.spyOn(SpentKeys.prototype, 'add').mockImplementation((_, at, forgotten) => forgotten(at, 1));
  for (const key of ['a', 'b']) await propose('large', key);
  await observer.finds(await nodes(), 'degraded KEYS_FORGOTTEN STATE_UNSAVABLE');
  expect(cluster.node(1).metrics().keysForgotten).toBe(1);
});

test('backups that fail, until any leader has made one', async () => {
  const store = new MemoryBackups();
  const save = vi.spyOn(store, 'save').mockRejectedValue(new Error('the bucket is full'));
  const { cluster, observer, start, nodes } = fixedNodes({ backups: { store, everyMs: 10_000 } });
  await start(...ALL);
  const all = await nodes();
  await observer.finds(all, 'healthy BACKUP_FAILING');
  expect(all[0].health().alarms).toEqual([expect.stringContaining('the bucket is full')]);
  await cluster.run(all[0].transferLeadership(all[1].id));
  save.mockRestore();
  await observer.finds(all, 'healthy');
});

test('jobs that fail, hang or have no function, seen from voters and learners', async () => {
  const { service, observer, nodes } = await instances(5);
  const worker = nodes[1]!;
  const learner = nodes[4]!;
  const fail = () => Promise.reject(new Error('no database'));
  const failing = worker.schedule("it's late", EVERY_SECOND, fail);
  await observer.finds(nodes, 'healthy JOB_FAILING');
  expect(await observer.runs(learner, 'JOB_FAILING')).toMatch(/no database.*exit 0/s);
  expect(JSON.stringify(learner.health())).not.toContain('no database');
  await service.done(failing.stop());
  await observer.finds(nodes, 'healthy JOB_NOT_RUNNING');
  expect(await observer.runs(learner, 'JOB_NOT_RUNNING')).toMatch(/i1.*exit 0/s);
  await service.done(learner.schedules.remove("it's late"));

  const signals: AbortSignal[] = [];
  const hung = worker.schedule('-hangs', EVERY_SECOND, ({ signal }) => {
    signals.push(signal);
    return new Promise<void>(end => signal.addEventListener('abort', end));
  });
  await observer.finds(nodes, 'healthy JOB_HUNG');
  expect(worker.health().alarms).toHaveLength(1);
  const { problems } = await observer.during(statusOf('--url', await consoleOf(learner)));
  for (const _ of ['in time', 'late']) {
    await observer.during(runCommand(problems, 'JOB_HUNG'));
    await service.clock.advance(2000);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
  }
  await service.done(hung.stop());
  await service.done(learner.schedules.remove('-hangs'));

  for (let i = 0; i < 11; i++) worker.schedule(`job ${i}`, { everyMs: 20_000, onError() {} }, fail);
  await observer.finds(nodes, 'healthy JOB_FAILING');
  expect(learner.health().problems).toMatchObject([{ subject: '', count: 11 }]);
  expect(await observer.runs(learner, 'JOB_FAILING')).toMatch(/job 10.*exit 0/s);
});

if (IS_PROOF)
  test('in a large service every learner learns of a problem, with three small messages a round', async () => {
    const { service, observer, nodes } = await instances(14);
    await service.clock.advance(10_000);
    const send = vi.spyOn(MemoryTransport.prototype, 'send');
    await service.clock.advance(10_000);
    const sent = send.mock.calls.flatMap(([messages]) => messages.filter(isStatusMessage));
    send.mockRestore();
    expect(sent).toHaveLength(2 * 3 * 13);
    const sizes = sent.flatMap(one =>
      one.kind === 'forward' ? one.proposals[0]!.data.length : [],
    );
    expect(sizes.reduce((a, b) => a + b) / sent.length).toBeLessThan(500);
    const [a, b] = nodes[0]!.instances.filter(({ id, votes }) => votes && id !== nodes[0]!.leader);
    service.network.cut(a!.id, b!.id);
    service.network.cut(b!.id, a!.id);
    await observer.finds(nodes, 'degraded LINK_DOWN');
    service.network.healAll();
    await observer.finds(nodes, 'healthy');
  });

test('a client knows whether it reaches the cluster', async () => {
  const { service, observer } = await instances(3);
  const client = await service.client(observer.named('script'));
  await service.done(client.ready);
  await observer.finds([client], 'healthy');
  service.network.isolate(client.id);
  await service.clock.advance(5000);
  expect(client.health().verdict).toBe('unavailable');
});

test('instances that are left out, or have a cluster of their own', async () => {
  const service = new Service();
  const observer = new Observer(service);
  let list = ['host1:1', 'rejects:1'];
  const options = (name: string) => ({ anyReplicaCount: true, ...observer.named(name) });
  const [node] = await service.start(1, { ...options('a'), instances: () => list });
  await observer.finds([node], 'degraded INSTANCES_LEFT_OUT');
  await service.start(1, { ...options('b'), instances: () => ['host2:1'] });
  list = ['host1:1', 'host2:1'];
  await observer.finds([node], 'degraded TWO_CLUSTERS');
});

test('a store that fails for a quorum', async () => {
  const service = new LeasedService({ everyMs: 2000 });
  const observer = new Observer(service);
  const nodes = [] as Node[];
  const list = [] as string[];
  for (const name of 'abcde')
    nodes.push(...(await service.cluster(1, { voters: 3, ...observer.named(name) }, list)));
  await observer.finds(nodes, 'healthy');
  service.store.fault = 'down';
  await observer.finds(nodes, 'degraded LEASE_EXPIRED LEASE_FAILING');
  service.store.fault = null;
  service.store.gate = () => Promise.reject(new Error('no room'));
  await service.done(nodes[0]!.propose(1));
  await observer.finds(nodes, 'degraded CHECKPOINT_FAILING');
  service.store.gate = async () => {};
  await observer.finds(nodes, 'healthy');
});

test('a store with a journal that fails or loses its data, and a standby with listed peers', async () => {
  const service = new JournaledService();
  const observer = new Observer(service);
  const [node] = await service.cluster(1, observer.named('holder'));
  service.rejecting.add(node.address);
  const [standby] = await service.cluster(1, observer.named('standby'), [node.address]);
  await observer.finds([standby], 'healthy STANDBY');
  service.store.fault = 'down';
  node.propose(1).catch(() => {});
  await observer.finds([node], 'degraded JOURNAL_FAILING LEASE_EXPIRED LEASE_FAILING');
  Object.assign(service.store, { fault: null, lease: null });
  await observer.finds([node], 'degraded STORE_LOST_DATA');
});

test('instances that have answered from different states, until that is accepted', async () => {
  const service = new JournaledService();
  const observer = new Observer(service);
  const nodes = [] as Node[];
  const list = [] as string[];
  for (const fee of [1, 2]) {
    const machine = objectMachine({
      state: { sum: 0 },
      commands: { pay: state => (state.sum += fee) },
    });
    const options = { machine: machine as never, ...observer.named(`fee${fee}`) };
    nodes.push(...(await service.cluster(1, options, list)));
  }
  await observer.finds(nodes, 'healthy');
  await service.done(Promise.all(nodes.map(node => node.propose({ type: 'pay' } as never))));
  await observer.finds(nodes, 'degraded ANSWERS_DIFFERED');
  await service.done(nodes[0]!.repair({ keep: nodes[0]!.id }));
  await observer.finds(nodes, 'healthy');
});

test('a single instance that loses its lease, and its successor', async () => {
  const service = new LeasedService({ everyMs: 600_000 });
  const observer = new Observer(service);
  const [old] = await service.cluster(1, observer.named('old'));
  await service.done(old.lock('a', { ttlMs: 90_000 }));
  old.store.fault = 'down';
  await observer.finds([old], 'degraded JOURNAL_FAILING LEASE_EXPIRED LEASE_FAILING');
  service.store.dropJournalFromLease();
  const [next] = await service.cluster(1, observer.named('next'));
  await observer.finds([next], 'degraded LOCKS_DELAYED');
  await observer.finds([next], 'healthy');
});
