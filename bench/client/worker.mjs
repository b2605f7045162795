// One round of bench/client.ts for one client of Node.js. Prints its figures as JSON; main.go does the same in Go.

import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const [path, endpoint, ...counts] = process.argv.slice(2);
const [calls, callers, watches, events, firstRevision] = counts.map(Number);
const VALUE = 'v'.repeat(256);
const LONE_CALLS = 1000;

const beforeLoad = performance.now();
const { EtcdClient, Etcd3, prefixRange } = createRequire(import.meta.url)(path);
const loadMs = performance.now() - beforeLoad;

function own() {
  const client = new EtcdClient({ endpoints: [endpoint], deadlineMs: 60_000 });
  const watch = async () => {
    let seen = 0;
    for await (const update of client.watch(prefixRange('events/'), {
      startRevision: firstRevision,
    })) {
      if ((seen += update.events.length) >= events) return;
    }
  };
  return { put: key => client.put(key, VALUE), get: key => client.get(key), watch };
}

function likeEtcd3() {
  const client = new Etcd3({ hosts: endpoint });
  const watch = () =>
    new Promise(resolve => {
      let seen = 0;
      client
        .watch()
        .prefix('events/')
        .startRevision(String(firstRevision))
        .watcher()
        .on('put', () => ++seen === events && resolve());
    });
  return { put: key => client.put(key).value(VALUE), get: key => client.get(key).buffer(), watch };
}

/** Runs `work` so many times, `width` at once. Resolves to runs a second. */
async function rate(count, width, work) {
  const start = performance.now();
  let next = 0;
  const loop = async () => {
    while (next < count) await work(`keys/${next++ % 1000}`);
  };
  await Promise.all(Array.from({ length: width }, loop));
  return (1000 * count) / (performance.now() - start);
}

const client = Etcd3 === undefined ? own() : likeEtcd3();
await rate(calls / 5, callers, key => client.put(key).then(() => client.get(key)));
const cpuBefore = process.cpuUsage();
const puts = await rate(calls, callers, client.put);
const gets = await rate(calls, callers, client.get);
const { user, system } = process.cpuUsage(cpuBefore);
const times = [];
await rate(LONE_CALLS, 1, async key => {
  const start = performance.now();
  await client.get(key);
  times.push(1000 * (performance.now() - start));
});
times.sort((a, b) => a - b);
const figures = {
  puts,
  gets,
  events: events * (await rate(watches, watches, client.watch)),
  medianUs: times[LONE_CALLS / 2],
  p99Us: times[LONE_CALLS * 0.99],
  cpuUs: (user + system) / (2 * calls),
  memoryMb: peakKb() / 1024,
  loadMs,
};
process.stdout.write(JSON.stringify(figures), () => process.exit());

/** Linux only. The peak that getrusage() tells is inherited from the parent process. */
function peakKb() {
  return existsSync('/proc/self/status')
    ? /VmHWM:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]
    : 0;
}
