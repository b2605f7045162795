// The application's processes. They form a group, because `npm` and `sh` end before the server that they have started.

import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { hasCode } from '../../../core/base/files.ts';
import type { Exit } from '../launcher/site.ts';
import { HAS_PROCESS_LIST, processesOf, processesWith } from './process-list.ts';

const POLL_MS = 10;
/** A process that waits for a disk ends only when that wait does. */
const KILL_MS = 5000;
/** A variable by which a daemon is found, which has left the group. */
const MARK = '_KONTIKI_START';
/** Reads the group's id, and kills the group when its input closes, which the launcher's death does. */
const WATCHDOG = 'read -r id || exit; read -r _; kill -s KILL -- "-$id"; sleep 0.1; touch -c "$0"';

export class ProcessGroup {
  readonly exited: Promise<Exit>;
  readonly #watchdog: ChildProcess;
  readonly #mark = randomUUID();
  /** Undefined once the group has ended, because its id can then be used again. */
  #id: number | undefined;
  #suspendedAt: number | null = null;
  #suspendedMs = 0;
  #isStopping = false;

  /** @param touched A file that gets the time of the group's end, if the launcher dies. */
  constructor([program, ...args]: readonly string[], env: NodeJS.ProcessEnv, touched = '') {
    const stdio: ['pipe', 'ignore', 'ignore'] = ['pipe', 'ignore', 'ignore'];
    this.#watchdog = spawn('/bin/sh', ['-c', WATCHDOG, touched], {
      stdio,
      detached: true,
      env: {},
    });
    // An image without a shell has no watchdog. Its container ends with the launcher.
    this.#watchdog.on('error', () => {}).stdin?.on('error', () => {});
    const marked = { ...env, [MARK]: this.#mark };
    const child = spawn(program!, args, { env: marked, stdio: ['ignore', 1, 2], detached: true });
    this.#id = child.pid;
    if (child.pid !== undefined) this.#watchdog.stdin?.write(`${child.pid}\n`);
    this.exited = new Promise(resolve => {
      child.on('error', error => {
        const why = hasCode(error, 'ENOENT') ? 'there is no such program' : error.message;
        resolve({
          code: null,
          text: `could not be started with ${JSON.stringify(program)}: ${why}`,
        });
      });
      child.on('exit', (code, signal) =>
        resolve({
          code,
          text: code === null ? `was ended by ${signal}` : `has exited with code ${code}`,
        }),
      );
    });
  }

  get id(): number | undefined {
    return this.#id;
  }

  /** Empty unless the system has a list of processes. */
  get processes(): number[] {
    return this.#id === undefined ? [] : processesOf(this.#id);
  }

  get suspendedMs(): number {
    const since = this.#suspendedAt;
    return this.#suspendedMs + (since === null ? 0 : performance.now() - since);
  }

  async whileSuspended(work: () => Promise<void>): Promise<void> {
    if (this.#isStopping) return work();
    this.#suspendedAt = performance.now();
    this.#signal('SIGSTOP');
    try {
      await work();
    } finally {
      this.#signal('SIGCONT');
      this.#suspendedMs = this.suspendedMs;
      this.#suspendedAt = null;
    }
  }

  /** Resolves to false if processes had to be killed. */
  async stop(graceMs: number): Promise<boolean> {
    this.#isStopping = true;
    this.#signal('SIGTERM');
    this.#signal('SIGCONT');
    const hasEnded = await this.#ended(graceMs);
    await this.kill();
    return hasEnded;
  }

  async kill(): Promise<void> {
    this.#signal('SIGKILL');
    await this.#ended(KILL_MS);
    this.#id = undefined;
    await this.#killDaemons();
    this.#watchdog.kill('SIGKILL');
  }

  async #killDaemons(): Promise<void> {
    for (
      const until = performance.now() + KILL_MS;
      performance.now() < until;
      await pause(POLL_MS)
    ) {
      const daemons = processesWith(`${MARK}=${this.#mark}`);
      if (daemons.length === 0) return;
      for (const pid of daemons) send(pid, 'SIGKILL');
    }
  }

  async #ended(limitMs: number): Promise<boolean> {
    const until = performance.now() + limitMs;
    while (this.#signal(0) && !(HAS_PROCESS_LIST && this.processes.length === 0)) {
      if (performance.now() >= until) return false;
      await pause(POLL_MS);
    }
    return true;
  }

  /** Returns false if no process is left. */
  #signal(signal: NodeJS.Signals | 0): boolean {
    return this.#id !== undefined && send(-this.#id, signal);
  }
}

function send(id: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(id, signal);
  } catch {
    return false;
  }
}
