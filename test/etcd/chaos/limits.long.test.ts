// Valid requests just below and above the limits of docs/reference/options.md, against three members with a small heap.
// Each request gets its answer or a clear refusal, and every member accepts the next put.

import http2 from 'node:http2';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RequestOp, SortOrder, SortTarget } from '../../../src/etcd/api/kv.ts';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { op, prefixRange } from '../../../src/etcd/client/operations.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { IS_PROOF, onQuietMachine, sampledInCi, seedRange } from '../../support/proof.ts';
import { seedsIn } from '../../support/storm-seeds.ts';

const HEAP_MB = 128;
const MIB = 1024 * 1024;
const REQUEST_BYTES = 1.5 * MIB;
const LIST_OPS = 128;
/** A read of the prefix `large/` has two values and their keys, which is just below 2 MiB. */
const LARGE_BYTES = MIB - 100;
const SMALL_KEYS = 10_000;
const DEADLINE_MS = 60_000;
const SEEDS = seedsIn(seedRange({ ci: '1', proof: '1-4' }));

const ANSWERED = /^answered$/;
const APPLIED_TOO_LARGE = /the request was applied, but its answer is too large/;
const READ_TOO_LARGE = /the answer is too large to be sent/;
/** On a busy machine a long transaction outlasts the server's timeout, and a session's retry finds it applied. */
const LATE = /request timed out|this write was applied before/;
const TOO_MANY_OPS = /too many operations/;
const either = (...patterns: RegExp[]) => new RegExp(patterns.map(one => one.source).join('|'));

let cluster: ProcessCluster;
/** For each member, a client with a session and one without. */
let clients: { readonly withSession: EtcdClient; readonly without: EtcdClient }[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.start({
    nodeFlags: () => [`--max-old-space-size=${HEAP_MB}`],
    // An election on a busy machine would leave the outcome of a request unknown.
    flags: ['--election-timeout=20000', '--heartbeat-interval=200'],
  });
  clients = cluster.endpoints.map(endpoint => {
    const options = { endpoints: [endpoint], deadlineMs: DEADLINE_MS };
    const without = new EtcdClient({ ...options, repeatWrites: false });
    return { withSession: new EtcdClient(options), without };
  });
  const client = clients[0]!.without;
  for (const key of ['large/a', 'large/b']) await client.put(key, new Uint8Array(LARGE_BYTES));
  const fill = (first: number) => times(100, i => op.put(`s/${first * 100 + i}`, ''));
  await Promise.all(times(SMALL_KEYS / 100, first => client.txn({ success: fill(first) })));
}, 120_000);

afterAll(async () => {
  for (const pair of clients) for (const client of Object.values(pair)) client.close();
  await cluster?.stop();
});

function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

const nested = (success: RequestOp[]): RequestOp => ({
  kind: 'txn',
  txn: { compare: [], success, failure: [] },
});
const nestedDeep = (levels: number): RequestOp =>
  levels === 0 ? op.get('absent') : nested([nestedDeep(levels - 1)]);
const largeReads = (count: number) => times(count, () => op.get(prefixRange('large/')));
const smallReads = (count: number, options = {}) =>
  times(count, () => op.get(prefixRange('s/'), options));
const SORTED = { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.DESCEND };

/** A part of a transaction, with its outcome if it is sent beside one small put. */
type Part = readonly [name: string, ops: readonly RequestOp[], outcome: RegExp];

