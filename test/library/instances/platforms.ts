// The platforms on which service.mjs runs: a Deployment behind DNS, and node:cluster.

import { type ChildProcess, spawn } from 'node:child_process';
import cluster from 'node:cluster';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { nameServer } from '../../support/name-server.ts';
import { endWithThisProcess } from '../../support/process-children.ts';
import { freePorts } from '../../support/process-ports.ts';
import type { Journal } from './journal.ts';

export const SERVICE = fileURLToPath(new URL('service.mjs', import.meta.url));

export interface Platform {
  /** The processes that are to stay, the oldest first. */
  pids(): Promise<number[]>;
  scaleTo(count: number): Promise<void>;
  /** Replaces all, one by one. */
  rollOut(journal: Journal): Promise<void>;
  /** `kill -9`; others take their places. */
  kill(pids: readonly number[]): Promise<void>;
  end(): Promise<void>;
}

/** Each pod has an address of its own, and is listed until it has ended. */
export async function deployment(folder: string): Promise<Platform> {
  const listed = new Set<string>();
  const [dns, [port]] = await Promise.all([nameServer(() => [...listed]), freePorts(1)]);
  let count = 0;
  return new Children(() => {
    const host = `127.0.28.${(++count * 37) % 251}`;
    const env = { FOLDER: folder, ADDRESS: `${host}:${port}`, NAME_SERVER: dns.address };
    listed.add(host);
    return spawn(process.execPath, [SERVICE], { env, stdio: 'inherit' }).once('exit', () =>
      listed.delete(host),
    );
  }, dns.close);
}

export async function nodeCluster(folder: string): Promise<Platform> {
  cluster.setupPrimary({ exec: SERVICE, execArgv: [], args: [] });
  return new Children(
    () => cluster.fork({ FOLDER: folder }).process,
    () => {},
  );
}

class Children implements Platform {
  readonly #launch: () => ChildProcess;
  readonly #close: () => void;
  readonly #all: { readonly child: ChildProcess; readonly ended: Promise<unknown> }[] = [];

  constructor(launch: () => ChildProcess, close: () => void) {
    this.#launch = launch;
    this.#close = close;
  }

  async pids(): Promise<number[]> {
    return this.#staying.map(({ pid }) => pid!);
  }

  async scaleTo(count: number): Promise<void> {
    while (this.#staying.length < count) this.#start();
    for (const child of this.#staying.slice(0, -count)) child.kill();
  }

  async rollOut(journal: Journal): Promise<void> {
    for (const old of this.#staying) {
      await journal.ready(this.#start());
      old.kill();
    }
  }

  async kill(pids: readonly number[]): Promise<void> {
    const before = this.#staying;
    for (const child of before) if (pids.includes(child.pid!)) child.kill('SIGKILL');
    await this.scaleTo(before.length);
  }

  async end(): Promise<void> {
    for (const { child } of this.#all) child.kill('SIGKILL');
    await Promise.all(this.#all.map(({ ended }) => ended));
    this.#close();
  }

  get #staying(): ChildProcess[] {
    return this.#all.map(({ child }) => child).filter(({ killed }) => !killed);
  }

  #start(): number {
    const child = this.#launch();
    endWithThisProcess(child);
    this.#all.push({ child, ended: once(child, 'exit') });
    return child.pid!;
  }
}
