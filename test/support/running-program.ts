// One child process of a test: its output, its signals and its end. All clusters of processes are made of these.

import type { ChildProcess } from 'node:child_process';
import { endWithThisProcess } from './process-children.ts';
import { until, WaitError } from './process-wait.ts';

export class RunningProgram {
  /** The standard output, if it is a pipe. */
  output = '';
  /** The standard error, if it is a pipe. */
  log = '';
  /** Both, in the order of their arrival. */
  text = '';
  readonly child: ChildProcess;
  /** Resolves to the exit code, or to null after a signal, once the output is complete. */
  readonly exited: Promise<number | null>;
  /** Whether `exited` has resolved. */
  isClosed = false;

  constructor(child: ChildProcess) {
    this.child = child;
    endWithThisProcess(child);
    const collect = (name: 'output' | 'log') => (part: unknown) => {
      this[name] += part;
      this.text += part;
    };
    child.stdout?.setEncoding('utf8').on('data', collect('output'));
    child.stderr?.setEncoding('utf8').on('data', collect('log'));
    child.on('error', collect('log'));
    // It may end before it has read everything.
    child.stdin?.on('error', () => {});
    this.exited = new Promise(resolve => child.once('close', resolve));
    child.once('close', () => (this.isClosed = true));
  }

  /** The signal that ended the program; null if it runs or has exited with a code. */
  get signal(): NodeJS.Signals | null {
    return this.child.signalCode;
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.signal === null;
  }

  type(text: string): void {
    this.child.stdin!.write(text);
  }

  closeInput(): void {
    this.child.stdin!.end();
  }

  /** Resolves to the standard output. Rejects when the program fails. */
  async ended(): Promise<string> {
    const code = await this.exited;
    if (code !== 0) throw new Error(`ended with ${code}\n${this.output}\n${this.log}`);
    return this.output;
  }

  /** Waits until `find` has a result. Rejects as soon as the program has ended without one. */
  until<T>(what: string, find: () => T, timeoutMs = 45_000): Promise<NonNullable<T>> {
    const describe = () => `${what}\n${this.text}`;
    const check = () => {
      const found = find();
      if (!found && this.isClosed) throw new WaitError(`the program ended before ${describe()}`);
      return found;
    };
    return until(describe, check, timeoutMs);
  }

  async says(what: string | RegExp): Promise<void> {
    await this.until(`it says ${what}`, () => has(`${this.output}\n${this.log}`, what));
  }

  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.child.kill(signal);
    await this.exited;
  }
}

export function has(text: string, what: string | RegExp): boolean {
  return typeof what === 'string' ? text.includes(what) : what.test(text);
}
