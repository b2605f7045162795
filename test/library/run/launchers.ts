// Real processes of `kontiki run` on loopback, by default with app.mjs below a shell.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterReport } from '../../../src/shared/health/report.ts';
import { signInAt } from '../../support/admin-port.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import * as wait from '../../support/process-wait.ts';
import { has, RunningProgram } from '../../support/running-program.ts';

export const CLI = join(import.meta.dirname, '../../../dist/cli/main.js');
export const APP = join(import.meta.dirname, 'app.mjs');
export const TOKEN = 'a-token-for-the-tests';
const WAIT_MS = 60_000;
const POLL_MS = 25;

export interface Start {
  /** The `kontiki` command of another build. */
  readonly cli?: string;
  /** A command that runs the launcher. */
  readonly before?: readonly string[];
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly command?: readonly string[];
  readonly cwd?: string;
  /** Null for none. */
  readonly file?: string | null;
  readonly dir?: string | undefined;
  readonly ready?: string;
  readonly port?: number;
  /** Null for the default. */
  readonly dataDir?: string | null;
}

/** Waits for a truthy result. `describe` gives the logs for a failure. */
export function until<T>(
  find: () => T | Promise<T>,
  describe: () => string,
  limitMs = WAIT_MS,
): Promise<NonNullable<T>> {
  return wait.until(describe, async () => (await find()) || null, limitMs, POLL_MS);
}

export class Member {
  readonly name: string;
  readonly folder: string;
  readonly port: number;
  readonly peerPort: number;
  readonly adminPort: number;
  readonly url: string;
  #program: RunningProgram | undefined;
  readonly #cluster: Launchers;

  constructor(cluster: Launchers, n: number, [port, peerPort, adminPort]: readonly number[]) {
    this.#cluster = cluster;
    this.folder = join(cluster.folder, `${n}`);
    this.port = port!;
    this.peerPort = peerPort!;
    this.adminPort = adminPort!;
    this.name = cluster.size === 1 ? 'localhost' : `127.0.0.1:${peerPort}`;
    this.url = `http://127.0.0.1:${port}`;
    mkdirSync(this.folder);
  }

  get file(): string {
    return join(this.folder, 'data.db');
  }

  get dataDir(): string {
    return join(this.folder, 'node');
  }

  /** The output of its present process. */
  get log(): string {
    return this.#program?.text ?? '';
  }

  get process(): ChildProcess {
    return this.#program!.child;
  }

  get exited(): Promise<number | null> {
    return this.#program!.exited;
  }

  get isRunning(): boolean {
    return this.#program?.isRunning ?? false;
  }

  /** The process group of its last application. */
  get group(): number {
    return Number([...this.log.matchAll(/started the application as process (\d+)/g)].at(-1)![1]);
  }

  start(given: Start = {}): this {
    const { members, folder, defaults } = this.#cluster;
    const start = { ...defaults(this), ...given };
    const { flags = [], dir, file = this.file, ready = '/health', cwd = this.folder } = start;
    const { command = ['sh', '-c', `"${process.execPath}" --no-warnings "${APP}"; exit $?`] } =
      start;
    const peers = members.map(({ peerPort }) => `127.0.0.1:${peerPort}`).join();
    const env = {
      ...process.env,
      DB: dir === undefined ? this.file : (file ?? join(dir, 'data.db')),
      STARTS: join(folder, 'starts'),
      KONTIKI_ONE_MACHINE: 'true',
      KONTIKI_ADMIN_PORT: `${this.adminPort}`,
      KONTIKI_SQL_TOKEN: TOKEN,
      HOST: '127.0.0.1',
      KONTIKI_FILE_ONLY: dir === undefined ? 'true' : undefined,
      DATA: dir,
      KONTIKI_LOG_FORMAT: 'console',
      ...(members.length > 1 && { KONTIKI_PEERS: peers, KONTIKI_ADDRESS: this.name }),
      ...(members.length > 1 && { KONTIKI_RELEASE: 'first' }),
      ...defaults(this).env,
      ...given.env,
    };
    const own = [
      ...(file === null ? [] : ['--file', file]),
      ...(dir === undefined ? [] : ['--dir', dir]),
      '--ready',
      ready,
      ...(start.dataDir === null ? [] : ['--data-dir', start.dataDir ?? this.dataDir]),
      '--port',
      `${start.port ?? this.port}`,
    ];
    const node = ['--import', join(import.meta.dirname, 'partition.mjs'), start.cli ?? CLI];
    const [program, ...args] = [...(start.before ?? []), process.execPath, ...node];
    const child = spawn(program!, [...args, 'run', ...own, ...flags, '--', ...command], {
      env,
      cwd,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    });
    this.#program = new RunningProgram(child);
    return this;
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    const program = this.#program;
    await program?.kill(signal);
    return program?.exited ?? null;
  }

  logs(pattern: RegExp | string): Promise<unknown> {
    return this.#program!.until(`it logs ${pattern}`, () => has(this.log, pattern), WAIT_MS);
  }

