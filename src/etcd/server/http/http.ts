// Routes plain HTTP requests to the JSON gateway, the console, the health probes, /version or /metrics.

import type { HttpExchange, HttpHandler } from '../../grpc/server/http-call.ts';
import { API_VERSION, CLUSTER_VERSION, STORAGE_VERSION } from '../config/version.ts';
import type { Gateway } from '../gateway/gateway.ts';
import { admitOrigin, isKnownHost } from '../gateway/origins.ts';
import type { Member } from '../member/member.ts';
import { metricsText } from './metrics.ts';
import {
  checks,
  type HttpResponse,
  health,
  jsonResponse,
  LIVEZ,
  NOT_FOUND,
  READYZ,
} from './probes.ts';

const FOREIGN_HOST: HttpResponse = {
  status: 421,
  body: 'this host name is not in --host-whitelist\n',
};
const FOREIGN_ORIGIN: HttpResponse = {
  status: 403,
  body: 'the origin of this page is not in --cors\n',
};

export interface HttpSources {
  readonly member: Member;
  /** Renders the metrics of the gRPC server and its sockets. */
  readonly clientMetrics: () => string;
}

/** The handler for client ports. `gateway` and `ui` are null if they are disabled. */
export function clientHttpHandler(
  sources: HttpSources,
  gateway: Gateway | null,
  ui: HttpHandler | null = null,
): HttpHandler {
  const { http } = sources.member.config;
  const pages = httpHandler(sources);
  return exchange => {
    if (!isKnownHost(exchange, http)) return send(exchange, FOREIGN_HOST);
    // Before admitOrigin(), because --cors does not open the console to other origins.
    if (ui !== null && /^\/ui([/?]|$)/.test(exchange.path)) return ui(exchange);
    const isOriginAllowed = admitOrigin(exchange, http);
    const route = /^\/v3(?:beta)?\/(.*)/.exec(urlOf(exchange)?.pathname ?? '')?.[1];
    const isForGateway = route !== undefined && gateway !== null;
    if (isForGateway && !isOriginAllowed) return send(exchange, FOREIGN_ORIGIN);
    // As in etcd, on any path: HAProxy's default health check is `OPTIONS /`.
    if (exchange.verb === 'OPTIONS') exchange.end('');
    else if (isForGateway) gateway.handle(exchange, route);
    else pages(exchange);
  };
}

/**
 * The handler for probes and metrics. Requests go through the scheduler, because /metrics costs as much as a hundred
 * small reads.
 */
export function httpHandler(sources: HttpSources): HttpHandler {
  const { work, logger } = sources.member;
  const run = async (exchange: HttpExchange): Promise<void> => {
    try {
      if (!exchange.ended) send(exchange, await responseFor(sources, exchange));
    } catch (error) {
      logger.warn('http request failed', { url: exchange.path, error: String(error) });
      send(exchange, { status: 500, body: 'internal error\n' });
    }
  };
  return exchange => {
    exchange.onEnd = () => {
      if (work.hasTimeFor(exchange.connection)) void run(exchange);
      else work.enqueue(exchange.connection, () => void run(exchange));
    };
  };
}

function responseFor(
  { member, clientMetrics }: HttpSources,
  exchange: HttpExchange,
): HttpResponse | Promise<HttpResponse> {
  const url = urlOf(exchange);
  if (url === null) return NOT_FOUND;
  const [, first = '', check] = url.pathname.split('/');
  // etcd serves /metrics for every method.
  if (exchange.verb !== 'GET' && first !== 'metrics') {
    exchange.setHeader('Allow', 'GET');
    return { status: 405, body: 'Method Not Allowed\n' };
  }
  switch (first) {
    case 'health':
      return health(member, url);
    case 'livez':
      return checks(member, LIVEZ, check, url);
    case 'readyz':
      return checks(member, READYZ, check, url);
    case 'version':
      return jsonResponse(200, {
        etcdserver: API_VERSION,
        etcdcluster: CLUSTER_VERSION,
        storage: STORAGE_VERSION,
      });
    case 'metrics':
      return {
        status: 200,
        type: 'text/plain; version=0.0.4; charset=utf-8',
        body: metricsText(member) + clientMetrics(),
      };
    default:
      return NOT_FOUND;
  }
}

/** Returns null for an invalid path. */
function urlOf({ path }: HttpExchange): URL | null {
  const whole = path.startsWith('/') ? `http://localhost${path}` : path;
  return URL.canParse(whole) ? new URL(whole) : null;
}

function send(
  exchange: HttpExchange,
  { status, type = 'text/plain; charset=utf-8', body }: HttpResponse,
): void {
  exchange.status = status;
  exchange.setHeader('Content-Type', type);
  exchange.end(body);
}
