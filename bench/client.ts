// `npm run bench -- client [--rounds 5] [--etcd PROGRAM]`: the client's package and its adapter beside npm's etcd3
// and Go's client. Each is a process of its own against the same member of etcd; they take turns, and medians count.

import { execFileSync, spawnSync } from 'node:child_process';
import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { EtcdClient } from '../src/etcd/client/index.ts';
import { ProcessCluster } from '../test/support/processes.ts';

const LOAD = { calls: 10_000, callers: 64, watches: 200, events: 1000 };
const ROUND_MS_MAX = 300_000;
const ROWS = {
  puts: `puts a second, ${LOAD.callers} at once`,
  gets: `gets a second, ${LOAD.callers} at once`,
  events: `events a second, ${LOAD.watches} watches catching up`,
  medianUs: 'one get, median, µs',
  p99Us: 'one get, 99th percentile, µs',
  cpuUs: 'processor time a call, µs',
  memoryMb: 'peak memory of the process, MB',
  loadMs: 'time to load, ms',
};

type Figures = Record<string, number>;

const root = join(import.meta.dirname, '..');
const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '5' }, etcd: { type: 'string', default: 'etcd' } },
});

/** The command of each client's worker. */
function workers(): Record<string, string[]> {
  execFileSync(process.execPath, [join(root, 'scripts/client-package.mjs')]);
  const node = (path: string) => [process.execPath, join(root, 'bench/client/worker.mjs'), path];
  const dist = join(root, 'packages/client/dist');
  return {
    'kontiki-client': node(join(dist, 'index.js')),
    'its adapter': node(join(dist, 'etcd3.js')),
    etcd3: node('etcd3'),
    ...goWorker(),
  };
}

function goWorker(): Record<string, string[]> {
  const program = join(root, 'node_modules/.cache/bench-client');
  const args = ['build', '-o', program, join(root, 'bench/client/main.go')];
  const { status } = spawnSync('go', args, {
    cwd: join(root, 'test/platforms/etcd-tools/clients/go'),
    stdio: 'inherit',
  });
  if (status === 0) return { Go: [program] };
  console.error("Go's client is left out: go is missing, or can't build it.");
  return {};
}

/** Each worker gets a store without history but for the events that its watches read. */
async function round(client: EtcdClient, [program, ...args]: string[]): Promise<Figures> {
  const { revision } = (await client.put('start', '')).header!;
  await client.compact(revision, { physical: true });
  await Promise.all(
    Array.from({ length: LOAD.events }, (_, i) => client.put(`events/${i}`, 'v'.repeat(256))),
  );
  const load = [client.endpoints[0], ...Object.values(LOAD), revision + 1].map(String);
  return JSON.parse(
    execFileSync(program!, [...args, ...load], { encoding: 'utf8', timeout: ROUND_MS_MAX }),
  );
}

function median(rounds: readonly Figures[], row: string): string {
  const middle = rounds.map(figures => figures[row] ?? 0).sort((a, b) => a - b)[rounds.length >> 1];
  return middle ? Math.round(Number(middle.toPrecision(3))).toLocaleString('en') : '';
}

if (!(Number(values.rounds) >= 1)) throw new Error('--rounds is a number from 1 on');
const results = Object.entries(workers()).map(([name, command]) => ({
  name,
  command,
  rounds: [] as Figures[],
}));
await using server = await ProcessCluster.start({ size: 1, command: [values.etcd] });
await using client = new EtcdClient({ endpoints: server.endpoints, deadlineMs: 60_000 });
for (let number = 1; number <= Number(values.rounds); number++) {
  console.error(`round ${number} of ${values.rounds}`);
  for (const { command, rounds } of results) rounds.push(await round(client, command));
}
const { version } = await client.status();
console.log(
  `etcd ${version}, Node ${process.version}, ${cpus().length} cores of ${cpus()[0]?.model}, load ${loadavg()[0]}\n`,
);
console.log(
  `| | ${results.map(({ name }) => name).join(' | ')} |\n|---|${'--:|'.repeat(results.length)}`,
);
for (const [row, title] of Object.entries(ROWS)) {
  console.log(`| ${title} | ${results.map(({ rounds }) => median(rounds, row)).join(' | ')} |`);
}
