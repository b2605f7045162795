// node.lock() beside Redlock, PostgreSQL's advisory locks and etcd's lock, in paired rounds. V8 needs many seconds
// to optimize several processes on few cores, so all systems start and warm up once, and are idle between their turns.
//
//   npm run bench -- locks [--peer redlock-fsync | redlock | postgres | etcd | OTHER/dist/node/index.js]...
//                    [--rounds 5] [--seconds 1] [--warm-up 18] [--rows rate,latency,handover]
//                    [--at leader,follower,joined] [--retry-ms 10] [--etcd PROGRAM]
//
// With NODE_OPTIONS='--cpu-prof --cpu-prof-dir=DIR' each Node process writes a profile that is named after its process id.

import { parseArgs } from 'node:util';
import { type Role, startJoined, startNodes, THIS_BUILD, workerWith } from './peers/clusters.ts';
import { LOCK_PEERS, type LockPeer } from './peers/locks/peers.ts';
import { chosen, otherBuild, requireLinux } from './peers/set-up.ts';
import { Testbed } from './peers/testbed.ts';
import type { Worker } from './peers/worker.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

type Result = Record<'count' | 'rate' | 'medianMs', number>;
type Round = () => Promise<Figures>;

const ROWS = {
  rate: { title: 'locks a second, 256 names', load: 'uncontended', callers: 256 },
  latency: { title: 'lock and release, median ms', load: 'uncontended', callers: 1 },
  handover: { title: 'handover among 16, median ms', load: 'contended', callers: 16 },
};
/** The places from which Kontiki is called. */
const CALLERS = {
  leader: { role: 'leader', durability: 'fsync', start: startNodes },
  follower: { role: 'follower', durability: 'fsync', start: startNodes },
  joined: { role: 'leader', durability: 'PostgreSQL', start: startJoined },
} satisfies Record<string, { role: Role; durability: string; start: typeof startNodes }>;
type Caller = keyof typeof CALLERS;
const PLACES = Object.keys(CALLERS) as Caller[];

const { values } = parseArgs({
  options: {
    peer: { type: 'string', multiple: true, default: [...LOCK_PEERS.keys()] },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '1' },
    'warm-up': { type: 'string', default: '18' },
    rows: { type: 'string', default: Object.keys(ROWS).join() },
    at: { type: 'string', default: PLACES.join() },
    'retry-ms': { type: 'string', default: '10' },
    etcd: { type: 'string', default: 'etcd' },
  },
});
requireLinux();
const count = positive('rounds', values.rounds);
const seconds = positive('seconds', values.seconds);
const warmUpSeconds = positive('warm-up', values['warm-up']);
const settings = { retryMs: positive('retry-ms', values['retry-ms']), etcdProgram: values.etcd };
const rows = chosen('rows', values.rows, ['rate', 'latency', 'handover']).map(name => ROWS[name]);
const places = chosen('at', values.at, PLACES);
const sides = values.peer.map(sideOf);
const testbeds: Testbed[] = [];

try {
  const started: [Round, ...Round[]] = [await startKontiki(THIS_BUILD)];
  for (const side of sides) started.push(await side.start());
  const rounds = await pairedRounds(count, started);
  console.log('\nKontiki, leader and follower: three nodes, fsync before each answer');
  console.log('Kontiki, joined: the leader of three processes of joinCluster() with PostgreSQL');
  for (const [i, name] of values.peer.entries())
    console.log(`\n${name}: ${sides[i]!.description}\n\n${tableOf(name, rounds[i]!)}`);
} finally {
  await Promise.all(testbeds.map(testbed => testbed[Symbol.asyncDispose]()));
}

function sideOf(name: string): { description: string; start(): Promise<Round> } {
  const peer = LOCK_PEERS.get(name)?.(settings);
  if (peer !== undefined)
    return { description: peer.description, start: () => startPeer(name, peer) };
  const library = otherBuild(name, [...LOCK_PEERS.keys()]);
  return { description: 'the same clusters', start: () => startKontiki(library) };
}

/** A peer has one kind of caller, which is compared with each of Kontiki's. */
async function startPeer(name: string, peer: LockPeer): Promise<Round> {
  const testbed = newTestbed();
  const worker = await peer.start(testbed);
  await warmUp(name, worker);
  return () => measure(testbed, worker, places);
}

async function startKontiki(library: string): Promise<Round> {
  const clusters = new Map<Caller, { testbed: Testbed; workers: Worker[] }>();
  for (const place of places) {
    const { role, start } = CALLERS[place];
    const shared = place === 'follower' ? clusters.get('leader') : undefined;
    const testbed = shared?.testbed ?? newTestbed();
    const workers = shared?.workers ?? (await start(testbed, library));
    clusters.set(place, { testbed, workers });
    await warmUp(`${place} of ${library}`, await workerWith(role, workers));
  }
  return async () => {
    const figures: Figures = {};
    for (const [place, { testbed, workers }] of clusters) {
      const { role } = CALLERS[place];
      const worker = await workerWith(role, workers);
      Object.assign(figures, await measure(testbed, worker, [place]));
      if ((await worker.call('role')) !== role)
        throw new Error(`the ${role} has changed its role; measure on a quieter machine`);
    }
    return figures;
  };
}

function newTestbed(): Testbed {
  testbeds.push(new Testbed());
  return testbeds.at(-1)!;
}

/** Two passes, because the first run of a row discards code that V8 has optimized for the others. */
async function warmUp(name: string, worker: Worker): Promise<void> {
  console.error(`warming up ${name}, process ${worker.pid}`);
  for (const share of [0.1, 0.9]) {
    for (const { load, callers } of rows)
      await worker.call(load, callers, (share * warmUpSeconds) / rows.length);
  }
}

async function measure(
  testbed: Testbed,
  worker: Worker,
  forPlaces: readonly Caller[],
): Promise<Figures> {
  const figures: Figures = {};
  for (const row of rows) {
    const before = testbed.cpuSeconds();
    const { count, rate, medianMs } = await worker.call<Result>(row.load, row.callers, seconds);
    const cpuUs = (1e6 * (testbed.cpuSeconds() - before)) / count;
    const figure = row === ROWS.rate ? { value: rate } : { value: medianMs, isLessBetter: true };
    for (const place of forPlaces)
      figures[`${place} (${CALLERS[place].durability}): ${row.title}`] = { ...figure, cpuUs };
  }
  return figures;
}
