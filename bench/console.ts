// The server's console over a million keys: how long a folder and a prefix search take, whether they cause an election,
// and how much of a core five open pages cost. Needs Linux.
//
//   npm run bench -- console [--keys 1000000] [--seconds 30]

import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { EtcdClient } from '../src/client/client.ts';
import { op } from '../src/client/operations.ts';
import { ConsoleClient } from '../test/support/console-client.ts';
import { b64 } from '../test/support/json-calls.ts';
import { ProcessCluster } from '../test/support/processes.ts';
import { cpuSeconds } from './versus/process-usage.ts';

const KEYS_PER_TXN = 100;
const WRITERS = 4;
const LOCKS = 20;
const REPEATS = 20;

const { values: flags } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    seconds: { type: 'string', default: '30' },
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

async function timeReads(ui: ConsoleClient): Promise<void> {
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
      const startedAt = performance.now();
      rows = (await ui.read('keys', args)).rows.length;
      times.push(performance.now() - startedAt);
    }
    times.sort((a, b) => a - b);
    const [median, max] = [times[REPEATS / 2]!.toFixed(1), times.at(-1)!.toFixed(1)];
    console.log(`${name} (${rows} rows): median ${median} ms, at most ${max} ms`);
  }
}

/** The reads that each of five pages makes once a second, in addition to `cluster`. */
function tabsOf(ui: ConsoleClient, cursor: number): (() => Promise<unknown>)[][] {
  const changes = () => ui.read('changes', { prefix: b64('/'), cursor });
  return [
    [() => ui.read('locks')],
    [() => ui.read('leases')],
    [() => ui.read('keys', { prefix: b64('/flat/') }), changes],
    [() => ui.read('keys', { prefix: b64('/tree/') }), changes],
    [() => ui.read('key', { key: b64(keyOf(0)) }), changes],
  ];
}

/** Returns each member's use of a core in percent, while `pages` poll. */
async function cpuShares(cluster: ProcessCluster, pages: (() => Promise<unknown>)[]) {
  const used = () => cluster.members.map(({ pid }) => cpuSeconds(pid));
  const [before, startedAt] = [used(), performance.now()];
  const seconds = Number(flags.seconds);
  const open = pages.map(async (poll, page) => {
    for (let second = 0; second < seconds; second++) {
      const dueAt = startedAt + 1000 * (second + page / pages.length);
      await sleep(Math.max(0, dueAt - performance.now()));
      await poll();
    }
  });
  await Promise.all([...open, sleep(1000 * seconds)]);
  const elapsed = (performance.now() - startedAt) / 1000;
  return used().map((now, member) => (100 * (now - before[member]!)) / elapsed);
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
  await timeReads(ui);

  const { cursor } = await ui.read('changes', { prefix: '' });
  const pages = tabsOf(ui, cursor).map(
    reads => () => Promise.all([ui.read('cluster'), ...reads.map(read => read())]),
  );
  // The first round warms the code up, and lets the members finish flushing and hashing the new keys.
  await cpuShares(cluster, pages);
  const idle = await cpuShares(cluster, []);
  const busy = await cpuShares(cluster, pages);
  cluster.members.forEach((_, i) => {
    const [without, withPages] = [idle[i]!, busy[i]!];
    const cost = (withPages - without).toFixed(2);
    console.log(
      `${i === leader ? 'leader' : 'follower'}: five pages cost ${cost} % of a core (${without.toFixed(2)} % without, ${withPages.toFixed(2)} % with them)`,
    );
  });
  const elections = (await cluster.status(leader, 10_000)).raftTerm - termBefore;
  console.log(`elections: ${elections}`);
}

await main();
