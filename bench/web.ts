// The database's share of a web request, on three replicas behind a load balancer: replicated SQLite beside PostgreSQL
// with two standbys and quorum commit, and optionally beside another build. The machine's speed drifts, so a round keeps
// all systems running, and they take short turns. One cluster has the defaults, and one `leaseReads: true`.
// `--without-thread` adds nodes with `thread: false`, and `--apart` makes each round trip take 2 ms. `--match` chooses
// loads by a regular expression for their titles. The last table has the main ratios of the loads without a scope.
//
//   npm run bench -- web [--rounds 3] [--seconds 12] [--rate 40] [--warm-up 6] [--only idle,busy,rates] [--match TITLE]
//                        [--without-thread] [--apart] [--peer OTHER/dist/node/index.js]

import { parseArgs } from 'node:util';
import { seededRandom } from '../src/verify/testing/virtual-clock.ts';
import { THIS_BUILD } from './peers/clusters.ts';
import { DIRECT, delayedRoute, type Route } from './peers/routes.ts';
import { requirePostgres, startPostgres } from './peers/servers.ts';
import { chosen, otherBuild, requireLinux, requirePackage } from './peers/set-up.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { quorumOf } from './peers/sqlite/postgres-quorum.ts';
import { Testbed } from './peers/testbed.ts';
import type { Worker } from './peers/worker.ts';
import {
  describeMachine,
  type Figure,
  type Figures,
  median,
  type Pair,
  positive,
  rowsOf,
  tableOf,
} from './versus/table.ts';

const LOADS: Record<string, Load> = {
  'without a scope': {},
  'without a scope, busy': { renderMs: 10 },
  'in a scope': { usesScope: true },
  'in a scope, busy': { usesScope: true, renderMs: 10 },
  'in a scope, 60 % busy': { usesScope: true, renderMs: 10, rate: 60 },
  'Drizzle without a scope': { usesDrizzle: true },
  'Drizzle in a scope': { usesDrizzle: true, usesScope: true },
  'Drizzle in a scope, busy': { usesDrizzle: true, usesScope: true, renderMs: 10 },
};
/** The request, and its callers on each replica. Kontiki's leader comes first. */
const RATES: Record<string, readonly [request: string, callers: readonly number[]]> = {
  'transactions, 64 callers on one replica': ['transaction', [64]],
  'transactions, 64 callers on three replicas': ['transaction', [22, 21, 21]],
  'transactions with an `await` of 2 ms, 64 callers': ['waitingTransaction', [22, 21, 21]],
  'point reads, 64 callers on three replicas': ['read', [22, 21, 21]],
};
const SUMMARY_LOADS = ['without a scope', 'without a scope, busy'];
const SUMMARY_ROWS = [
  ['all requests, with the defaults', 'this build', 'all requests'],
  ['all requests, with `leaseReads: true`', 'leaseReads', 'all requests'],
  ['one insert, with the defaults', 'this build', 'insert'],
] as const;
const TURN_SECONDS = 2;
const WARM_UP_RATE = 100;

