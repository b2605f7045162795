// The membership operations, each done as the manual describes it.

import { join } from 'node:path';
import { expect } from 'vitest';
import { runHere, succeeds } from '../../cli/program.ts';
import { b64, type Json } from '../../support/json-calls.ts';
import type { MemberProcess } from '../../support/process-member.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { type SecuredCluster, WAIT_MS } from './cluster.ts';
import type { Observers } from './observers.ts';

type Operation = (cluster: SecuredCluster) => Promise<void>;

const EXISTING = ['--initial-cluster-state', 'existing'];
/** Enough data before `auth enable` that a new member needs several appends to get past it. */
const BALLAST = { puts: 6, value: b64('x'.repeat(700_000)) };

const kontiki = (...args: string[]) => succeeds(runHere(args));

/** `program` is a released build to bootstrap with. */
export async function bootstrap(
  cluster: SecuredCluster,
  observers: Observers,
  program?: string,
): Promise<void> {
  await Promise.all(cluster.members.map(member => cluster.start(member, [], program)));
  const first = cluster.server(0);
  await observers.mark('before authentication');
  for (let i = 0; i < BALLAST.puts; i++)
    await cluster.call(first, 'kv/put', { key: b64(`ballast/${i}`), value: BALLAST.value });
  if (cluster.client.rootFlags.length === 0) return;
  await cluster.call(first, 'auth/user/add', { name: 'root', password: 'secret' }, /exists/);
  await cluster.call(first, 'auth/role/add', { name: 'root' }, /exists/);
  await cluster.call(first, 'auth/user/grant', { user: 'root', role: 'root' });
  await cluster.call(first, 'auth/enable');
  await observers.mark('after authentication');
  observers.isAuthOn = true;
}

/** In the order in which they run on one cluster. */
export const OPERATIONS: Readonly<Record<string, Operation>> = {
  async add(cluster) {
    await addMember(cluster, cluster.server(3), { isLearner: true });
  },

  async promote(cluster) {
    const request = { ID: await cluster.idOf(cluster.server(3)) };
    await cluster.call(cluster.server(0), 'cluster/member/promote', request, /is a learner/);
    await expectVoters(cluster);
  },

  async 'replace after a lost disk'(cluster) {
    const lost = cluster.server(1);
    const id = await cluster.idOf(lost);
    await lost.loseDisk();
    if (hasOwnKeys(cluster)) {
      await removeMember(cluster, lost, id);
      await addMember(cluster, lost);
    } else await cluster.start(lost);
    await expectVoters(cluster);
  },

  async move(cluster) {
    const moving = cluster.server(2);
    const peerUrl = `${cluster.peer.scheme}://127.0.0.1:${await freePorts(1)}`;
    const request = { ID: await cluster.idOf(moving), peerURLs: [peerUrl] };
    await cluster.call(cluster.server(0), 'cluster/member/update', request);
    await moving.terminate();
    await cluster.start(moving.change({ peerUrl }));
    await expectVoters(cluster);
  },

  async remove(cluster) {
    const leaving = cluster.server(3);
    await removeMember(cluster, leaving, await cluster.idOf(leaving));
    await until('the removed member ends', () => !leaving.isRunning, WAIT_MS);
    await expectVoters(cluster);
  },

  async restore(cluster) {
    const file = join(cluster.processes.directory, 'backup.db');
    await kontiki('snapshot', 'save', file, ...cluster.commandFlags);
    await Promise.all(cluster.members.map(member => member.loseDisk()));
    cluster.token = 'restored';
    const all = [
      '--initial-cluster',
      cluster.initialCluster,
      '--initial-cluster-token',
      'restored',
    ];
    for (const { name, dataDir, peerUrl } of cluster.members) {
      const own = ['--name', name, '--data-dir', dataDir, '--initial-advertise-peer-urls', peerUrl];
      await kontiki('snapshot', 'restore', file, ...own, ...all, '--bump-revision=0');
    }
    await Promise.all(cluster.members.map(member => cluster.start(member)));
    await expectVoters(cluster);
  },

  async recover(cluster) {
    const [survivor, ...lost] = cluster.members as [MemberProcess, ...MemberProcess[]];
    const ids = await Promise.all(lost.map(member => cluster.idOf(member)));
    await survivor.terminate();
    await Promise.all(lost.map(member => member.loseDisk()));
    const flags = ['--data-dir', survivor.dataDir, '--accept-data-loss', ...cluster.peer.flags];
    await kontiki('recover', ...flags);
    await cluster.start(survivor);
    if (hasOwnKeys(cluster)) {
      for (const [i, member] of lost.entries()) await removeMember(cluster, member, ids[i]!);
      for (const member of lost) await addMember(cluster, member);
    } else await Promise.all(lost.map(member => cluster.start(member)));
    await expectVoters(cluster);
  },
};

/** A rolling restart from the released build to today's. */
export async function upgrade(cluster: SecuredCluster): Promise<void> {
  for (const member of cluster.members) {
    await member.terminate();
    await cluster.start(member);
  }
  await kontiki('upgrade', '--finish', ...cluster.commandFlags);
  await expectVoters(cluster);
}

/** With auto-TLS a member's key is lost with its disk, so it has to be removed and added. */
function hasOwnKeys({ peer }: SecuredCluster): boolean {
  return peer.flags.includes('--peer-auto-tls');
}

async function addMember(
  cluster: SecuredCluster,
  server: MemberProcess,
  options = {},
): Promise<void> {
  const request = { peerURLs: [server.peerUrl], ...options };
  await cluster.call(cluster.server(0), 'cluster/member/add', request, /already exists/);
  cluster.members.push(server);
  await server.loseDisk();
  await cluster.start(server, EXISTING);
}

async function removeMember(
  cluster: SecuredCluster,
  server: MemberProcess,
  id: string,
): Promise<void> {
  await cluster.call(cluster.server(0), 'cluster/member/remove', { ID: id }, /not found/);
  cluster.members = cluster.members.filter(member => member !== server);
}

/** Every member lists the same voters, at their present URLs. */
async function expectVoters(cluster: SecuredCluster): Promise<void> {
  const expected = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).sort();
  for (const member of cluster.members) {
    const voters = async () => {
      const { members } = await cluster.call(member, 'cluster/member/list');
      const voting = members.filter(({ isLearner }: Json) => !isLearner);
      return voting.map(({ name, peerURLs }: Json) => `${name}=${peerURLs}`).sort();
    };
    await expect.poll(voters, { timeout: WAIT_MS }).toEqual(expected);
  }
}
