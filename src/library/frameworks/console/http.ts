// Adapts the requests and responses of node:http, Express and Fastify to the console's handler.

import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  ApiError,
  type ConsoleRequest,
  type ConsoleResponse,
} from '../../../shared/console/source.ts';

/** A request of node:http, node:http2, Express or Fastify. */
export interface HttpRequest {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

/** A response of node:http, node:http2 or Express, or a reply of Fastify. */
export interface HttpResponse {
  statusCode: number;
}

interface FastifyReply {
  readonly raw: ServerResponse;
  code(status: number): FastifyReply;
  headers(headers: object): FastifyReply;
  send(body: string): PromiseLike<unknown>;
}

export function requestOf(request: HttpRequest, source: ConsoleRequest['source']): ConsoleRequest {
  const { method = 'GET', url = '/', headers } = request;
  const header = (name: string) => headers[name]?.toString();
  return { method, url, header, source, body: bytesMax => bodyOf(request, bytesMax) };
}

export async function send(target: HttpResponse, response: ConsoleResponse): Promise<void> {
  const { status, headers, body } = response;
  // Fastify's hooks and its log run only for a reply that it sends itself.
  if ('raw' in target && 'code' in target) {
    await (target as unknown as FastifyReply).code(status).headers(headers).send(body);
    return;
  }
  const raw = target as ServerResponse;
  // The service's authentication or timeout may have answered meanwhile.
  if (raw.headersSent) return;
  raw.statusCode = status;
  for (const [name, value] of Object.entries(headers)) raw.setHeader(name, value);
  raw.end(body);
}

async function bodyOf(request: HttpRequest, bytesMax: number): Promise<string> {
  const { raw = request as IncomingMessage, body } = request as {
    raw?: IncomingMessage;
    body?: unknown;
  };
  if (!raw.readableDidRead && !raw.readableEnded) return read(raw, bytesMax);
  // The framework's body parser has consumed the stream.
  const isRaw = typeof body === 'string' || Buffer.isBuffer(body);
  const text = isRaw ? body.toString() : (JSON.stringify(body) ?? '');
  if (Buffer.byteLength(text) > bytesMax) throw tooLarge(bytesMax);
  return text;
}

function read(stream: IncomingMessage, bytesMax: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    stream.on('data', (chunk: Buffer | string) => {
      bytes += Buffer.byteLength(chunk);
      if (bytes > bytesMax) reject(tooLarge(bytesMax));
      else chunks.push(Buffer.from(chunk));
    });
    stream.on('end', () => resolve(Buffer.concat(chunks).toString()));
    stream.on('error', () => reject(new ApiError('BAD_REQUEST', 'The body is incomplete.')));
  });
}

function tooLarge(bytesMax: number): ApiError {
  return new ApiError('TOO_LARGE', `The body may have at most ${bytesMax} bytes.`);
}
