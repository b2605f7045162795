// What a node's own thread costs: three nodes with files and TCP in this process, without threads and with them.
//
//   npm run bench -- thread [--commands 20000]
//
// CPU time is that of the whole process, all threads of all three nodes. The leader's event loop is then
// blocked for three election timeouts.

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import {
  createNode,
  fileStorage,
  type KontikiNode,
  tcpTransport,
} from '../src/library/entry/index.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../test/support/process-ports.ts';

const AT_ONCE = 100;
const ONE_BY_ONE = 200;
const ELECTION_MS = 1000;
const { values: flags } = parseArgs({
  options: { commands: { type: 'string', default: '20000' } },
});
const total = Number(flags.commands);

class Counter {
  value = 0;
  apply = (step: number) => (this.value += step);
  snapshot = () => this.value;
  restore = (value: number) => void (this.value = value);
}

async function found(directory: string, thread: boolean): Promise<KontikiNode<Counter>[]> {
  const ports = await freePorts(3);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  const start = (id: number) =>
    createNode({
      id,
      peers,
      electionMs: ELECTION_MS,
      machine: new Counter(),
      thread: thread && new URL('../dist/node/thread.js', import.meta.url),
      storage: fileStorage(join(directory, `${thread}-${id}`)),
      transport: tcpTransport(),
    });
  const nodes = await Promise.all([1, 2, 3].map(start));
  await Promise.all(nodes.map(node => node.ready));
  return nodes;
}

/** Resolves to the CPU time of each command in microseconds, and how long all took. */
async function load(node: KontikiNode<Counter>): Promise<{ cpuUs: number; ms: number }> {
  const before = process.cpuUsage();
  const from = performance.now();
  let left = total;
  const caller = async () => {
    while (left-- > 0) await node.propose(1);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, caller));
  const { user, system } = process.cpuUsage(before);
  return { cpuUs: (user + system) / total, ms: performance.now() - from };
}

async function medianMs(node: KontikiNode<Counter>): Promise<number> {
  const times: number[] = [];
  for (let i = 0; i < ONE_BY_ONE; i++) {
    const from = performance.now();
    await node.propose(1);
    times.push(performance.now() - from);
  }
  return times.sort((a, b) => a - b)[ONE_BY_ONE / 2]!;
}

const directory = temporaryDirectory();
try {
  for (const thread of [false, true]) {
    const nodes = await found(directory, thread);
    const leader = nodes.find(({ id }) => id === nodes[0]!.leader)!;
    await load(leader);
    const { cpuUs, ms } = await load(leader);
    const oneMs = await medianMs(leader);
    const until = performance.now() + 3 * ELECTION_MS;
    while (performance.now() < until);
    const { isLeader } = leader;
    console.log(
      `${thread ? 'with a thread ' : 'without       '} ${cpuUs.toFixed(0).padStart(4)} µs of CPU a command,`,
      `${Math.round((1000 * total) / ms)} commands/s, ${oneMs.toFixed(2)} ms for one alone;`,
      `after a blocked event loop it ${isLeader ? 'leads' : 'can not say that it leads'}`,
    );
    await Promise.all(nodes.map(node => node.close()));
  }
} finally {
  removeDirectory(directory);
}
