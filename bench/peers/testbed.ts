// The processes and the temporary directory of one system in one round.

import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { temporaryDirectory } from '../../test/support/process-ports.ts';
import { treeCpuSeconds, treeMegabytes } from './tree-usage.ts';
import { Worker } from './worker.ts';

export class Testbed implements AsyncDisposable {
  readonly directory: string = temporaryDirectory();
  readonly #pids = new Set<number>();
  readonly #stops: (() => Promise<void>)[] = [];
  readonly #cleaner = spawn('sh', [join(import.meta.dirname, 'clean-up.sh'), this.directory], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });

  spawn(program: string, args: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit'], ...options });
    if (child.pid !== undefined) child.once('exit', this.#track(child.pid));
    return child;
  }

  /** Takes over processes that were started elsewhere. */
  adopt(pids: readonly number[], stop: () => Promise<void>): void {
    const untracks = pids.map(pid => this.#track(pid));
    this.#stops.push(async () => {
      await stop();
      for (const untrack of untracks) untrack();
    });
  }

  /** Starts a Node process that calls `open(options)` of a module. A relative path starts at this folder. */
  async startWorker(module: string, options: object): Promise<Worker> {
    const child = this.spawn(process.execPath, [join(import.meta.dirname, 'worker-main.mjs')], {
      stdio: ['ignore', 2, 2, 'ipc'],
    });
    const worker = new Worker(child);
    this.#stops.push(() => worker.stop('SIGINT'));
    await worker.call('open', module, options);
    return worker;
  }

  cpuSeconds(): number {
    return treeCpuSeconds(this.#pids);
  }

  megabytes(): number {
    return treeMegabytes(this.#pids);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#stops.map(stop => stop()));
    this.#cleaner.stdin.end();
    await once(this.#cleaner, 'exit');
  }

  /** Returns the function to call when the process has ended. */
  #track(pid: number): () => void {
    const { stdin } = this.#cleaner;
    const report = () => stdin.writable && stdin.write(`${[...this.#pids].join(' ')}\n`);
    this.#pids.add(pid);
    report();
    return () => {
      this.#pids.delete(pid);
      report();
    };
  }
}
