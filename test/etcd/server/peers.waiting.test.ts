// Members that do not belong together: peers of another cluster, a data directory of another member,
// two servers on one directory, and flags that cannot be true. Nobody may vote or write for a cluster
// that is not his, and the message must say which flag or file is wrong.

import { describe, expect, onTestFinished, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import type { MemberChange, MemberProcess } from '../../support/process-member.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { onQuietMachine } from '../../support/proof.ts';

/** The only member of a cluster of its own, not started. */
async function member(change: MemberChange = {}): Promise<MemberProcess> {
  const cluster = await ProcessCluster.create({ size: 1 });
  onTestFinished(() => cluster.stop());
  const { peerUrl = cluster.member(0).peerUrl } = change;
  return cluster
    .member(0)
    .change({ initialCluster: `n1=${peerUrl}`, token: 'peers-test', ...change });
}

/** Starts it, waits until it gives up, and gives what it said. */
async function refusal(one: MemberProcess, more: readonly string[] = []): Promise<string> {
  one.spawn(more);
  await until('the member has given up', () => !one.isRunning, 20_000);
  return one.output();
}

describe('members of different clusters', () => {
  test('a peer of a foreign cluster is told so and does no harm', { timeout: 60_000 }, async () => {
    const cluster = await ProcessCluster.start();
    onTestFinished(() => cluster.stop());
    const [n1, n2] = cluster.members as [MemberProcess, MemberProcess, MemberProcess];
    const client = new EtcdClient({ endpoints: cluster.endpoints });
    onTestFinished(() => client.close());
    const before = await client.put('k', 'v');
    // It believes that it forms a cluster with two members that know nothing of it.
    const peerUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const initialCluster = `stranger=${peerUrl},n1=${n1.peerUrl},n2=${n2.peerUrl}`;
    const stranger = await member({ name: 'stranger', peerUrl, initialCluster });
    stranger.spawn();
    await until('the mix-up is in a log', () =>
      [stranger, n1, n2].some(one => /belongs to cluster \d+/.test(one.output())),
    );
    const asked = new EtcdClient({ endpoints: [stranger.endpoint], deadlineMs: 1500 });
    onTestFinished(() => asked.close());
    await expect(asked.put('k', 'stolen')).rejects.toThrow();
    const after = await client.put('k', 'v2');
    onQuietMachine(() => expect(after.header!.raftTerm).toBe(before.header!.raftTerm));
    expect(after.header!.revision).toBe(before.header!.revision + 1);
    for (const one of cluster.members) expect(one.isRunning).toBe(true);
  });

  test('once there is data, it says who this is, and other --initial-* flags are not looked at', {
    timeout: 60_000,
  }, async () => {
    const one = await member();
    one.spawn();
    await one.waitForOutput('ready to serve client requests');
    const client = new EtcdClient({ endpoints: [one.endpoint] });
    const { header } = await client.put('k', 'v');
    await client.close();
    expect(await one.terminate()).toBe(0);
    const peerUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const initialCluster = `other=${peerUrl}`;
    const moved = await member({ dataDir: one.dataDir, peerUrl, initialCluster, token: 'another' });
    moved.spawn();
    await moved.waitForOutput('ready to serve client requests');
    const asked = new EtcdClient({ endpoints: [moved.endpoint] });
    onTestFinished(() => asked.close());
    const { header: now, members } = await asked.members.list();
    expect([now?.memberId, now?.clusterId]).toEqual([header?.memberId, header?.clusterId]);
    expect(members.map(({ peerUrls }) => peerUrls)).toEqual([[peerUrl]]);
  });

  test('a second server on one data directory is refused while the first runs', {
    timeout: 60_000,
  }, async () => {
    const one = await member();
    one.spawn();
    await one.waitForOutput('ready to serve client requests');
    const twin = await member({ dataDir: one.dataDir, peerUrl: one.peerUrl });
    expect(await refusal(twin)).toMatch(/lock|in use|another/i);
    expect(one.isRunning).toBe(true);
    const client = new EtcdClient({ endpoints: [one.endpoint] });
    onTestFinished(() => client.close());
    await client.put('k', 'v');
  });
});

describe('flags that cannot be true', () => {
  test('two names with one peer URL', async () => {
    const one = await member();
    const output = await refusal(one, ['--initial-cluster', `n1=${one.peerUrl},n2=${one.peerUrl}`]);
    expect(output).toContain('--initial-cluster: n1 and n2 have the same URL');
  });

  test('a name that is not in the initial cluster', async () => {
    const one = await member();
    const output = await refusal(one, ['--initial-cluster', `other=${one.peerUrl}`]);
    expect(output).toContain(`--initial-cluster names other`);
  });

  test('an advertised peer URL that is not in the initial cluster', async () => {
    const one = await member();
    const output = await refusal(one, ['--initial-cluster', 'n1=http://127.0.0.1:1']);
    expect(output).toContain('--initial-advertise-peer-urls');
  });

  test.each([
    ['--heartbeat-interval', '500', '--election-timeout[1000ms] should be at least as 5 times'],
    ['--election-timeout', '60000', 'is too long'],
    ['--listen-client-urls', 'nonsense', '--listen-client-urls'],
    ['--max-txn-ops', '0', '--max-txn-ops'],
  ])('%s %s', async (flag, value, expected) => {
    expect(await refusal(await member(), [flag, value])).toContain(expected);
  });

  test('a port that is taken is named, and the server that has it goes on', {
    timeout: 60_000,
  }, async () => {
    const one = await member();
    one.spawn();
    await one.waitForOutput('ready to serve client requests');
    const client = await member({ clientUrl: one.clientUrl });
    expect(await refusal(client)).toContain(one.clientUrl);
    const peer = await member({ peerUrl: one.peerUrl });
    expect(await refusal(peer)).toContain(new URL(one.peerUrl).host);
    expect(one.isRunning).toBe(true);
  });
});
