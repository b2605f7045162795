// The database's share of a web request, on three replicas behind a load balancer: replicated SQLite beside PostgreSQL
// with two standbys and quorum commit, and optionally beside another build, in paired rounds.
//
//   npm run bench -- web [--rounds 3] [--seconds 8] [--rate 40] [--only busy] [--peer OTHER/dist/node/index.js]

import { parseArgs } from 'node:util';
import { seededRandom } from '../src/verify/testing/virtual-clock.ts';
import { THIS_BUILD } from './peers/clusters.ts';
import { requirePostgres, startPostgres } from './peers/servers.ts';
import { chosen, otherBuild, requireLinux, requireNode, requirePackage } from './peers/set-up.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { quorumOf } from './peers/sqlite/postgres-quorum.ts';
import { Testbed } from './peers/testbed.ts';
import type { Worker } from './peers/worker.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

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

type Start = (testbed: Testbed) => Promise<Worker[]>;
interface Arrival {
  readonly atMs: number;
  readonly kind: 'page' | 'insert' | 'transaction';
}

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '8' },
    rate: { type: 'string', default: '40' },
    only: { type: 'string', default: 'idle,busy' },
    peer: { type: 'string' },
  },
});
requireLinux();
requireNode('24.16', 'kontiki/sqlite');
const [seconds, rate] = [positive('seconds', values.seconds), positive('rate', values.rate)];
const only = chosen('only', values.only, ['idle', 'busy']);
const loads = Object.entries(LOADS).filter(([, load]) =>
  only.includes('renderMs' in load ? 'busy' : 'idle'),
);
const others = values.peer === undefined ? [] : [otherBuild(values.peer, ['left out'])];
console.log(`${requirePostgres()}, ${requirePackage('pg')}, ${requirePackage('drizzle-orm')}`);
const onBuild = (library: string) => side(testbed => kontiki(testbed, library));
const results = await pairedRounds(positive('rounds', values.rounds), [
  onBuild(THIS_BUILD),
  side(postgres),
  ...others.map(onBuild),
]);
for (const [i, rounds] of results.entries())
  console.log(`\n${tableOf(i === 0 ? 'PostgreSQL' : 'other build', rounds)}`);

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

/** A tail depends most on the bursts among the arrivals, so all systems get the same requests at the same times in a round. */
function side(start: Start): () => Promise<Figures> {
  const random = seededRandom(1);
  return () => measure(start, random);
}

function arrivalsOf(random: () => number, seconds: number, rate: number): Arrival[] {
  const gapMs = () => (-1000 * Math.log(1 - random())) / rate;
  const arrivals: Arrival[] = [];
  for (let atMs = gapMs(); atMs < 1000 * seconds; atMs += gapMs()) {
    const share = random();
    arrivals.push({ atMs, kind: share < 0.8 ? 'page' : share < 0.95 ? 'insert' : 'transaction' });
  }
  return arrivals;
}

async function measure(start: Start, random: () => number): Promise<Figures> {
  await using testbed = new Testbed();
  const replicas = await start(testbed);
  const serve = (load: object, seconds: number, rate: number) =>
    Promise.all(
      replicas.map(one =>
        one.call<Record<string, number[]>>('serve', arrivalsOf(random, seconds, rate), load),
      ),
    );
  await replicas[0]!.call('setUp');
  for (const load of [LOADS['Drizzle in a scope'], LOADS['without a scope']])
    await serve(load, 3, 100);
  const figures: Figures = {};
  for (const [title, load] of loads) {
    const served = await serve(load, seconds, rate);
    for (const kind of Object.keys(served[0]!)) {
      const times = served.flatMap(own => own[kind]!).sort((a, b) => a - b);
      for (const [name, share] of Object.entries(SHARES))
        figures[`${kind}, ${title}: ${name}, ms`] = {
          value: times[Math.floor(share * times.length)] ?? Number.NaN,
          isLessBetter: true,
        };
    }
  }
  return figures;
}
