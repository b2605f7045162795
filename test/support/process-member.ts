// One server process: started, killed, paused and restarted, with the same flags unless a test changes them. Its
// output goes to a file that outlives each run, so that a failed test can show all of it.

import { spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { COMPILE_CACHE } from './compile-cache.ts';
import { removeDirectory } from './process-ports.ts';
import { until, WaitError } from './process-wait.ts';
import { RunningProgram } from './running-program.ts';

const LOG_SHOWN_CHARS = 6000;
const REASON_CHARS = 300;
const EXIT_MS_MAX = 20_000;

export interface MemberFlags {
  readonly name: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly initialCluster: string;
  readonly token: string;
}

export interface MemberLaunch {
  /** Program and first arguments; the flags follow. */
  readonly command: readonly string[];
  readonly flags: MemberFlags;
  readonly extraFlags: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
}

export type MemberChange = Partial<MemberFlags & Pick<MemberLaunch, 'command' | 'extraFlags'>>;

export class MemberProcess {
  readonly logFile: string;
  #launch: MemberLaunch;
  #program: RunningProgram | undefined;
  #paused = false;
  #startedAtByte = 0;

  constructor(launch: MemberLaunch, logDirectory: string) {
    this.logFile = join(logDirectory, `${launch.flags.name}.log`);
    this.#launch = launch;
  }

  get name(): string {
    return this.#launch.flags.name;
  }

  get dataDir(): string {
    return this.#launch.flags.dataDir;
  }

  get clientUrl(): string {
    return this.#launch.flags.clientUrl;
  }

  get peerUrl(): string {
    return this.#launch.flags.peerUrl;
  }

  /** host:port */
  get endpoint(): string {
    return new URL(this.clientUrl).host;
  }

  get isRunning(): boolean {
    return this.#program?.isRunning ?? false;
  }

  get isPaused(): boolean {
    return this.#paused && this.isRunning;
  }

  /** Throws if it does not run. */
  get pid(): number {
    if (!this.isRunning) throw new Error(`${this.name} does not run`);
    return this.#program!.child.pid!;
  }

  /** Takes effect at the next start: a new address, another list of members, or another release. */
  change(change: MemberChange): this {
    const {
      command = this.#launch.command,
      extraFlags = this.#launch.extraFlags,
      ...flags
    } = change;
    this.#launch = {
      ...this.#launch,
      command,
      extraFlags,
      flags: { ...this.#launch.flags, ...flags },
    };
    return this;
  }

  /** Starts the program; it need not be ready yet. `more` flags are for this run only. */
  spawn(more: readonly string[] = [], nodeFlags: readonly string[] = []): void {
    if (this.isRunning) throw new Error(`${this.name} runs already`);
    const [program, ...first] = this.#launch.command as [string, ...string[]];
    const node = program === process.execPath ? nodeFlags : [];
    const args = [...node, ...first, ...flagList(this.#launch), ...more];
    const log = openSync(this.logFile, 'a');
    this.#startedAtByte = statSync(this.logFile).size;
    const environment = { ...cleanEnvironment(), ...COMPILE_CACHE, ...this.#launch.environment };
    const child = spawn(program, args, { stdio: ['ignore', log, log], env: environment });
    closeSync(log);
    this.#program = new RunningProgram(child);
    this.#paused = false;
  }

  /** SIGKILL: no chance to flush anything. Resolves when the process is gone. */
  async kill(): Promise<void> {
    await this.#program?.kill();
  }

  /** Kills the process and removes its data. */
  async loseDisk(): Promise<void> {
    await this.kill();
    removeDirectory(this.dataDir);
  }

  /** SIGTERM and the exit code; SIGKILL and a WaitError if it does not end in time. */
  async terminate(timeoutMs = EXIT_MS_MAX): Promise<number | null> {
    const program = this.#program;
    if (!program?.isRunning) return null;
    if (this.#paused) this.resume();
    const timer = setTimeout(() => program.kill(), timeoutMs);
    await program.kill('SIGTERM');
    clearTimeout(timer);
    if (program.signal === 'SIGKILL') {
      throw new WaitError(`${this.name} did not end within ${timeoutMs} ms of SIGTERM`);
    }
    return program.exited;
  }

  /** Freezes the process with all its connections open. */
  pause(): void {
    process.kill(this.pid, 'SIGSTOP');
    this.#paused = true;
  }

  resume(): void {
    process.kill(this.pid, 'SIGCONT');
    this.#paused = false;
  }

  /** Everything it has written since its last start. */
  output(): string {
    return readFileSync(this.logFile).subarray(this.#startedAtByte).toString();
  }

  /** Waits for text in the output of the present run; fails at once if the process ends first. */
  async waitForOutput(text: string, timeoutMs = 20_000): Promise<void> {
    await until(
      `${this.name} writes ${JSON.stringify(text)}`,
      () => this.output().includes(text) || this.#throwIfEnded(),
      timeoutMs,
    ).catch(error => Promise.reject(new WaitError(`${error.message}\n${this.tail()}`)));
  }

  /** The end of all its output, for people. */
  tail(): string {
    if (!existsSync(this.logFile)) return `--- ${this.name} has not started`;
    const text = readFileSync(this.logFile).toString().slice(-LOG_SHOWN_CHARS);
    return `--- ${this.name} (${this.logFile})\n${text}`;
  }

  /** How the last run ended, with its last output, in one line: the summary of a test run keeps only that much. */
  ending(): string {
    const reason = this.output().slice(-REASON_CHARS).replace(/\s+/g, ' ');
    const status = this.#program?.log || (this.#program?.signal ?? this.#program?.child.exitCode);
    return `${this.name} has ended with ${status}: ${reason}`;
  }

  #throwIfEnded(): boolean {
    if (!this.isRunning) throw new WaitError(this.ending());
    return false;
  }
}

function flagList({ flags, extraFlags }: MemberLaunch): string[] {
  return [
    ...['--name', flags.name],
    ...['--data-dir', flags.dataDir],
    ...['--listen-client-urls', flags.clientUrl],
    ...['--advertise-client-urls', flags.clientUrl],
    ...['--listen-peer-urls', flags.peerUrl],
    ...['--initial-advertise-peer-urls', flags.peerUrl],
    ...['--initial-cluster', flags.initialCluster],
    ...['--initial-cluster-token', flags.token],
    ...['--initial-cluster-state', 'new'],
    ...extraFlags,
  ];
}

/** Variables that servers or their runtime would act upon must not leak in from the test runner. */
function cleanEnvironment(): Record<string, string> {
  const clean: Record<string, string> = {};
  for (const [name, value] of Object.entries(process.env)) {
    if (value === undefined || /^(ETCD|KONTIKI|NODE|VITEST)/.test(name)) continue;
    clean[name] = value;
  }
  return clean;
}
