// Three replicas of a web application under lasting overload. 64 callers for each replica measure the capacity. Then
// requests arrive at twice that rate, whether or not the earlier ones are answered. Needs a Node with node:sqlite.
//
//   npm run bench -- overload [--seconds 60] [--only pages,slow-pages,transactions,plain] [--http 2] [--timeout-ms 1000|none]

import { Agent, get } from 'node:http';
import { connect } from 'node:http2';
import type { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { THIS_BUILD } from './peers/clusters.ts';
import { chosen, requireLinux } from './peers/set-up.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { Testbed } from './peers/testbed.ts';
import { describeMachine, positive } from './versus/table.ts';

/** Their limits are the event loop, the write lock and the processor. */
const LOADS = {
  pages: { renderMs: 5 },
  'slow-pages': { renderMs: 50 },
  transactions: { transactionMs: 10 },
  plain: {},
};
const WRITES = ['/insert', '/transaction'];
const PATHS = [...Array<string>(6).fill('/page'), '/batch', '/batch', ...WRITES];
const CALLERS = 3 * 64;
const CAPACITY_SECONDS = 5;
/** A client is assumed to give up after this long. */
const IN_TIME_MS = 10_000;
/** For each replica. Further requests of HTTP/1.1 wait in the client, as in a proxy. */
const SOCKETS_MAX = 5000;

type Send = (path: string) => Promise<string>;
type Usage = Record<'leaderChanges' | 'stallMs' | 'bytes', number>;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    only: { type: 'string', default: 'pages,slow-pages,transactions,plain' },
    'timeout-ms': { type: 'string', default: '1000' },
    http: { type: 'string', default: '2' },
  },
});
requireLinux();
const seconds = positive('seconds', values.seconds);
const usesHttp2 = chosen('http', values.http, ['1', '2'])[0] === '2';
const timeoutMs =
  values['timeout-ms'] === 'none' ? undefined : positive('timeout-ms', values['timeout-ms']);
console.log(describeMachine());
for (const name of chosen('only', values.only, ['pages', 'slow-pages', 'transactions', 'plain']))
  console.log(name, await measure(LOADS[name]));

async function measure(load: object): Promise<object> {
  await using testbed = new Testbed();
  using clients = new DisposableStack();
  const nodes = new SqliteNodes(testbed, 'overload', { library: THIS_BUILD, load, usesHttp2 });
  await nodes.startAll();
  const replicas = [...nodes.workers.values()];
  const callAll = <T>(task: string) => Promise.all(replicas.map(one => one.call<T>(task)));
  await replicas[0]!.call('setUp');
  const senders = (await callAll<number>('port')).map(port => senderTo(port, clients));
  let sent = 0;
  let written = 0;
  const request = async (): Promise<string> => {
    const path = PATHS[++sent % PATHS.length]!;
    const answer = await senders[sent % senders.length]!(path);
    if (answer === 'ok' && WRITES.includes(path)) written += 1;
    return answer;
  };
  await capacityOf(request);
  const capacity = await capacityOf(request);
  await Promise.all(replicas.map(one => one.call('watch', { timeoutMs })));
  const quarters = [1, 2, 3, 4].map(n =>
    pause(250 * seconds * n).then(() => callAll<Usage>('usage')),
  );
  const served = await sendSteadily(request, capacity);
  const most = (usages: Usage[], name: keyof Usage) => Math.max(...usages.map(one => one[name]));
  const last = await callAll<Usage>('usage');
  return {
    'capacity, requests/s': Math.round(capacity),
    ...served,
    'leader changes': most(last, 'leaderChanges'),
    'longest turn, ms': Math.round(most(last, 'stallMs')),
    'largest replica after each quarter, MB': (await Promise.all(quarters)).map(usages =>
      Math.round(most(usages, 'bytes') / 1e6),
    ),
    'rows minus acknowledged writes': (await replicas[0]!.call<number>('events')) - written,
  };
}

async function capacityOf(request: () => Promise<string>): Promise<number> {
  const from = performance.now();
  let served = 0;
  const caller = async () => {
    while (performance.now() - from < 1000 * CAPACITY_SECONDS)
      if ((await request()) === 'ok') served += 1;
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  return (1000 * served) / (performance.now() - from);
}

async function sendSteadily(request: () => Promise<string>, capacity: number): Promise<object> {
  const rate = 2 * capacity;
  const answers: Record<string, number> = {};
  const times: number[] = [];
  const from = performance.now();
  let open = 0;
  /** Leaves out the answers after the last request, when the replicas only work off their queues. */
  let inTime = 0;
  for (let i = 0; i < rate * seconds; i++) {
    const dueAt = from + (1000 * i) / rate;
    if (i % 256 === 0) await pause(1);
    while (dueAt > performance.now()) await pause(1);
    open += 1;
    void request().then(answer => {
      open -= 1;
      answers[answer] = (answers[answer] ?? 0) + 1;
      if (answer !== 'ok') return;
      const now = performance.now();
      times.push(now - dueAt);
      if (now - dueAt <= IN_TIME_MS && now - from <= 1000 * seconds) inTime += 1;
    });
  }
  const sentRate = (1000 * rate * seconds) / (performance.now() - from);
  while (open > 0) await pause(10);
  times.sort((a, b) => a - b);
  return {
    'sent, requests/s': Math.round(sentRate),
    'served, requests/s': Math.round((1000 * times.length) / (performance.now() - from)),
    'served within 10 s, % of the capacity': Math.round((100 * inTime) / (capacity * seconds)),
    'served after, median and most, ms': [times[times.length >> 1]!, times.at(-1)!].map(Math.round),
    answers,
  };
}

function senderTo(port: number, clients: DisposableStack): Send {
  const url = `http://127.0.0.1:${port}`;
  const session = usesHttp2 ? connect(url, { maxSessionMemory: 4000 }) : null;
  const agent = new Agent({
    keepAlive: true,
    maxSockets: SOCKETS_MAX,
    maxFreeSockets: SOCKETS_MAX,
  });
  clients.defer(() => (session ?? agent).destroy());
  return path =>
    new Promise(resolve => {
      const read = (body: Readable) => body.on('data', text => resolve(`${text}`));
      const call = session
        ? read(session.request({ ':path': path }))
        : get(url + path, { agent }, read);
      call.on('error', ({ code }: { code?: string }) => resolve(`HTTP ${code}`));
    });
}
