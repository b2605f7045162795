// Server processes that are managed as a StatefulSet with `podManagementPolicy: Parallel` manages its pods: every pod has
// a volume that is kept, and a new --initial-cluster reaches the running pods one at a time, the highest ordinal first.

import { execFile } from 'node:child_process';
import type { MemberProcess } from './process-member.ts';
import { serverCommand } from './process-program.ts';
import { until, WaitError } from './process-wait.ts';
import { ProcessCluster } from './processes.ts';

const PODS_MAX = 5;
const READY_MS = 90_000;

export interface StatefulSetOptions {
  /** Further flags of each pod. `directory` may hold its files. */
  flags?(directory: string): readonly string[];
  readonly peerScheme?: 'http' | 'https';
}

export class StatefulSet implements AsyncDisposable {
  /** The flags of the pods that are created from now on. */
  readonly flags: string[];
  readonly #cluster: ProcessCluster;
  readonly #command: readonly string[];
  /** The number of replicas in the --initial-cluster of each pod that exists, by ordinal. */
  readonly #pods = new Map<number, number>();

  private constructor(
    cluster: ProcessCluster,
    command: readonly string[],
    options: StatefulSetOptions,
  ) {
    this.#cluster = cluster;
    this.#command = command;
    this.flags = ['--auto-members', ...(options.flags?.(cluster.directory) ?? [])];
    for (const [n, pod] of cluster.members.entries()) pod.change({ name: `m${n}` });
  }

  static async create(options: StatefulSetOptions = {}): Promise<StatefulSet> {
    const { peerScheme = 'http' } = options;
    const cluster = await ProcessCluster.create({ size: PODS_MAX, peerScheme });
    return new StatefulSet(cluster, await serverCommand(), options);
  }

  /** The client addresses of all pods, whether they exist or not. */
  get endpoints(): string[] {
    return this.#cluster.endpoints;
  }

  pod(n: number): MemberProcess {
    return this.#cluster.member(n);
  }

  /** Sets `replicas` and the pods' list, and resolves when the rollout is complete. */
  async apply(replicas: number): Promise<void> {
    await Promise.all([...this.#pods.keys()].filter(n => n >= replicas).map(n => this.delete(n)));
    for (const n of ordinals(replicas)) if (!this.#pods.has(n)) this.create(n, replicas);
    for (const n of ordinals(replicas).reverse()) {
      if (this.#pods.get(n) !== replicas) {
        await this.delete(n);
        this.create(n, replicas);
      }
      await this.ready(n);
    }
  }

  /** @param released The command of a release without automatic membership. */
  create(n: number, replicas: number, released?: readonly string[]): void {
    const listed = this.#cluster.members.slice(0, replicas);
    const initialCluster = listed.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    const extraFlags = released ? [] : [...this.flags];
    this.#pods.set(n, replicas);
    this.pod(n)
      .change({ command: released ?? this.#command, initialCluster, extraFlags })
      .spawn();
  }

  async delete(n: number): Promise<void> {
    const code = await this.pod(n).terminate();
    if (code !== 0) throw new Error(`m${n} has exited with ${code}\n${this.pod(n).tail()}`);
    this.#pods.delete(n);
  }

  /** Kills the container, which the kubelet starts again as it was. */
  async crash(n: number): Promise<void> {
    await this.pod(n).kill();
    this.pod(n).spawn();
  }

  async ready(n: number): Promise<void> {
    const isReady = async () => {
      if (!this.pod(n).isRunning) throw new WaitError(`m${n} has ended`);
      return (await fetch(`${this.pod(n).clientUrl}/readyz`)).ok;
    };
    await until(`m${n} is ready`, isReady, READY_MS).catch(error => {
      throw new WaitError(`${error.message}\n${this.#cluster.logs()}`);
    });
  }

  /** Runs a `kontiki` command against all pods. */
  cli(...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
    const [program, main] = this.#command as [string, string];
    const all = [main, ...args, '--endpoints', this.endpoints.join(',')];
    return new Promise(resolve => {
      execFile(program, all, (error, stdout, stderr) =>
        resolve({ code: Number(error?.code ?? 0), stdout, stderr }),
      );
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.stop();
  }
}

export function ordinals(count: number): number[] {
  return Array.from({ length: count }, (_, n) => n);
}
