// The console's HTTP handler, independent of any framework: serves the page, and routes calls to a ConsoleSource.

import { type ApiFailure, ERROR_STATUS } from './api.ts';
import {
  ACTION_PARAMETERS,
  ADMIN_PARAMETERS,
  checkArguments,
  type Parameters,
  READ_PARAMETERS,
} from './arguments.ts';
import { pagePolicy, refuseCrossSite, responseHeaders } from './browser-policy.ts';
import { consolePage } from './page.ts';
import { ApiError, type ConsoleRequest, type ConsoleResponse } from './source.ts';

/** The size limit of a request's body, with room for the largest key and value in base64. */
export const BODY_BYTES_MAX = 384 * 1024;
const BODY_TIMEOUT_MS = 10_000;
/** The most requests in progress in each lane. A further request is answered with BUSY. */
export const IN_FLIGHT_MAX = 32;

/** Answers a request to the console, and never rejects. The response to a HEAD request has an empty body. */
export type ConsoleHandler = (request: ConsoleRequest) => Promise<ConsoleResponse>;

export interface HandlerOptions {
  /** Receives unexpected errors, whose text is not sent to the caller. */
  onError(error: unknown): void;
  readonly page?: () => string;
}

/** Requests that wait for a quorum must not crowd out those that report the outage, so each kind has its own limit. */
type Lane = 'status' | 'reads' | 'actions';

export function createConsoleHandler(options: HandlerOptions): ConsoleHandler {
  const inFlight: Record<Lane, number> = { status: 0, reads: 0, actions: 0 };
  let page: ConsoleResponse | null = null;

  async function servePage(request: ConsoleRequest): Promise<ConsoleResponse> {
    if (!isRead(request)) return wrongMethod('GET, HEAD');
    await request.source();
    page ??= pageResponse((options.page ?? consolePage)());
    return page;
  }

  async function respond(request: ConsoleRequest): Promise<ConsoleResponse> {
    const [, path = '', query = ''] = /^([^?]*)\??(.*)$/s.exec(request.url)!;
    const name = /\/_api\/([^/]*)$/.exec(path)?.[1];
    const lane = laneOf(request, name);
    inFlight[lane] += 1;
    try {
      if (inFlight[lane] > IN_FLIGHT_MAX)
        throw new ApiError('BUSY', 'The console has too many requests in flight. Try again.');
      return await (name === undefined ? servePage(request) : serveCall(request, name, query));
    } catch (error) {
      if (error instanceof ApiError) return failureResponse(error, name === undefined);
      options.onError(error);
      const internal = new ApiError('INTERNAL', 'The request failed. The log has the reason.');
      return failureResponse(internal, name === undefined);
    } finally {
      inFlight[lane] -= 1;
    }
  }

  return async request => {
    const response = await respond(request);
    return request.method === 'HEAD' ? { ...response, body: '' } : response;
  };
}

function isRead({ method }: ConsoleRequest): boolean {
  return method === 'GET' || method === 'HEAD';
}

function laneOf(request: ConsoleRequest, name: string | undefined): Lane {
  if (!isRead(request)) return 'actions';
  return name === undefined || name === 'session' || name === 'cluster' ? 'status' : 'reads';
}

function entryOf<Value>(table: object, name: string): Value | undefined {
  return Object.hasOwn(table, name) ? (table as Record<string, Value>)[name] : undefined;
}

async function serveCall(
  request: ConsoleRequest,
  name: string,
  query: string,
): Promise<ConsoleResponse> {
  refuseCrossSite(request);
  const source = await request.source();
  const read = entryOf<Parameters>(READ_PARAMETERS, name);
  const admin = entryOf<Parameters>(ADMIN_PARAMETERS, name);
  const parameters = read ?? admin ?? entryOf<Parameters>(ACTION_PARAMETERS, name);
  const changes = admin ? ((await source.admin?.()) ?? {}) : source.actions;
  const calls: Record<string, unknown> = read ? source.reads : changes;
  const call = parameters && calls[name];
  if (parameters === undefined || typeof call !== 'function')
    throw new ApiError('NOT_FOUND', 'This console has no such call.');
  if (read ? !isRead(request) : request.method !== 'POST')
    return wrongMethod(read ? 'GET, HEAD' : 'POST');
  if (!read && !admin && !source.canAct && name !== 'sign-in')
    throw new ApiError('READ_ONLY', 'This console is read-only.');
  const given = read ? Object.fromEntries(new URLSearchParams(query)) : await jsonBody(request);
  return jsonResponse(200, await call.call(calls, checkArguments(parameters, given)));
}

async function jsonBody(request: ConsoleRequest): Promise<unknown> {
  if (Number(request.header('content-length')) > BODY_BYTES_MAX)
    throw new ApiError('TOO_LARGE', `The body may have at most ${BODY_BYTES_MAX} bytes.`);
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    const fail = () => reject(new ApiError('BAD_REQUEST', 'The body did not arrive in time.'));
    timer = setTimeout(fail, BODY_TIMEOUT_MS).unref();
  });
  try {
    return parseJson(await Promise.race([request.body(BODY_BYTES_MAX), timeout]));
  } finally {
    clearTimeout(timer);
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new ApiError('BAD_REQUEST', 'The body is not valid JSON.');
  }
}

function pageResponse(body: string): ConsoleResponse {
  return { status: 200, headers: responseHeaders('text/html', pagePolicy(body)), body };
}

function jsonResponse(status: number, body: unknown): ConsoleResponse {
  return { status, headers: responseHeaders('application/json'), body: JSON.stringify(body) };
}

/** A person reads the refusal of the page, so that is plain text. */
function failureResponse({ code, message }: ApiError, isPage: boolean): ConsoleResponse {
  const status = ERROR_STATUS[code];
  if (isPage) return { status, headers: responseHeaders('text/plain'), body: `${message}\n` };
  return jsonResponse(status, { error: { code, message } } satisfies ApiFailure);
}

function wrongMethod(allowed: string): ConsoleResponse {
  const error = new ApiError('BAD_REQUEST', `This path accepts only ${allowed}.`);
  const { headers, body } = failureResponse(error, false);
  return { status: 405, headers: { ...headers, Allow: allowed }, body };
}
