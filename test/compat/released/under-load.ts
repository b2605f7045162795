// A server cluster under load whose members can run a released build or today's.

import { expect } from 'vitest';
import { EtcdClient } from '../../../src/etcd/client/client.ts';
import { judge, Workload } from '../../etcd/chaos/workload.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { buildReleased, type Released } from '../../support/released.ts';

export const MEMBERS = [0, 1, 2];
const CLIENTS = 4;

interface Run {
  readonly before: ProcessCluster;
  readonly now: ProcessCluster;
  readonly client: EtcdClient;
  readonly workload: Workload;
  /** The same members with another released build. It starts none. */
  released(commit: Released): Promise<ProcessCluster>;
}

/** Runs `upgrade` on a cluster of that build that is written to; then every acknowledged write must be there. */
export async function underLoad(commit: Released, upgrade: (run: Run) => Promise<void>) {
  const directory = temporaryDirectory();
  const ports = await freePorts(2 * MEMBERS.length);
  const commandOf = async (of: Released) => [
    process.execPath,
    await buildReleased(of, 'cli/main'),
    'serve',
  ];
  const others: ProcessCluster[] = [];
  const released = async (of: Released) => {
    others.push(await ProcessCluster.create({ directory, ports, command: await commandOf(of) }));
    return others.at(-1)!;
  };
  const now = await ProcessCluster.create({ directory, ports });
  const before = await ProcessCluster.start({ directory, ports, command: await commandOf(commit) });
  const client = new EtcdClient({ endpoints: now.endpoints, deadlineMs: 20_000 });
  const workload = new Workload(now.endpoints, CLIENTS);
  try {
    await upgrade({ before, now, client, workload, released });
    await workload.timeToWrite(20_000);
    await workload.stop();
    const { lost, ghosts, strange } = judge(workload.history, await client.getAll('own/'));
    expect({ lost, ghosts, strange }).toEqual({ lost: [], ghosts: [], strange: [] });
    expect(workload.counts().acknowledged).toBeGreaterThan(100);
  } finally {
    await workload.stop();
    client.close();
    for (const cluster of [before, now, ...others]) await cluster.stop();
    removeDirectory(directory);
  }
}

export async function change(from: ProcessCluster, to: ProcessCluster, member: number) {
  expect(await from.member(member).terminate()).toBe(0);
  await to.restart(member);
}
