// The headers that the proxy passes on, in Node's raw form: names and values in turn.

import type { IncomingMessage } from 'node:http';

/** On a request from another launcher, with the key of the epoch. */
export const FORWARDED = 'kontiki-forwarded';
/** On the answer of a launcher that has not passed such a request to the application. */
export const NOT_SERVED = 'kontiki-not-served';

/** They concern one connection. Neither a client nor the application may send the launchers' own. */
const OF_ONE_HOP = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'expect',
  FORWARDED,
  NOT_SERVED,
]);
const BODYLESS_METHODS = ['GET', 'HEAD'];

export function isChunked({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined;
}

export function hasBody(request: IncomingMessage): boolean {
  return isChunked(request) || Number(request.headers['content-length']) > 0;
}

export function isReading({ method }: IncomingMessage): boolean {
  return BODYLESS_METHODS.includes(method!);
}

/** @param client The address to add to X-Forwarded-For; null if another launcher has done that. */
export function requestHeaders(
  request: IncomingMessage,
  client: string | null,
  isUpgrade: boolean,
): string[] {
  const { headers } = request;
  const passed = withoutHop(request, client === null ? '' : 'x-forwarded-for');
  if (client !== null) {
    const earlier = headers['x-forwarded-for'];
    passed.push('X-Forwarded-For', earlier ? `${earlier}, ${client}` : client);
  }
  if (headers.host === undefined) passed.push('Host', 'localhost');
  if (isUpgrade) passed.push('Connection', 'Upgrade', 'Upgrade', headers.upgrade!);
  // Without either header Node would send an empty body in chunks, which some servers can't read.
  if (isChunked(request)) passed.push('Transfer-Encoding', headers['transfer-encoding']!);
  else if (headers['content-length'] === undefined && !isReading(request))
    passed.push('Content-Length', '0');
  return passed;
}

export function answerHeaders(answer: IncomingMessage): string[] {
  return withoutHop(answer, '');
}

/** The head of an answer with the status 101, whose connection leaves Node's HTTP server. */
export function upgradeHead(answer: IncomingMessage): Buffer {
  const headers = [
    ...answerHeaders(answer),
    'Connection',
    'Upgrade',
    'Upgrade',
    answer.headers.upgrade,
  ];
  const lines = headers.map((text, i) => `${text}${i % 2 === 0 ? ': ' : '\r\n'}`).join('');
  return Buffer.from(`HTTP/1.1 101 ${answer.statusMessage}\r\n${lines}\r\n`, 'latin1');
}

/** Other names in `Connection` are passed on: a client could otherwise remove what a load balancer has added. */
function withoutHop({ rawHeaders }: IncomingMessage, also: string): string[] {
  const passed: string[] = [];
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i]!.toLowerCase();
    if (!OF_ONE_HOP.has(name) && name !== also) passed.push(rawHeaders[i]!, rawHeaders[i + 1]!);
  }
  return passed;
}
