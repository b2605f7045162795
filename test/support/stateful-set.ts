// Server processes that are managed as a StatefulSet with `podManagementPolicy: Parallel` manages its pods: every pod has
// a volume that is kept, and a new --initial-cluster reaches the running pods one at a time, the highest ordinal first.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { MemberProcess } from './process-member.ts';
import { freePorts, removeDirectory, temporaryDirectory } from './process-ports.ts';
import { serverCommand } from './process-program.ts';
import { until, WaitError } from './process-wait.ts';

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
  readonly #directory = temporaryDirectory();
  readonly #command: readonly string[];
  readonly #ports: readonly number[];

  readonly #peerScheme: string;
  /** By ordinal, with the number of replicas in the pod's --initial-cluster. */
  readonly #pods = new Map<
    number,
    { readonly process: MemberProcess; readonly replicas: number }
  >();

  private constructor(
    command: readonly string[],
    ports: readonly number[],
    options: StatefulSetOptions,
  ) {
    this.#command = command;
    this.#ports = ports;
    this.flags = ['--auto-members', ...(options.flags?.(this.#directory) ?? [])];
    this.#peerScheme = options.peerScheme ?? 'http';
  }

  static async create(options: StatefulSetOptions = {}): Promise<StatefulSet> {
    return new StatefulSet(await serverCommand(), await freePorts(2 * PODS_MAX), options);
  }

  /** The client addresses of all pods, whether they exist or not. */
  get endpoints(): string[] {
    return ordinals(PODS_MAX).map(n => `127.0.0.1:${this.#ports[n]}`);
  }

  pod(n: number): MemberProcess {
    return this.#pods.get(n)!.process;
  }

  /** Sets `replicas` and the pods' list, and resolves when the rollout is complete. */
  async apply(replicas: number): Promise<void> {
    await Promise.all([...this.#pods.keys()].filter(n => n >= replicas).map(n => this.delete(n)));
    for (const n of ordinals(replicas)) if (!this.#pods.has(n)) this.create(n, replicas);
    for (const n of ordinals(replicas).reverse()) {
      if (this.#pods.get(n)!.replicas !== replicas) {
        await this.delete(n);
        this.create(n, replicas);
      }
      await this.ready(n);
    }
  }

  /** @param released The command of a release without automatic membership. */
  create(n: number, replicas: number, released?: readonly string[]): void {
    const peerUrl = (i: number) => `${this.#peerScheme}://127.0.0.1:${this.#ports[PODS_MAX + i]}`;
    const flags = {
      name: `m${n}`,
      dataDir: join(this.#directory, `m${n}`),
      clientUrl: `http://${this.endpoints[n]}`,
      peerUrl: peerUrl(n),
      initialCluster: ordinals(replicas)
        .map(i => `m${i}=${peerUrl(i)}`)
        .join(','),
      token: 'stateful-set',
    };
    const launch = {
      command: released ?? this.#command,
      flags,
      extraFlags: released ? [] : [...this.flags],
      environment: {},
    };
    const process = new MemberProcess(launch, this.#directory);
    this.#pods.set(n, { process, replicas });
    process.spawn();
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
      const logs = [...this.#pods.values()].map(({ process }) => process.tail());
      throw new WaitError([error.message, ...logs].join('\n'));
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
    await Promise.all([...this.#pods.values()].map(({ process }) => process.kill()));
    removeDirectory(this.#directory);
  }
}

export function ordinals(count: number): number[] {
  return Array.from({ length: count }, (_, n) => n);
}
