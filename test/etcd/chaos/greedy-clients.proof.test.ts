// Clients that ask for far more than a server's memory holds, some of which read nothing of it, against
// three members with a small heap. What they ask for costs them alone: no member ends, the leader stays,
// and writes go on.

import http2 from 'node:http2';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { ProcessCluster } from '../../support/processes.ts';

const HEAP_MB = 256;
const VALUES = 30;
const VALUE_BYTES = 700_000;
const READERS = 10;
const READS_EACH = 20;
const WRITES = 100;
/** A Range of all keys, as a gRPC message. */
const ALL_KEYS = Buffer.from([0, 0, 0, 0, 6, 10, 1, 0, 18, 1, 0]);

let cluster: ProcessCluster;
let client: EtcdClient;
const sessions: http2.ClientHttp2Session[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.start({ nodeFlags: () => [`--max-old-space-size=${HEAP_MB}`] });
  client = new EtcdClient({ endpoints: cluster.endpoints });
  const value = new Uint8Array(VALUE_BYTES).fill(120);
  for (let i = 0; i < VALUES; i++) await client.put(`large/${i}`, value);
}, 60_000);

afterAll(async () => {
  for (const session of sessions) session.destroy();
  client?.close();
  await cluster?.stop();
});

/** Asks for everything again and again; with a window of 0 nothing of it is ever sent. */
function askForAll(url: string, initialWindowSize: number): void {
  const session = http2.connect(url, { settings: { initialWindowSize } });
  session.on('error', () => {});
  sessions.push(session);
  for (let i = 0; i < READS_EACH; i++) {
    const stream = session.request({
      ':method': 'POST',
      ':path': '/etcdserverpb.KV/Range',
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    stream.on('error', () => {});
    stream.resume();
    stream.end(ALL_KEYS);
  }
}

test('large reads, read or not, end no member and depose no leader', { timeout: 120_000 }, () =>
  cluster.explain(async () => {
    const leader = await cluster.leader();
    const { raftTerm } = await cluster.status(leader);
    const url = cluster.member(leader).clientUrl;
    for (let i = 0; i < READERS; i++) askForAll(url, i % 2 === 0 ? 0 : 1024 * 1024);
    for (let i = 0; i < WRITES; i++) await client.put(`small/${i}`, String(i));
    expect(cluster.members.map(member => member.isRunning)).toEqual([true, true, true]);
    expect((await cluster.status(leader, 10_000)).raftTerm).toBe(raftTerm);
    expect((await client.getAll('small/')).length).toBe(WRITES);
  }),
);
