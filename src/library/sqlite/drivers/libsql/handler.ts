// libsqlHandler(): libSQL's protocol over HTTP, with its token and its open streams.

import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { onAbort } from '../../../../core/base/abort.ts';
import { checkNames, invalid } from '../../../../core/base/check-options.ts';
import { messageOf } from '../../../../core/base/errors.ts';
import { excerptOf } from '../../sql/excerpt.ts';
import type { Client } from '../client.ts';
import { clientOf, database } from '../node-client.ts';
import { nodeOf, type SqlNode } from '../sql-client.ts';
import { HttpError, pipelineOf, requestsOf, type StreamRequest } from './hrana-requests.ts';
import { cursorJson, pipelineJson } from './hrana-results.ts';
import { Stream } from './hrana-stream.ts';
import { hasToken } from './token.ts';

const BODY_BYTES_MAX = 16 * 1024 * 1024;
const STREAMS_MAX = 256;
const IDLE_MS = 30_000;
const TOKEN = /^[!-~]{16,}$/;
/** The stock client parses the body of an error only if it has exactly this content type. */
const HEADERS = { 'content-type': 'application/json', 'cache-control': 'no-store' };

/** A listener for node:http or Express. */
export interface LibsqlHandler {
  (request: IncomingMessage, response: ServerResponse): void;
  /** The handler in the form of fetch(), for that option of @libsql/client or for a route of Next.js. It needs the token too. */
  readonly fetch: (
    request: Request | URL | string,
    init?: RequestInit & { params?: unknown },
  ) => Promise<Response>;
}

/**
 * Serves the database to @libsql/client and `kontiki sql --write`. The token gives access to all data. `holdMs` is the time
 * for each transaction, in place of 5 seconds.
 */
export function libsqlHandler(
  node: SqlNode,
  options: { readonly token: string; readonly holdMs?: number },
): LibsqlHandler {
  if (typeof options?.token !== 'string' || !TOKEN.test(options.token))
    throw invalid(
      'libsqlHandler() needs a `token` of at least 16 ASCII characters without spaces, such as the output of `openssl rand -hex 32`.',
    );
  checkNames(options, ['token', 'holdMs']);
  const server = new HranaServer(node, options.token, options.holdMs);
  const listener = (request: IncomingMessage, response: ServerResponse): void => {
    const { method = '', url = '', headers } = request;
    const onLeft: Call['onLeft'] = left => onDisconnect(request, response, left);
    server
      .answer({
        method,
        url,
        header: name => headers[name],
        body: () => chunksOf(request),
        onLeft,
        isRemote: true,
      })
      .then(([status, body]) => {
        request.resume();
        response.writeHead(status, HEADERS);
        for (const piece of body.slice(0, -1)) response.write(piece);
        response.end(body.at(-1));
      })
      .catch(() => response.destroy());
  };
  const fetch = async (given: Request | URL | string, init?: object): Promise<Response> => {
    // Next.js passes its context, and a proxy that `new Request()` can't copy.
    const hasInit = ['method', 'headers', 'body', 'signal'].some(name => name in (init ?? {}));
    const isRequest = typeof given === 'object' && 'headers' in given && !hasInit;
    const request = isRequest ? given : new Request(given, init);
    const { method, url, headers, body } = request;
    const chunks = (): Chunks => {
      // Older clients use node-fetch, whose body is a Buffer.
      if (ArrayBuffer.isView(body)) return [body] as Chunks;
      if (request.bodyUsed) throw bodyReadError();
      return (body ?? []) as Chunks;
    };
    const [status, pieces] = await server.answer({
      method,
      url,
      header: name => headers.get(name),
      body: chunks,
      isRemote: false,
      onLeft: left => onAbort(request.signal ?? undefined, left),
    });
    return new Response(Buffer.concat(pieces), { status, headers: HEADERS });
  };
  return Object.assign(listener, { fetch });
}

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

interface Call {
  readonly method: string;
  readonly url: string;
  /** False for fetch(), which the service's own libraries call. */
  readonly isRemote: boolean;
  header(name: string): unknown;
  body(): Chunks;
  /** Calls `left` once the client no longer waits for the response. Returns a function that stops listening. */
  onLeft(left: () => void): () => void;
}

class HranaServer {
  readonly #node: SqlNode;
  readonly #client: Client;
  readonly #token: string;
  /**
   * The streams that have a transaction or stored texts, by their batons, each of which is valid once. Any other stream is not
   * kept, because its baton encodes its whole state.
   */
  readonly #idle = new Map<string, { stream: Stream; timer: NodeJS.Timeout }>();
  #running = 0;

  constructor(node: SqlNode, token: string, holdMs: number | undefined) {
    this.#node = node;
    this.#client = clientOf(database(node)).withOptions(holdMs === undefined ? {} : { holdMs });
    this.#token = token;
  }

