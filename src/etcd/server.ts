// A running server: data directory, peer connections, Raft replica, gRPC services and HTTP endpoints. A graceful
// shutdown transfers leadership, finishes the calls in progress and flushes the store.

import type { Socket } from 'node:net';
import type { Clock } from '../base/clock.ts';
import type { KontikiError } from '../base/errors.ts';
import { systemClock } from '../base/system-clock.ts';
import type { ClusterMonitor } from '../console/monitor.ts';
import { FlushQueue } from '../grpc/http2/flush-queue.ts';
import { createGrpcServer, type GrpcServer } from '../grpc/server/server.ts';
import { isRemoval } from '../replica/driver/errors.ts';
import { handOver } from '../replica/hand-over.ts';
import { checkRootPasswordFile } from './access/root-password.ts';
import { BackupScheduler } from './backup/scheduled/scheduler.ts';
import { checkConfig, GRPC_OVERHEAD_BYTES, isSecure, type ServerConfig } from './config/config.ts';
import type { Logger } from './config/logger.ts';
import { BUDGET } from './config/memory-budget.ts';
import { consoleEndpoint } from './console/endpoint.ts';
import { startMonitor } from './console/monitor.ts';
import { ServerSource } from './console/source.ts';
import { ConnectionLimiter, clientSocketsMax } from './descriptors.ts';
import { Gateway } from './gateway/gateway.ts';
import { clientHttpHandler, httpHandler } from './http.ts';
import { httpSockets, type Listener, listenAtUrls } from './listen.ts';
import { startAutoCompaction } from './member/auto-compaction.ts';
import { releaseReserve } from './member/disk-reserve.ts';
import type { Member } from './member/member.ts';
import { grpcMetricsText, socketMetricsText, watchMetricsText } from './metrics/metrics.ts';
import { SecureSockets } from './secure-sockets.ts';
import { createServices, type Services } from './services/services.ts';
import { checkAutoMembers } from './startup/auto-members.ts';
import { memberDir } from './startup/data-dir.ts';
import { keepAuthEnabled } from './startup/enable-auth.ts';
import { Publisher } from './startup/publisher.ts';
import { type OpenOptions, startServerMember } from './startup/start.ts';

/** Calls in progress at shutdown get this long. */
const DRAIN_MS = 5000;
const HTTP_1 = ['http/1.1', 'http/1.0'];

export class EtcdServer {
  readonly member: Member;
  /** The client URLs, with the ports actually in use. */
  readonly clientUrls: readonly string[];
  /** Resolves once this member knows a leader and has published its URLs. */
  readonly ready: Promise<void>;
  /** Resolves when the server has ended: to null after stop(), otherwise to the error that stopped it. */
  readonly closed: Promise<KontikiError | null>;
  readonly #grpc: GrpcServer;
  readonly #services: Services;
  readonly #http: ReturnType<typeof httpSockets>[];
  readonly #secure: SecureSockets | null;
  readonly #listeners: readonly Listener[];
  readonly #publisher: Publisher;
  readonly #backups: BackupScheduler | null;
  readonly #monitor: ClusterMonitor;
  readonly #abandon: () => Promise<void>;
  #stopping: Promise<void> | null = null;

  private constructor(parts: ServerParts, abandon: () => Promise<void>) {
    this.#abandon = abandon;
    this.member = parts.member;
    this.#grpc = parts.grpc;
    this.#services = parts.services;
    this.#http = parts.http;
    this.#secure = parts.secure;
    this.#listeners = parts.listeners;
    this.#publisher = parts.publisher;
    this.#backups = parts.backups;
    this.#monitor = parts.monitor;
    this.ready = parts.publisher.done;
    this.closed = this.#ending();
    this.clientUrls = parts.listeners
      .slice(0, parts.member.config.listenClientUrls.length)
      .map(({ url }) => url);
  }

  /** Starts a server. Rejects with a ConfigError or a KontikiError. */
  static async start(
    config: ServerConfig,
    logger: Logger,
    options: OpenOptions = {},
  ): Promise<EtcdServer> {
    checkConfig(config);
    checkAutoMembers(config);
    const { rootPasswordFile } = config;
    if (rootPasswordFile !== null) checkRootPasswordFile(rootPasswordFile, logger);
    if (releaseReserve(memberDir(config.dataDir)))
      logger.warn('the volume is nearly full: released the space that was reserved for this case');
    const { clientTls } = config;
    const secure = clientTls === null ? null : new SecureSockets(config, clientTls, logger);
    const flusher = new FlushQueue();
    const { member, abandon } = await startServerMember(
      config,
      logger,
      flushingClock(flusher),
      options,
    );
    if (rootPasswordFile !== null) void keepAuthEnabled(member, rootPasswordFile);
    try {
      return new EtcdServer(await serve(member, secure, flusher), abandon);
    } catch (error) {
      await member.driver.stop();
      throw error;
    }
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
    this.member.stopping = true;
    this.member.sweeper.stop();
    this.member.driver.kill();
    this.#publisher.stop();
    this.#release();
    await Promise.all(this.#listeners.map(listener => listener.close()));
    await this.#abandon();
  }

  async #stop(): Promise<void> {
    const { member } = this;
    member.stopping = true;
    member.sweeper.stop();
    this.#publisher.stop();
    const closing = this.#listeners.map(listener => listener.close());
    await this.#backups?.stop();
    await handOverLeadership(member);
    this.#services.endStreams();
    await this.#grpc.drain(DRAIN_MS);
    this.#release();
    await Promise.all(closing);
    await member.driver.stop();
    member.logger.info('stopped');
  }

