// The members of a cluster of real processes, changed with the stock etcdctl as its manual says: what
// `member add` prints is what the new member is started with.

import { describe, expect, onTestFinished, test } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { Etcdctl, hasEtcdctl } from '../../support/process-etcdctl.ts';
import type { MemberProcess } from '../../support/process-member.ts';
import { until } from '../../support/process-wait.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { onQuietMachine } from '../../support/proof.ts';

const installed = hasEtcdctl();
/** An election, and the attempt of the client whose answer went with the removed leader. */
const WRITE_PAUSE_MS_MAX = 5000;

async function start(size: number): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start({ size, flags: ['--strict-reconfig-check'] });
  onTestFinished(() => cluster.stop());
  return cluster;
}

/** Adds a member and starts it with the settings that etcdctl prints. */
async function add(ctl: Etcdctl, member: MemberProcess, ...more: string[]): Promise<string> {
  const urls = `--peer-urls=${member.peerUrl}`;
  const printed = await ctl.ok(['member', 'add', member.name, urls, ...more]);
  expect(printed).toContain('ETCD_INITIAL_CLUSTER_STATE="existing"');
  const [, initialCluster] = /ETCD_INITIAL_CLUSTER="(.*)"/.exec(printed)!;
  member.spawn(['--initial-cluster', initialCluster!, '--initial-cluster-state', 'existing']);
  return /Member +(\w+) added/.exec(printed)![1]!;
}

/** name, id and whether it learns, of all members. */
async function members(ctl: Etcdctl) {
  const lines = await ctl.lines(['member', 'list']);
  return lines.map(line => {
    const [id, status, name, , , isLearner] = line.split(', ');
    return { id: id!, status, name, isLearner: isLearner === 'true' };
  });
}

async function votes(ctl: Etcdctl, name: string): Promise<void> {
  await until(`${name} votes`, async () => {
    const all = await members(ctl).catch(() => []);
    return all.some(one => one.name === name && !one.isLearner);
  });
}

/** Writes one key after the other until stopped. */
function writer(client: EtcdClient) {
  const acknowledged: string[] = [];
  let longestPauseMs = 0;
  let isOver = false;
  const run = async () => {
    let lastAt = performance.now();
    for (let i = 0; !isOver; i++) {
      const key = `w/${i}`;
      const isDone = await client.put(key, 'v').then(
        () => true,
        () => false,
      );
      if (!isDone) continue;
      acknowledged.push(key);
      longestPauseMs = Math.max(longestPauseMs, performance.now() - lastAt);
      lastAt = performance.now();
    }
  };
  const done = run();
  const stop = async () => {
    isOver = true;
    await done;
    return { acknowledged, longestPauseMs };
  };
  onTestFinished(async () => void (await stop()));
  return { stop };
}

