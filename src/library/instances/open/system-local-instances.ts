// Service discovery on one machine. Each process registers an empty file named `<pid>-<port>` in a shared directory.

import { randomInt } from 'node:crypto';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import path from 'node:path';
import { wrongValue } from '../../../core/base/check-options.ts';
import type { InstanceSource } from '../base/options.ts';

const HOST = '127.0.0.1';
/** Below the ephemeral port range, because an instance must bind its port again with each new incarnation. */
const PORTS = [20_000, 32_000] as const;
const FILE = /^[1-9]\d{0,8}-[23]\d{4}$/;
const PORTS_TRIED = 50;
/** The port of a live instance is closed only while it starts a new incarnation. */
const CLOSED_MS_MAX = 5000;
/** The results of localInstances(). */
export const LOCAL_SOURCES = new WeakSet<object>();

/**
 * Discovers the processes on this machine that use the same directory, as under PM2 or `node:cluster`. Each takes a
 * free port.
 */
export function localInstances(dir: string): InstanceSource {
  if (typeof dir !== 'string' || dir === '') throw wrongValue('dir', dir, "a directory's path");
  const directory = new Directory(path.resolve(dir));
  const register = {
    places: () => Array.from({ length: PORTS_TRIED }, () => `${HOST}:${randomInt(...PORTS)}`),
    enter: (address: string) => directory.enter(address),
    leave: (address: string) => directory.leave(address),
  };
  const source = Object.assign(() => directory.list(), { register });
  LOCAL_SOURCES.add(source);
  return source;
}

class Directory {
  readonly #dir: string;
  readonly #own = new Set<string>();
  /** For each file: since when its port is closed, or null once it was found open. */
  #closedSince = new Map<string, number | null>();

  constructor(dir: string) {
    this.#dir = dir;
  }

  async enter(address: string): Promise<void> {
    if (!address.startsWith(`${HOST}:`) || !FILE.test(fileOf(address)))
      throw wrongValue(
        'address',
        address,
        'omitted: each instance in a directory chooses a free port',
      );
    await this.#write(fileOf(address));
    this.#own.add(fileOf(address));
  }

  leave(address: string): Promise<void> {
    this.#own.delete(fileOf(address));
    return this.#remove(fileOf(address));
  }

  async list(): Promise<string[]> {
    const names = await readdir(this.#dir).catch((): string[] => []);
    const files = names.filter(name => FILE.test(name));
    // A deployment or a temp file cleaner may have removed the directory.
    for (const file of this.#own) if (!files.includes(file)) await this.#write(file);
    this.#closedSince = new Map([...this.#closedSince].filter(([file]) => files.includes(file)));
    return (await Promise.all(files.map(file => this.#addressIn(file)))).flat();
  }

  async #addressIn(file: string): Promise<string[]> {
    const [pid, port] = file.split('-').map(Number) as [number, number];
    if (this.#own.has(file) || (runs(pid) && (await this.#mayListen(file, port))))
      return [`${HOST}:${port}`];
    await this.#remove(file);
    return [];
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
    await writeFile(path.join(this.#dir, file), '');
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