  async answer(call: Call): Promise<[status: number, body: Buffer[]]> {
    try {
      return [200, await this.#route(call)];
    } catch (error) {
      const { status, code } =
        error instanceof HttpError ? error : { status: 500, code: 'INTERNAL' };
      const outcome = status === 500 ? 'unknown' : 'not-applied';
      return [status, pipelineJson({ code, message: messageOf(error), outcome })];
    }
  }

  async #route(call: Call): Promise<Buffer[]> {
    if (!hasToken(call.header('authorization'), this.#token))
      throw new HttpError(401, 'UNAUTHORIZED', 'the token of libsqlHandler() is missing or wrong.');
    const path = call.url.split('?', 1)[0]!;
    if (call.method === 'GET' && /\/v[23]$/.test(path)) return pipelineJson({});
    if (call.method === 'POST' && /\/(v[23]\/pipeline|v3\/cursor)$/.test(path))
      return this.#pipeline(call, path.endsWith('cursor'));
    throw new HttpError(
      404,
      'NOT_FOUND',
      'this handler serves Hrana 2 and 3 in JSON, at POST v2/pipeline, v3/pipeline and v3/cursor.',
    );
  }

  async #pipeline(call: Call, isCursor: boolean): Promise<Buffer[]> {
    const pipeline = pipelineOf(await textOf(call.body()), isCursor);
    const stream = this.#take(pipeline.baton) ?? this.#open(call, pipeline.baton);
    const forget = call.onLeft(() => stream.abort());
    this.#running += 1;
    try {
      const requests = requestsOf(pipeline.requests);
      if (call.header('x-kontiki-console')) this.#log(requests);
      const [first] = requests;
      const results = await (isCursor && first?.type === 'batch'
        ? stream.cursor(first.steps)
        : stream.run(requests));
      const head = {
        baton: stream.isClosed ? null : (stream.state ?? this.#keep(stream)),
        base_url: null,
      };
      return isCursor ? cursorJson([head, ...results]) : pipelineJson({ ...head, results });
    } catch (error) {
      await stream.close();
      throw error;
    } finally {
      this.#running -= 1;
      forget();
    }
  }

  #open({ isRemote, url }: Call, baton: string | null): Stream {
    const stream = new Stream(this.#client.with({ isRemote }), /\/v3\/\w+(\?|$)/.test(url));
    if (baton !== null && !stream.restore(baton)) {
      const text = `the request has not run, because this node does not have its stream. The stream was idle for ${IDLE_MS} ms, or began in another process, and its open transaction is rolled back. Connect to one node, not through a load balancer.`;
      throw new HttpError(400, 'STREAM_EXPIRED', text);
    }
    if (this.#running + this.#idle.size < STREAMS_MAX) return stream;
    throw new HttpError(
      503,
      'OVERLOADED',
      `${STREAMS_MAX} streams are open. Try again after a pause.`,
    );
  }

  #take(baton: string | null): Stream | null {
    const idle = baton === null ? undefined : this.#idle.get(baton);
    if (idle === undefined) return null;
    this.#idle.delete(baton!);
    clearTimeout(idle.timer);
    return idle.stream;
  }

  #keep(stream: Stream): string {
    const baton = randomUUID();
    const timer = setTimeout(() => void this.#take(baton)?.close(), IDLE_MS).unref();
    this.#idle.set(baton, { stream, timer });
    return baton;
  }

  #log(requests: readonly StreamRequest[]): void {
    const { inspector } = nodeOf(this.#node);
    for (const request of requests)
      if (request.type === 'execute')
        inspector.warn(
          `an operator runs sql --write ${JSON.stringify(excerptOf(String(request.statement.text)))}`,
        );
  }
}

/** Listens for the socket's `end`. The response's `close` comes some turns later, and a write could be proposed meanwhile. */
function onDisconnect(
  request: IncomingMessage,
  response: ServerResponse,
  left: () => void,
): () => void {
  const { socket } = request;
  // Adapters and test tools pass imitations of a request, which may have no socket.
  if (!(socket instanceof Socket)) return () => {};
  const check = (): void => {
    if (socket.writableEnded || response.destroyed) left();
  };
  socket.on('end', check);
  response.on('close', left);
  check();
  return () => {
    socket.off('end', check);
    response.off('close', left);
  };
}

/** A middleware such as express.json() may have read the body already. */
function chunksOf(request: IncomingMessage & { body?: unknown }): Chunks {
  if (!request.readableEnded) return request.iterator({ destroyOnReturn: false });
  const { body } = request;
  if (body === undefined) throw bodyReadError();
  if (body instanceof Uint8Array) return [body];
  return [Buffer.from(typeof body === 'string' ? body : JSON.stringify(body))];
}

function bodyReadError(): HttpError {
  const text =
    "the server's framework has already read the body of this request, so nothing has run. Call libsqlHandler() before the body parser, in Fastify from an onRequest hook.";
  return new HttpError(400, 'BAD_REQUEST', text);
}

async function textOf(body: Chunks): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > BODY_BYTES_MAX)
      throw new HttpError(
        413,
        'TOO_LARGE',
        `a request can have ${BODY_BYTES_MAX} bytes. Split it.`,
      );
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
