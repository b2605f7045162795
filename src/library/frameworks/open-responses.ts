// The responses that a shutdown waits for, and the WebSockets and event streams that it does not.

import type { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';

/** A socket, or a stream of HTTP/2. */
export type Connection = EventEmitter & { destroy(): unknown };

interface Exchange {
  readonly method: string | undefined;
  /** Null for an upgraded connection. */
  readonly response: ServerResponse | ServerHttp2Stream | null;
}

/** The time without an open request for which a shutdown waits, because closing an idle connection could cross a new request. */
export const QUIET_MS = 1000;
export const POLL_MS = 10;
const EVENT_STREAM = /^(content-type: *)?text\/event-stream/im;

export class OpenResponses {
  /** The last request of each connection. A pipelined response has no `close` event if its connection ends first. */
  readonly #last = new Map<Connection, Exchange>();

  add(connection: Connection, exchange: Exchange): void {
    if (!this.#last.has(connection)) connection.once('close', () => this.#last.delete(connection));
    this.#last.set(connection, exchange);
  }

  /** Whether a response is in progress that will end by itself. */
  get isBusy(): boolean {
    return [...this.#last.values()].some(one => !isEndless(one) && !one.response!.writableFinished);
  }

  /** Destroys the connections, because the application's next write would fail after end(). */
  closeEndless(): void {
    for (const [connection, exchange] of this.#last) if (isEndless(exchange)) connection.destroy();
  }
}

/** The client of a GET connects again. An event stream that answers a POST is a result, which must arrive whole. */
function isEndless({ method, response }: Exchange): boolean {
  if (response === null || method === 'CONNECT') return true;
  return method === 'GET' && EVENT_STREAM.test(String(contentTypeOf(response)));
}

function contentTypeOf(response: ServerResponse | ServerHttp2Stream): unknown {
  if ('getHeader' in response)
    // getHeader() may lack the headers that were passed to writeHead().
    return response.getHeader('content-type') ?? Reflect.get(response, '_header');
  const headers = Object.entries(response.sentHeaders ?? {});
  return headers.find(([name]) => name.toLowerCase() === 'content-type')?.[1];
}
