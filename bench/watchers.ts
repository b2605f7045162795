// Ten thousand watches and a hundred thousand leases on one server: the memory that they take, and the
// longest turn of its event loop while they are made, told of changes, and end together.
//
//   npm run bench -- watchers [--watches 10000] [--leases 100000]

import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import {
  encodeLeaseGrantRequest,
  encodeLeaseKeepAliveRequest,
} from '../src/etcd/api/lease-codec.ts';
import { methods } from '../src/etcd/api/methods.ts';
import { toBytes } from '../src/etcd/api/proto-writer.ts';
import { decodeWatchResponse, emptyWatchCreateRequest } from '../src/etcd/api/watch-codec.ts';
import { encodeWatchRequest } from '../src/etcd/api/watch-request-codec.ts';
import { EtcdClient } from '../src/etcd/client/client.ts';
import { prefixRange } from '../src/etcd/client/operations.ts';
import { GrpcChannel } from '../src/etcd/grpc/client/channel.ts';
import { removeDirectory, temporaryDirectory } from '../test/support/process-ports.ts';
import { pause, until } from '../test/support/process-wait.ts';
import { ProcessCluster } from '../test/support/processes.ts';
import { bundled, measured } from './measured.ts';

const STREAMS = 100;
const CONNECTIONS = 10;
const AT_ONCE = 512;
const TTL_SECONDS = 30;
const PUTS = 100;
const LONG_MS = 300_000;
const ASK_MS = 100;

const { values: flags } = parseArgs({
  options: {
    watches: { type: 'string', default: '10000' },
    leases: { type: 'string', default: '100000' },
  },
});
const watches = Number(flags.watches);
const leases = Number(flags.leases);
const bytes = (text: string) => new TextEncoder().encode(text);

const directory = temporaryDirectory();
const meter = ['--import', await bundled('turn-meter', directory)];
await using cluster = await ProcessCluster.start({
  size: 1,
  environment: { TURN_METER_DIRECTORY: directory },
  nodeFlags: () => meter,
});
const [endpoint] = cluster.endpoints as [string];
const { pid } = cluster.member(0);
await using client = new EtcdClient({ endpoints: [endpoint], deadlineMs: LONG_MS });
const channels = Array.from({ length: CONNECTIONS }, () => GrpcChannel.connect(endpoint));

function memoryMb(): number {
  const [, kb] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))!;
  return Number(kb) / 1024;
}

async function row(what: string, work: () => Promise<void>): Promise<void> {
  const before = memoryMb();
  const { report, elapsedMs } = await measured(pid, directory, work);
  const figures = [memoryMb() - before, report.longestMs, report.longestOwnMs, report.p999Ms];
  const columns = [...figures, elapsedMs / 1000].map(figure => figure.toFixed(1).padStart(10));
  console.log(what.padEnd(46) + columns.join(''));
}

let created = 0;
let events = 0;

/** Half of them watch a key of their own, the others all the same one. */
async function makeWatches(): Promise<void> {
  const streams = Array.from({ length: STREAMS }, (_, i) => {
    const stream = channels[i % CONNECTIONS]!.stream(methods.watch.watch.path);
    stream.onMessage = message => {
      const response = decodeWatchResponse(message);
      if (response.created) created += 1;
      events += response.events.length;
    };
    return stream;
  });
  for (let i = 0; i < watches; i++) {
    const key = bytes(i % 2 === 0 ? 'all' : `own/${i}`);
    const request = { kind: 'create', create: { ...emptyWatchCreateRequest(), key } } as const;
    streams[i % STREAMS]!.send(toBytes(encodeWatchRequest, request));
  }
  await until('all watches are there', () => created === watches, LONG_MS);
}

async function tellAll(): Promise<void> {
  const wanted = events + PUTS * Math.ceil(watches / 2);
  for (let i = 0; i < PUTS; i++) await client.put('all', `${i}`);
  await until('all watches are told', () => events === wanted, LONG_MS);
}

/** Each with a key. */
async function grant(): Promise<void> {
  let next = 1;
  const one = async () => {
    while (next <= leases) {
      const id = BigInt(next++);
      const request = toBytes(encodeLeaseGrantRequest, { id, ttl: TTL_SECONDS });
      await channels[Number(id) % CONNECTIONS]!.request(methods.lease.grant.path, request);
      await client.put(`leased/${id}`, '', { lease: id });
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, one));
}

async function keepAlive(): Promise<void> {
  let answers = 0;
  const stream = channels[0]!.stream(methods.lease.keepAlive.path);
  stream.onMessage = () => {
    answers += 1;
  };
  for (let id = 1n; id <= leases; id++) {
    stream.send(toBytes(encodeLeaseKeepAliveRequest, { id }));
  }
  await until('all leases are renewed', () => answers === leases, LONG_MS);
  stream.cancel();
}

/** By their keys, for to list leases is work. */
async function leasesLeft(): Promise<number> {
  await pause(ASK_MS);
  return (await client.range(prefixRange('leased/'), { countOnly: true })).count;
}

/** Others write meanwhile; the slowest of them is told. */
async function endTogether(): Promise<void> {
  let slowestMs = 0;
  let isOver = false;
  const writing = (async () => {
    while (!isOver) {
      const from = performance.now();
      await client.put('other', '');
      slowestMs = Math.max(slowestMs, performance.now() - from);
    }
  })();
  await until('the first leases end', async () => (await leasesLeft()) < leases, LONG_MS);
  const from = performance.now();
  await until('all leases have ended', async () => (await leasesLeft()) === 0, LONG_MS);
  isOver = true;
  await writing;
  const seconds = ((performance.now() - from) / 1000).toFixed(1);
  console.log(
    `  all ended within ${seconds} s; the slowest write of others took ${slowestMs.toFixed(0)} ms`,
  );
}

console.log(`${''.padEnd(46)} memory MB  longest  without GC  p99.9 ms   took s`);
await row(`${watches} watches are made`, makeWatches);
await row(`${PUTS} changes, each told to half of them`, tellAll);
await row(`${leases} leases, each with a key`, grant);
await row('all are kept alive', keepAlive);
await row('all end together', endTogether);
console.log(`memory of the server: ${memoryMb().toFixed(0)} MB`);
for (const channel of channels) channel.close();
removeDirectory(directory);
