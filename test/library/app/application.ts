// An application in a folder of its own, which runs as real processes behind a preloaded replicateSqliteFile().

import { spawn } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { RunningProgram } from '../../compat/programs/sandbox.ts';
import { endWithThisProcess } from '../../support/process-children.ts';
import { freePorts } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';

export const WAIT_MS = 60_000;

const PRELOAD = `
  import { replicateSqliteFile } from 'kontiki/app';
  const options = JSON.parse(process.env.OPTIONS);
  replicateSqliteFile({ name: 'blog', file: 'app.db', dataDir: 'data', timeoutMs: ${WAIT_MS}, ...options });`;

export class Application {
  readonly folder: string;

  /** @param packages A folder with `node_modules`. */
  constructor(packages: string, source: string) {
    this.folder = mkdtempSync(join(packages, 'application-'));
    writeFileSync(join(this.folder, 'kontiki.mjs'), PRELOAD);
    writeFileSync(join(this.folder, 'main.mjs'), source);
  }

  /** Without `peers` in the options, the node is alone. */
  async start(options: object = {}, variables: NodeJS.ProcessEnv = {}): Promise<Replica> {
    const [port] = await freePorts(1);
    const child = spawn(process.execPath, ['--import', './kontiki.mjs', 'main.mjs'], {
      cwd: this.folder,
      env: {
        KONTIKI_ONE_MACHINE: 'true',
        OPTIONS: JSON.stringify(options),
        PORT: `${port}`,
        ...variables,
      },
    });
    endWithThisProcess(child);
    const replica = new Replica(child, port!);
    onTestFinished(() => replica.kill());
    return replica;
  }

  /** The options of three members. */
  async members(): Promise<object[]> {
    const peers = (await freePorts(3)).map(port => `127.0.0.1:${port}`);
    return peers.map((address, i) => ({ peers, address, dataDir: `data-${i}` }));
  }
}

export class Replica extends RunningProgram {
  readonly port: number;

  constructor(child: ConstructorParameters<typeof RunningProgram>[0], port: number) {
    super(child);
    this.port = port;
  }

  fetch(path: string, init?: RequestInit): Promise<Response> {
    const headers = { connection: 'close' };
    return fetch(`http://127.0.0.1:${this.port}${path}`, { headers, ...init });
  }

  async json(path: string, method = 'GET'): Promise<unknown> {
    return (await this.fetch(path, { method })).json();
  }

  async ready(): Promise<this> {
    const isReady = async () => (await this.fetch('/ready')).ok;
    await until('the probe passes', isReady, WAIT_MS).catch(error => {
      throw new Error(`${error.message}\n${this.log}`);
    });
    return this;
  }

  /** Resolves to the log of a process that exits with 1. */
  failure(): Promise<string> {
    return this.ended().then(
      output => Promise.reject(new Error(`the process has succeeded: ${output}`)),
      error => (error.message.startsWith('ended with 1\n') ? this.log : Promise.reject(error)),
    );
  }
}
