// A command with all that it starts: a script's own commands must end with it, and all of them when this program
// is killed, which can then tell nobody.

import { type ChildProcess, spawn } from 'node:child_process';
import type { Environment } from '../terminal/context.ts';
import { hasTerminal } from '../terminal/programs.ts';

const LOOK_MS = 20;

/** Reads what it guards, then waits for the end of its input, which comes when this program dies. */
const GUARD =
  'read -r id || exit; read -r _; kill -s TERM -- "$id"; sleep "$1"; kill -s KILL -- "$id"';

export class CommandGroup {
  readonly child: ChildProcess;
  /** On a terminal the command stays in the group that has the keyboard, and is alone told to end. */
  readonly #isOwn = process.platform !== 'win32' && !hasTerminal();
  readonly #guard: ChildProcess | null;

  /** `graceMs`: the time between being asked to end and being killed, should this program die. */
  constructor([program, ...args]: readonly string[], env: Environment, graceMs: number) {
    // Starting a process takes time, in which the command must not run without a guard.
    this.#guard = guard(graceMs);
    try {
      this.child = spawn(program!, args, { stdio: 'inherit', env, detached: this.#isOwn });
    } catch (error) {
      this.release();
      throw error;
    }
    const { pid } = this.child;
    if (pid !== undefined) this.#guard?.stdin?.write(`${this.#isOwn ? -pid : pid}\n`);
  }

  signal(signal: NodeJS.Signals): void {
    if (!this.#isOwn) this.child.kill(signal);
    else this.#signalAll(signal);
  }

  /** The command has ended, and what it has started may go on. */
  release(): void {
    this.#guard?.kill('SIGKILL');
  }

  /** The command has ended because it was told to: what it has started is killed after `graceMs`. */
  async end(graceMs: number): Promise<void> {
    const endAt = performance.now() + graceMs;
    while (this.#isOwn && this.#signalAll(0)) {
      if (performance.now() >= endAt) return void this.#signalAll('SIGKILL');
      await new Promise(resolve => setTimeout(resolve, LOOK_MS));
    }
  }

  /** False when nobody is left. */
  #signalAll(signal: NodeJS.Signals | 0): boolean {
    const { pid } = this.child;
    try {
      return pid !== undefined && process.kill(-pid, signal);
    } catch {
      return false;
    }
  }
}

/** In a group of its own, for it must outlive this one. */
function guard(graceMs: number): ChildProcess | null {
  if (process.platform === 'win32') return null;
  const args = ['-c', GUARD, 'guard', String(Math.ceil(graceMs / 1000))];
  const child = spawn('sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  // Without a shell the command has no guard.
  child.on('error', () => {});
  child.stdin?.on('error', () => {});
  child.unref();
  return child;
}
