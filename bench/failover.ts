// The pause that callers notice when one process fails, with the default timeouts. Needs a Node with node:sqlite.
//
//   npm run bench -- failover [--rounds 5] [--setups three,five,tls] [--rows sqlite,hidden,instances,server,etcd] [--etcd PROGRAM]

import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Authority } from '../test/support/certificates.ts';
import { freePorts } from '../test/support/process-ports.ts';
import { Relay } from '../test/support/process-relay.ts';
import { until } from '../test/support/process-wait.ts';
import { ProcessCluster } from '../test/support/processes.ts';
import { type Role, workerWith } from './peers/clusters.ts';
import { chosen, programVersion } from './peers/set-up.ts';
import { Testbed } from './peers/testbed.ts';
import type { Worker } from './peers/worker.ts';
import { failOver } from './versus/contender.ts';
import { positive } from './versus/table.ts';

interface Fault {
  readonly role: Role;
  /** Tasks of the victim, before the measurement begins. */
  readonly before?: readonly string[];
  readonly freezes?: boolean;
}

const SETUPS = {
  three: { title: '3 nodes', size: 3, hasTls: false },
  five: { title: '5 nodes', size: 5, hasTls: false },
  tls: { title: '3 nodes, TLS', size: 3, hasTls: true },
};
type Setup = (typeof SETUPS)['three'];

const SQLITE_FAULTS: Record<string, Fault> = {
  'SQLite: the leader crashes': { role: 'leader' },
  'a follower crashes in a transaction': { role: 'follower', before: ['transact'] },
  'the leader crashes in a transaction': { role: 'leader', before: ['transact'] },
  'the leader freezes in a transaction': { role: 'leader', before: ['transact'], freezes: true },
  'a migrating node is killed': { role: 'follower', before: ['migrate'] },
  'a migrating node is closed, from its end': { role: 'follower', before: ['migrate', 'close'] },
};
/** The load runs for this long before and after a fault. Calls that are in progress by then are awaited. */
const BEFORE_MS = 500;
const AFTER_MS = 250;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    setups: { type: 'string', default: 'three,five,tls' },
    rows: { type: 'string', default: 'sqlite,hidden,instances,server,etcd' },
    etcd: { type: 'string', default: 'etcd' },
  },
});
const rounds = positive('rounds', values.rounds);
const setups = chosen('setups', values.setups, ['three', 'five', 'tls']).map(name => SETUPS[name]);
const rows = chosen('rows', values.rows, ['sqlite', 'hidden', 'instances', 'server', 'etcd']);
const etcd = rows.includes('etcd') && `etcd ${programVersion(values.etcd, 'etcd-server')}`;
const table = new Map<string, string[]>();

for (const setup of setups) {
  if (rows.includes('sqlite')) await measureLibrary(setup, true, SQLITE_FAULTS);
  if (rows.includes('hidden')) await measureBehindProxies(setup);
  if (rows.includes('instances'))
    await measureLibrary(setup, false, { 'without disks: the leader crashes': { role: 'leader' } });
  if (rows.includes('server')) await measureServers(setup, 'server');
  if (etcd) await measureServers(setup, etcd, [values.etcd]);
}
console.log(
  `| ms, median / worst of ${rounds} | ${setups.map(({ title }) => title).join(' | ')} |`,
);
console.log(`|---|${'--:|'.repeat(setups.length)}`);
for (const [title, cells] of table) console.log(`| ${title} | ${cells.join(' | ')} |`);

async function addCell(title: string, round: () => Promise<{ ms: number; failed: number }>) {
  const results = [];
  for (let i = 0; i < rounds; i++) results.push(await round());
  const times = results.map(({ ms }) => Math.round(ms)).sort((a, b) => a - b);
  const failed = results.reduce((sum, one) => sum + one.failed, 0);
  const figures = [times[rounds >> 1]!, times.at(-1)!].map(ms => ms.toLocaleString('en'));
  const cell = figures.join(' / ') + (failed > 0 ? ` (${failed} failed)` : '');
  table.set(title, [...(table.get(title) ?? []), cell]);
  console.error(`${title}: ${cell}`);
}

function certificatesIn(directory: string) {
  const authority = new Authority(directory);
  return { ...authority.issue('node', ['127.0.0.1']), caFile: authority.certFile };
}

