// A running server without its sockets: data directory, Raft replica, services and background work. A graceful shutdown
// transfers leadership, finishes the calls in progress and flushes the store.

import type { Clock } from '../../../core/base/clock.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import { isRemoval } from '../../../core/engine/driver/errors.ts';
import { handOver } from '../../../core/replica/hand-over.ts';
import type { ClusterMonitor } from '../../../shared/health/monitor.ts';
import { checkRootPasswordFile } from '../access/root-password.ts';
import { BackupScheduler } from '../backup/scheduled/scheduler.ts';
import { checkConfig, type ServerConfig } from '../config/config.ts';
import type { Logger } from '../config/logger.ts';
import { startMonitor } from '../console/monitor.ts';
import { memberDir } from '../files/data-dir.ts';
import { startAutoCompaction } from '../member/auto-compaction.ts';
import { releaseReserve } from '../member/disk-reserve.ts';
import type { Member } from '../member/member.ts';
import { createServices, type Services } from '../services/services.ts';
import { checkAutoMembers } from '../startup/auto-members.ts';
import { keepAuthEnabled } from '../startup/enable-auth.ts';
import type { ServerHost } from '../startup/host.ts';
import type { OpenMember } from '../startup/open-member.ts';
import { Publisher } from '../startup/publisher.ts';
import { type OpenOptions, startServerMember } from '../startup/start.ts';

/** Calls in progress at shutdown get this long. */
const DRAIN_MS = 5000;

/** The parts of a server that clients reach. */
export interface Served {
  readonly member: Member;
  readonly services: Services;
  readonly monitor: ClusterMonitor;
  backupMetrics(): string;
}

/** Connects clients to a server. */
export interface Frontend {
  /** The replica's clock. It may send the responses of a turn at the end of that turn. */
  readonly clock: Clock;
  listen(served: Served): Promise<ClientPorts>;
}

export interface ClientPorts {
  /** The client URLs, with the ports actually in use. */
  readonly urls: readonly string[];
  /** Accepts no further connection. Resolves once the open ones have ended. */
  stopListening(): Promise<unknown>;
  /** Waits for the calls in progress. */
  drain(timeoutMs: number): Promise<unknown>;
  disconnect(): void;
}

export interface ServerSetup {
  readonly host: ServerHost;
  readonly config: ServerConfig;
  readonly logger: Logger;
  /** Called before any data is opened. Throws a ConfigError. */
  frontend(): Frontend;
}

interface ServerParts extends OpenMember, Served {
  readonly ports: ClientPorts;
  readonly publisher: Publisher;
  readonly backups: BackupScheduler | null;
}

/** Starts a server. Rejects with a ConfigError or a KontikiError. */
export async function startServer(
  setup: ServerSetup,
  options: OpenOptions,
): Promise<RunningServer> {
  const { host, config, logger } = setup;
  checkConfig(config);
  checkAutoMembers(config);
  const { rootPasswordFile } = config;
  if (rootPasswordFile !== null) checkRootPasswordFile(host, rootPasswordFile, logger);
  if (releaseReserve(host, memberDir(config.dataDir)))
    logger.warn('the volume is nearly full: released the space that was reserved for this case');
  const frontend = setup.frontend();
  const opened = await startServerMember(host, config, logger, frontend.clock, options);
  if (rootPasswordFile !== null) void keepAuthEnabled(opened.member, rootPasswordFile);
  try {
    return new RunningServer(await serve(host, opened, frontend));
  } catch (error) {
    await opened.member.driver.stop();
    throw error;
  }
}

async function serve(
  host: ServerHost,
  { member, abandon }: OpenMember,
  frontend: Frontend,
): Promise<ServerParts> {
  let backups: BackupScheduler | null = null;
  const monitor = startMonitor(member, () => backups);
  const services = createServices(member, monitor);
  member.gate.accounts.onChange = () => queueMicrotask(() => services.watch.checkRights());
  const served = { member, services, monitor, backupMetrics: () => backups?.metricsText() ?? '' };
  const ports = await frontend.listen(served).catch(error => {
    monitor.stop();
    services.close();
    throw error;
  });
  startAutoCompaction(member);
  backups = BackupScheduler.start(host, member);
  return { ...served, abandon, ports, backups, publisher: new Publisher(member) };
}

export class RunningServer {
  readonly member: Member;
  readonly clientUrls: readonly string[];
  /** Resolves once this member knows a leader and has published its URLs. */
  readonly ready: Promise<void>;
  /** Resolves when the server has ended: to null after stop(), otherwise to the error that stopped it. */
  readonly closed: Promise<KontikiError | null>;
  readonly #parts: ServerParts;
  #stopping: Promise<void> | null = null;

  constructor(parts: ServerParts) {
    this.#parts = parts;
    this.member = parts.member;
    this.clientUrls = parts.ports.urls;
    this.ready = parts.publisher.done;
    this.closed = this.#ending();
  }

  /** Hands over leadership, finishes what is in progress, flushes. Safe to call again. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  /** Stops like a crash: leadership is not transferred and calls are not answered. For demos and tests. */
  kill(): Promise<void> {
    this.#stopping ??= this.#kill();
    return this.#stopping;
  }

  async #kill(): Promise<void> {
    const { member, ports, abandon } = this.#parts;
    member.stopping = true;
    member.sweeper.stop();
    member.driver.kill();
    this.#release();
    await ports.stopListening();
    await abandon();
  }

  async #stop(): Promise<void> {
    const { member, publisher, ports, backups, services } = this.#parts;
    member.stopping = true;
    member.sweeper.stop();
    publisher.stop();
    const closing = ports.stopListening();
    await backups?.stop();
    await handOverLeadership(member);
    services.endStreams();
    await ports.drain(DRAIN_MS);
    this.#release();
    await closing;
    await member.driver.stop();
    member.logger.info('stopped');
  }

  async #ending(): Promise<KontikiError | null> {
    const error = await this.member.driver.closed;
    if (error === null) return null;
    const { config, logger } = this.member;
    if (config.autoMembers && isRemoval(error)) logger.info(error.text);
    else logger.error('the node has failed', { error: error.message });
    this.#release();
    await this.#parts.ports.stopListening();
    return error;
  }

  #release(): void {
    const { publisher, backups, monitor, services, ports } = this.#parts;
    publisher.stop();
    void backups?.stop();
    monitor.stop();
    services.close();
    ports.disconnect();
  }
}

async function handOverLeadership({ driver, members, logger }: Member): Promise<void> {
  const { to, error } = await handOver(driver);
  if (error !== null) logger.warn('could not hand over leadership', { error: error.message });
  else if (to !== 0) logger.info('handed over leadership', { to: members.nameOf(to) });
}
