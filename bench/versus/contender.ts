// A cluster under the loads of the Go program in load/.

import { execFile } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { EtcdClient } from '../../src/etcd/client/index.ts';
import type { ProcessCluster } from '../../test/support/processes.ts';
import { builtByGo } from './go.ts';
import { cpuSeconds, type Resident, residentMegabytes } from './process-usage.ts';

export interface Load {
  readonly kind:
    | ('fill' | 'put' | 'get' | 'range' | 'list' | 'txn')
    | ('fanOut' | 'kubernetes' | 'grant' | 'firstSignIn')
    | ('pastPages' | 'shortWatches');
  readonly clients: number;
  /** Calls a second of all clients together. Default: each client calls again as soon as it has an answer. */
  readonly rate?: number;
  /** The keys that a fill writes in one transaction. */
  readonly batchSize?: number;
  /** The watches of other prefixes that stay open beside the short ones. */
  readonly idleWatches?: number;
  readonly keys?: number;
  readonly seconds?: number;
  readonly valueBytes?: number;
  readonly prefix?: string;
}

export interface Result {
  readonly rate: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly p9999Ms: number;
  readonly maxMs: number;
  /** Processor time of all members for one call. */
  readonly cpuUs: number;
  /** The client's part of all processor time. */
  readonly clientShare: number;
}

const LOAD_MS_MAX = 900_000;
const FAILOVER_MS_MAX = 30_000;
/** The members are idle if together they use less than this share of a core for IDLE_MS. */
const IDLE_SHARE = 0.2;
const IDLE_MS = 500;

/** Builds the Go program, and returns its path. */
export function loadProgram(): string {
  return builtByGo('bench-load', 'bench/versus/load', 'test/platforms/etcd-tools/clients/go');
}

export class Contender {
  readonly #cluster: ProcessCluster;
  readonly #program: string;
  readonly #usual: Partial<Load>;

  constructor(cluster: ProcessCluster, program: string, usual: Partial<Load>) {
    this.#cluster = cluster;
    this.#program = program;
    this.#usual = { prefix: 'small', valueBytes: 256, ...usual };
  }

  /** How long a load lasts that does not say. */
  get seconds(): number {
    return this.#usual.seconds!;
  }

  async run(load: Load): Promise<Result> {
    const { endpoint } = this.#cluster.member(await this.#cluster.leader());
    const before = this.cpuSeconds();
    const args = [JSON.stringify({ ...this.#usual, ...load, endpoint })];
    const { stdout } = await promisify(execFile)(this.#program, args, { timeout: LOAD_MS_MAX });
    const client = JSON.parse(stdout);
    const members = this.cpuSeconds() - before;
    const clientShare = client.cpuSeconds / (client.cpuSeconds + members);
    return { ...client, cpuUs: (1e6 * members) / client.calls, clientShare };
  }

  /**
   * Compacts the history of earlier loads, and waits until the members are idle. A physical compaction waits only for
   * the member that is called, so the followers' work would count towards the next load.
   */
  async dropHistory(): Promise<void> {
    const { endpoint } = this.#cluster.member(await this.#cluster.leader());
    await using client = new EtcdClient({ endpoints: [endpoint], deadlineMs: LOAD_MS_MAX });
    const { header } = await client.put('compacted', '');
    await client.compact(header!.revision, { physical: true });
    await this.idle();
  }

  async idle(): Promise<void> {
    for (const from = performance.now(); performance.now() - from < LOAD_MS_MAX;) {
      const before = this.cpuSeconds();
      await pause(IDLE_MS);
      if (1000 * (this.cpuSeconds() - before) < IDLE_SHARE * IDLE_MS) return;
    }
    throw new Error('the members stay busy');
  }

  async leaderMemory(): Promise<Resident> {
    return residentMegabytes(this.#cluster.member(await this.#cluster.leader()).pid);
  }

  failOver(): Promise<number> {
    return failOver(this.#cluster);
  }

  /** The processor time of the running members since their start. */
  cpuSeconds(): number {
    const running = this.#cluster.members.filter(member => member.isRunning);
    return running.reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);
  }
}

/** Kills the leader. Resolves to the milliseconds until a follower has taken a write. */
export async function failOver(cluster: ProcessCluster): Promise<number> {
  await cluster.converged();
  const endpoints = [cluster.member(await cluster.follower()).endpoint];
  await using client = new EtcdClient({ endpoints });
  await client.put('failover', '');
  const leader = await cluster.leader();
  const from = performance.now();
  await cluster.kill(leader);
  while (performance.now() - from < FAILOVER_MS_MAX) {
    const put = client.put('failover', '', { deadlineMs: 50 });
    if (await put.catch(() => false)) return performance.now() - from;
  }
  throw new Error('no write succeeds after the death of the leader');
}
