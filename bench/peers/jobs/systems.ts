// The job schedulers, each as a service of three processes with the server that it needs.

import { startInstances, startJoined, startNodes, THIS_BUILD, workerWith } from '../clusters.ts';
import { requirePostgres, requireRedis, startPostgres, startRedis } from '../servers.ts';
import { requirePackage } from '../set-up.ts';
import type { Testbed } from '../testbed.ts';
import type { Worker } from '../worker.ts';

export interface JobSystem {
  /** Versions, settings and durability. */
  readonly description: string;
  /** The first worker adds the jobs, and is the one that crashes. In Kontiki it is the leader. */
  start(testbed: Testbed): Promise<Worker[]>;
}

/** By default both peers run one job at a time in a process, and Kontiki 100. The tuned peers run 100 too. */
export const JOB_PEERS: ReadonlyMap<string, () => JobSystem> = new Map([
  ['bullmq', () => bullmq({})],
  ['pg-boss', () => pgBoss({})],
  ['bullmq-tuned', () => bullmq({ concurrency: 100 })],
  ['pg-boss-tuned', () => pgBoss({ batchSize: 100, burstWhenBatchFull: true })],
  ['instances', instances],
  ['joined', joined],
]);

export function kontiki(library: string): JobSystem {
  return {
    description: 'three nodes, fsync before each answer; defaults',
    start: testbed => startNodes(testbed, library).then(leaderFirst),
  };
}

function instances(): JobSystem {
  return {
    description: 'Kontiki as three instances, memory only; defaults',
    start: testbed => startInstances(testbed, THIS_BUILD, 3).then(leaderFirst),
  };
}

function joined(): JobSystem {
  return {
    description: `Kontiki as three processes of joinCluster() with ${requirePostgres()}, fsync before each answer; defaults`,
    start: testbed => startJoined(testbed, THIS_BUILD).then(leaderFirst),
  };
}

async function leaderFirst(workers: readonly Worker[]): Promise<Worker[]> {
  const leader = await workerWith('leader', workers);
  return [leader, ...workers.filter(worker => worker !== leader)];
}

function bullmq(workerOptions: object): JobSystem {
  return {
    description: `one server of ${requireRedis()}, memory with periodic snapshots; ${requirePackage('bullmq')}, ${textOf(workerOptions)}`,
    start: async testbed =>
      startWorkers(testbed, './jobs/bullmq.mjs', {
        connection: await startRedis(testbed),
        workerOptions,
      }),
  };
}

function pgBoss(workerOptions: object): JobSystem {
  return {
    description: `one server of ${requirePostgres()}, fsync before each answer; ${requirePackage('pg-boss')}, ${textOf(workerOptions)}`,
    start: async testbed =>
      startWorkers(testbed, './jobs/pg-boss.mjs', {
        connection: await startPostgres(testbed),
        workerOptions,
      }),
  };
}

function startWorkers(testbed: Testbed, module: string, options: object): Promise<Worker[]> {
  return Promise.all([1, 2, 3].map(() => testbed.startWorker(module, options)));
}

function textOf(options: object): string {
  return Object.keys(options).length === 0 ? 'defaults' : JSON.stringify(options);
}
