// The database's share of a web request, on three replicas behind a load balancer: replicated SQLite beside PostgreSQL
// with two standbys and quorum commit, and optionally beside another build. The machine's speed drifts, so a round keeps
// all systems running, and they take short turns.
//
//   npm run bench -- web [--rounds 3] [--seconds 12] [--rate 40] [--only busy] [--peer OTHER/dist/node/index.js]

import { parseArgs } from 'node:util';
import { seededRandom } from '../src/verify/testing/virtual-clock.ts';
import { THIS_BUILD } from './peers/clusters.ts';
import { requirePostgres, startPostgres } from './peers/servers.ts';
import { chosen, otherBuild, requireLinux, requireNode, requirePackage } from './peers/set-up.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { quorumOf } from './peers/sqlite/postgres-quorum.ts';
import { Testbed } from './peers/testbed.ts';
import type { Worker } from './peers/worker.ts';
import { describeMachine, type Figures, type Pair, positive, tableOf } from './versus/table.ts';

const LOADS = {
  'without a scope': {},
  'without a scope, busy': { renderMs: 10 },
  'in a scope': { usesScope: true },
  'in a scope, busy': { usesScope: true, renderMs: 10 },
  'Drizzle without a scope': { usesDrizzle: true },
  'Drizzle in a scope': { usesDrizzle: true, usesScope: true },
  'Drizzle in a scope, busy': { usesDrizzle: true, usesScope: true, renderMs: 10 },
};
const SHARES = { median: 0.5, '95th percentile': 0.95 };
const TURN_SECONDS = 2;
const WARM_UP = { seconds: 6, rate: 100 };

type Start = (testbed: Testbed) => Promise<Worker[]>;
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
    only: { type: 'string', default: 'idle,busy' },
    peer: { type: 'string' },
  },
});
requireLinux();
requireNode('24.16', 'kontiki/sqlite');
const seconds = positive('seconds', values.seconds);
const rate = positive('rate', values.rate);
const rounds = positive('rounds', values.rounds);
const only = chosen('only', values.only, ['idle', 'busy']);
const loads = Object.entries(LOADS).filter(([, load]) =>
  only.includes('renderMs' in load ? 'busy' : 'idle'),
);
const others = values.peer === undefined ? [] : [otherBuild(values.peer, ['left out'])];
console.log(`${requirePostgres()}, ${requirePackage('pg')}, ${requirePackage('drizzle-orm')}`);
console.log(describeMachine());
const onBuild =
  (library: string): Start =>
  testbed =>
    kontiki(testbed, library);
const starts = [postgres, onBuild(THIS_BUILD), ...others.map(onBuild)];
const random = seededRandom(1);
const results: Figures[][] = [];
while (results.length < rounds) {
  console.error(`round ${results.length + 1} of ${rounds}`);
  results.push(await round());
}
const beside = (peer: number) => results.map((figures): Pair => [figures[1]!, figures[peer]!]);
console.log(`\n${tableOf('PostgreSQL', beside(0))}`);
if (others.length > 0) console.log(`\n${tableOf('other build', beside(2))}`);

async function kontiki(testbed: Testbed, library: string): Promise<Worker[]> {
  const nodes = new SqliteNodes(testbed, 'web-kontiki', { library });
  await nodes.startAll();
  return [...nodes.workers.values()];
}

async function postgres(testbed: Testbed): Promise<Worker[]> {
  const connection = await startPostgres(testbed);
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
  const systems: Worker[][] = [];
  for (const start of starts) systems.push(await start(testbeds.use(new Testbed())));
  for (const [replica] of systems) await replica!.call('setUp');
  for (const load of [LOADS['Drizzle in a scope'], LOADS['without a scope']])
    await takeTurns(systems, load, WARM_UP);
  const figures = systems.map((): Figures => ({}));
  for (const [title, load] of loads)
    for (const [i, served] of (await takeTurns(systems, load, { seconds, rate })).entries())
      Object.assign(figures[i]!, figuresOf(title, served));
  return figures;
}

/** A tail depends most on the bursts among the arrivals, so all systems get the same requests at the same times. */
async function takeTurns(
  systems: readonly Worker[][],
  load: object,
  { seconds, rate }: typeof WARM_UP,
): Promise<Times[][]> {
  const sides = systems.map(replicas => ({ replicas, served: [] as Times[] }));
  const turns = Math.ceil(seconds / TURN_SECONDS);
  for (let turn = 0; turn < turns; turn++) {
    const arrivals = systems[0]!.map(() => arrivalsOf(seconds / turns, rate));
    const serve = (replica: Worker, i: number) => replica.call<Times>('serve', arrivals[i], load);
    for (const { replicas, served } of orderOf(sides, turn))
      served.push(...(await Promise.all(replicas.map(serve))));
  }
  return sides.map(({ served }) => served);
}

/** A system's place in the order can change its speed, so six turns give each system every place equally often. */
function orderOf<T>(sides: readonly T[], turn: number): T[] {
  const rotated = sides.map((_, i) => sides[(i + (turn >> 1)) % sides.length]!);
  return turn % 2 === 0 ? rotated : rotated.toReversed();
}

function figuresOf(title: string, served: readonly Times[]): Figures {
  const figures: Figures = {};
  for (const kind of Object.keys(served[0]!)) {
    const times = served.flatMap(own => own[kind]!).sort((a, b) => a - b);
    for (const [name, share] of Object.entries(SHARES))
      figures[`${kind}, ${title}: ${name}, ms`] = {
        value: times[Math.floor(share * times.length)] ?? Number.NaN,
        isLessBetter: true,
      };
  }
  return figures;
}
