// createNode() beside a Raft library for Go: durable nodes, each a process, with the proposers in that of the leader.
//
//   npm run bench -- embedded [--peer hashicorp | etcd-raft | OTHER/dist/node/index.js] [--rounds 10] [--seconds 2] [--size 3]

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { freePorts, removeDirectory, temporaryDirectory } from '../test/support/process-ports.ts';
import { builtByGo } from './versus/go.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

const WARM_UP = 16;
const IN_FLIGHT = [1024, 64, 1];
const COMMAND_BYTES = 256;
const START_MS_MAX = 60_000;

const { values } = parseArgs({
  options: {
    peer: { type: 'string', default: 'hashicorp' },
    rounds: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '2' },
    size: { type: 'string', default: '3' },
  },
});
const [seconds, size] = [positive('seconds', values.seconds), positive('size', values.size)];
const sides = [
  side(join(import.meta.dirname, '../dist/node/index.js')),
  side(values.peer),
] as const;
const [rounds] = await pairedRounds(positive('rounds', values.rounds), sides);
console.log(tableOf(values.peer, rounds!));

function side(library: string): () => Promise<Figures> {
  const node = [process.execPath, join(import.meta.dirname, 'embedded/node.mjs')];
  if (library.endsWith('.js')) return () => round(node, resolve(library));
  if (!['hashicorp', 'etcd-raft'].includes(library)) {
    console.error('--peer is hashicorp, etcd-raft, or the dist/node/index.js of another build.');
    process.exit(64);
  }
  const program = builtByGo('bench-embedded', 'bench/embedded', 'bench/embedded');
  return () => round([program], library);
}

async function round([program, ...args]: string[], library: string): Promise<Figures> {
  const root = temporaryDirectory();
  const addresses = (await freePorts(size)).map(port => `127.0.0.1:${port}`);
  const plan = {
    library,
    addresses,
    seconds,
    commandBytes: COMMAND_BYTES,
    inFlight: [WARM_UP, ...IN_FLIGHT],
  };
  const nodes = addresses.map((_, i) => {
    const own = JSON.stringify({ ...plan, id: i + 1, directory: join(root, `${i}`) });
    return spawn(program!, [...args, own], { stdio: ['ignore', 'pipe', 'inherit'] });
  });
  return figuresOf(nodes).finally(async () => {
    await Promise.all(nodes.map(node => node.kill('SIGKILL') && once(node, 'exit')));
    removeDirectory(root);
  });
}

async function figuresOf(nodes: readonly ChildProcess[]): Promise<Figures> {
  const signal = AbortSignal.timeout(START_MS_MAX + Math.ceil(4000 * seconds));
  const [line] = await Promise.race(nodes.map(node => once(node.stdout!, 'data', { signal })));
  const [, ...rates] = JSON.parse(line);
  const title = (count: number) => `proposals a second, ${count.toLocaleString('en')} in flight`;
  return Object.fromEntries(IN_FLIGHT.map((count, i) => [title(count), { value: rates[i] }]));
}
