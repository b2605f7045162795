// Rule `redirects`: rewrites the application's own port in redirects. A client that followed one would bypass the gate.

import { isLoopback } from '../../../core/transport/address.ts';
import { type Answer, fieldValue, type Request } from './heads.ts';
import type { Field } from './message-reader.ts';

const HOST = String.raw`(\[[\da-f:.]+\]|[\w.~%-]+)`;
/** It matches only at the start of the URL, so a URL in a query keeps its bytes. */
const REDIRECT = new RegExp(
  String.raw`^((?:location:|refresh:[\d\t .;,]*(?:url ?=)?)[\t ]{0,9}['"]?(?:https?:)?//(?:[^\s/?#@]*@)?)${HOST}:(\d+)(?=[\s/?#'"])`,
  'i',
);
const AUTHORITY = new RegExp(String.raw`^${HOST}(:\d+)?$`, 'i');
const OF_THE_MACHINE = new Set(['[::1]', '[::]', '0.0.0.0']);

/**
 * Rewrites a redirect that names the application's private port. The port becomes that of the request's `Host`. So does a
 * host that only the application's machine could reach.
 */
export function withoutOwnPort(answer: Answer, request: Request, ownPort: number): Answer {
  if (!answer.fields.some(isRedirect)) return answer;
  const [, askedHost, askedPort = ''] =
    AUTHORITY.exec(fieldValue(request.fields, 'host') ?? '') ?? [];
  const rewrite = (all: string, start: string, host: string, port: string): string => {
    if (Number(port) !== ownPort) return all;
    const isLocal = isLoopback(host.toLowerCase()) || OF_THE_MACHINE.has(host);
    return start + (isLocal ? (askedHost ?? host) : host) + askedPort;
  };
  const fields = answer.fields.map(field =>
    isRedirect(field) ? { ...field, line: field.line.replace(REDIRECT, rewrite) } : field,
  );
  return { ...answer, fields };
}

function isRedirect({ name }: Field): boolean {
  return name === 'location' || name === 'refresh';
}
