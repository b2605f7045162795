// The parts of a leader's resident memory: at the start, after the loads that precede the memory row of versus.ts, and
// when idle. Needs Linux and Go.
//
//   npm run bench -- memory

import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../test/support/process-wait.ts';
import { ProcessCluster } from '../test/support/processes.ts';
import { Contender } from './versus/contender.ts';
import { builtByGo } from './versus/go.ts';
import { mappedMegabytes, residentMegabytes } from './versus/process-usage.ts';
import { ROWS } from './versus/rows.ts';

const IDLE_SECONDS = 60;
const ANSWER_MS_MAX = 10_000;
const REPORTER = `import { getHeapStatistics } from 'node:v8';
  process.on('SIGUSR2', () => console.log('usage', getHeapStatistics().total_physical_size, process.memoryUsage().arrayBuffers))`;

const program = builtByGo(
  'bench-load',
  'bench/versus/load',
  'test/platforms/etcd-tools/clients/go',
);
await using cluster = await ProcessCluster.start({
  nodeFlags: () => ['--import', `data:text/javascript,${encodeURIComponent(REPORTER)}`],
});
const contender = new Contender(cluster, program, { keys: 20_000, seconds: 2 });
const columns = [await parts()];
for (const [name, row] of Object.entries(ROWS)) {
  if (name === 'memory') break;
  await row(contender, 0);
}
columns.push(await parts());
await pause(1000 * IDLE_SECONDS);
columns.push(await parts());

console.log(`| MB | at the start | after the load | ${IDLE_SECONDS} s later |\n|---|--:|--:|--:|`);
for (const part of Object.keys(columns[0]!))
  console.log(`| ${part} | ${columns.map(column => column[part]!.toFixed(0)).join(' | ')} |`);

async function parts(): Promise<Record<string, number>> {
  const leader = cluster.member(await cluster.leader());
  const from = leader.output().length;
  process.kill(leader.pid, 'SIGUSR2');
  const reported = () => /usage (\d+) (\d+)\n/.exec(leader.output().slice(from));
  const [, ...bytes] = await until('the leader reports its memory', reported, ANSWER_MS_MAX);
  const [heap = 0, buffers = 0] = bytes.map(count => Number(count) / 2 ** 20);
  const { anonymous, mapped } = residentMegabytes(leader.pid);
  const database = mappedMegabytes(leader.pid, cluster.directory);
  return {
    'pages of Node and its libraries': mapped - database,
    'pages of the database': database,
    "V8's heap": heap,
    'other anonymous memory': anonymous - heap,
    'all resident memory': anonymous + mapped,
    'allocated buffers, resident or not': buffers,
  };
}
