// This build beside another one, when V8 has optimized both. A few percent are less than the machine drifts within seconds, so
// a round keeps a cluster of each running, and they take turns of half a second.
//
//   npm run bench -- warm --peer OTHER/dist/node/index.js [--rounds 5] [--turns 12] [--only proposals|sqlite|drizzle]

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { pause } from '../test/support/process-wait.ts';
import { THIS_BUILD } from './peers/clusters.ts';
import { chosen, otherBuild, requireLinux, requirePackage } from './peers/set-up.ts';
import { DRIZZLE_ROWS } from './peers/sqlite/drizzle-rows.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { Testbed } from './peers/testbed.ts';
import type { Worker } from './peers/worker.ts';
import { type Figures, median, type Pair, positive, tableOf } from './versus/table.ts';

/** The callers are those of each node, beginning with the leader. */
type Load = readonly [title: string, call: string, callers: readonly number[]];
const LOADS: Record<'proposals' | 'sqlite' | 'drizzle', readonly Load[]> = {
  proposals: [
    ['proposals a second, 1,024 in flight', 'transfers', [1024]],
    ['proposals a second, 64 in flight', 'transfers', [64]],
    ['proposals a second, 1 in flight', 'transfers', [1]],
  ],
  sqlite: [
    ['SQLite transfers a second, 64 in flight', 'transfers', [64]],
    ['nine reads to one transfer, 64 in flight', 'mixed', [64]],
  ],
  drizzle: DRIZZLE_ROWS,
};
const TURN_SECONDS = 0.5;
const WARM_UP_SECONDS = 12;
/** The comparison of states finishes its pass, and makes another, before a cluster is idle. */
const REST_SECONDS = { before: 60, measured: 20 };

interface Cluster {
  /** The leader comes first. */
  readonly workers: readonly Worker[];
  readonly figures: Figures;
}
type Kind = keyof typeof LOADS;
type Times = Record<'count' | 'rate', number>;

const { values } = parseArgs({
  options: {
    peer: { type: 'string', default: '' },
    rounds: { type: 'string', default: '5' },
    turns: { type: 'string', default: '12' },
    only: { type: 'string', default: 'proposals,sqlite' },
  },
});
requireLinux();
const other = otherBuild(values.peer, []);
const rounds = positive('rounds', values.rounds);
const turns = positive('turns', values.turns);
const slicesMs: number[] = [];
let loadedCpuMs = 0;

for (const kind of chosen<Kind>('only', values.only, ['proposals', 'sqlite', 'drizzle'])) {
  if (kind === 'sqlite' && !existsSync(sqliteOf(other))) continue;
  if (kind === 'drizzle') requirePackage('drizzle-orm');
  const pairs: Pair[] = [];
  while (pairs.length < rounds) pairs.push(await round(kind, pairs.length));
  console.log(`\n${tableOf(values.peer, pairs)}`);
}
if (slicesMs.length > 0) {
  const share = (100 * slicesMs.reduce((sum, ms) => sum + ms)) / loadedCpuMs;
  const [usual, longest] = [median(slicesMs), Math.max(...slicesMs)].map(ms => ms.toFixed(1));
  console.log(
    `\nUnder load, ${slicesMs.length} slices of the comparison took ${share.toFixed(1)} % of the processor time: ${usual} ms in the median, and at most ${longest} ms.`,
  );
}

async function round(kind: Kind, number: number): Promise<Pair> {
  console.error(`${kind}: round ${number + 1} of ${rounds}`);
  await using ourTestbed = new Testbed();
  await using theirTestbed = new Testbed();
  const ours = await start(ourTestbed, THIS_BUILD, kind);
  const theirs = await start(theirTestbed, other, kind);
  const both = number % 2 === 0 ? [ours, theirs] : [theirs, ours];
  for (const load of LOADS[kind])
    for (const cluster of both) await run(cluster, load, WARM_UP_SECONDS / LOADS[kind].length);
  for (const load of LOADS[kind]) await takeTurns(both, load);
  if (kind === 'sqlite') await rest(both);
  return [ours.figures, theirs.figures];
}

async function start(testbed: Testbed, library: string, kind: Kind): Promise<Cluster> {
  const sqlite = kind === 'sqlite' ? sqliteOf(library) : undefined;
  const nodes = new SqliteNodes(testbed, kind === 'drizzle' ? 'drizzle-kontiki' : 'other-build', {
    library,
    sqlite,
  });
  const leader = nodes.workers.get(await nodes.startAll())!;
  if (kind === 'drizzle') await leader.call('setUp');
  return { workers: [...new Set([leader, ...nodes.workers.values()])], figures: {} };
}

async function run({ workers }: Cluster, [, call, callers]: Load, seconds: number): Promise<Times> {
  const times = await Promise.all(
    callers.map((callers, i) => workers[i]!.call<Times>(call, { callers, seconds })),
  );
  return times.reduce((a, b) => ({ count: a.count + b.count, rate: a.rate + b.rate }));
}

async function takeTurns(both: readonly Cluster[], load: Load): Promise<void> {
  const sums = both.map(cluster => ({ cluster, count: 0, seconds: 0, cpuMs: 0 }));
  for (let turn = 0; turn < turns; turn++) {
    for (const sum of turn % 2 === 0 ? sums : sums.toReversed()) {
      const { cluster } = sum;
      await slicesOf(cluster);
      const before = await cpuMsOf(cluster);
      const { count, rate } = await run(cluster, load, TURN_SECONDS);
      // The followers apply the last commands, and SQLite commits.
      await pause(50);
      const cpuMs = (await cpuMsOf(cluster)) - before;
      const slices = await slicesOf(cluster);
      slicesMs.push(...slices);
      if (slices.length > 0) loadedCpuMs += cpuMs;
      sum.count += count;
      sum.seconds += count / rate;
      sum.cpuMs += cpuMs;
    }
  }
  const [title] = load;
  for (const { cluster, count, seconds, cpuMs } of sums)
    cluster.figures[title] = { value: count / seconds, cpuUs: (1000 * cpuMs) / count };
}

async function rest(both: readonly Cluster[]): Promise<void> {
  await pause(1000 * REST_SECONDS.before);
  const before = await Promise.all(both.map(cpuMsOf));
  await pause(1000 * REST_SECONDS.measured);
  for (const [i, cluster] of both.entries()) {
    const value = ((await cpuMsOf(cluster)) - before[i]!) / (10 * REST_SECONDS.measured);
    cluster.figures['SQLite at rest, % of a core'] = { value, isLessBetter: true };
  }
}

async function cpuMsOf({ workers }: Cluster): Promise<number> {
  const all = await Promise.all(workers.map(worker => worker.call<number>('cpuMs')));
  return all.reduce((sum, ms) => sum + ms);
}

async function slicesOf({ workers }: Cluster): Promise<number[]> {
  return (await Promise.all(workers.map(worker => worker.call<number[]>('slicesMs')))).flat();
}

function sqliteOf(library: string): string {
  return join(library, '../../sqlite/index.js');
}
