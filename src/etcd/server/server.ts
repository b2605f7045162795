// A server on this machine: running-server.ts behind sockets, with gRPC and the HTTP endpoints.

import type { Socket } from 'node:net';
import type { Clock } from '../../core/base/clock.ts';
import { systemClock } from '../../core/base/system-clock.ts';
import { clientSocketsMax } from '../../core/base/system-descriptors.ts';
import { FlushQueue } from '../grpc/http2/flush-queue.ts';
import { createGrpcServer, type GrpcServer } from '../grpc/server/server.ts';
import { GRPC_OVERHEAD_BYTES, isSecure, type ServerConfig } from './config/config.ts';
import type { Logger } from './config/logger.ts';
import { consoleEndpoint } from './console/endpoint.ts';
import { ServerSource } from './console/source.ts';
import { Gateway } from './gateway/gateway.ts';
import { clientHttpHandler, httpHandler } from './http/http.ts';
import {
  grpcMetricsText,
  healthMetricsText,
  socketMetricsText,
  watchMetricsText,
} from './http/metrics.ts';
import { httpSockets, type Listener, listenAtUrls } from './network/listen.ts';
import { SecureSockets } from './network/secure-sockets.ts';
import {
  type ClientPorts,
  type Frontend,
  type RunningServer,
  type Served,
  startServer,
} from './runtime/running-server.ts';
import type { OpenOptions } from './startup/start.ts';
import { ConnectionLimiter } from './system/descriptors.ts';
import { systemServerHost } from './system-host.ts';

const HTTP_1 = ['http/1.1', 'http/1.0'];

export type EtcdServer = RunningServer;

export const EtcdServer = {
  /** Rejects with a ConfigError or a KontikiError. */
  start(
    config: ServerConfig,
    logger: Logger,
    options: OpenOptions = {},
    host = systemServerHost,
  ): Promise<EtcdServer> {
    const frontend = () => socketFrontend(config, logger);
    return startServer({ host, config, logger, frontend }, options);
  },
};

function socketFrontend(config: ServerConfig, logger: Logger): Frontend {
  const { clientTls } = config;
  const secure = clientTls === null ? null : new SecureSockets(config, clientTls, logger);
  const flusher = new FlushQueue();
  return { clock: flushingClock(flusher), listen: served => listen(served, secure, flusher) };
}

/** Returns a clock that flushes the responses produced in a replica's turn at the end of that same turn. */
function flushingClock(flusher: FlushQueue): Clock {
  return { ...systemClock, endOfTurn: run => systemClock.endOfTurn(() => flusher.flushAfter(run)) };
}

async function listen(
  { member, services, monitor, backupMetrics }: Served,
  secure: SecureSockets | null,
  flusher: FlushQueue,
): Promise<ClientPorts> {
  const { config, logger, held } = member;
  const limiter = new ConnectionLimiter(clientSocketsMax());
  const clientMetrics = () =>
    backupMetrics() +
    healthMetricsText(monitor.report('none')) +
    grpcMetricsText(grpc.stats()) +
    socketMetricsText(limiter) +
    watchMetricsText(member.watches, services.watch.streams);

  const grpc: GrpcServer = createGrpcServer({
    handlers: services.handlers,
    limits: {
      messageBytesMax: config.maxRequestBytes + GRPC_OVERHEAD_BYTES,
      concurrentStreamsMax: config.maxConcurrentStreams,
      heldBytesMax: Math.max(member.host.budget.connection, 2 * config.maxRequestBytes),
      unsentBytesMax: member.host.budget.unsent,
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
  const stopListening = () => Promise.all(listeners.map(listener => listener.close()));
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
    await stopListening();
    throw error;
  }
  return {
    urls: listeners.slice(0, config.listenClientUrls.length).map(({ url }) => url),
    stopListening,
    drain: timeoutMs => grpc.drain(timeoutMs),
    disconnect() {
      for (const part of [grpc, clients, probes, secure]) part?.close();
    },
  };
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
