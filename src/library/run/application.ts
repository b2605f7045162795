// One start of the application's command, and the launcher's attachment to the file that it has opened.

import * as fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { waitAtMost } from '../../core/base/clock.ts';
import type { Log } from '../../core/base/log.ts';
import { systemClock } from '../../core/base/system-clock.ts';
import { isBusy } from './file/busy.ts';
import type { LocalFile } from './file/database-file.ts';
import { headerAt } from './file/file-pages.ts';
import { usesFile } from './file/file-use.ts';
import { notSqliteError } from './file/not-sqlite.ts';
import { databasesOf, type OtherState } from './file/other-state.ts';
import type { OpenRequest } from './launcher/open-requests.ts';
import type { Application, Changes, Exit, StoredFile, Unready } from './launcher/site.ts';
import { ProcessGroup } from './process/process-group.ts';
import { listeningPortsOf } from './process/process-list.ts';
import { type Answer, ask, freePort, LOOPBACK, type ReadyRequest } from './process/ready-check.ts';
import { UploadWatch } from './process/upload-watch.ts';
import { KEEP_LOCKS, lostLocksText } from './wal/lock-guard.ts';
import { LockWatch } from './wal/lock-watch.ts';
import { limitWal } from './wal/wal-limits.ts';
import { WalReader } from './wal/wal-reader.ts';

export interface CommandSettings {
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly ready: ReadyRequest;
}

interface ApplicationParts extends CommandSettings {
  readonly file: LocalFile;
  readonly otherState: OtherState;
  readonly log: Log;
}

const BUSY_RETRY_MS = 20;
const BUSY_MS_MAX = 10_000;
const HEARTBEAT_MS = 1000;
const RESTORE_MS = 3000;
/** The processes are inspected at most this often, because that reads many files. */
const INSPECT_MS = 2000;
const OTHER_STATE_MS = 30_000;

export class LocalApplication implements Application {
  host: string = LOOPBACK[0];
  hasListened = false;
  mustRestart = false;
  readonly port: number;
  readonly exited: Promise<Exit>;
  readonly #parts: ApplicationParts;
  readonly #group: ProcessGroup;
  readonly #uploads: UploadWatch;
  readonly #timers: NodeJS.Timeout[];
  #reader: WalReader | null = null;
  #hasWarnedOfLocks = false;
  #otherPorts = { ports: [] as number[], at: performance.now() };

  private constructor(parts: ApplicationParts, port: number) {
    const { command, env, file, log } = parts;
    this.#parts = parts;
    this.port = port;
    this.#uploads = new UploadWatch(port);
    const variables = { ...env, PORT: String(port), HOST: LOOPBACK[0] };
    this.#group = new ProcessGroup(command, variables, file.recordPath);
    this.exited = this.#group.exited;
    this.#timers = [setInterval(() => file.stillOwns(), HEARTBEAT_MS)];
    const { id } = this.#group;
    if (id !== undefined)
      log('info', `started the application as process ${id}, with PORT=${port}`);
  }

  static async start(parts: ApplicationParts): Promise<LocalApplication> {
    return new LocalApplication(parts, await freePort());
  }

  get output(): string[] {
    return this.#group.output;
  }

  get suspendedMs(): number {
    return this.#group.suspendedMs;
  }