function partsOf(random: Prng): Part[] {
  const margin = () => random.between(200, 2000);
  const value = (bytes: number) => [op.put('value', new Uint8Array(bytes))];
  const gets = (count: number) => times(count, () => op.get('absent'));
  // With 64 operations in the outer list, etcd's rule leaves 64 to each nested list.
  const inAll = (last: RequestOp) => [...times(62, () => nested(gets(64))), last];
  return [
    ['a request below 1.5 MiB', value(REQUEST_BYTES - margin()), ANSWERED],
    ['a request above 1.5 MiB', value(REQUEST_BYTES + margin()), /request is too large/],
    ['128 operations', gets(LIST_OPS - 1), ANSWERED],
    ['129 operations', gets(LIST_OPS), TOO_MANY_OPS],
    ['4,096 operations in all', inAll(nested(gets(64))), ANSWERED],
    ['4,097 operations in all', inAll(nested([nested(gets(63)), ...gets(1)])), TOO_MANY_OPS],
    ['98 levels of messages', [nestedDeep(48)], ANSWERED],
    ['102 levels of messages', [nestedDeep(50)], /nested too deep/],
    ['an answer below 64 MiB', largeReads(32), ANSWERED],
    ['an answer above 64 MiB', largeReads(random.between(34, LIST_OPS - 1)), APPLIED_TOO_LARGE],
    ['an answer of 100,000 small values', smallReads(10), ANSWERED],
    ['an answer of more small values than the heap holds', smallReads(127), APPLIED_TOO_LARGE],
    ['the same answer, sorted', smallReads(127, SORTED), APPLIED_TOO_LARGE],
  ];
}

function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'answered',
    error => error.text ?? String(error),
  );
}

async function expectAllServe(): Promise<void> {
  for (const { withSession } of clients) await withSession.put('next', 'put');
  expect(cluster.members.map(({ isRunning }) => isRunning)).toEqual([true, true, true]);
}

let written = 0;

/** Sends the operations together with a put, which must be stored exactly if the outcome says so. */
async function writeWith(client: EtcdClient, ops: readonly RequestOp[]): Promise<string> {
  const key = `written/${written++}`;
  const outcome = await outcomeOf(client.txn({ success: [op.put(key, 'yes'), ...ops] }));
  const isApplied = either(ANSWERED, APPLIED_TOO_LARGE, LATE).test(outcome);
  expect(await client.getText(key), outcome).toBe(isApplied ? 'yes' : null);
  return outcome;
}

function seeded(title: string, run: (random: Prng, client: EtcdClient) => Promise<void>): void {
  // A session is the harder case, because every member then collects the answer.
  const kinds = sampledInCi(['withSession', 'without'] as const, kind => kind === 'withSession');
  const variants = SEEDS.flatMap(seed => kinds.map(kind => [seed, kind] as const));
  test.each(variants)(`${title}, with seed %i (%s)`, { timeout: 240_000 }, (seed, kind) => {
    const random = Prng.stream(seed, title, kind);
    return cluster.explain(() => run(random, random.pick(clients)[kind]));
  });
}

if (IS_PROOF)
  seeded('a transaction at one limit gets its answer or a refusal', async (random, client) => {
    for (const [name, ops, outcome] of partsOf(random)) {
      const isApplied = outcome === ANSWERED || outcome === APPLIED_TOO_LARGE;
      const found = await writeWith(client, ops);
      expect(found, name).toMatch(isApplied ? either(outcome, LATE) : outcome);
      onQuietMachine(() => expect(found, name).toMatch(outcome));
      await expectAllServe();
    }
  });

seeded('concurrent transactions at several limits stop no member', async (random, client) => {
  const parts = partsOf(random);
  // Two parts can put the same key, and their values together can pass gRPC's limit.
  const ofTwo = /duplicate key|larger than max/;
  const possible = either(...parts.map(([, , outcome]) => outcome), ofTwo, LATE);
  const combined = () => times(2, () => random.pick(parts)[1].slice(0, LIST_OPS / 2 - 1)).flat();
  for (const outcome of await Promise.all(times(4, () => writeWith(client, combined())))) {
    expect(outcome).toMatch(possible);
  }
  await expectAllServe();
});

