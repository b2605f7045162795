// The disk has changed the database file of a server whose log is whole. What was changed is never
// served: the next start makes the database anew, from the log or from another member's state.

import { closeSync, existsSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';

const KEYS = 300;
const valueAt = (i: number) => `value-${i}-`.repeat(20);

let cluster: ProcessCluster;
let client: EtcdClient;

afterEach(async () => {
  client?.close();
  await cluster?.stop();
});

async function start(size: number, flags: readonly string[] = []): Promise<void> {
  cluster = await ProcessCluster.start({ size, flags });
  client = new EtcdClient({ endpoints: cluster.endpoints });
  await Promise.all(Array.from({ length: KEYS }, (_, i) => client.put(`k${i}`, valueAt(i))));
}

function dbOf(member: number): string {
  return join(cluster.member(member).dataDir, 'member', 'db');
}

/** Changes the file of a member that does not run. */
function damage(member: number, change: (content: Buffer) => void): void {
  const file = join(dbOf(member), 'state-1', 'data.mdb');
  const content = readFileSync(file);
  change(content);
  writeFileSync(file, content);
}

/** Writes single bytes, so that the member may be running. */
function changeKey(member: number): void {
  const descriptor = openSync(join(dbOf(member), 'state-1', 'data.mdb'), 'r+');
  const content = readFileSync(descriptor);
  // In the index, a key follows its length. In a version, it follows the protobuf tag and length.
  const key = '\x04\x00k120';
  for (let at = content.indexOf(key); at >= 0; at = content.indexOf(key, at + 1))
    writeSync(descriptor, Uint8Array.of(content[at + 2]! ^ 0x10), 0, 1, at + 2);
  closeSync(descriptor);
}

function loseHalf(content: Buffer): void {
  content.fill(0, content.length / 2);
}

async function expectAll(member: number): Promise<void> {
  const own = new EtcdClient({ endpoints: [cluster.member(member).endpoint] });
  const found = await own.getAll('k').finally(() => own.close());
  expect(found).toHaveLength(KEYS);
  for (const { key, value } of found) {
    const number = Number(new TextDecoder().decode(key).slice(1));
    expect(new TextDecoder().decode(value)).toBe(valueAt(number));
  }
  expect(existsSync(`${dbOf(member)}.damaged`)).toBe(true);
}

test('lost pages and a changed value are refused, then made anew from the log', {
  timeout: 60_000,
}, async () => {
  await start(1);
  await cluster.explain(async () => {
    // A compaction that waits for its end waits for the database's disk as well.
    await client.compact(2, { physical: true });
    await cluster.kill(0);
    damage(0, content => {
      // Pages that are free may still have it as well.
      let at = content.indexOf(valueAt(77));
      for (; at >= 0; at = content.indexOf(valueAt(77), at + 1)) content[at + 50]! ^= 1;
    });
    await cluster.restart(0);
    await expect(client.get('k77', { deadlineMs: 2000 })).rejects.toThrow();
    await until('the server has ended', () => !cluster.member(0).isRunning);
    await cluster.restart(0);
    await expectAll(0);
    await client.compact(3, { physical: true });
    await cluster.kill(0);
    damage(0, loseHalf);
    await cluster.restart(0);
    await expectAll(0);
  });
});

test('a changed key fails the range that it would cut short, and stops the member without a write', {
  timeout: 60_000,
}, async () => {
  await start(1);
  await cluster.explain(async () => {
    await client.compact(2, { physical: true });
    changeKey(0);
    await expect(client.getAll('k', { deadlineMs: 2000 })).rejects.toThrow();
    await until('the server has ended', () => !cluster.member(0).isRunning);
    expect(cluster.member(0).output()).toContain('the database is damaged');
    expect(cluster.member(0).output()).toContain('start the server again without changing');
    await cluster.restart(0);
    await expectAll(0);
  });
});

test('a start finds a changed key, and rebuilds the database', { timeout: 60_000 }, async () => {
  await start(1);
  await cluster.explain(async () => {
    await client.compact(2, { physical: true });
    await cluster.kill(0);
    changeKey(0);
    await cluster.restart(0);
    await expectAll(0);
    expect(cluster.member(0).output()).toContain('its keys are out of order');
  });
});

test('a member whose log is compacted gets the state from the leader, and is counted before', {
  timeout: 60_000,
}, async () => {
  await start(3, ['--snapshot-count', '100', '--snapshot-catchup-entries', '10']);
  await cluster.explain(async () => {
    const leader = await cluster.leader();
    const [victim, other] = [0, 1, 2].filter(member => member !== leader) as [number, number];
    const isCompacted = () => cluster.member(victim).tail().includes('log compacted');
    await until('the log is compacted', isCompacted);
    await cluster.kill(victim);
    damage(victim, loseHalf);
    await cluster.kill(other);
    await cluster.restart(victim);
    await client.put('after', 'written with its vote');
    await expectAll(victim);
  });
});