async function measureLibrary(
  { size, hasTls }: Setup,
  hasDisks: boolean,
  faults: Record<string, Fault>,
) {
  await using testbed = new Testbed();
  const { directory } = testbed;
  const peers = (await freePorts(size)).map(port => `127.0.0.1:${port}`);
  const tls = hasTls && { tls: certificatesIn(directory) };
  const start = (i: number) => {
    const state = hasDisks
      ? { dataDir: join(directory, `${i}`) }
      : { store: directory, voters: size };
    return testbed.startWorker('./failover.mjs', { peers, address: peers[i], ...state, ...tls });
  };
  const workers = await Promise.all(peers.map((_, i) => start(i)));
  const isSettled = async () => (await callAll(workers, 'isSettled', size)).every(Boolean);
  for (const [title, { role, before = [], freezes }] of Object.entries(faults)) {
    await addCell(title, async () => {
      await until('all nodes vote and are connected', isSettled, 60_000);
      await pause(BEFORE_MS);
      const victim = await workerWith(role, workers);
      const survivors = workers.filter(worker => worker !== victim);
      for (const task of before) await victim.call(task);
      const fault = () => process.kill(victim.pid, freezes ? 'SIGSTOP' : 'SIGKILL');
      const seen = await observe(survivors, fault).finally(() => victim.stop('SIGKILL'));
      const at = workers.indexOf(victim);
      workers[at] = await start(at);
      return seen;
    });
  }
}

/** The peers reach each node through a proxy on loopback, so no dial to a crashed node is refused. */
async function measureBehindProxies({ size, hasTls }: Setup) {
  await using testbed = new Testbed();
  using cleanUp = new DisposableStack();
  const listens = (await freePorts(size)).map(port => `127.0.0.1:${port}`);
  const proxies = await Promise.all(listens.map(listen => Relay.to(listen)));
  for (const proxy of proxies) cleanUp.defer(() => proxy.close());
  const peers = Object.fromEntries(proxies.map(({ endpoint }, i) => [i + 1, endpoint]));
  const tls = hasTls && { tls: certificatesIn(testbed.directory) };
  const start = (i: number) =>
    testbed.startWorker('./failover.mjs', {
      id: i + 1,
      peers,
      dataDir: join(testbed.directory, `${i}`),
      link: { listen: listens[i], ...tls },
    });
  const workers = await Promise.all(listens.map((_, i) => start(i)));
  const settle = async () => {
    const isSettled = async () => (await callAll(workers, 'isSettled', size)).every(Boolean);
    await until('all nodes vote and are connected', isSettled, 60_000);
    await pause(BEFORE_MS);
  };
  for (const vanishes of [false, true]) {
    const title = vanishes ? 'and its address vanishes' : 'behind a proxy';
    await addCell(`SQLite: the leader crashes ${title}`, async () => {
      await settle();
      const victim = await workerWith('leader', workers);
      const at = workers.indexOf(victim);
      proxies[at]!.isSilent = vanishes;
      const survivors = workers.filter(worker => worker !== victim);
      const seen = await observe(survivors, () => process.kill(victim.pid, 'SIGKILL'));
      await victim.stop('SIGKILL');
      proxies[at]!.isSilent = false;
      workers[at] = await start(at);
      return seen;
    });
  }
  await settle();
  const newestTerm = async () => Math.max(...(await callAll<number>(workers, 'term')));
  const term = await newestTerm();
  await addCell('all proxies are reloaded', async () => {
    await settle();
    return observe(workers, () => {
      for (const proxy of proxies) proxy.cut();
    });
  });
  const elections = 'elections in those reloads';
  table.set(elections, [...(table.get(elections) ?? []), `${(await newestTerm()) - term}`]);
}

/** Resolves to the longest call of these workers around the fault, and the number of their failed calls. */
async function observe(workers: readonly Worker[], fault: () => void) {
  await callAll(workers, 'begin');
  fault();
  await pause(AFTER_MS);
  const seen = await callAll<{ ms: number; failed: number }>(workers, 'end');
  const failed = seen.reduce((sum, one) => sum + one.failed, 0);
  return { ms: Math.max(...seen.map(({ ms }) => ms)), failed };
}

function callAll<T>(workers: readonly Worker[], task: string, ...args: unknown[]): Promise<T[]> {
  return Promise.all(workers.map(worker => worker.call<T>(task, ...args)));
}

async function measureServers({ size, hasTls }: Setup, name: string, command?: string[]) {
  await using testbed = new Testbed();
  const tls = hasTls && certificatesIn(testbed.directory);
  await using cluster = await ProcessCluster.start({
    size,
    ...(command && { command }),
    ...(tls && {
      peerScheme: 'https',
      flags: [
        `--peer-cert-file=${tls.certFile}`,
        `--peer-key-file=${tls.keyFile}`,
        `--peer-trusted-ca-file=${tls.caFile}`,
        '--peer-client-cert-auth',
      ],
    }),
  });
  await addCell(`${name}: from the leader's crash to the next put`, async () => {
    await pause(BEFORE_MS);
    const ms = await failOver(cluster);
    await cluster.restart(cluster.members.findIndex(({ isRunning }) => !isRunning));
    return { ms, failed: 0 };
  });
}
