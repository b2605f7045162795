// The processes of an application. The namespace is the proof's own, so the manual's ports are free.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { signInAt } from '../../support/admin-port.ts';
import { until, WaitError } from '../../support/process-wait.ts';
import { call, type Product } from './product.ts';

export const WAIT_MS = 600_000;

export class Server {
  /** The output since the last start. */
  log = '';
  /** Whether a load balancer would send it requests. */
  isInService = false;
  readonly url: string;
  readonly #folder: string;
  readonly #number: number;
  readonly #command: string;
  readonly #variables: NodeJS.ProcessEnv;
  #child: ChildProcess | null = null;

  constructor(folder: string, number: number, command: string, variables: NodeJS.ProcessEnv) {
    this.url = `http://127.0.0.1:800${number}`;
    this.#folder = folder;
    this.#number = number;
    this.#command = command;
    this.#variables = variables;
  }

  async start(probe = '/ready'): Promise<void> {
    mkdirSync(join(this.#folder, 'logs'), { recursive: true });
    const file = createWriteStream(join(this.#folder, `logs/${this.#number}.log`), { flags: 'a' });
    const env = { ...process.env, ...this.#variables };
    const child = spawn('sh', ['-c', `exec ${this.#command}`], { cwd: this.#folder, env });
    this.#child = child;
    this.log = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', text => {
        this.log += text;
        file.write(text);
      });
    child.once('close', () => file.end());
    const isReady = async (): Promise<boolean> => {
      if (child.exitCode !== null) throw new WaitError(`${this.url} has ended:\n${this.log}`);
      await new Promise(later => setTimeout(later, 200));
      return (await fetch(this.url + probe, { signal: AbortSignal.timeout(5000) })).ok;
    };
    await until(`${this.url} is ready`, isReady, WAIT_MS);
    this.isInService = true;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child!.kill(signal);
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.isInService = false;
    this.#child!.kill(signal);
    await once(this.#child!, 'exit', { signal: AbortSignal.timeout(60_000) });
  }

  async isLeader(): Promise<boolean> {
    const url = `http://127.0.0.1:300${this.#number}/_api/cluster`;
    const { self, leader } = await call<{ self: unknown; leader: unknown }>(
      url,
      undefined,
      await signInAt(url),
    );
    return self === leader;
  }
}

export async function startThree(product: Product, folder: string): Promise<Server[]> {
  const servers = [1, 2, 3].map(n => {
    const command = product.command().replace('start.sh 1', `start.sh ${n}`);
    return new Server(folder, n, command, product.variables);
  });
  await Promise.all(servers.map(server => server.start()));
  return servers;
}

export function leaderOf(servers: readonly Server[]): Promise<Server> {
  const find = async () =>
    servers[(await Promise.all(servers.map(server => server.isLeader()))).indexOf(true)];
  return until('a node leads', find, WAIT_MS);
}
