// Runs the command line as a process. It is the built one, as users have it;
// KONTIKI_TEST_FROM_SOURCE=1 runs the source instead.

import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runCli } from '../../src/cli/app.ts';
import { COMPILE_CACHE } from '../support/compile-cache.ts';
import { freePorts } from '../support/process-ports.ts';
import { RunningProgram } from '../support/running-program.ts';

const root = dirname(dirname(dirname(fileURLToPath(import.meta.url))));

function command(): string[] {
  if (process.env['KONTIKI_TEST_FROM_SOURCE'] === '1') {
    return [join(root, 'src', 'cli', 'main.ts')];
  }
  const built = join(root, 'dist', 'cli', 'main.js');
  if (!existsSync(built)) throw new Error(`${built} is missing: run npm run build first`);
  return [built];
}

export interface Finished {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export class Program extends RunningProgram {
  constructor(
    args: readonly string[],
    env: Record<string, string> = {},
    { detached = false } = {},
  ) {
    // Settings of whoever runs the tests must not reach the program.
    const { PATH = '', TMPDIR = '/tmp', HOME = '/' } = process.env;
    const variables = { PATH, TMPDIR, HOME, ...COMPILE_CACHE, ...env };
    super(
      spawn(process.execPath, [...command(), ...args], { cwd: root, detached, env: variables }),
    );
  }

  async finished(): Promise<Finished> {
    return { code: await this.exited, stdout: this.output, stderr: this.log };
  }

  /** Signals the program and its children, as a terminal or `timeout` does. Needs `detached`. */
  signalGroup(signal: 'SIGTERM' | 'SIGINT'): void {
    process.kill(-this.child.pid!, signal);
  }

  /** Waits until stdout or stderr matches, and gives the match. */
  said(what: RegExp): Promise<RegExpExecArray> {
    return this.until(`it says ${what}`, () => what.exec(this.output) ?? what.exec(this.log));
  }
}

/** The first of `count` consecutive free ports, for the demo's --base-port. */
export async function freeBasePort(count: number): Promise<number> {
  for (;;) {
    const ports = await freePorts(count);
    if (ports.every((port, i) => port === ports[0]! + i)) return ports[0]!;
  }
}

export interface RunOptions {
  readonly env?: Record<string, string>;
  readonly input?: string | Uint8Array;
}

/** The same within this process, for the many runs that need no process of their own. */
export async function runHere(
  args: readonly string[],
  { env = {}, input = '' }: RunOptions = {},
): Promise<Finished> {
  const written = { stdout: '', stderr: '' };
  const stream = (name: 'stdout' | 'stderr') => ({
    write(text: string | Uint8Array) {
      written[name] += typeof text === 'string' ? text : Buffer.from(text).toString();
    },
  });
  const stdin = {
    async *[Symbol.asyncIterator]() {
      yield input;
    },
  };
  const streams = { stdout: stream('stdout'), stderr: stream('stderr') };
  const code = await runCli(args, { stdin, process: { ...streams, env } });
  return { code, ...written };
}

export async function runProgram(
  args: readonly string[],
  options: RunOptions = {},
): Promise<Finished> {
  const program = new Program(args, options.env);
  program.child.stdin!.end(options.input ?? '');
  return program.finished();
}

/** For set-up: rejects unless the command succeeds. */
export async function succeeds(command: Promise<Finished>): Promise<void> {
  const { code, stdout, stderr } = await command;
  if (code !== 0) throw new Error(`the command exited with ${code}: ${stdout}${stderr}`);
}
