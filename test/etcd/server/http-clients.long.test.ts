// HTTP as gateway clients, load balancers and dashboards use it.

import { connect } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { EtcdClient, op } from '../../../src/etcd/client/index.ts';
import { LocalServer } from '../../support/local-server.ts';
import { until } from '../../support/process-wait.ts';

let server: LocalServer;
let client: EtcdClient;

beforeAll(async () => {
  server = await LocalServer.start();
  client = new EtcdClient({ endpoints: [server.url] });
});

afterAll(async () => {
  await client.close();
  await server[Symbol.asyncDispose]();
});

const base64 = (text: string) => Buffer.from(text).toString('base64');

/** Sends a request as it is, and collects the raw response. */
function send(request: string): { text: string } {
  const response = { text: '' };
  const socket = connect(Number(new URL(server.url).port), '127.0.0.1').setEncoding('latin1');
  socket.on('data', part => Object.assign(response, { text: response.text + part }));
  socket.write(request);
  onTestFinished(() => void socket.destroy());
  return response;
}

function post(route: string, value: object, version = '1.1'): { text: string } {
  const body = JSON.stringify(value);
  return send(
    `POST /v3/${route} HTTP/${version}\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );
}

function watch(prefix: string, version?: string): { text: string } {
  const range = { key: base64(`${prefix}/`), range_end: base64(`${prefix}0`) };
  return post('watch', { create_request: { ...range, start_revision: 1 } }, version);
}

const bodyOf = ({ text }: { text: string }) => text.slice(text.indexOf('\r\n\r\n') + 4);

/** The chunks that have arrived completely. */
function chunksOf(response: { text: string }): string[] {
  const chunks: string[] = [];
  for (let rest = bodyOf(response); ;) {
    const head = /^([0-9a-f]+)\r\n/.exec(rest);
    if (head === null) return chunks;
    const end = head[0].length + Number.parseInt(head[1]!, 16);
    if (!rest.startsWith('\r\n', end)) return chunks;
    chunks.push(rest.slice(head[0].length, end));
    rest = rest.slice(end + 2);
  }
}

test('each watch message is one HTTP chunk, whatever its size', async () => {
  const response = watch('w');
  const written = async (write: Promise<unknown>, chunks: number) => {
    await write;
    await until(`${chunks} chunks`, () => chunksOf(response).length >= chunks);
  };
  await written(Promise.resolve(), 1);
  for (const batch of [0, 1, 2]) {
    const success = Array.from({ length: 100 }, (_, i) => op.put(`w/${batch}/${i}`, 'x'));
    await written(client.txn({ success }), 2 + batch);
  }
  await written(client.delete({ key: 'w/', rangeEnd: 'w0' }), 5);
  await written(client.put('w/large', 'x'.repeat(1_000_000)), 6);
  await written(client.put('w/small', 'x'), 7);
  const events = chunksOf(response).map(chunk => JSON.parse(chunk).result.events?.length ?? 0);
  expect(events).toEqual([0, 100, 100, 100, 300, 1, 1]);
});

test('messages that are ready together are separate chunks', async () => {
  const create = JSON.stringify({ create_request: { key: base64('quiet') } });
  const head = `POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: ${20 * create.length}`;
  const response = send(`${head}\r\n\r\n${create.repeat(20)}`);
  await until('all are created', () => chunksOf(response).join('').split('\n').length > 20);
  expect(chunksOf(response).map(chunk => JSON.parse(chunk).result.created)).toEqual(
    Array(20).fill(true),
  );
});

test('a stream of long messages ends with the last chunk', async () => {
  await client.put('large', 'x'.repeat(600_000));
  const response = post('maintenance/snapshot', {});
  await until('the last chunk', () => chunksOf(response).at(-1) === '');
  const blobs = chunksOf(response)
    .slice(0, -1)
    .map(chunk => JSON.parse(chunk).result.blob.length);
  expect(Math.max(...blobs)).toBeGreaterThan(256 * 1024);
});

test('a client of HTTP/1.0 gets long messages without chunks', async () => {
  await client.put('old/large', 'x'.repeat(500_000));
  const response = watch('old', '1.0');
  await until('two lines', () => bodyOf(response).split('}\n').length === 3);
  const lines = bodyOf(response).trim().split('\n');
  expect(lines.map(line => JSON.parse(line).result.events?.length)).toEqual([undefined, 1]);
});

test('a watch from revision 1 is created at revision 1', async () => {
  const response = watch('first');
  const created = await until('created', () => chunksOf(response)[0] ?? null);
  expect(JSON.parse(created).result).toMatchObject({ created: true, header: { revision: '1' } });
});

test.each([
  ['OPTIONS /', 200],
  ['OPTIONS *', 200],
  ['OPTIONS /health', 200],
  ['OPTIONS /v3/kv/range', 200],
  ['HEAD /metrics', 200],
  ['HEAD /health', 405],
])('%s is answered with %i and no body, as by etcd', async (line, status) => {
  const response = send(`${line} HTTP/1.0\r\n\r\n`);
  await until('the response', () => response.text.includes('\r\n\r\n'));
  expect([Number(response.text.split(' ')[1]), bodyOf(response)]).toEqual([status, '']);
});

async function metrics(): Promise<Map<string, number>> {
  const lines = (await (await fetch(`${server.url}/metrics`)).text()).split('\n');
  return new Map(lines.map(line => [line.split(' ')[0]!, Number(line.split(' ')[1])]));
}

test('operations, keys and leases are counted under the names of etcd', async () => {
  const before = await metrics();
  const { id } = await client.leases.grant(60);
  await client.put('m/1', 'x', { lease: id });
  await client.txn({ success: [op.put('m/2', 'x'), op.put('m/3', 'x'), op.get('m/1')] });
  await client.put('m/2', 'y');
  await client.range('m/2');
  await client.delete('m/3');
  await client.leases.renew(id);
  await client.leases.revoke(id);
  const after = await metrics();
  const expected = {
    etcd_mvcc_put_total: 4,
    etcd_mvcc_range_total: 2,
    etcd_mvcc_txn_total: 1,
    etcd_mvcc_delete_total: 1,
    etcd_debugging_mvcc_keys_total: 1,
    etcd_debugging_lease_granted_total: 1,
    etcd_debugging_lease_renewed_total: 1,
    etcd_debugging_lease_revoked_total: 1,
    etcd_debugging_server_lease_expired_total: 0,
  };
  const changes = Object.keys(expected).map(name => [name, after.get(name)! - before.get(name)!]);
  expect(Object.fromEntries(changes)).toEqual(expected);
  expect(after.get('etcd_cluster_version{cluster_version="3.6"}')).toBe(1);
  expect(after.get('etcd_server_heartbeat_send_failures_total')).toBeGreaterThanOrEqual(0);
});