interface Load {
  readonly usesScope?: boolean;
  readonly usesDrizzle?: boolean;
  readonly renderMs?: number;
  /** Requests a second at each replica. Default: `--rate`. */
  readonly rate?: number;
}
interface NodeSettings {
  readonly library: string;
  readonly thread?: boolean;
  readonly leaseReads?: boolean;
}
interface System {
  readonly testbed: Testbed;
  readonly replicas: readonly Worker[];
}
interface Side extends System {
  readonly served: Times[];
  cpuSeconds: number;
}
type Counts = Record<'count' | 'rate', number>;
type Start = (testbed: Testbed, route: Route) => Promise<Worker[]>;
type Times = Record<string, number[]>;
interface Arrival {
  readonly atMs: number;
  readonly kind: 'page' | 'insert' | 'transaction';
}

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '12' },
    rate: { type: 'string', default: '40' },
    only: { type: 'string', default: 'idle,busy,rates' },
    'warm-up': { type: 'string', default: '6' },
    match: { type: 'string', default: '' },
    'without-thread': { type: 'boolean' },
    apart: { type: 'boolean' },
    peer: { type: 'string' },
  },
});
requireLinux();
const seconds = positive('seconds', values.seconds);
const rate = positive('rate', values.rate);
const rounds = positive('rounds', values.rounds);
const warmUpSeconds = positive('warm-up', values['warm-up']);
const only = chosen('only', values.only, ['idle', 'busy', 'rates']);
const match = new RegExp(values.match);
const loads = Object.entries(LOADS).filter(
  ([title, load]) => only.includes('renderMs' in load ? 'busy' : 'idle') && match.test(title),
);
const rates = Object.entries(RATES).filter(
  ([title]) => only.includes('rates') && match.test(title),
);
const starts = new Map<string, Start>([
  ['PostgreSQL', postgres],
  ['this build', kontiki({ library: THIS_BUILD })],
  ['leaseReads', kontiki({ library: THIS_BUILD, leaseReads: true })],
]);
if (values.peer !== undefined)
  starts.set('other build', kontiki({ library: otherBuild(values.peer, ['left out']) }));
if (values['without-thread'])
  starts.set('no thread', kontiki({ library: THIS_BUILD, thread: false }));
console.log(`${requirePostgres()}, ${requirePackage('pg')}, ${requirePackage('drizzle-orm')}`);
console.log(describeMachine());
const random = seededRandom(1);
const results: Figures[][] = [];
while (results.length < rounds) {
  console.error(`round ${results.length + 1} of ${rounds}`);
  results.push(await round());
}
printTable('this build', 'PostgreSQL');
printTable('leaseReads', 'PostgreSQL');
printTable('this build', 'other build');
for (const peer of ['PostgreSQL', 'this build']) printTable('no thread', peer);
printSummary();

function pairsOf(ours: string, peer: string): Pair[] {
  const names = [...starts.keys()];
  return results.map(figures => [figures[names.indexOf(ours)]!, figures[names.indexOf(peer)]!]);
}

function printSummary(): void {
  if (!SUMMARY_LOADS.some(title => loads.some(([measured]) => measured === title))) return;
  console.log("\n| mean time over PostgreSQL's | idle | busy |\n|---|--:|--:|");
  for (const [label, system, request] of SUMMARY_ROWS) {
    const rows = new Map(rowsOf(pairsOf(system, 'PostgreSQL')));
    const cells = SUMMARY_LOADS.map(load => {
      const ratios = rows.get(`${request}, ${load}: mean, ms`)?.map(([a, b]) => a.value / b.value);
      return ratios === undefined ? '' : median(ratios).toFixed(2);
    });
    console.log(`| ${label} | ${cells.join(' | ')} |`);
  }
}

function printTable(ours: string, peer: string): void {
  if (!starts.has(ours) || !starts.has(peer)) return;
  console.log(`\nKontiki is ${ours}:\n\n${tableOf(peer, pairsOf(ours, peer))}`);
}

function kontiki(options: NodeSettings): Start {
  return async (testbed, route) => {
    const nodes = new SqliteNodes(testbed, 'web-kontiki', options, route);
    const leader = nodes.workers.get(await nodes.startAll())!;
    return [...new Set([leader, ...nodes.workers.values()])];
  };
}

async function postgres(testbed: Testbed, route: Route): Promise<Worker[]> {
  const primary = await startPostgres(testbed);
  const connection = { ...primary, port: await route(primary.port) };
  await (await quorumOf(testbed, connection, 1)).call('setUp');
  return Promise.all(
    [1, 2, 3].map(() => testbed.startWorker('./sqlite/web-postgres.mjs', { connection })),
  );
}

function arrivalsOf(seconds: number, rate: number): Arrival[] {
  const gapMs = () => (-1000 * Math.log(1 - random())) / rate;
  const arrivals: Arrival[] = [];
  for (let atMs = gapMs(); atMs < 1000 * seconds; atMs += gapMs()) {
    const share = random();
    arrivals.push({ atMs, kind: share < 0.8 ? 'page' : share < 0.95 ? 'insert' : 'transaction' });
  }
  return arrivals;
}

