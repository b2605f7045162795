// createNode() beside a Raft library for Go, or the floor (embedded/floor.mjs): durable nodes, each a process, with the proposers in that of the leader.
//
//   npm run bench -- embedded [--peer hashicorp | etcd-raft | floor | OTHER/dist/node/index.js] [--rounds 10] [--seconds 2] [--size 3]
//                             [--rows strings,objects,sessions,maps]

import { type ChildProcess, spawn } from 'node:child_process';
import { on, once } from 'node:events';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';
import { freePorts, removeDirectory, temporaryDirectory } from '../test/support/process-ports.ts';
import { builtByGo } from './versus/go.ts';
import { cpuSeconds } from './versus/process-usage.ts';
import { type Figures, type Pair, pairedRounds, positive, tableOf } from './versus/table.ts';

interface Load {
  readonly kind: string;
  readonly inFlight: number;
  readonly perSession?: number;
  /** A load without a title is a warm-up. */
  readonly title?: string;
}

const COMMAND_BYTES = 256;
const START_MS_MAX = 60_000;
const PLAIN_OBJECTS = 'objects a second, 1,024 in flight';
const LOADS: readonly Load[] = [
  { kind: 'strings', inFlight: 16 },
  { kind: 'strings', inFlight: 1024, title: 'strings a second, 1,024 in flight' },
  { kind: 'strings', inFlight: 64, title: 'strings a second, 64 in flight' },
  { kind: 'strings', inFlight: 1, title: 'strings a second, 1 in flight' },
  { kind: 'objects', inFlight: 1024 },
  { kind: 'objects', inFlight: 1024, title: PLAIN_OBJECTS },
  { kind: 'objects', inFlight: 64, title: 'objects a second, 64 in flight' },
  { kind: 'objects', inFlight: 1, title: 'objects a second, 1 in flight' },
  { kind: 'sessions', inFlight: 1024, perSession: 8 },
  { kind: 'sessions', inFlight: 1024, perSession: 8, title: '128 sessions with 8 in flight each' },
  {
    kind: 'sessions',
    inFlight: 1024,
    perSession: 1,
    title: '1,024 sessions with 1 in flight each',
  },
  { kind: 'maps', inFlight: 1024 },
  { kind: 'maps', inFlight: 1024, title: 'map writes a second, 1,024 in flight' },
];
const KINDS = [...new Set(LOADS.map(({ kind }) => kind))];

const { values } = parseArgs({
  options: {
    peer: { type: 'string', default: 'hashicorp' },
    rounds: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '2' },
    size: { type: 'string', default: '3' },
    rows: { type: 'string' },
  },
});
const seconds = positive('seconds', values.seconds);
const size = positive('size', values.size);
const loads = chosenLoads();
const sides = [
  side(join(import.meta.dirname, '../dist/node/index.js')),
  side(values.peer),
] as const;
const [rounds] = await pairedRounds(positive('rounds', values.rounds), sides);
console.log('On both sides, a majority has synced a command to disk before it is answered.\n');
console.log(tableOf(values.peer, rounds!));
printOverhead(rounds!.map(([ours]) => ours));

function chosenLoads(): Load[] {
  // The program around etcd's library has no state machine.
  const known = values.peer === 'etcd-raft' ? ['strings'] : KINDS;
  const chosen = values.rows?.split(',') ?? known;
  if (chosen.every(kind => known.includes(kind)))
    return LOADS.filter(({ kind }) => chosen.includes(kind));
  console.error(`With this peer, --rows is any of ${known.join()}.`);
  process.exit(64);
}

function side(library: string): () => Promise<Figures> {
  const node = [process.execPath, join(import.meta.dirname, 'embedded/node.mjs')];
  if (library.endsWith('.js')) return () => round(node, resolve(library));
  if (library === 'floor')
    return () =>
      round([process.execPath, join(import.meta.dirname, 'embedded/floor.mjs')], library);
  if (!['hashicorp', 'etcd-raft'].includes(library)) {
    console.error(
      '--peer is hashicorp, etcd-raft, floor, or the dist/node/index.js of another build.',
    );
    process.exit(64);
  }
  const program = builtByGo('bench-embedded', 'bench/embedded', 'bench/embedded');
  return () => round([program], library);
}

async function round([program, ...args]: string[], library: string): Promise<Figures> {
  const root = temporaryDirectory();
  const addresses = (await freePorts(size)).map(port => `127.0.0.1:${port}`);
  const plan = { library, addresses, seconds, commandBytes: COMMAND_BYTES, loads };
  const nodes = addresses.map((_, i) => {
    const own = JSON.stringify({ ...plan, id: i + 1, directory: join(root, `${i}`) });
    return spawn(program!, [...args, own], { stdio: ['pipe', 'pipe', 'inherit'] });
  });
  return figuresOf(nodes).finally(async () => {
    await Promise.all(nodes.map(node => node.kill('SIGTERM') && once(node, 'exit')));
    removeDirectory(root);
  });
}

/** The leader prints one line when it is elected, and one after each load. */
async function figuresOf(nodes: readonly ChildProcess[]): Promise<Figures> {
  const signal = AbortSignal.timeout(START_MS_MAX + Math.ceil(1000 * seconds * loads.length));
  const outputs = nodes.map(node => on(createInterface(node.stdout!), 'line', { signal }));
  const lines = await Promise.race(outputs.map(output => output.next().then(() => output)));
  const cpuUsed = () => nodes.reduce((sum, node) => sum + 1e6 * cpuSeconds(node.pid!), 0);
  const figures: Figures = {};
  for (const { title } of loads) {
    const before = cpuUsed();
    const [count, tookSeconds] = JSON.parse((await lines.next()).value![0]);
    if (title) figures[title] = { value: count / tookSeconds, cpuUs: (cpuUsed() - before) / count };
  }
  return figures;
}

/** Compares sessions and maps with plain proposals of the same object in the same cluster. */
function printOverhead(ours: readonly Figures[]): void {
  const titles = loads.flatMap(({ kind, title }) =>
    title && ['sessions', 'maps'].includes(kind) ? title : [],
  );
  if (titles.length === 0 || !(PLAIN_OBJECTS in ours[0]!)) return;
  const pairOf = (figures: Figures): Pair => [
    Object.fromEntries(titles.map(title => [title, figures[title]!])),
    Object.fromEntries(titles.map(title => [title, figures[PLAIN_OBJECTS]!])),
  ];
  console.log(`\n${tableOf('its plain proposals', ours.map(pairOf))}`);
}