  /** Null if nothing listens. */
  probe(name: 'ready' | 'live'): Promise<number | null> {
    const options = { headers: { connection: 'close' }, signal: AbortSignal.timeout(5000) };
    return fetch(`${this.url}/_kontiki/${name}`, options).then(
      ({ status }) => status,
      () => null,
    );
  }

  async ready(): Promise<this> {
    const isReady = async () => (await this.probe('ready')) === 200;
    await until(isReady, () => `${this.name} is not ready\n${this.#cluster.logs}`);
    return this;
  }

  report(): Promise<ClusterReport | null> {
    const signal = AbortSignal.timeout(2000);
    const url = `http://127.0.0.1:${this.adminPort}/_api/cluster`;
    return signInAt(url, signal)
      .then(headers => fetch(url, { headers, signal }))
      .then(
        answer => answer.json() as Promise<ClusterReport>,
        () => null,
      );
  }

  async call(route: string, given = '', limitMs = WAIT_MS) {
    const signal = AbortSignal.timeout(limitMs);
    // A GET may be repeated.
    const options = { signal, method: route === 'get' ? 'GET' : 'POST' };
    const answer = await fetch(`${this.url}/${route}/${encodeURIComponent(given)}`, options);
    const text = await answer.text();
    if (!answer.ok)
      throw Object.assign(new Error(`${answer.status} ${text}`), { status: answer.status });
    return JSON.parse(text);
  }

  /** Runs a command of `kontiki` against its admin port. */
  admin(args: readonly string[], env: Start['env'] = {}) {
    return kontiki([...args, '--url', `http://127.0.0.1:${this.adminPort}`], env);
  }
}

export function dirOf({ folder }: Member): string {
  return join(folder, 'app');
}

/** The manual's layout for a folder, with the node's data in `app.kontiki`. */
export function withDir(member: Member): Start {
  return { dir: dirOf(member), file: join(dirOf(member), 'data.db'), dataDir: null };
}

export function kontiki(args: readonly string[], more: Start['env'] = {}) {
  const env = { ...process.env, KONTIKI_SQL_TOKEN: TOKEN, ...more };
  return new Promise<{ code: number; out: string }>(resolve =>
    execFile(process.execPath, [CLI, ...args], { env }, (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), out: stdout + stderr }),
    ),
  );
}

export class Launchers {
  readonly folder = temporaryDirectory();
  readonly members: Member[] = [];
  readonly size: number;
  readonly defaults: (member: Member) => Start;

  private constructor(size: number, defaults: Launchers['defaults']) {
    this.size = size;
    this.defaults = defaults;
  }

  /** Starts no process. Stored data needs the `peerPorts` that it was written with. */
  static async create(
    size: number,
    defaults: Launchers['defaults'] = () => ({}),
    peerPorts: readonly number[] = [],
  ) {
    const cluster = new Launchers(size, defaults);
    for (let n = 1; n <= size; n++) {
      const [port, peerPort, adminPort] = await freePorts(3);
      cluster.members.push(
        new Member(cluster, n, [port!, peerPorts[n - 1] ?? peerPort!, adminPort!]),
      );
    }
    return cluster;
  }

  static async start(size: number, defaults?: Launchers['defaults']): Promise<Launchers> {
    const cluster = await Launchers.create(size, defaults);
    await cluster.startAll().catch(async error => {
      await cluster[Symbol.asyncDispose]();
      throw error;
    });
    return cluster;
  }

  get logs(): string {
    return this.members.map(({ name, log }) => `--- ${name}\n${log.slice(-6000)}`).join('\n');
  }

  /** The variable VERSION of each start of app.mjs so far. */
  get starts(): string[] {
    const path = join(this.folder, 'starts');
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
  }

  async startAll(start?: Start): Promise<void> {
    for (const member of this.members) member.start(start);
    await this.active();
    await Promise.all(this.members.map(member => member.ready()));
  }

  async stopAll(signal?: NodeJS.Signals): Promise<void> {
    await Promise.all(this.members.map(member => member.stop(signal)));
  }

  /** Waits until one of the members says that it serves. */
  active(among: readonly Member[] = this.members, limitMs?: number): Promise<Member> {
    const find = async () => {
      const reports = await Promise.all(among.map(one => (one.isRunning ? one.report() : null)));
      return among.find(
        ({ name }, i) => reports[i]?.leader && reports[i].application?.active === name,
      );
    };
    return until(find, () => `no node serves\n${this.logs}`, limitMs);
  }

  others(member: Member): [Member, Member] {
    return this.members.filter(other => other !== member) as [Member, Member];
  }

  /** Cuts the member off from its peers, or with null heals the network. Clients still reach all. */
  isolate(member: Member | null): void {
    const all = this.members.map(({ peerPort }) => peerPort);
    for (const one of this.members.filter(({ isRunning }) => isRunning))
      one.process.send(member === null ? [] : one === member ? all : [member.peerPort], () => {});
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stopAll('SIGKILL');
    removeDirectory(this.folder);
  }
}

/** A zombie counts only while another of its threads runs. */
export function isAlive(pid: number): boolean {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'latin1');
    return !/^State:\s+[ZX].*^Threads:\s+[01]$/ms.test(status);
  } catch {
    return false;
  }
}