async function round(): Promise<Figures[]> {
  await using testbeds = new AsyncDisposableStack();
  const route = values.apart ? await delayedRoute(testbeds.use(new Testbed())) : DIRECT;
  const systems: System[] = [];
  for (const start of starts.values()) {
    const testbed = testbeds.use(new Testbed());
    systems.push({ testbed, replicas: await start(testbed, route) });
  }
  for (const { replicas } of systems) await replicas[0]!.call('setUp');
  if (loads.some(([, load]) => load.usesDrizzle))
    await serve(systems, { usesDrizzle: true, usesScope: true, rate: WARM_UP_RATE }, warmUpSeconds);
  await serve(systems, { rate: WARM_UP_RATE }, warmUpSeconds);
  const figures = systems.map((): Figures => ({}));
  for (const [title, load] of loads)
    for (const [i, side] of (await serve(systems, load, seconds)).entries())
      Object.assign(figures[i]!, figuresOf(title, side));
  for (const [title, [request, callers]] of rates)
    for (const system of orderOf(systems, results.length))
      figures[systems.indexOf(system)]![`${title}: calls a second`] = await saturate(
        system,
        request,
        callers,
      );
  return figures;
}

/** A tail depends most on the bursts among the arrivals, so all systems get the same requests at the same times. */
async function serve(systems: readonly System[], load: Load, seconds: number): Promise<Side[]> {
  const sides = systems.map((system): Side => ({ ...system, served: [], cpuSeconds: 0 }));
  const turns = Math.ceil(seconds / TURN_SECONDS);
  for (let turn = 0; turn < turns; turn++) {
    const arrivals = systems[0]!.replicas.map(() => arrivalsOf(seconds / turns, load.rate ?? rate));
    const call = (replica: Worker, i: number) => replica.call<Times>('serve', arrivals[i], load);
    for (const side of orderOf(sides, turn)) {
      const before = side.testbed.cpuSeconds();
      side.served.push(...(await Promise.all(side.replicas.map(call))));
      side.cpuSeconds += side.testbed.cpuSeconds() - before;
    }
  }
  return sides;
}

async function saturate(
  { testbed, replicas }: System,
  request: string,
  callers: readonly number[],
): Promise<Figure> {
  const before = testbed.cpuSeconds();
  const counts = await Promise.all(
    callers.map((callers, i) =>
      replicas[i]!.call<Counts>('saturate', request, { callers, seconds: TURN_SECONDS }),
    ),
  );
  const total = (field: keyof Counts) => counts.reduce((sum, one) => sum + one[field], 0);
  return { value: total('rate'), cpuUs: (1e6 * (testbed.cpuSeconds() - before)) / total('count') };
}

/** A system's place in the order can change its speed, so six turns give each system every place equally often. */
function orderOf<T>(sides: readonly T[], turn: number): T[] {
  const rotated = sides.map((_, i) => sides[(i + (turn >> 1)) % sides.length]!);
  return turn % 2 === 0 ? rotated : rotated.toReversed();
}

/** There is no median, because on a busy replica it jumps by a whole rendering from one round to the next. */
function figuresOf(title: string, { served, cpuSeconds }: Side): Figures {
  const timesOf = (kind: string): number[] => served.flatMap(own => own[kind]!);
  const kinds = Object.keys(served[0]!);
  const all = kinds.flatMap(timesOf);
  const common = { isLessBetter: true, cpuUs: (1e6 * cpuSeconds) / all.length };
  const figures: Figures = {};
  for (const [kind, times] of [
    ['all requests', all],
    ...kinds.map(one => [one, timesOf(one)] as const),
  ] as const) {
    const mean = times.reduce((sum, ms) => sum + ms, 0) / times.length;
    const slow = times.toSorted((a, b) => a - b)[Math.floor(0.95 * times.length)] ?? Number.NaN;
    figures[`${kind}, ${title}: mean, ms`] = { ...common, value: mean };
    figures[`${kind}, ${title}: 95th percentile, ms`] = { ...common, value: slow };
  }
  return figures;
}
