// The server's console over a million keys: how long a folder and a prefix search take, whether they cause an election,
// and how much of a core five open pages cost. Needs Linux.
//
//   npm run bench -- console [--keys 1000000] [--rounds 3]

import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { EtcdClient } from '../src/etcd/client/client.ts';
import { op } from '../src/etcd/client/operations.ts';
import { ConsoleClient } from '../test/support/console-client.ts';
import { b64 } from '../test/support/json-calls.ts';
import { ProcessCluster } from '../test/support/processes.ts';
import { cpuSeconds } from './versus/process-usage.ts';

const KEYS_PER_TXN = 100;
const WRITERS = 4;
const LOCKS = 20;
const REPEATS = 20;
const ROUND_SECONDS = 12;
/** As many as the pages make in their first five minutes. */
const WARM_UP_POLLS = 300;

const { values: flags } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    rounds: { type: 'string', default: '3' },
  },
});
const total = Number(flags.keys);

/** Half of the keys are in one folder, and the others in folders of 500. */
function keyOf(i: number): string {
  const name = String(i).padStart(8, '0');
  if (i < total / 2) return `/flat/${name}`;
  return `/tree/${String(Math.floor(i / 500)).padStart(6, '0')}/${name}`;
}

async function load(client: EtcdClient): Promise<void> {
  const value = 'v'.repeat(64);
  let next = 0;
  const writer = async () => {
    while (next < total) {
      const from = next;
      next = Math.min(total, from + KEYS_PER_TXN);
      const success = Array.from({ length: next - from }, (_, i) => op.put(keyOf(from + i), value));
      await client.txn({ success }, { deadlineMs: 120_000 });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

async function timeReads(ui: ConsoleClient, client: EtcdClient): Promise<void> {
  const reads = {
    'the folder above all keys': { prefix: b64('/') },
    'a folder with half of the keys': { prefix: b64('/flat/') },
    'a late page of that folder': { prefix: b64('/flat/'), after: b64(keyOf(total / 2 - 300)) },
    'a folder of folders': { prefix: b64('/tree/') },
    'a prefix search': { prefix: b64('/tree/00'), flat: true },
  };
  for (const [name, args] of Object.entries(reads)) {
    const times: number[] = [];
    let rows = 0;
    for (let i = 0; i < REPEATS; i++) {
      // After a write below the prefix, the server cannot reuse its last answer.
      await client.put(`${Buffer.from(args.prefix, 'base64')}~`, '');
      const startedAt = performance.now();
      rows = (await ui.read('keys', args)).rows.length;
      times.push(performance.now() - startedAt);
    }
    times.sort((a, b) => a - b);
    const median = times[REPEATS / 2]!.toFixed(1);
    const max = times.at(-1)!.toFixed(1);
    console.log(`${name} (${rows} rows): median ${median} ms, at most ${max} ms`);
  }
}

/** Makes the requests of one second. */
type Page = (second: number) => Promise<unknown>;

function every(seconds: number, read: () => Promise<unknown>): Page {
  return async second => second % seconds === 0 && read();
}

/** Five pages on different tabs, which poll at the intervals of ui/console. */
async function pagesOf(ui: ConsoleClient): Promise<Page[]> {
  const prefix = b64('/');
  const start = await ui.read('changes', { prefix });
  const follow = () => {
    let { cursor } = start;
    return async () => ({ cursor } = await ui.read('changes', { prefix, cursor }));
  };
  const folder = (name: string) => every(3, () => ui.read('keys', { prefix: b64(name) }));
  const tabs: Page[][] = [
    [],
    [every(2, () => ui.read('locks'))],
    [every(2, () => ui.read('leases'))],
    [folder('/tree/'), follow()],
    [folder('/flat/'), follow(), every(2, () => ui.read('key', { key: b64(keyOf(0)) }))],
  ];
  const always = [every(1, () => ui.read('cluster')), every(10, () => ui.read('session'))];
  return tabs.map(reads => second => Promise.all([...always, ...reads].map(read => read(second))));
}

/** Returns the member's use of a core in percent, while each of `tasks` runs once a second. */
async function cpuShare(pid: number, tasks: readonly Page[]): Promise<number> {
  const before = cpuSeconds(pid);
  const startedAt = performance.now();
  const running = tasks.map(async (task, i) => {
    for (let second = 0; second < ROUND_SECONDS; second++) {
      const dueAt = startedAt + 1000 * (second + i / tasks.length);
      await sleep(Math.max(0, dueAt - performance.now()));
      await task(second);
    }
  });
  await Promise.all([...running, sleep(1000 * ROUND_SECONDS)]);
  return (100_000 * (cpuSeconds(pid) - before)) / (performance.now() - startedAt);
}

/** Alternates between rounds with and without the pages, because the machine's speed drifts. */
async function printCost(name: string, pid: number, pages: Page[], background: Page[]) {
  const rounds = Number(flags.rounds);
  let without = 0;
  let withPages = 0;
  for (let round = 0; round < rounds; round++) {
    without += (await cpuShare(pid, background)) / rounds;
    withPages += (await cpuShare(pid, [...background, ...pages])) / rounds;
  }
  const cost = (withPages - without).toFixed(1);
  const base = without.toFixed(1);
  console.log(`${name}: ${cost} % of a core, in addition to ${base} %`);
}

async function main(): Promise<void> {
  await using cluster = await ProcessCluster.start({ flags: ['--ui'] });
  await using client = new EtcdClient({ endpoints: cluster.endpoints });
  await load(client);
  for (let i = 1; i <= LOCKS; i++) {
    const { id } = await client.leases.grant(3600);
    await client.put(`/locks/${i}/${id.toString(16)}`, '', { lease: id });
  }
  await cluster.converged(120_000);
  const leader = await cluster.leader();
  const ui = new ConsoleClient(`${cluster.member(leader).clientUrl}/ui`);
  const termBefore = (await cluster.status(leader, 10_000)).raftTerm;
  console.log(`${total.toLocaleString('en')} keys on three members; all pages are on the leader`);
  await timeReads(ui, client);

  const { pid } = cluster.member(leader);
  const pages = await pagesOf(ui);
  // Warms the code up, and lets the members finish flushing the new keys.
  for (let i = 0; i < WARM_UP_POLLS; i++) await Promise.all(pages.map(poll => poll(i)));
  await cpuShare(pid, pages);
  await printCost('five pages', pid, pages, []);
  await printCost('five pages, a write each second', pid, pages, [() => client.put(keyOf(0), '')]);
  const elections = (await cluster.status(leader, 10_000)).raftTerm - termBefore;
  console.log(`elections: ${elections}`);
}

await main();
