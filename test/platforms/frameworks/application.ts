// An installed copy of an example, and its processes. The copy differs in the job's times and in the module `invoices`.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { root } from '../../../scripts/lib.mjs';
import { Journal, PERIOD_SECONDS } from './journal.ts';

export interface Framework {
  readonly package: string;
  /** The files that set Kontiki up. The first registers the job. */
  readonly setUp: readonly string[];
  readonly invoices: string;
  /** A path that answers 200. */
  readonly path: string;
  /** The arguments that keep the server on loopback, if it ignores HOST. */
  readonly args?: string;
}

const PLAIN = { setUp: ['server.js'], invoices: 'invoices.js', path: '/ready' };

export const FRAMEWORKS: Record<string, Framework> = {
  express: { package: 'express', ...PLAIN },
  fastify: { package: 'fastify', ...PLAIN },
  nest: { package: '@nestjs/core', setUp: ['src/main.ts'], invoices: 'src/invoices.ts', path: '/' },
  next: {
    package: 'next',
    setUp: ['kontiki.js', 'instrumentation.js', 'package.json'],
    invoices: 'invoices.js',
    path: '/jobs',
    args: '--hostname 127.0.0.1',
  },
};

/** Without telemetry, Next.js still asks the internet for its newest release and advisories. */
const OFFLINE = {
  NEXT_TELEMETRY_DISABLED: '1',
  NODE_OPTIONS: `--require ${JSON.stringify(join(import.meta.dirname, 'offline.cjs'))}`,
};

export function npm(cwd: string, ...args: string[]): string {
  const quiet = ['--no-audit', '--no-fund', '--loglevel=error'];
  return execFileSync('npm', [...args, ...quiet], { cwd, encoding: 'utf8' });
}

/** A script of package.json, in a process group of its own. */
export class Script {
  log = '';
  hasEnded = false;
  readonly ended: Promise<number | null>;
  readonly #pid: number;

  constructor(command: string, cwd: string, variables: NodeJS.ProcessEnv) {
    const PATH = join(cwd, 'node_modules', '.bin') + delimiter + process.env['PATH'];
    const env = { ...process.env, ...OFFLINE, PATH, ...variables };
    const child = spawn('sh', ['-c', `exec env ${command}`], { cwd, env, detached: true });
    this.#pid = child.pid!;
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', text => (this.log += text));
    const kill = () => this.signalGroup('SIGKILL');
    process.prependListener('exit', kill);
    this.ended = new Promise(resolve => child.once('close', resolve));
    void this.ended.then(() => {
      this.hasEnded = true;
      process.off('exit', kill);
    });
  }

  /** Signals only the first process, as a container's runtime does. */
  terminate(): void {
    process.kill(this.#pid, 'SIGTERM');
  }

  /** Signals all processes, as a terminal does. */
  signalGroup(signal: NodeJS.Signals): void {
    if (!this.hasEnded) process.kill(-this.#pid, signal);
  }
}

export class Application {
  readonly framework: Framework;
  readonly example: string;
  /** Holds node_modules, the journal, and a folder for each release. */
  readonly folder: string;
  readonly journal: Journal;
  readonly #started: Script[] = [];

  constructor(name: string, framework: Framework, directory: string) {
    this.framework = framework;
    this.example = join(root, 'examples', 'frameworks', name);
    this.folder = join(directory, name);
    cpSync(this.example, this.#installed, { recursive: true });
    this.journal = new Journal(join(this.folder, 'journal'));
  }

  get #installed(): string {
    return join(this.folder, 'installed');
  }

  /** Returns the framework's version. */
  install(tarball: string): string {
    npm(this.#installed, 'install', tarball);
    return manifestOf(join(this.#installed, 'node_modules', this.framework.package)).version;
  }

  /** Returns the folder of a new copy. With 'run-all', a slow machine delays due times and skips none. */
  checkOut(name: string, release: number): string {
    const copy = join(this.folder, name);
    cpSync(this.example, copy, { recursive: true });
    execFileSync('cp', ['-al', join(this.#installed, 'node_modules'), copy]);
    const file = join(copy, this.framework.setUp[0]!);
    const cron = `'*/${PERIOD_SECONDS} * * * * *'`;
    const source = readFileSync(file, 'utf8')
      .replace("@Cron('0 3 * * *', {", `@Cron(${cron}, { missed: 'run-all',`)
      .replace("'0 3 * * *'", `{ cron: ${cron}, missed: 'run-all' }`);
    assert(source.includes(cron), `${file} has no job`);
    writeFileSync(file, source);
    this.edit(copy, release);
    return copy;
  }

  edit(copy: string, release: number): void {
    writeFileSync(join(copy, this.framework.invoices), this.journal.source(release));
  }

  run(copy: string, name: 'dev' | 'build' | 'start', variables: NodeJS.ProcessEnv): Script {
    const command = manifestOf(copy).scripts[name] ?? 'true';
    const args = name === 'build' ? '' : (this.framework.args ?? '');
    const script = new Script(`${command} ${args}`, copy, variables);
    this.#started.push(script);
    return script;
  }

  logs(): string {
    const runs = this.journal.entries().map(entry => Object.values(entry).join(' '));
    const logs = this.#started.map(({ log }) => log.slice(-5000));
    return [...logs, runs.slice(-40).join('\n')].join('\n──\n');
  }

  async reset(): Promise<void> {
    for (const script of this.#started.splice(0)) {
      script.signalGroup('SIGKILL');
      await script.ended;
    }
    this.journal.clear();
  }
}

function manifestOf(folder: string): { version: string; scripts: Record<string, string> } {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}
