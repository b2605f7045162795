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
import { earlierListeners, ListeningPorts, type PortRules } from './process/listening-ports.ts';
import { ProcessGroup } from './process/process-group.ts';
import {
  freePort,
  LOOPBACK,
  type ReadyCheck,
  readinessAt,
  silenceText,
} from './process/ready-check.ts';
import type { Listener } from './process/tcp-sockets.ts';
import { UploadWatch } from './process/upload-watch.ts';
import type { Attachment } from './wal/follow-database.ts';
import { KEEP_LOCKS, lostLocksText } from './wal/lock-guard.ts';

export interface CommandSettings {
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** The variables that get the application's port, beside PORT. */
  readonly portVariables: readonly string[];
  readonly ready: ReadyCheck;
  readonly portRules: PortRules;
}

interface ApplicationParts extends CommandSettings {
  readonly data: Data;
  readonly log: Log;
}

const HEARTBEAT_MS = 1000;
const RESTORE_MS = 3000;

export class LocalApplication implements Application {
  host: string = LOOPBACK[0];
  hasListened = false;
  mustRestart = false;
  readonly port: number;
  readonly ports: ListeningPorts;
  readonly exited: Promise<Exit>;
  readonly #parts: ApplicationParts;
  readonly #group: ProcessGroup;
  readonly #uploads: UploadWatch;
  readonly #attachment: Attachment;
  readonly #timer: NodeJS.Timeout;
  #hasWarnedOfLocks = false;

  private constructor(parts: ApplicationParts, port: number, earlier: readonly Listener[]) {
    const { command, env, data, log } = parts;
    this.#parts = parts;
    this.port = port;
    this.#attachment = data.attachment();
    this.#uploads = new UploadWatch(port);
    const variables: NodeJS.ProcessEnv = { ...env, HOST: LOOPBACK[0] };
    for (const name of ['PORT', ...parts.portVariables]) variables[name] = String(port);
    this.#group = new ProcessGroup(command, variables, data.local.recordPath);
    this.exited = this.#group.exited;
    this.ports = new ListeningPorts(parts.portRules, earlier, this, this.#group);
    this.#timer = setInterval(() => data.local.stillOwns(), HEARTBEAT_MS);
    const { id } = this.#group;
    if (id !== undefined)
      log('info', `started the application as process ${id}, with PORT=${port}`);
  }

  static async start(parts: ApplicationParts): Promise<LocalApplication> {
    const earlier = await earlierListeners(parts.portRules);
    return new LocalApplication(parts, await freePort(), earlier);
  }

  get output(): string[] {
    return this.#group.output;
  }

  get suspendedMs(): number {
    return this.#group.suspendedMs;
  }

  async probe(): Promise<Unready | null> {
    for (const host of this.hasListened ? [this.host] : LOOPBACK) {
      const problem = await readinessAt(host, this.port, this.#parts.ready);
      if (problem === 'refused') continue;
      [this.host, this.hasListened] = [host, true];
      return problem;
    }
    return {
      status: null,
      text: silenceText(this.port, this.#parts.ready, await this.ports.all()),
    };
  }

  hasReadMore(requests: Iterable<OpenRequest>): boolean {
    return this.#uploads.hasReadMore(requests);
  }

  async attach(stored: StoredPages, signal: AbortSignal, context: StartContext): Promise<Changes> {
    await this.ports.check(this.#parts.ready);
    const running = { group: this.#group, signal, log: this.#parts.log };
    const probe = () => this.probe();
    const lostLocks = this.#lostLocks.bind(this);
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
    this.ports.close();
    // The application may be restoring the folder, and a kill would leave half of it.
    if (this.#parts.data.local.isLost) await waitAtMost(systemClock, RESTORE_MS, this.exited);
    await this.#group.kill();
    await this.#attachment.close();
    clearInterval(this.#timer);
    this.#parts.data.local.stillOwns();
  }

  /** Rule `lost-locks`. */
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
