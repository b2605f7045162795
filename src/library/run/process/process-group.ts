// The application's processes. They begin as one group, because `npm` and `sh` end before the server that they have
// started. On Linux, the groups that they form later get the same signals.

import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { hasCode } from '../../../core/base/files.ts';
import type { Exit } from '../launcher/site.ts';
import { Output } from './output.ts';
import { groupsOf, ProcessFamily, type Relative, topGroupsOf } from './process-family.ts';
import { HAS_PROCESS_LIST } from './process-list.ts';
import { Watchdog } from './watchdog.ts';

const POLL_MS = 10;
const SEARCH_MS = 1000;
const CONTINUE_AGAIN_MS = [20, 200, 2000];
/** A process that waits for a disk ends only when that wait does. */
const KILL_MS = 5000;
/** A variable by which a daemon is found, which has left the group. */
const MARK = '_KONTIKI_START';

interface Suspension {
  readonly since: number;
  readonly groups: readonly number[];
  readonly hasBegun: Promise<void>;
  users: number;
}

export class ProcessGroup {
  readonly exited: Promise<Exit>;
  readonly #watchdog: Watchdog;
  readonly #output: Output;
  readonly #family: ProcessFamily;
  readonly #timer: NodeJS.Timeout;
  /** Undefined once the group has ended, because its id can then be used again. */
  #id: number | undefined;
  #suspension: Suspension | null = null;
  #suspendedMs = 0;
  #continuations: NodeJS.Timeout[] = [];
  #isStopping = false;

  /** @param touched A file that gets the time of the group's end, if the launcher dies. */
  constructor([program, ...args]: readonly string[], env: NodeJS.ProcessEnv, touched = '') {
    const mark = randomUUID();
    this.#watchdog = new Watchdog(`${MARK}=${mark}`, touched);
    const marked = { ...env, [MARK]: mark };
    this.#output = new Output(touched === '' ? tmpdir() : dirname(touched));
    const child = this.#output.handTo(output =>
      spawn(program!, args, { env: marked, stdio: ['ignore', ...output], detached: true }),
    );
    this.#id = child.pid;
    this.#family = new ProcessFamily(child.pid ?? -1, `${MARK}=${mark}`);
    this.#watchdog.watch(child.pid === undefined ? [] : [child.pid]);
    this.#timer = setInterval(() => this.#find(), SEARCH_MS).unref();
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

  /** The last lines. They are complete once kill() has resolved. */
  get output(): string[] {
    return this.#output.lines;
  }

  /** Empty unless the system has a list of processes. */
  get processes(): number[] {
    return HAS_PROCESS_LIST ? this.#find().map(({ pid }) => pid) : [];
  }

  get suspendedMs(): number {
    const since = this.#suspension?.since;
    return this.#suspendedMs + (since === undefined ? 0 : performance.now() - since);
  }

  /** Suspensions may overlap. */
  async whileSuspended(work: () => Promise<void>): Promise<void> {
    if (this.#isStopping) return work();
    this.#suspension ??= this.#suspend();
    const suspension = this.#suspension;
    suspension.users++;
    try {
      await suspension.hasBegun;
      await work();
    } finally {
      if (--suspension.users === 0) this.#resume(suspension);
    }
  }

  /** Resolves to false if processes had to be killed. */
  async stop(graceMs: number): Promise<boolean> {
    this.#isStopping = true;
    const asked = new Set<number>();
    const hasEnded = await this.#ended(graceMs, family => {
      // A second SIGTERM often ends a server at once, so a supervised one gets ours only if it outlives its supervisor.
      const groups = topGroupsOf(family).filter(group => !asked.has(group));
      for (const group of groups) asked.add(group);
      signal(groups, 'SIGTERM');
      if (groups.length > 0) signal(groupsOf(family), 'SIGCONT');
    });
    await this.kill();
    return hasEnded;
  }

  async kill(): Promise<void> {
    // A search can miss a process that begins while its parent ends.
    if (this.#id !== undefined) send(-this.#id, 'SIGKILL');
    await this.#ended(KILL_MS, family => signal(groupsOf(family), 'SIGKILL'));
    this.#id = undefined;
    clearInterval(this.#timer);
    this.#watchdog.close();
    await this.#output.drain();
  }

  #suspend(): Suspension {
    const since = performance.now();
    const groups = groupsOf(this.#find());
    // A shell with job control ends its job if it sees that stop, so parents stop first and continue last.
    const stopAll = async (): Promise<void> => {
      for (const [i, group] of groups.entries()) {
        if (i > 0) await pause(1);
        send(-group, 'SIGSTOP');
      }
    };
    return { since, groups, hasBegun: stopAll(), users: 0 };
  }

  #resume({ groups }: Suspension): void {
    signal(groups.toReversed(), 'SIGCONT');
    if (groups.length > 1) this.#continueAgain();
    this.#suspendedMs = this.suspendedMs;
    this.#suspension = null;
  }

  /** A parent such as `script` stops itself once it learns that its child had stopped. */
  #continueAgain(): void {
    const again = (): void => {
      if (this.#suspension === null) signal(groupsOf(this.#find()), 'SIGCONT');
    };
    for (const timer of this.#continuations) clearTimeout(timer);
    this.#continuations = CONTINUE_AGAIN_MS.map(ms => setTimeout(again, ms).unref());
  }

  async #ended(limitMs: number, whileRunning: (family: Relative[]) => void): Promise<boolean> {
    for (const until = performance.now() + limitMs; ; await pause(POLL_MS)) {
      const family = this.#find();
      if (family.length === 0) return true;
      whileRunning(family);
      if (performance.now() >= until) return false;
    }
  }

  /** Without a list of processes, the first process stands for its group. */
  #find(): Relative[] {
    const id = this.#id;
    if (id === undefined) return [];
    if (!HAS_PROCESS_LIST) return send(-id, 0) ? [{ pid: id, parent: 0, group: id }] : [];
    const family = this.#family.find();
    this.#watchdog.watch([id, ...groupsOf(family)]);
    return family;
  }
}

function signal(groups: readonly number[], name: NodeJS.Signals): void {
  for (const group of groups) send(-group, name);
}

function send(id: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(id, signal);
  } catch {
    return false;
  }
}
