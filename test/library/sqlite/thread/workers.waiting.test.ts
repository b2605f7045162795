// Processes of joinCluster() with SQLite and real worker threads.

import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Authority, hasOpenssl } from '../../../support/certificates.ts';
import { until } from '../../../support/process-wait.ts';
import { onQuietMachine } from '../../../support/proof.ts';
import { Bank, IDS, WAIT_MS } from '../process-bank.ts';

const INSERT = 'INSERT INTO t VALUES (1)';

async function start() {
  const cluster = new Bank('thread/member.mjs');
  new Authority(cluster.root).issue('node', ['127.0.0.1']);
  mkdirSync(join(cluster.root, 'backups'));
  await cluster.startAll();
  const ready = (id: number) =>
    until(`node ${id} is ready`, () => cluster.call(id, 'isReady'), WAIT_MS);
  await Promise.all(IDS.map(ready));
  const leader = await cluster.leader();
  const followers = IDS.filter(id => id !== leader);
  await cluster.call(followers[0]!, 'exec', 'CREATE TABLE t (n)');
  return { cluster, leader, followers, ready };
}

describe.runIf(hasOpenssl())('members with `thread`', { timeout: 300_000 }, () => {
  test("read and write without an election while the leader's main thread is blocked", async () => {
    const { cluster, leader, followers } = await start();
    const term = await cluster.call(leader, 'term');
    const file = join(cluster.root, 'blocked');
    const blocked = cluster.call(leader, 'block', 5000, file);
    await until('the leader is blocked', () => existsSync(file), WAIT_MS);
    for (let count = 1; count <= 20; count++) {
      await cluster.call(followers[count % 2]!, 'exec', INSERT);
      expect(await cluster.call(followers[1 - (count % 2)]!, 'count')).toBe(count);
    }
    rmSync(file);
    await blocked;
    expect(await cluster.call(leader, 'count')).toBe(20);
    const laterTerm = await cluster.call(leader, 'term');
    onQuietMachine(() => expect(laterTerm).toBe(term));
  });

  test('repair a damaged database, and restore the last write after the loss of all disks', async () => {
    const { cluster, leader, followers, ready } = await start();
    const damaged = followers[0]!;
    const hasBackup = () => IDS.some(id => cluster.log(id).includes('saved a backup'));
    await until('the first backup is saved', hasBackup, WAIT_MS);
    await cluster.stop('SIGTERM', damaged);
    writeFileSync(join(cluster.root, `${damaged}/db/state.sqlite`), Buffer.alloc(8192, 0x5a));
    await cluster.start(damaged);
    await ready(damaged);
    expect(cluster.log(damaged)).toContain('the cluster has replaced this node');
    await cluster.call(damaged, 'exec', INSERT);
    // The leader uploads only every few seconds, so a closing follower usually has to store that write.
    await cluster.stop('SIGKILL', leader);
    await cluster.stop('SIGTERM', ...followers);
    for (const id of IDS) rmSync(join(cluster.root, `${id}`), { recursive: true });
    await Promise.all(IDS.map(id => cluster.start(id)));
    await ready(leader);
    expect(await cluster.call(leader, 'count')).toBe(1);
  });
});