  async probe(): Promise<Unready | null> {
    for (const host of this.hasListened ? [this.host] : LOOPBACK) {
      const answer = await ask(host, this.port, this.#parts.ready);
      if (answer === 'refused') continue;
      [this.host, this.hasListened] = [host, true];
      const text = problemOf(answer, this.#parts.ready.path);
      return text === null ? null : { status: typeof answer === 'number' ? answer : null, text };
    }
    if (performance.now() - this.#otherPorts.at > INSPECT_MS) {
      const ports = listeningPortsOf(this.#group.processes);
      this.#otherPorts = { ports: [...new Set(ports)], at: performance.now() };
    }
    const ports = this.#otherPorts.ports.filter(port => port !== this.port);
    const seen =
      ports.length === 0
        ? '. It may still be starting, or hang'
        : `, but it listens on ${ports.join(' and ')}`;
    const text = `nothing listens on port ${this.port} of loopback${seen}. The application must listen on $PORT. If it takes a flag or another variable, pass $PORT on with sh -c`;
    return { status: null, text };
  }

  hasReadMore(requests: Iterable<OpenRequest>): boolean {
    return this.#uploads.hasReadMore(requests);
  }

  async attach(stored: StoredFile, signal: AbortSignal): Promise<Changes> {
    const { file, otherState } = this.#parts;
    this.#checkFile(stored);
    if (!(await usesFile(file.path, this.#group.processes, () => this.probe())))
      throw this.#unusedError();
    const reader = await this.#openReader(stored, signal);
    this.#reader = reader;
    void limitWal(reader, this.#group, (pid, mustRestart) => this.#lostLocks(pid, mustRestart));
    const check = () => otherState.check(this.#group.processes);
    this.#timers.push(setInterval(check, OTHER_STATE_MS));
    check();
    return reader;
  }

  async stop(graceMs: number): Promise<void> {
    if (await this.#group.stop(graceMs)) return;
    this.#parts.log(
      'warn',
      `the application has not ended within ${Math.round(graceMs)} ms of SIGTERM, a third of --stop-timeout, and was killed`,
    );
  }

  async close(): Promise<void> {
    // The application may be restoring the folder, and a kill would leave half of it.
    if (this.#parts.file.isLost) await waitAtMost(systemClock, RESTORE_MS, this.exited);
    await this.#group.kill();
    await this.#reader?.close();
    for (const timer of this.#timers) clearInterval(timer);
    this.#parts.file.stillOwns();
  }

  /** Rule 18. */
  #lostLocks(pid: number, mustRestart: boolean): void {
    const { log } = this.#parts;
    if (!this.#hasWarnedOfLocks)
      log(
        'warn',
        `${lostLocksText(pid)}. To keep its reads right, the WAL now grows until the launcher restarts the application. ${KEEP_LOCKS}`,
      );
    if (mustRestart && !this.mustRestart)
      log(
        'warn',
        'the application is restarted, because its WAL is large and it has lost its locks',
      );
    this.#hasWarnedOfLocks = true;
    this.mustRestart ||= mustRestart;
  }

  /** Throws if the launcher can't follow the file. */
  #checkFile(stored: StoredFile): void {
    const { path } = this.#parts.file;
    const sizeOf = (end: string) => fs.statSync(path + end, { throwIfNoEntry: false })?.size;
    if (sizeOf('') === undefined || !fs.statSync(path).isFile()) throw this.#unusedError();
    const header = sizeOf('') === 0 ? undefined : headerAt(path);
    if (header === null) throw notSqliteError(path);
    // With exclusive locking, SQLite keeps the index of the WAL in its own memory.
    if (sizeOf('-wal') && !sizeOf('-shm')) throw lockedError(path);
    if (stored.pageCount > 0 && header?.isWal === false)
      this.#parts.log(
        'warn',
        `the application has taken ${path} out of WAL mode, and the launcher switches it back. A connection that sets another journal_mode from now on gets the error "database is locked", so set it to WAL`,
      );
  }

  async #openReader(stored: StoredFile, signal: AbortSignal): Promise<WalReader> {
    const { path, spillPath, writtenAtMs } = this.#parts.file;
    const locks = new LockWatch(path, () => this.#group.processes);
    for (const until = performance.now() + BUSY_MS_MAX; ; await pause(BUSY_RETRY_MS)) {
      signal.throwIfAborted();
      try {
        return new WalReader({ path, spillPath, stored, writtenAtMs, locks });
      } catch (error) {
        if (!isBusy(error)) throw error;
        if (performance.now() > until) throw lockedError(path);
      }
    }
  }

  #unusedError(): Error {
    const { path } = this.#parts.file;
    const others = databasesOf(this.#group.processes, path);
    const seen = others.length === 0 ? '' : ` It has ${others.join(' and ')} open.`;
    return new Error(
      `the application answers, but has not opened ${path} with SQLite to do so. Its writes may not be replicated.${seen} Set --file to the database that its server uses. If it connects at its first query or for each request, choose a path for --ready that reads the database`,
    );
  }
}

function lockedError(path: string): Error {
  return new Error(
    `the application keeps ${path} locked, so the launcher can't read it. It must not use PRAGMA locking_mode = EXCLUSIVE or a driver without SQLite's shared WAL index, or leave a transaction open`,
  );
}

function problemOf(answer: Exclude<Answer, 'refused'>, path: string): string | null {
  if (answer === 'silent') return `GET ${path} gets no answer`;
  if (answer === 'broken') return `GET ${path} gets no answer in plain HTTP`;
  if (answer >= 200 && answer < 300) return null;
  const advice =
    answer >= 500
      ? ''
      : '. --ready must be a path that answers 2xx without a login. If the application insists on its public host name or on HTTPS, give the whole public URL';
  return `GET ${path} answers ${answer}${advice}`;
}
