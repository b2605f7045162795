// Interprets the heads of requests and answers: their first line, the length of their body, and the fields of one hop.

import { type Field, type Framing, type Head, InvalidMessage } from './message-reader.ts';

/** The header that marks a request from another launcher. It has the key of the epoch. */
export const FORWARDED = 'kontiki-forwarded';
/** The header by which a launcher answers that it has not passed a forwarded request to the application. */
export const NOT_SERVED = 'kontiki-not-served';

const REQUEST_LINE = /^([!#-'*+.^-`|~\w-]+) ([!-~\x80-\xff]+) HTTP\/1\.([01])\r\n$/;
const STATUS_LINE = /^HTTP\/1\.([01]) ([1-9]\d\d)(?: [\t -~\x80-\xff]*)?\r\n$/;
const CONTENT_LENGTH = /^content-length:[\t ]*0*(\d{1,15})[\t ]*\r\n$/i;
const CHUNKED = /^transfer-encoding:[\t ]*chunked[\t ]*\r\n$/i;
const IDENTITY = /^transfer-encoding:[\t ]*identity[\t ]*\r\n$/i;
const FRAMING_FIELDS = ['content-length', 'transfer-encoding'];

export interface Request extends Head {
  readonly method: string;
  readonly target: string;
  readonly isHttp10: boolean;
  readonly framing: number | 'chunked';
  /** Whether the client ends its connection after the answer. */
  readonly closes: boolean;
  readonly expectsContinue: boolean;
  readonly isUpgrade: boolean;
}

export interface Answer extends Head {
  readonly status: number;
  readonly framing: Framing;
  readonly closes: boolean;
}

export function requestOf({ firstLine, fields }: Head): Request {
  const [, method, target, minor] = REQUEST_LINE.exec(firstLine) ?? [];
  if (method === undefined || target === undefined)
    throw new InvalidMessage('its first line is not that of HTTP/1.1 or 1.0');
  if (method === 'CONNECT' && fieldValue(fields, FORWARDED) === undefined)
    throw new InvalidMessage('CONNECT is not supported', 501);
  const isHttp10 = minor === '0';
  const framing = framingOf(fields) ?? 0;
  if (isHttp10 && framing === 'chunked') throw unclearLength();
  const options = tokensOf(fields, 'connection');
  // Some clients offer HTTP/2 with each request. The offer is dropped, because the headers of HTTP/2 would pass unchecked.
  const mayUpgrade =
    framing === 0 && options.includes('upgrade') && !tokensOf(fields, 'upgrade').includes('h2c');
  return {
    firstLine,
    fields,
    method,
    target,
    isHttp10,
    framing,
    closes: closes(isHttp10, options),
    expectsContinue: !isHttp10 && tokensOf(fields, 'expect').includes('100-continue'),
    isUpgrade: mayUpgrade && fieldValue(fields, 'upgrade') !== undefined,
  };
}

export function statusOf({ firstLine }: Head): number {
  const code = STATUS_LINE.exec(firstLine)?.[2];
  if (code === undefined) throw invalidStatus();
  return Number(code);
}

export function answerOf(head: Head, { method, isUpgrade }: Request): Answer {
  const { firstLine } = head;
  const status = statusOf(head);
  if (status === 101 && !isUpgrade) throw invalidStatus();
  const fields = withoutRepeatedFraming(head.fields);
  const hasNoBody = method === 'HEAD' || status < 200 || status === 204 || status === 304;
  const framing = hasNoBody ? 0 : framingOf(fields.filter(({ line }) => !IDENTITY.test(line)));
  return {
    firstLine,
    fields,
    status,
    framing: status === 101 ? 'until-close' : (framing ?? 'until-close'),
    closes: closes(firstLine.startsWith('HTTP/1.0'), tokensOf(fields, 'connection')),
  };
}

export function isReading({ method }: Request): boolean {
  return method === 'GET' || method === 'HEAD';
}

/** Whether it may be sent again although the application may have seen it. */
export function isRepeatable(request: Request): boolean {
  return isReading(request) && request.framing === 0;
}

/** Whether no server can find a body in it. Those of CGI and WSGI read `Content_Length` as `Content-Length`. */
export function isPlainGet({ method, framing, fields }: Request): boolean {
  return method === 'GET' && framing === 0 && !fields.some(({ name }) => name.includes('_'));
}

/** The value of the last field of this name. */
export function fieldValue(fields: readonly Field[], name: string): string | undefined {
  return fields
    .findLast(field => field.name === name)
    ?.line.slice(name.length + 1)
    .trim();
}

/** Undefined if no field gives the length. Any second such field is refused, even if the two agree. */
function framingOf(fields: readonly Field[]): number | 'chunked' | undefined {
  let framing: number | 'chunked' | undefined;
  for (const { name, line } of fields) {
    if (name !== 'content-length' && name !== 'transfer-encoding') continue;
    const given = CHUNKED.test(line) ? 'chunked' : Number(CONTENT_LENGTH.exec(line)?.[1]);
    if (framing !== undefined || Number.isNaN(given)) throw unclearLength();
    framing = given;
  }
  return framing;
}

/** An answer may give the same length or coding several times, in fields or in a list. Clients get it once. */
function withoutRepeatedFraming(given: readonly Field[]): readonly Field[] {
  let fields = given;
  for (const name of FRAMING_FIELDS) {
    const [value, ...others] = tokensOf(fields, name);
    if (others.length === 0 || others.some(other => other !== value)) continue;
    const first = fields.find(field => field.name === name)!;
    const line = `${first.line.slice(0, name.length)}: ${value}\r\n`;
    fields = fields.flatMap(one => (one === first ? { name, line } : one.name === name ? [] : one));
  }
  return fields;
}

function invalidStatus(): InvalidMessage {
  return new InvalidMessage('its status is not valid');
}

function unclearLength(): InvalidMessage {
  return new InvalidMessage('the length of its body is not clear');
}

function tokensOf(fields: readonly Field[], name: string): string[] {
  const tokens: string[] = [];
  for (const field of fields) {
    if (field.name !== name) continue;
    for (const token of field.line.slice(name.length + 1).split(','))
      tokens.push(token.trim().toLowerCase());
  }
  return tokens;
}

function closes(isHttp10: boolean, options: readonly string[]): boolean {
  return options.includes('close') || (isHttp10 && !options.includes('keep-alive'));
}