describe.skipIf(!installed)('etcdctl member', () => {
  test('a cluster grows from 1 to 5, has a member wiped, shrinks to 1, its leaders first, and loses no write', {
    timeout: 120_000,
  }, async () => {
    const cluster = await start(1);
    const newcomers: MemberProcess[] = [];
    for (const name of ['n2', 'n3', 'n4', 'n5']) newcomers.push(await cluster.newcomer(name));
    const all = [cluster.member(0), ...newcomers];
    const endpoints = all.map(({ endpoint }) => endpoint);
    const client = new EtcdClient({ endpoints, deadlineMs: 2000 });
    onTestFinished(() => client.close());
    const writes = writer(client);
    const first = new Etcdctl(cluster.member(0).endpoint);
    for (const member of newcomers) {
      await add(first, member);
      await votes(first, member.name);
    }
    const wiped = newcomers[1]!;
    await wiped.loseDisk();
    const initialCluster = all.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    wiped.spawn(['--initial-cluster', initialCluster, '--initial-cluster-state', 'existing']);
    await wiped.waitForOutput('ready to serve client requests');
    await votes(first, wiped.name);
    let left = all;
    while (left.length > 1) {
      const ctl = new Etcdctl(...left.map(({ endpoint }) => endpoint));
      const leader = await until('there is a leader', async () => {
        const [first] = await ctl.json(['endpoint', 'status']);
        return first.Status.leader === undefined ? null : Number(first.Status.leader);
      });
      // JSON.parse has rounded the id.
      const { id, name } = (await members(ctl)).find(one => Number(`0x${one.id}`) === leader)!;
      expect(await ctl.ok(['member', 'remove', id])).toMatch(/removed from cluster/);
      const gone = left.find(member => member.name === name)!;
      await until(`${name} has ended`, () => !gone.isRunning);
      left = left.filter(member => member !== gone);
    }
    const last = new EtcdClient({ endpoints: [left[0]!.endpoint] });
    onTestFinished(() => last.close());
    await until('the last one serves', () => last.put('last', 'v').catch(() => null));
    const { acknowledged, longestPauseMs } = await writes.stop();
    const kept = new Set((await last.getAll('w/')).map(({ key }) => Buffer.from(key).toString()));
    expect(acknowledged.filter(key => !kept.has(key))).toEqual([]);
    expect(acknowledged.length).toBeGreaterThan(100);
    onQuietMachine(() => expect(longestPauseMs).toBeLessThan(WRITE_PAUSE_MS_MAX));
    expect((await last.members.list()).members).toHaveLength(1);
  });

  test('a learner is promoted once it has come, and not before', { timeout: 60_000 }, async () => {
    const cluster = await start(1);
    const ctl = new Etcdctl(cluster.member(0).endpoint);
    const learner = await cluster.newcomer('l1');
    const urls = `--peer-urls=${learner.peerUrl}`;
    const printed = await ctl.ok(['member', 'add', 'l1', urls, '--learner']);
    const [, id] = /Member +(\w+) added/.exec(printed)!;
    expect(await members(ctl)).toContainEqual({
      id,
      status: 'unstarted',
      name: '',
      isLearner: true,
    });
    expect(await ctl.error(['member', 'promote', id!])).toBe(
      'Error: etcdserver: can only promote a learner member which is in sync with leader',
    );
    expect(
      await ctl.error(['member', 'add', 'l2', '--peer-urls=http://127.0.0.1:1', '--learner']),
    ).toBe('Error: etcdserver: too many learner members in cluster');
    const initialCluster = `n1=${cluster.member(0).peerUrl},l1=${learner.peerUrl}`;
    learner.spawn(['--initial-cluster', initialCluster, '--initial-cluster-state', 'existing']);
    await learner.waitForOutput('ready to serve client requests');
    const probe = (query: string) => fetch(`http://${learner.endpoint}/readyz${query}`);
    await until(
      'the learner is ready but for its vote',
      async () => (await probe('?exclude=non_learner')).ok,
    );
    expect(await (await probe('')).text()).toContain('[-]non_learner failed: does not vote');
    const promoted = () => ctl.run(['member', 'promote', id!]).then(({ code }) => code === 0);
    await until('the learner has caught up and is promoted', promoted);
    expect(await members(ctl)).toContainEqual({
      id,
      status: 'started',
      name: 'l1',
      isLearner: false,
    });
    expect(await ctl.error(['member', 'promote', id!])).toBe(
      'Error: etcdserver: can only promote a learner member',
    );
  });

  test('move-leader hands over to a voter, and only the leader does it', {
    timeout: 60_000,
  }, async () => {
    const cluster = await start(3);
    const leader = await cluster.leader();
    const follower = await cluster.follower();
    const ctl = new Etcdctl(cluster.member(leader).endpoint);
    const { name } = cluster.member(follower);
    const target = (await members(ctl)).find(one => one.name === name)!.id;
    const stranger = ctl.error(['move-leader', 'abc']);
    expect(await stranger).toBe('Error: etcdserver: bad leader transferee');
    expect(await ctl.ok(['move-leader', target])).toContain('Leadership transferred');
    await until('the follower leads', async () => (await cluster.leader()) === follower);
    expect(await ctl.error(['move-leader', target])).toMatch(/no leader endpoint given/);
  });

  test('changes that cannot be, or would endanger the majority, are refused', {
    timeout: 60_000,
  }, async () => {
    const cluster = await start(3);
    const ctl = new Etcdctl(cluster.member(0).endpoint);
    const [one] = await members(ctl);
    const refusal = async (...args: string[]) =>
      (await ctl.error(['member', ...args])).replace('Error: etcdserver: ', '');
    const taken = cluster.member(1).peerUrl;
    expect(await refusal('add', 'x', `--peer-urls=${taken}`)).toBe('Peer URLs already exists');
    expect(await refusal('remove', 'abc')).toBe('member not found');
    expect(await refusal('promote', 'abc')).toBe('member not found');
    expect(await refusal('update', 'abc', '--peer-urls=http://127.0.0.1:1')).toBe(
      'member not found',
    );
    expect(await refusal('promote', one!.id)).toBe('can only promote a learner member');
    const url = (port: number) => `--peer-urls=http://127.0.0.1:${port}`;
    await ctl.ok(['member', 'add', 'n4', url(1)]);
    await ctl.ok(['member', 'add', 'n5', url(2)]);
    expect(await refusal('add', 'n6', url(3))).toBe(
      're-configuration failed due to not enough started members',
    );
    // Members that have not come count for no majority.
    await ctl.ok(['put', 'k', 'v']);
    for (const { id, status } of await members(ctl)) {
      if (status === 'unstarted') await ctl.ok(['member', 'remove', id]);
    }
    await cluster.kill(2);
    await until('a member less is noticed', async () => {
      const { stderr } = await ctl.run(['member', 'add', 'n4', url(1)]);
      return stderr.includes('unhealthy cluster');
    });
    expect(
      await refusal('remove', (await members(ctl)).find(({ name }) => name === 'n2')!.id),
    ).toBe('unhealthy cluster');
    await ctl.ok(['member', 'remove', (await members(ctl)).find(({ name }) => name === 'n3')!.id]);
    expect(await members(ctl)).toHaveLength(2);
  });
});
