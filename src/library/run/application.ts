// One start of the application's command, and the launcher's attachment to its data.

import { waitAtMost } from '../../core/base/clock.ts';
import type { Log } from '../../core/base/log.ts';
import { systemClock } from '../../core/base/system-clock.ts';
import type { Data } from './data.ts';
import type { OpenRequest } from './launcher/open-requests.ts';
import type {
  Application,
  Changes,
  Exit,
  StartContext,
  StoredPages,
  Unready,
} from './launcher/site.ts';
import { ProcessGroup } from './process/process-group.ts';
import { listeningPortsOf } from './process/process-list.ts';
import { type Answer, ask, freePort, LOOPBACK, type ReadyRequest } from './process/ready-check.ts';
import { UploadWatch } from './process/upload-watch.ts';
import type { Attachment } from './wal/follow-database.ts';
import { KEEP_LOCKS, lostLocksText } from './wal/lock-guard.ts';

export interface CommandSettings {
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly ready: ReadyRequest;
}

interface ApplicationParts extends CommandSettings {
  readonly data: Data;
  readonly log: Log;
}

const HEARTBEAT_MS = 1000;
const RESTORE_MS = 3000;
/** The processes are inspected at most this often, because that reads many files. */
const INSPECT_MS = 2000;

export class LocalApplication implements Application {
  host: string = LOOPBACK[0];
  hasListened = false;
  mustRestart = false;
  readonly port: number;
  readonly exited: Promise<Exit>;
  readonly #parts: ApplicationParts;
  readonly #group: ProcessGroup;
  readonly #uploads: UploadWatch;
  readonly #attachment: Attachment;
  readonly #timer: NodeJS.Timeout;
  #hasWarnedOfLocks = false;
  #otherPorts = { ports: [] as number[], at: performance.now() };

  private constructor(parts: ApplicationParts, port: number) {
    const { command, env, data, log } = parts;
    this.#parts = parts;
    this.port = port;
    this.#attachment = data.attachment();
    this.#uploads = new UploadWatch(port);
    const variables = { ...env, PORT: String(port), HOST: LOOPBACK[0] };
    this.#group = new ProcessGroup(command, variables, data.local.recordPath);
    this.exited = this.#group.exited;
    this.#timer = setInterval(() => data.local.stillOwns(), HEARTBEAT_MS);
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
      // The text is stored and logged, and a query may have a token.
      const text = problemOf(answer, this.#parts.ready.path.replace(/\?.*/, '?…'));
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

  attach(stored: StoredPages, signal: AbortSignal, context: StartContext): Promise<Changes> {
    const running = { group: this.#group, signal, log: this.#parts.log };
    const [probe, lostLocks] = [() => this.probe(), this.#lostLocks.bind(this)];
    return this.#attachment.attach({ ...running, probe, lostLocks }, stored, context);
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
    if (this.#parts.data.local.isLost) await waitAtMost(systemClock, RESTORE_MS, this.exited);
    await this.#group.kill();
    await this.#attachment.close();
    clearInterval(this.#timer);
    this.#parts.data.local.stillOwns();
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
