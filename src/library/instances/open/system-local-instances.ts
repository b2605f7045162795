// Service discovery on one machine. Each process registers a file named `<pid>-<port>` in a shared directory. The file is
// empty, or names the process's environment.

import { randomInt, randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { wrongValue } from '../../../core/base/check-options.ts';
import type { InstanceSource } from '../base/options.ts';

const HOST = '127.0.0.1';
/** Below the ephemeral port range, because an instance must bind its port again with each new incarnation. */
const PORTS = [20_000, 32_000] as const;
const FILE = /^[1-9]\d{0,8}-[23]\d{4}$/;
const PORTS_TRIED = 50;
/** The port of a live instance is closed only while it starts a new incarnation. */
const CLOSED_MS_MAX = 5000;
const POLL_MS = 250;
/** The results of localInstances(). */
export const LOCAL_SOURCES = new WeakSet<object>();

/**
 * Discovers the processes on this machine that use the same directory, as under PM2 or `node:cluster`. Each takes a
 * free port.
 */
export function localInstances(dir: string): InstanceSource {
  if (typeof dir !== 'string' || dir === '') throw wrongValue('dir', dir, "a directory's path");
  const source = new PeerDirectory(dir).source;
  LOCAL_SOURCES.add(source);
  return source;
}

/** Keeps the processes of other environments out of a directory. */
export interface Environment {
  /** Not empty. */
  readonly name: string;
  /** The error for a start beside the process `pid` of the environment `other`. */
  refusal(other: string, pid: number): Error;
}

interface Registration {
  readonly file: string;
  readonly pid: number;
  readonly port: number;
  /** Null if the process has the same environment, or if one of the two names none. */
  readonly otherEnvironment: string | null;
}

export class PeerDirectory {
  readonly source: InstanceSource = Object.assign(() => this.#list(), {
    register: {
      places: () => Array.from({ length: PORTS_TRIED }, () => `${HOST}:${randomInt(...PORTS)}`),
      enter: (address: string) => this.#enter(address),
      leave: (address: string) => this.#leave(address),
    },
  });
  readonly #dir: string;
  readonly #environment: Environment | undefined;
  readonly #own = new Set<string>();
  /** For each file: since when its port is closed, or null once it was found open. */
  #closedSince = new Map<string, number | null>();

  constructor(dir: string, environment?: Environment) {
    this.#dir = path.resolve(dir);
    this.#environment = environment;
  }

  /** Rejects if a process of another environment runs. A file whose port is closed delays that by up to CLOSED_MS_MAX. */
  async checkEnvironment(): Promise<void> {
    if (this.#environment === undefined) return;
    for (; ; await pause(POLL_MS)) {
      const others = (await this.#registrations()).filter(one => one.otherEnvironment !== null);
      if (others.length === 0) return;
      const running = others.find(({ file }) => this.#closedSince.get(file) === null);
      if (running) throw this.#environment.refusal(running.otherEnvironment!, running.pid);
    }
  }

  async #enter(address: string): Promise<void> {
    if (!address.startsWith(`${HOST}:`) || !FILE.test(fileOf(address)))
      throw wrongValue(
        'address',
        address,
        'omitted: each instance in a directory chooses a free port',
      );
    await this.#write(fileOf(address));
    this.#own.add(fileOf(address));
    try {
      // After the write, so that of two environments that start at once at least one sees the other.
      await this.checkEnvironment();
    } catch (error) {
      await this.#leave(address);
      throw error;
    }
  }

  #leave(address: string): Promise<void> {
    this.#own.delete(fileOf(address));
    return this.#remove(fileOf(address));
  }

  async #list(): Promise<string[]> {
    const peers = (await this.#registrations()).filter(one => one.otherEnvironment === null);
    return peers.map(({ port }) => `${HOST}:${port}`);
  }

  /** Those of the processes that may run. The files of the others are removed. */
  async #registrations(): Promise<Registration[]> {
    const names = await readdir(this.#dir).catch((): string[] => []);
    const files = names.filter(name => FILE.test(name));
    // A deployment or a temp file cleaner may have removed the directory.
    for (const file of this.#own) if (!files.includes(file)) await this.#write(file);
    this.#closedSince = new Map([...this.#closedSince].filter(([file]) => files.includes(file)));
    return (await Promise.all(files.map(file => this.#registrationIn(file)))).flat();
  }

  async #registrationIn(file: string): Promise<Registration[]> {
    const [pid, port] = file.split('-').map(Number) as [number, number];
    if (this.#own.has(file)) return [{ file, pid, port, otherEnvironment: null }];
    if (!(runs(pid) && (await this.#mayListen(file, port)))) {
      await this.#remove(file);
      return [];
    }
    try {
      return [{ file, pid, port, otherEnvironment: await this.#otherEnvironmentIn(file) }];
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
  }

  async #otherEnvironmentIn(file: string): Promise<string | null> {
    if (this.#environment === undefined) return null;
    const name = await readFile(path.join(this.#dir, file), 'utf8');
    return name === '' || name === this.#environment.name ? null : name;
  }

  /**
   * Checks the port too: after a restart of the machine or container, a stale file's pid may belong to another program.
   */
  async #mayListen(file: string, port: number): Promise<boolean> {
    const known = this.#closedSince.get(file);
    const since = known !== null && (await isClosed(port)) ? (known ?? performance.now()) : null;
    this.#closedSince.set(file, since);
    return since === null || performance.now() - since < CLOSED_MS_MAX;
  }

  async #write(file: string): Promise<void> {
    await mkdir(this.#dir, { recursive: true, mode: 0o700 });
    // A reader would admit the process of a file that is still empty.
    const temporary = path.join(this.#dir, `${file}.${randomUUID()}`);
    await writeFile(temporary, this.#environment?.name ?? '');
    await rename(temporary, path.join(this.#dir, file));
  }

  #remove(file: string): Promise<void> {
    return rm(path.join(this.#dir, file), { force: true });
  }
}

function fileOf(address: string): string {
  return `${process.pid}-${address.split(':')[1]}`;
}

function runs(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

function isClosed(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect({ host: HOST, port, timeout: 1000 }, () => socket.destroy());
    socket.on('timeout', () => socket.destroy());
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'ECONNREFUSED'));
    socket.on('close', () => resolve(false));
  });
}
