// The HTTP endpoints on the client port: health checks, version, metrics. Probes and scrapers read
// them, so bodies and status codes are those of etcd.

import { emptyRangeRequest } from '../api/kv-codec.ts';
import { AlarmType } from '../api/maintenance.ts';
import type { HttpHandler, HttpRequest, HttpResponse } from '../grpc/http-call.ts';
import type { Member } from './member/member.ts';
import { API_VERSION, CLUSTER_VERSION, STORAGE_VERSION } from './member/version.ts';
import { metricsText } from './metrics.ts';

const CHECK_TIMEOUT_MS = 7000;

/** Resolves to null when all is well, else to the reason. */
type Check = (member: Member) => Promise<string | null>;

const CHECKS: Readonly<Record<string, Check>> = {
  serializable_read: async member => {
    const key = Uint8Array.of(0);
    const answer = member.kv.range({ ...emptyRangeRequest(), key, countOnly: true });
    return 'text' in answer ? answer.text : null;
  },
  linearizable_read: member => linearizableRead(member),
  data_corruption: async member => corruptionOf(member),
  // One that comes back with an empty disk is not even a learner at first.
  non_learner: async member => {
    const votes = member.driver.report().raft.config.voters.includes(member.id);
    return votes ? null : 'does not vote. Leave this out for a learner: ?exclude=non_learner';
  },
  stopping: async member => (member.stopping ? 'the server is stopping' : null),
};
const LIVEZ = ['serializable_read'];
const READYZ = [
  'data_corruption',
  'serializable_read',
  'linearizable_read',
  'non_learner',
  'stopping',
];

export interface HttpSources {
  readonly member: Member;
  /** Metrics that others keep: of the gRPC server and of its sockets. */
  readonly clientMetrics: () => string;
}

/** Each request waits for its connection's turn: metrics cost as much as a hundred small reads. */
export function httpHandler(sources: HttpSources): HttpHandler {
  const { work, logger } = sources.member;
  const run = (request: HttpRequest, response: HttpResponse) => {
    route(sources, request, response).catch((error: unknown) => {
      logger.warn('http request failed', { url: request.url, error: String(error) });
      if (!response.headersSent) sendText(response, 500, 'internal error\n');
    });
  };
  return (request, response) => {
    const { socket } = request;
    if (work.hasTimeFor(socket)) return run(request, response);
    work.begin(socket, () => {
      if (!socket.destroyed) run(request, response);
    });
  };
}

async function route(
  { member, clientMetrics }: HttpSources,
  request: HttpRequest,
  response: HttpResponse,
): Promise<void> {
  const url = urlOf(request);
  if (url === null) return sendText(response, 404, '404 page not found\n');
  if (request.method !== 'GET') {
    response.setHeader('Allow', 'GET');
    return sendText(response, 405, 'Method Not Allowed\n');
  }
  const [, first = '', check] = url.pathname.split('/');
  switch (first) {
    case 'health':
      return health(member, url, response);
    case 'livez':
      return checks(member, LIVEZ, check, url, response);
    case 'readyz':
      return checks(member, READYZ, check, url, response);
    case 'version':
      return sendJson(response, 200, {
        etcdserver: API_VERSION,
        etcdcluster: CLUSTER_VERSION,
        storage: STORAGE_VERSION,
      });
    case 'metrics':
      response.setHeader('Content-Type', 'text/plain; version=0.0.4; charset=utf-8');
      response.end(metricsText(member) + clientMetrics());
      return;
    default:
      sendText(response, 404, '404 page not found\n');
  }
}

/** Null for a path that is none, as `//`. */
function urlOf({ url = '/' }: HttpRequest): URL | null {
  const whole = url.startsWith('/') ? `http://localhost${url}` : url;
  return URL.canParse(whole) ? new URL(whole) : null;
}

async function health(member: Member, url: URL, response: HttpResponse): Promise<void> {
  if (member.driver.leader === 0) return sendHealth(response, 'RAFT NO LEADER');
  const isExcluded = url.searchParams.getAll('exclude').includes('CORRUPT');
  if (!isExcluded && corruptionOf(member) !== null) return sendHealth(response, 'ALARM CORRUPT');
  const isFull = member.alarms.raised().some(({ alarm }) => alarm === AlarmType.NOSPACE);
  if (isFull && !url.searchParams.getAll('exclude').includes('NOSPACE'))
    return sendHealth(response, 'ALARM NOSPACE');
  const serializable = url.searchParams.get('serializable') === 'true';
  const check = serializable ? CHECKS.serializable_read! : linearizableRead;
  const problem = await check(member);
  sendHealth(response, problem === null ? '' : `RANGE ERROR:${problem}`);
}

async function checks(
  member: Member,
  names: readonly string[],
  only: string | undefined,
  url: URL,
  response: HttpResponse,
): Promise<void> {
  if (only !== undefined && !names.includes(only)) {
    return sendText(response, 404, '404 page not found\n');
  }
  const excluded = new Set(url.searchParams.getAll('exclude').flatMap(e => e.split(',')));
  const chosen = only === undefined ? names.filter(name => !excluded.has(name)) : [only];
  const lines: string[] = [];
  let failed = false;
  for (const name of chosen) {
    const problem = await CHECKS[name]!(member);
    failed ||= problem !== null;
    lines.push(problem === null ? `[+]${name} ok\n` : `[-]${name} failed: ${problem}\n`);
  }
  const detailed = failed || url.searchParams.has('verbose');
  sendText(response, failed ? 503 : 200, (detailed ? lines.join('') : '') + (failed ? '' : 'ok\n'));
}

/** Only where an operator or a majority has decided: otherwise probes would take every member out of service. */
function corruptionOf({ storeCheck, alarms, id }: Member): string | null {
  if (alarms.raised().some(({ alarm }) => alarm === AlarmType.CORRUPT))
    return 'alarm activated: CORRUPT';
  const alarm = storeCheck.alarms.get(id);
  return alarm?.isOutvoted ? alarm.text : null;
}

function linearizableRead(member: Member): Promise<string | null> {
  return new Promise(resolve => {
    const timer = setTimeout(() => resolve('timed out'), CHECK_TIMEOUT_MS);
    const settle = (problem: string | null) => {
      clearTimeout(timer);
      resolve(problem);
    };
    member.driver.read({ ready: () => settle(null), failed: error => settle(error.message) });
  });
}

function sendHealth(response: HttpResponse, reason: string): void {
  const healthy = reason === '';
  sendJson(response, healthy ? 200 : 503, { health: healthy ? 'true' : 'false', reason });
}

function sendJson(response: HttpResponse, status: number, body: object): void {
  response.writeHead(status, { 'Content-Type': 'application/json' });
  response.end(JSON.stringify(body));
}

function sendText(response: HttpResponse, status: number, body: string): void {
  response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8' });
  response.end(body);
}
