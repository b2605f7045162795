// Runs a command in a process group, so that its child processes end with it. A watchdog process ends the group if this
// program is killed and can no longer send signals.

import { type ChildProcess, spawn } from 'node:child_process';
import type { Environment } from '../terminal/context.ts';
import { hasTerminal } from '../terminal/programs.ts';

const POLL_MS = 20;

/** The watchdog's shell script. Reads a process or group id, then kills it once stdin closes (this program died). */
const WATCHDOG_SCRIPT =
  'read -r id || exit; read -r _; kill -s TERM -- "$id"; sleep "$1"; kill -s KILL -- "$id"';

export class CommandGroup {
  readonly child: ChildProcess;
  /**
   * Whether the command has its own process group. On a terminal it stays in the foreground group, and only the command
   * itself is signalled.
   */
  readonly #hasOwnGroup = process.platform !== 'win32' && !hasTerminal();
  readonly #watchdog: ChildProcess | null;

  /** `graceMs` is the watchdog's delay between SIGTERM and SIGKILL if this program dies. */
  constructor([program, ...args]: readonly string[], env: Environment, graceMs: number) {
    // Start the watchdog first, so that the command never runs without one.
    this.#watchdog = startWatchdog(graceMs);
    try {
      this.child = spawn(program!, args, { stdio: 'inherit', env, detached: this.#hasOwnGroup });
    } catch (error) {
      this.release();
      throw error;
    }
    const { pid } = this.child;
    if (pid !== undefined) this.#watchdog?.stdin?.write(`${this.#hasOwnGroup ? -pid : pid}\n`);
  }

  signal(signal: NodeJS.Signals): void {
    if (!this.#hasOwnGroup) this.child.kill(signal);
    else this.#signalAll(signal);
  }

  /** Stops the watchdog after the command has exited. Remaining child processes keep running. */
  release(): void {
    this.#watchdog?.kill('SIGKILL');
  }

  /** Waits up to `graceMs` for the child processes of a signalled command to exit, then kills them. */
  async end(graceMs: number): Promise<void> {
    const endAt = performance.now() + graceMs;
    while (this.#hasOwnGroup && this.#signalAll(0)) {
      if (performance.now() >= endAt) return void this.#signalAll('SIGKILL');
      await new Promise(resolve => setTimeout(resolve, POLL_MS));
    }
  }

  /** Signals the whole group. Returns false if no process is left. */
  #signalAll(signal: NodeJS.Signals | 0): boolean {
    const { pid } = this.child;
    try {
      return pid !== undefined && process.kill(-pid, signal);
    } catch {
      return false;
    }
  }
}

/** Starts the watchdog in its own process group, because it must outlive this process. */
function startWatchdog(graceMs: number): ChildProcess | null {
  if (process.platform === 'win32') return null;
  const args = ['-c', WATCHDOG_SCRIPT, 'guard', String(Math.ceil(graceMs / 1000))];
  const child = spawn('sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  // If there is no shell, the command runs without a watchdog.
  child.on('error', () => {});
  child.stdin?.on('error', () => {});
  child.unref();
  return child;
}