  async #ending(): Promise<KontikiError | null> {
    const error = await this.member.driver.closed;
    if (error === null) return null;
    const { config, logger } = this.member;
    if (config.autoMembers && isRemoval(error)) logger.info(error.text);
    else logger.error('the node has failed', { error: error.message });
    this.#publisher.stop();
    this.#release();
    await Promise.all(this.#listeners.map(listener => listener.close()));
    return error;
  }

  #release(): void {
    void this.#backups?.stop();
    this.#monitor.stop();
    this.#services.close();
    this.#grpc.close();
    for (const sockets of this.#http) sockets.close();
    this.#secure?.close();
  }
}

interface ServerParts {
  readonly member: Member;
  readonly grpc: GrpcServer;
  readonly services: Services;
  readonly http: ReturnType<typeof httpSockets>[];
  readonly secure: SecureSockets | null;
  readonly listeners: readonly Listener[];
  readonly publisher: Publisher;
  readonly backups: BackupScheduler | null;
  readonly monitor: ClusterMonitor;
}

/** Returns a clock that flushes the responses produced in a replica's turn at the end of that same turn. */
function flushingClock(flusher: FlushQueue): Clock {
  return { ...systemClock, endOfTurn: run => systemClock.endOfTurn(() => flusher.flushAfter(run)) };
}

async function serve(
  member: Member,
  secure: SecureSockets | null,
  flusher: FlushQueue,
): Promise<ServerParts> {
  const { config, logger, held } = member;
  let backups: BackupScheduler | null = null;
  const monitor = startMonitor(member, () => backups?.failure ?? null);
  const services = createServices(member, monitor);
  member.gate.accounts.onChange = () => queueMicrotask(() => services.watch.checkRights());
  const limiter = new ConnectionLimiter(clientSocketsMax());
  const clientMetrics = () =>
    (backups?.metricsText() ?? '') +
    grpcMetricsText(grpc.stats()) +
    socketMetricsText(limiter) +
    watchMetricsText(member.watches, services.watch.streams);

  const grpc: GrpcServer = createGrpcServer({
    handlers: services.handlers,
    limits: {
      messageBytesMax: config.maxRequestBytes + GRPC_OVERHEAD_BYTES,
      concurrentStreamsMax: config.maxConcurrentStreams,
      heldBytesMax: Math.max(BUDGET.connection, 2 * config.maxRequestBytes),
      unsentBytesMax: BUDGET.unsent,
    },
    held,
    flusher,
    http1: socket => clients.accept(socket),
    http2: exchange => endpoints(exchange),
    times: {
      ofAll: config.timesAllCalls,
      answered: (call, ms) => member.measures.answered(call, ms),
    },
    onHandlerError: (error, path) =>
      logger.error('a handler failed', { path, error: String(error) }),
  });
  const gateway = config.http.hasGateway ? new Gateway(member, grpc) : null;
  const ui =
    config.ui === 'off' ? null : consoleEndpoint(member, new ServerSource(member, grpc, monitor));
  const endpoints = clientHttpHandler({ member, clientMetrics }, gateway, ui);
  const clients = httpSockets(endpoints, held);
  const probes = httpSockets(httpHandler({ member, clientMetrics }), held);
  const listeners: Listener[] = [];
  try {
    const forClients = listenAtUrls('listen-client-urls', config.listenClientUrls, limiter, url =>
      clientSocketHandler(url, grpc, secure),
    );
    for await (const listener of forClients) listeners.push(listener);
    const forMetrics = listenAtUrls(
      'listen-metrics-urls',
      config.listenMetricsUrls,
      limiter,
      url => {
        const { accept } = config.http.gatewayUrls.includes(url) ? clients : probes;
        return metricsSocketHandler(url, accept, secure);
      },
    );
    for await (const listener of forMetrics) listeners.push(listener);
  } catch (error) {
    monitor.stop();
    await Promise.all(listeners.map(listener => listener.close()));
    throw error;
  }
  startAutoCompaction(member);
  backups = BackupScheduler.start(member);
  const publisher = new Publisher(member);
  const http = [clients, probes];
  return { member, grpc, services, http, secure, listeners, publisher, backups, monitor };
}

type SocketHandler = (socket: Socket) => void;

/** The protocol is detected from the first bytes, because a proxy may negotiate one protocol and forward another. */
function clientSocketHandler(
  url: string,
  grpc: GrpcServer,
  secure: SecureSockets | null,
): SocketHandler {
  const accept: SocketHandler = socket => grpc.accept(socket);
  return secure === null || !isSecure(url)
    ? accept
    : secure.socketHandler(['h2', ...HTTP_1], accept);
}

function metricsSocketHandler(
  url: string,
  accept: SocketHandler,
  secure: SecureSockets | null,
): SocketHandler {
  return secure === null || !isSecure(url) ? accept : secure.socketHandler(HTTP_1, accept);
}

async function handOverLeadership({ driver, members, logger }: Member): Promise<void> {
  const { to, error } = await handOver(driver);
  if (error !== null) logger.warn('could not hand over leadership', { error: error.message });
  else if (to !== 0) logger.info('handed over leadership', { to: members.nameOf(to) });
}