seeded('a single request at a limit gets its answer or a refusal', async (random, client) => {
  const margin = random.between(200, 2000);
  const put = (bytes: number) => client.put('value', new Uint8Array(bytes));
  const append = (bytes: number) => put(bytes).then(() => client.append('value', 'more'));
  const grant = (seconds: number) => client.leases.grant(seconds);
  const addUser = (name: number, password: number) =>
    client.users
      .add('u'.repeat(name), 'p'.repeat(password))
      .then(() => client.users.delete('u'.repeat(name)));
  const read = (success: RequestOp[]) => client.txn({ success });
  const calls: [name: string, call: () => Promise<unknown>, outcome: RegExp][] = [
    ['a put below 1.5 MiB', () => put(REQUEST_BYTES - margin), ANSWERED],
    ['a put above 1.5 MiB', () => put(REQUEST_BYTES + margin), /request is too large/],
    ["a put above gRPC's limit", () => put(2 * MIB + margin), /larger than max/],
    ['an append to 64 KiB', () => append(64 * 1024), ANSWERED],
    ['an append to more', () => append(64 * 1024 + 1), /append/],
    ['the longest TTL', () => grant(9_000_000_000), ANSWERED],
    ['a longer TTL', () => grant(9_000_000_001), /TTL/],
    ['the longest name and password', () => addUser(1024, 72), ANSWERED],
    ['a longer name', () => addUser(1025, 8), /name/],
    ['a longer password', () => addUser(8, 73), /password/],
    ['a read below an eighth of the heap', () => read(largeReads(HEAP_MB / 16 - 1)), ANSWERED],
    ['a read above it', () => read(largeReads(random.between(30, LIST_OPS))), READ_TOO_LARGE],
    ['a read of many small values', () => read(smallReads(LIST_OPS)), READ_TOO_LARGE],
    ['a sorted read of them', () => read(smallReads(LIST_OPS, SORTED)), READ_TOO_LARGE],
  ];
  for (const [name, call, outcome] of calls) {
    expect(await outcomeOf(call()), name).toMatch(outcome);
    await expectAllServe();
  }
});

/** Creates watches on one stream without waiting for the answers, until the member has ended it or `count` are sent. */
async function createWatches(count: number, keyBytes: number): Promise<void> {
  const session = http2.connect(cluster.member(0).clientUrl).on('error', () => {});
  const headers = { ':method': 'POST', ':path': '/etcdserverpb.Watch/Watch' };
  const stream = session.request({ ...headers, 'content-type': 'application/grpc' });
  const closed = new Promise(resolve =>
    stream
      .on('error', () => {})
      .on('close', resolve)
      .resume(),
  );
  const perWrite = Math.ceil(2000 / keyBytes);
  for (let sent = 0; sent < count && !stream.destroyed; sent += perWrite) {
    const messages = times(perWrite, i => watchMessage(String(sent + i).padEnd(keyBytes, '-')));
    await Promise.race([closed, new Promise(done => stream.write(Buffer.concat(messages), done))]);
  }
  session.destroy();
}

test.each(
  sampledInCi(
    [
      ['more watches than fit into the heap', 400_000, 8],
      ['watches whose keys do not fit into the heap', 400, MIB],
    ],
    (_, i) => i === 0,
  ),
)('a loop that creates %s stops no member', { timeout: 240_000 }, (_, count, keyBytes) =>
  cluster.explain(async () => {
    await createWatches(count, keyBytes);
    await until(
      'the watches have ended',
      async () => {
        const metrics = await fetch(`${cluster.member(0).clientUrl}/metrics`);
        return /^etcd_debugging_mvcc_watcher_total 0$/m.test(await metrics.text());
      },
      DEADLINE_MS,
    );
    await expectAllServe();
  }),
);

/** A WatchCreateRequest with gRPC's prefix. */
function watchMessage(key: string): Buffer {
  const field = (body: Buffer) => Buffer.concat([Buffer.from([10, ...varint(body.length)]), body]);
  const message = field(field(Buffer.from(key)));
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

function varint(n: number): number[] {
  return n < 128 ? [n] : [(n & 127) | 128, ...varint(n >>> 7)];
}
